//! Finds secrets in committed text. No finding repeats the text.

use std::collections::BTreeSet;

use crate::component::{Check, FreeText, Part, Rule, TextPlace, View, name_of};
use crate::literal::{Name, SecretName};
use crate::report::Report;

pub(super) const PLAIN_SECRET: Rule = Rule {
    code: "L1213",
    ensures: "Ensure no variable, file, command or other option contains a secret in plain text.",
    explain: r#"Text in `spec/` is committed, and so is every file that is generated from it. Everybody who can read the repository would know
the secret, and it could not be changed without a commit.

Refer to the secret instead. Another component's secret is part of the value that it provides
(`pg.primary().dsn("billing")`, `nats.url()`). For a secret of the service itself, write
`.secret("SESSION_SECRET", "session-secret")`. Declare a secret of an outside service with
`cluster.secret("mail-token")`, and pass it with `.env("MAIL_TOKEN", secret!("mail-token"))`. A secret has one line, so enter a
private key as `base64 -w0 key.pem` prints it, and let the program decode it.

A URL with a password in a variable or a file is an error, and so is a whole private key in a variable. Everything else is a
warning: names such as `SMTP_PASS`, settings such as `password=…` and `--token …`, and the prefixes of well-known tokens. If
the text protects nothing, add `.accept("L1213", "the reason")` to its component."#,
    source: "OWASP, Secrets Management Cheat Sheet; RFC 3986 section 3.2.1: passwords in the userinfo of a URL",
    check: Check::Described(check),
};

fn check(view: &View<'_>, report: &mut Report) {
    let mut reported = BTreeSet::new();
    for (component, typed) in super::texts(view) {
        let Some(why) = evidence(typed.variable(), &typed.text()) else {
            continue;
        };
        let (name, place, is_certain) = (name_of(component), &typed.place, is_certain(&typed));
        // Services may get their variables from one function.
        if !reported.insert((typed.origin.clone(), place.to_string(), is_certain)) {
            continue;
        }
        let finding = match is_certain {
            true => PLAIN_SECRET.error(format!(
                "{place} of `{name}` contains a secret in plain text"
            )),
            false => PLAIN_SECRET
                .warning(format!(
                    "{place} of `{name}` may contain a secret in plain text"
                ))
                .note("if it is no secret, add `.accept(\"L1213\", \"the reason\")`"),
        };
        let finding = finding.primary(typed.origin.clone(), why).hiding_lines();
        report.push(finding.help(help(component.kind(), name, place)));
    }
}

fn is_certain(typed: &FreeText) -> bool {
    let in_part = |text: &str| match typed.place {
        TextPlace::Variable(_) => {
            has_url_password(text) || (has_private_key(text) && text.contains('\n'))
        }
        TextPlace::File(_) => has_url_password(text),
        TextPlace::Option(_) => false,
    };
    let mut parts = typed.value.parts().iter();
    parts.any(|part| matches!(part, Part::Text(text) if in_part(text)))
}

fn help(kind: &str, component: &Name, place: &TextPlace) -> String {
    let secret = format!("{component}-key");
    match place {
        TextPlace::Variable(variable) => {
            let named = words(variable.as_str()).join("-").parse::<SecretName>();
            let secret = named.map_or(secret, |name| name.to_string());
            format!(
                "if it comes from a third party, write `cluster.secret(\"{secret}\")`, and here `.env(\"{variable}\", secret!(\"{secret}\"))`; \
                 if Lurus can generate it, write `.secret(\"{variable}\", \"{secret}\")`; if it belongs to another component, use the value \
                 of that component"
            )
        }
        TextPlace::File(_) => format!(
            "write `cluster.secret(\"{secret}\")`, and join it into the text, as in `Value::from(\"key = \") + secret!(\"{secret}\")`; if it \
             belongs to another component, use the value of that component"
        ),
        TextPlace::Option(_) if kind == "service" => format!(
            "write `cluster.secret(\"{secret}\")` and `.env(\"KEY\", secret!(\"{secret}\"))`; a command can read `$KEY` in `[\"sh\", \"-c\", \"…\"]`"
        ),
        TextPlace::Option("receiver") => "end the URL of a webhook before the secret, and add `.token()`, which appends it outside git".to_owned(),
        TextPlace::Option(_) => "remove it: this option is committed in `generated/`".to_owned(),
    }
}

/// Why a text seems to contain a secret.
pub(super) fn evidence(variable: Option<&str>, text: &str) -> Option<&'static str> {
    let is_named = |name| names_secret(name) || names_key(name);
    if has_url_password(text) {
        Some("this URL contains a user and a password")
    } else if has_private_key(text) {
        Some("this is a private key")
    } else if variable.is_some_and(is_named) && may_be_secret(text) {
        Some("the name of the variable says that this is a secret")
    } else if has_assignment(text) || has_argument(text) {
        Some("it sets a password, a token or a key")
    } else if has_known_token(text) {
        Some("it has the form of an access token")
    } else {
        None
    }
}

/// The words of `SMTP_PASS`, `smtp.pass` or `smtpPass`, in lower case.
fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for c in name.chars() {
        if c.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphanumeric() { c } else { ' ' });
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}

fn is_public(words: &[String]) -> bool {
    words
        .iter()
        .any(|word| matches!(word.as_str(), "public" | "publishable" | "pub"))
}

fn names_secret(name: &str) -> bool {
    const ENDS: [&str; 16] = [
        "password",
        "passwd",
        "passphrase",
        "pass",
        "pwd",
        "secret",
        "token",
        "keybase",
        "apikey",
        "secretkey",
        "privatekey",
        "accesskey",
        "accountkey",
        "encryptionkey",
        "signingkey",
        "masterkey",
    ];
    let words = words(name);
    let joined = words.concat();
    let is_other = words
        .last()
        .is_some_and(|last| matches!(last.as_str(), "bypass" | "compass"));
    let is_public_key = is_public(&words) && (joined.ends_with("key") || joined.ends_with("token"));
    ENDS.iter().any(|end| joined.ends_with(end)) && !is_other && !is_public_key
}

/// `STRIPE_KEY`. Only for variables: in files, most keys are those of maps.
fn names_key(name: &str) -> bool {
    const HARMLESS: [&str; 6] = ["cache", "partition", "primary", "routing", "site", "sort"];
    let words = words(name);
    matches!(&words[..], [.., kind, last] if last == "key" && !HARMLESS.contains(&kind.as_str()))
        && !is_public(&words)
}

/// Whether something replaces this text later: the compiler, a shell or the program.
fn is_placeholder(text: &str) -> bool {
    let is_variable = |name: &str| {
        !name.starts_with(|c: char| c.is_ascii_digit())
            && name
                .chars()
                .all(|c| matches!(c, 'A'..='Z' | '0'..='9' | '_'))
    };
    text.contains(FreeText::HOLE)
        || ["${", "$(", "{", "<", "%(", "os.environ/"]
            .iter()
            .any(|start| text.starts_with(start))
        || text.strip_prefix('$').is_some_and(is_variable)
}

/// Numbers, switches, paths and URLs are no secrets, whatever their name: `MAX_TOKEN=4096`.
fn may_be_secret(text: &str) -> bool {
    const SWITCHES: [&str; 13] = [
        "true", "false", "yes", "no", "on", "off", "none", "null", "nil", "enabled", "disabled",
        "required", "optional",
    ];
    let is_number = text.len() < 8 && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_switch = SWITCHES.iter().any(|word| text.eq_ignore_ascii_case(word));
    let is_location = text.starts_with('/') || text.starts_with("./") || text.contains("://");
    text.contains(char::is_alphanumeric)
        && !(is_number || is_switch || is_location || is_placeholder(text))
}

const QUOTES: [char; 2] = ['"', '\''];

/// `password=…`, `Password = "…"`, `"password": "…"`, `'password' => '…'`
fn has_assignment(text: &str) -> bool {
    let ends_name = |c: char| !c.is_ascii_alphanumeric() && !"_.-".contains(c);
    let ends_value = |c: char| c.is_whitespace() || "\"'&;,}".contains(c);
    text.match_indices(['=', ':']).any(|(at, _)| {
        let before = text[..at].trim_end_matches(' ').trim_end_matches(QUOTES);
        if !before.rsplit(ends_name).next().is_some_and(names_secret) {
            return false;
        }
        let after = text[at + 1..].trim_start_matches(['>', ' ']);
        let quoted = after.strip_prefix(QUOTES);
        let value = quoted
            .unwrap_or(after)
            .split(ends_value)
            .next()
            .unwrap_or_default();
        // Code that reads the secret: `os.environ["X"]`, `process.env.X`, `!env X`, `${X:?unset}`.
        let is_code = value.contains(['(', '['])
            || value.contains("env.")
            || value.starts_with(['!', '?', '$']);
        may_be_secret(value) && (quoted.is_some() || !is_code)
    })
}

/// `--password …`, `Bearer …`, or a line of two words such as `requirepass …`.
fn has_argument(text: &str) -> bool {
    text.lines().any(|line| {
        let words = line
            .split_whitespace()
            .map(|word| word.trim_matches(QUOTES));
        let words: Vec<&str> = words.collect();
        words.windows(2).any(|pair| {
            let (name, value) = (pair[0], pair[1]);
            let is_flag = name.starts_with("--")
                && !name.starts_with("--no-")
                && !name.contains('=')
                && names_secret(name);
            let is_directive =
                words.len() == 2 && matches!(name, "password" | "requirepass" | "masterauth");
            let is_header = name == "Bearer" && value.len() >= 16;
            (is_flag || is_directive || is_header)
                && !value.starts_with('-')
                && may_be_secret(value)
        })
    })
}

/// Tokens of GitHub, GitLab, Slack and Stripe, and keys of age.
fn has_known_token(text: &str) -> bool {
    const PREFIXES: [&str; 7] = [
        "ghp_",
        "github_pat_",
        "glpat-",
        "xoxb-",
        "xoxp-",
        "sk_live_",
        "AGE-SECRET-KEY-",
    ];
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c));
    words.any(|word| word.len() >= 24 && PREFIXES.iter().any(|prefix| word.starts_with(prefix)))
}

/// `-----BEGIN RSA PRIVATE KEY-----`
pub(super) fn has_private_key(text: &str) -> bool {
    let mut marks = text.split("-----BEGIN ").skip(1);
    marks.any(|rest| {
        rest.split("-----")
            .next()
            .is_some_and(|mark| mark.contains("PRIVATE KEY"))
    })
}

/// `scheme://user:password@…`
fn has_url_password(text: &str) -> bool {
    text.split("://").skip(1).any(|rest| {
        let ends = |c: char| c.is_whitespace() || "/?#,\"".contains(c);
        let authority = rest.split(ends).next().unwrap_or(rest);
        authority
            .rsplit_once('@')
            .and_then(|(login, _)| login.split_once(':'))
            .is_some_and(|(_, password)| !password.is_empty() && !is_placeholder(password))
    })
}
