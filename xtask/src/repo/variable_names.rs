//! Puts the author's variables into advice. The compiler reads no source, so it writes `.of(&main_db)` for a component `main-db`.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::report::Report;

/// The variables that hold each component, by the name that the compiler guesses.
type Variables<'s> = BTreeMap<String, BTreeSet<&'s str>>;

/// Corrects the guesses for which the files of the findings show exactly one variable.
pub(super) fn use_variable_names(report: &mut Report, source: impl Fn(&str) -> Option<String>) {
    let labels = report.iter().flat_map(|finding| &finding.labels);
    let files = BTreeSet::from_iter(labels.map(|label| &*label.origin.file));
    let sources = Vec::from_iter(files.into_iter().filter_map(source));
    let mut variables = Variables::new();
    let statements = sources.iter().flat_map(|text| text.split("let ").skip(1));
    for (variable, component) in statements.filter_map(binding) {
        let guess = component.replace('-', "_");
        variables.entry(guess).or_default().insert(variable);
    }
    let findings = std::mem::take(report).into_iter().map(|mut finding| {
        for text in finding.help.iter_mut().chain(&mut finding.notes) {
            *text = corrected(text, &variables);
        }
        finding
    });
    *report = findings.collect();
}

/// The variable and the component in `db = cluster.add(Patroni::new("pg")…`.
fn binding(statement: &str) -> Option<(&str, &str)> {
    let (variable, value) = statement.split_once('=')?;
    let (cluster, argument) = value.split_once(".add(")?;
    let (product, name) = argument.split_once("::new(")?;
    let (name, _) = name.trim_start().strip_prefix('"')?.split_once('"')?;
    let words = [variable, cluster, product].map(str::trim);
    let is_identifier = |word: &&str| *word != "_" && word.chars().all(is_in_identifier);
    words.iter().all(is_identifier).then_some((words[0], name))
}

fn is_in_identifier(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Replaces the guesses that are a call's first argument.
fn corrected(text: &str, variables: &Variables<'_>) -> String {
    let mut parts = text.split("(&");
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let rest = part.trim_start_matches(is_in_identifier);
        let guess = &part[..part.len() - rest.len()];
        let known = variables.get(guess).filter(|all| all.len() == 1);
        let variable = known.and_then(BTreeSet::first).unwrap_or(&guess);
        out += &format!("(&{variable}{rest}");
    }
    out
}

#[cfg(test)]
mod tests {
    use lurus_spec::report::{Diagnostic, Origin};

    use super::*;

    #[test]
    fn advice_has_the_variables_of_the_description() {
        let source = r#"
            let db = cluster.add(
                Patroni::new("main-db").on(hosts),
            );
            let builder = Redis::new("cache");
            let cache = cluster.add(builder);
            cluster.add(Nats::new("events"));
            let a = one.add(Redis::new("queue"));
            let b = other.add(Redis::new("queue"));
        "#;
        let finding = Diagnostic::error(None, "").primary(Origin::at("lib.rs", 1, 1), "");
        let help = "`.of(&main_db).of(&main_db_2).of(&cache).of(&events).of(&queue)`";
        let mut report = Report::from(finding.help(help));
        use_variable_names(&mut report, |_| Some(source.to_owned()));
        assert_eq!(
            report.iter().next().unwrap().help.as_deref(),
            Some("`.of(&db).of(&main_db_2).of(&cache).of(&events).of(&queue)`")
        );
    }
}
