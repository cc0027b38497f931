//! Validates the values that people write.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8Path;
use lurus_spec::literal::Name;
use lurus_spec::plan::Secret;
use lurus_spec::report::nearest;

use super::copies;
use super::key_format::matches_format;
use super::store::StoreEntries;
use crate::system::outcome::Failure;
use crate::system::terminal::{WARNING, eprint};

/// The minimum length of a value: 16 random characters of 62 are 95 bits.
const MIN_LENGTH: usize = 16;

/// The variable of a secret that is named by it, or by its own name.
pub(super) fn variable(
    cluster: &Name,
    variables: &[String],
    name: &str,
) -> Result<String, Failure> {
    let wanted = name.to_uppercase().replace('-', "_");
    if variables.contains(&wanted) {
        return Ok(wanted);
    }
    let similar = nearest(&wanted, variables.iter().map(String::as_str));
    let hint = similar.map_or_default(|similar| format!("; did you mean `{similar}`?"));
    Err(Failure::Usage(format!(
        "{cluster} has no secret `{name}`{hint}"
    )))
}

/// Refuses values that cannot be used. A secret that others issue may be any text of one line. A generated value, or a value
/// that replaces it, is used unchanged in YAML and shells, so it must mean the same in each. Most are also in URLs, where `+`,
/// `/` and `=` mean something else: `in_urls` names them.
pub(super) fn validate(
    found: &StoreEntries,
    secrets: &BTreeMap<String, &Secret>,
    in_urls: &BTreeSet<String>,
) -> Vec<String> {
    found
        .iter()
        .filter_map(|(name, (value, line))| {
            let secret = secrets.get(name)?;
            if secret.given.is_some() {
                let breaks = value.contains(['\0', '\r']);
                return breaks.then(|| {
                    format!("line {line}: the value of {name} has a line break or a NUL, which a variable cannot contain; write it as one line")
                });
            }
            if let Some(form) = secret.form {
                return (!matches_format(value, form)).then(|| {
                    format!("line {line}: the value of {name} is not {form}; if the application has used it, keep it and describe the key as `Key::any()`; otherwise delete the line to generate one")
                });
            }
            let (more, shown) = match in_urls.contains(name) {
                true => ("", ""),
                // Many programs print random bytes in base64.
                false => ("+/=", " + / ="),
            };
            let fits = |byte: u8| copies::is_safe_byte(byte) || more.as_bytes().contains(&byte);
            let why = if !value.bytes().all(fits) {
                format!("has a character other than A-Z a-z 0-9 . _ ~ -{shown} (quotes and spaces count)")
            } else if value.len() < MIN_LENGTH {
                format!("has fewer than {MIN_LENGTH} characters")
            } else {
                return None;
            };
            Some(format!(
                "line {line}: the value of {name} {why}; put back the value that the cluster runs with; for a new one, choose another value, or delete the line to generate one"
            ))
        })
        .collect()
}

/// Warns about quotes, spaces and comments around third-party secrets: other `.env` files drop them, but here they are part of the value.
pub(super) fn warn_of_syntax(
    found: &StoreEntries,
    secrets: &BTreeMap<String, &Secret>,
    display_path: &Utf8Path,
) {
    for (name, (value, line)) in found {
        if secrets
            .get(name)
            .is_none_or(|secret| secret.given.is_none())
            || value.starts_with(super::multiline::MULTILINE_PREFIX)
        {
            continue;
        }
        let warn = |why: String| {
            eprint(&format!(
                "{WARNING}warning:{WARNING:#} {display_path}, line {line}: {why}\n"
            ))
        };
        let is_quoted = |text: &str| {
            let mut quotes = ['"', '\''].into_iter();
            text.len() > 1 && quotes.any(|quote| text.starts_with(quote) && text.ends_with(quote))
        };
        let comment = value.replace('\t', " ").find(" #");
        let bare = comment.map_or(value.as_str(), |at| value[..at].trim_end());
        if comment.is_some() {
            warn(format!(
                "the `#` and what follows it are read as part of the value of {name}; if that is a comment, move it to a line of its own"
            ));
        }
        let what = match is_quoted(bare) || is_quoted(value) {
            true => "quotes",
            false if bare.trim() != bare => "spaces",
            false => continue,
        };
        warn(format!(
            "the {what} around the value of {name} are read as part of it; delete them if they are not"
        ));
    }
}

#[cfg(test)]
mod tests {
    use lurus_spec::model::KeyFormat;

    use super::super::key_format::{GENERATED_LENGTH, random_value};
    use super::super::store::parse;
    use super::super::store::tests::secret;
    use super::*;

    #[test]
    fn values_are_random_and_harmless() {
        let values: BTreeSet<String> = (0..100).map(|_| random_value(None).unwrap()).collect();
        assert_eq!(values.len(), 100);
        for value in &values {
            assert_eq!(value.len(), GENERATED_LENGTH);
            assert!(value.bytes().all(|byte| byte.is_ascii_alphanumeric()));
        }
        let used: BTreeSet<char> = values.iter().flat_map(|value| value.chars()).collect();
        assert_eq!(used.len(), 62, "a character is never drawn");
    }

    #[test]
    fn what_others_gave_may_be_any_line() {
        let (own, given) = (secret("own", None), secret("hook", Some("its console")));
        let secrets = BTreeMap::from([("HOOK".to_owned(), &given), ("OWN".to_owned(), &own)]);
        let validated = |text: &str| validate(&parse(text).0, &secrets, &BTreeSet::new());
        for value in [
            "x",
            "it's $HOME",
            "\"a=b\" #c",
            " \\ ",
            "密码",
            "sixteen:and:more:of:them",
        ] {
            let problems = validated(&format!("\u{FEFF}HOOK={value}\r\n"));
            assert!(problems.is_empty(), "{value}: {problems:?}");
            assert!(!validated(&format!("OWN={value}")).is_empty(), "{value}");
        }
        for value in ["a\0b", "a\rb"] {
            let problems = validated(&format!("HOOK={value}"));
            assert!(problems[0].starts_with("line 1: the value of HOOK has a line break or a NUL"));
        }
    }

    #[test]
    fn a_key_keeps_its_form() {
        let key = Secret {
            form: Some(KeyFormat::Hex(32)),
            ..secret("key", None)
        };
        let secrets = BTreeMap::from([("KEY".to_owned(), &key)]);
        let problems = |value: String| {
            let found = parse(&format!("KEY={value}")).0;
            validate(&found, &secrets, &BTreeSet::new())
        };
        assert!(problems(random_value(key.form).unwrap()).is_empty());
        let other = problems(random_value(None).unwrap());
        assert!(other[0].contains("is not 32 hex digits"), "{other:?}");
    }

    #[test]
    fn base64_is_accepted_where_no_url_reads_it() {
        let own = secret("own", None);
        let secrets = BTreeMap::from([("OWN".to_owned(), &own)]);
        let validated = |in_urls: &[&str]| {
            let in_urls = in_urls.iter().map(ToString::to_string).collect();
            // As `openssl rand -base64 32` prints it.
            let found = parse("OWN=q1Zl3/3vYhTn+0Wm8V0T0kz4xqk2mB7e5m0yqJrXv2E=").0;
            validate(&found, &secrets, &in_urls)
        };
        assert!(validated(&[]).is_empty());
        assert_eq!(validated(&["OWN"]).len(), 1);
    }
}
