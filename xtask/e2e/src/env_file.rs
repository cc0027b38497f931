//! Reads the values of secrets from the env file that Docker Compose also reads.
//!
//! In: the text of the file. Out: values by name. Errors name lines and variables, but never show a value.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use lurus_spec::text_file::{Dialect, parse_variables};

/// The variables of an env file.
pub struct EnvFile(BTreeMap<String, String>);

impl EnvFile {
    /// Reads it as Compose does. A value with escapes stays as it is written, and [`Self::get`] refuses it.
    pub fn parse(text: &str) -> Result<Self> {
        let mut values = BTreeMap::new();
        let written = parse_variables(text, Dialect::Verbatim);
        for ((number, read), (_, written)) in parse_variables(text, Dialect::Quoted).zip(written) {
            let Some((name, value)) = read.or(written) else {
                bail!("line {number} of the env file is not of the form NAME=value");
            };
            values.insert(name.to_owned(), value);
        }
        Ok(Self(values))
    }

    /// The value of `name`. It must not contain a character that Compose expands, because Compose could read another value, and a
    /// login would fail without a reason.
    pub fn get(&self, name: &str) -> Result<&str> {
        let value = self.0.get(name).filter(|value| !value.is_empty());
        let value = value.with_context(|| {
            format!(
                "the env file has no value for {name}: run `cargo xtask secrets` for this cluster"
            )
        })?;
        ensure!(
            !value.contains(['$', '\\', '#']),
            "the value of {name} in the env file contains `$`, `\\` or `#`, which Compose treats specially: choose another value"
        );
        Ok(value)
    }

    /// The variables whose value matches `wanted`, sorted by name. `${NAME}` is replaced with the value in `secrets`.
    pub fn expanded_variables<'a>(
        &'a self,
        secrets: &EnvFile,
        wanted: impl Fn(&str) -> bool,
    ) -> Result<Vec<(&'a str, String)>> {
        let mut filled = Vec::new();
        for (name, value) in self.0.iter().filter(|(_, value)| wanted(value)) {
            let (mut out, mut rest) = (String::new(), value.as_str());
            while let Some((before, after)) = rest.split_once("${") {
                let closed = after.split_once('}');
                let (secret, tail) =
                    closed.with_context(|| format!("{name} has a `${{` without a `}}`"))?;
                out.push_str(before);
                out.push_str(secrets.get(secret)?);
                rest = tail;
            }
            filled.push((name.as_str(), out + rest));
        }
        Ok(filled)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_read_as_compose_reads_them() {
        let text = "# made by secrets\n\nA=x=y\nB=\"two words\"\n C = 'c' \nEMPTY=\n";
        let file = EnvFile::parse(text).unwrap();
        for (name, value) in [("A", "x=y"), ("B", "two words"), ("C", "c")] {
            assert_eq!(file.get(name).unwrap(), value);
        }
        for missing in ["EMPTY", "D"] {
            let text = file.get(missing).unwrap_err().to_string();
            assert!(text.contains(missing), "{text}");
        }
    }

    #[test]
    fn a_value_that_compose_would_expand_is_refused_without_its_text() {
        let file = EnvFile::parse("A=hunter2$$\nB=hunter2#two\nC=hunter\\2\n").unwrap();
        for name in ["A", "B", "C"] {
            let text = file.get(name).unwrap_err().to_string();
            assert!(text.contains(name) && !text.contains("hunter"), "{text}");
        }
    }

    #[test]
    fn a_broken_line_is_named_without_its_text() {
        let Err(error) = EnvFile::parse("A=1\nhunter2\n") else {
            panic!("a line without `=` was taken");
        };
        let text = error.to_string();
        assert!(text.contains("line 2") && !text.contains("hunter2"));
    }

    #[test]
    fn references_are_filled_from_the_secrets() {
        let secrets = EnvFile::parse("PASSWORD=hunter2\n").unwrap();
        let text = "DSN=\"postgresql://app:${PASSWORD}@db:5432/orders\"\nOTHER=${LATER}\n";
        let file = EnvFile::parse(text).unwrap();
        let dsns = |text: &str| text.starts_with("postgresql://");
        assert_eq!(
            file.expanded_variables(&secrets, dsns).unwrap(),
            [("DSN", "postgresql://app:hunter2@db:5432/orders".to_owned())]
        );
        let why = file
            .expanded_variables(&secrets, |_| true)
            .unwrap_err()
            .to_string();
        assert!(why.contains("no value for LATER"), "{why}");
    }
}
