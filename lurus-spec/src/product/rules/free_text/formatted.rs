//! Finds values that `format!` or `to_string` has turned into text.

use crate::component::{Check, Component, FreeText, Part, Rule, TextLocation, View, name_of};
use crate::product::BUILT_IN;
use crate::report::Report;

pub(super) const FORMATTED: Rule = Rule {
    code: "L1252",
    ensures: "Ensure no address or secret is formatted into text.",
    explain: r#"Addresses differ between targets, and the compiler never sees a password. So `db.host()` is a placeholder, and `format!`
can print only its description: the program would get the words `{host of pg primary}`. A key would become a constant that
everybody can read in `generated/`. Of `secret!("mail-token")`, `format!` prints the name.

Join values with `+`. Begin with `Value::from(…)` if the first part is a `String`, or the second one is `secret!(…)`:

    .env("DB_ADDRESS", db.host() + ":" + db.port())
    .env("AUTHORIZATION", Value::from("Bearer ") + secret!("mail-token"))

In a command, mix text and values with `args!["serve", "--port", Own::port("http")]`.

If a program has already encrypted data with such a constant, it needs that text to read the data: enter it as the value of
a `cluster.secret(…)`, and then change the key as the program's manual says."#,
    source: "std::fmt: formatting produces a String when the description runs",
    check: Check::Described(check),
};

fn check(view: &View<'_>, report: &mut Report) {
    let mut endpoints = Vec::new();
    for (component, declaration) in &view.declared {
        let own = declaration.endpoints.iter();
        endpoints.extend(own.map(|own| format!("{} {}", name_of(*component), own.name)));
    }
    let shared = view.cluster.secrets.iter().map(|set| &set.value);
    let owned = view.declarations().flat_map(|own| &own.secrets);
    let secrets = shared.chain(owned.map(|secret| &secret.name));
    let secrets: Vec<&str> = secrets.map(|name| name.as_str()).collect();

    for (component, typed) in super::texts(view) {
        let (text, place, name) = (typed.text(), &typed.location, name_of(component));
        let after = |mark| text.split(mark).skip(1);
        // No URL has a space in its host.
        let placeholder = placeholder(&text, &endpoints, &secrets)
            .or_else(|| endpoint_name(after("://"), &endpoints));
        let guess = || {
            let whole = typed.variable().map(|_| &*text);
            endpoint_name(after("@").chain(whole), &endpoints)
                .or_else(|| secret_name(component, &typed, &text, &secrets))
        };
        let Some(words) = placeholder.or_else(guess) else {
            continue;
        };
        // A team's own component may print a real value in its settings.
        let is_built_in = BUILT_IN.iter().any(|it| it.manual.kind == component.kind());
        let is_text = is_built_in || !matches!(place, TextLocation::Option(_));
        let finding = match placeholder.is_some() && is_text {
            true => FORMATTED.error(format!(
                "{place} of `{name}` has a value formatted into text"
            )),
            false => FORMATTED.warning(format!(
                "{place} of `{name}` may have a value formatted into text"
            )),
        };
        let help = match place {
            TextLocation::Option("command" | "entrypoint" | "migrate" | "migrate_entrypoint" | "probe_with" | "setup") => "join values with `+` instead of `format!`, as in `args![\"serve\", \"--port=\" + Own::port(\"http\")]`".to_owned(),
            TextLocation::Option(_) => "this option takes only text; a service gets values in its variables, files and commands".to_owned(),
            TextLocation::Variable(_) | TextLocation::File(_) if secrets.contains(&words) => {
                format!("write `secret!(\"{words}\")`, or join it with text: `Value::from(\"Bearer \") + secret!(\"{words}\")`")
            }
            TextLocation::Variable(_) | TextLocation::File(_) => "join values with `+` instead of `format!`, as in `pg.primary().host() + \":\" + pg.primary().port()`".to_owned(),
        };
        let label = format!("the program would get the words `{words}`");
        report.push(finding.primary(typed.origin.clone(), label).help(help));
    }
}

/// What `Display` or `Debug` prints for a value of this cluster.
fn placeholder<'t>(text: &'t str, endpoints: &[String], secrets: &[&str]) -> Option<&'t str> {
    const SELF_PLACEHOLDERS: [&str; 4] = ["name", "host", "address", "address to listen on"];
    const ENDPOINT_PLACEHOLDERS: [&str; 8] = [
        "addresses",
        "authority",
        "host",
        "password",
        "port",
        "TLS mode",
        "URLs",
        "user",
    ];
    const DEBUG_PREFIXES: [&str; 2] = ["Value { parts: [", "EndpointRef { component: "];
    let is_endpoint = |words: &str| endpoints.iter().any(|known| known == words);
    let is_placeholder = |inside: &str| {
        if let Some(own) = inside.strip_prefix("own ") {
            SELF_PLACEHOLDERS.contains(&own)
                || own.starts_with("port ")
                || own.starts_with("rank: ")
        } else if let Some(secret) = inside.strip_prefix("secret ") {
            secrets.contains(&secret)
        } else if let Some((_, rest)) = inside.split_once(" with TLS to ") {
            rest.split_once(", else ")
                .is_some_and(|(to, _)| is_endpoint(to))
        } else if let Some((what, of)) = inside.split_once(" of ") {
            let of = of.split_once(" at ").map_or(of, |(_, endpoint)| endpoint);
            ENDPOINT_PLACEHOLDERS.contains(&what) && is_endpoint(of)
        } else {
            false
        }
    };
    let closed = text.split_inclusive('}').filter(|part| part.ends_with('}'));
    let mut braces = closed.filter_map(|part| Some(&part[part.rfind('{')?..]));
    braces
        .find(|braces| is_placeholder(&braces[1..braces.len() - 1]))
        .or_else(|| {
            DEBUG_PREFIXES
                .into_iter()
                .find(|debug| text.contains(debug))
        })
}

/// `api http`, which is how `api.http()` prints, where an address belongs.
fn endpoint_name<'e, 't>(
    mut starts: impl Iterator<Item = &'t str>,
    endpoints: &'e [String],
) -> Option<&'e str> {
    let found = starts.find_map(|start| {
        let address = start.split(['/', '"', '\n']).next()?;
        endpoints.iter().find(|known| *known == address)
    });
    found.map(String::as_str)
}

/// The name of a secret whose value the component does not get. A name of one word is too likely to mean something else.
fn secret_name<'t>(
    component: &dyn Component,
    typed: &FreeText,
    text: &'t str,
    secrets: &[&str],
) -> Option<&'t str> {
    if matches!(typed.location, TextLocation::Option(_)) {
        return None;
    }
    let gets = |word: &str| {
        let mut parts = component
            .values()
            .into_iter()
            .flat_map(|value| value.parts());
        parts.any(|part| matches!(part, Part::Secret(name) if name.as_str() == word))
    };
    let mut words = text.split(|c: char| !c.is_alphanumeric() && !"-_./".contains(c));
    words.find(|word| word.contains('-') && secrets.contains(word) && !gets(word))
}
