//! Finds secrets in committed text. No finding repeats the text.

use std::collections::BTreeSet;

use crate::component::{Check, FreeText, Part, Rule, TextLocation, View, name_of};
use crate::literal::{Name, SecretName};
use crate::product::common::secrets::detection::{
    has_private_key, has_url_password, secret_evidence, split_words,
};
use crate::report::Report;

pub(super) const PLAINTEXT_SECRET: Rule = Rule {
    code: "L1213",
    ensures: "Ensure no variable, file, command or other option contains a secret in plain text.",
    explain: r#"Text in `spec/` is committed, and so is every file that is generated from it. Everybody who can read the repository would know
the secret, and it could not be changed without a commit.

Refer to the secret instead. Another component's secret is part of the value that it provides
(`pg.primary().dsn("billing")`, `nats.url()`). For a secret of the service itself, write
`.secret("SESSION_SECRET", "session-secret")`. Declare a secret of an outside service with
`cluster.secret("mail-token")`, and pass it with `.env("MAIL_TOKEN", secret!("mail-token"))`. Mount a secret of several lines,
such as a private key, as a file: `.file("/run/secrets/app.pem", secret!("app-key"))`.

A URL with a password in a variable or a file is an error, and so is a whole private key in a variable. Everything else is a
warning: names such as `SMTP_PASS`, settings such as `password=…` and `--token …`, and the prefixes of well-known tokens. If
the text protects nothing, add `.accept("L1213", "the reason")` to its component."#,
    source: "OWASP, Secrets Management Cheat Sheet; RFC 3986 section 3.2.1: passwords in the userinfo of a URL",
    check: Check::Described(check),
};

fn check(view: &View<'_>, report: &mut Report) {
    let mut reported = BTreeSet::new();
    for (component, typed) in super::texts(view) {
        let Some(why) = secret_evidence(typed.variable(), &typed.text()) else {
            continue;
        };
        let (name, place, is_certain) = (name_of(component), &typed.location, is_certain(&typed));
        // Services may get their variables from one function.
        if !reported.insert((typed.origin.clone(), place.to_string(), is_certain)) {
            continue;
        }
        let finding = match is_certain {
            true => PLAINTEXT_SECRET.error(format!(
                "{place} of `{name}` contains a secret in plain text"
            )),
            false => PLAINTEXT_SECRET
                .warning(format!(
                    "{place} of `{name}` may contain a secret in plain text"
                ))
                .note("if it is no secret, add `.accept(\"L1213\", \"the reason\")`"),
        };
        let finding = finding.primary(typed.origin.clone(), why).redacted();
        report.push(finding.help(help(component.kind(), name, place)));
    }
}

fn is_certain(typed: &FreeText) -> bool {
    let in_part = |text: &str| match typed.location {
        TextLocation::Variable(_) => {
            has_url_password(text) || (has_private_key(text) && text.contains('\n'))
        }
        TextLocation::File(_) => has_url_password(text),
        TextLocation::Option(_) => false,
    };
    let mut parts = typed.value.parts().iter();
    parts.any(|part| matches!(part, Part::Text(text) if in_part(text)))
}

fn help(kind: &str, component: &Name, place: &TextLocation) -> String {
    let secret = format!("{component}-key");
    match place {
        TextLocation::Variable(variable) => {
            let named = split_words(variable.as_str()).join("-").parse::<SecretName>();
            let secret = named.map_or(secret, |name| name.to_string());
            format!(
                "if it comes from a third party, write `cluster.secret(\"{secret}\")`, and here `.env(\"{variable}\", secret!(\"{secret}\"))`; \
                 if Lurus can generate it, write `.secret(\"{variable}\", \"{secret}\")`; if it belongs to another component, use the value \
                 of that component"
            )
        }
        TextLocation::File(_) => format!(
            "write `cluster.secret(\"{secret}\")`, and join it into the text, as in `Value::from(\"key = \") + secret!(\"{secret}\")`; if it \
             belongs to another component, use the value of that component"
        ),
        TextLocation::Option(_) if kind == "service" => format!(
            "write `cluster.secret(\"{secret}\")` and `.env(\"KEY\", secret!(\"{secret}\"))`, and let the program read that variable"
        ),
        TextLocation::Option("receiver") => "end the URL of a webhook before the secret, and add `.token()`, which appends it outside git".to_owned(),
        TextLocation::Option(_) => "remove it: this option is committed in `generated/`".to_owned(),
    }
}
