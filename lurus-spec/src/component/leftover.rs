//! What stays in a running program when its option no longer names it.

use std::fmt;

/// Something in a running program that an option describes, and that stays when the option no longer names it: a stream, a user.
#[derive(Clone, Copy, Debug)]
pub struct Leftover {
    /// The option: `stream`. Its values begin with a name, and may have details in brackets.
    pub option: &'static str,
    /// Whether it has data, which is not found under another name.
    pub has_data: bool,
    /// What happens to it, and what to type to remove it, as a part of a sentence. The arguments
    /// are the value that is gone, and all values that are described now.
    pub advice: fn(&str, &[&str]) -> String,
}

/// A recorded value with a name: `USAGE (usage.>, 3 replicas, 1GiB)`. Of what is no longer described, `diff` has only this text.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct NamedValue<'t> {
    pub(crate) name: &'t str,
    pub(crate) details: Vec<&'t str>,
}

impl<'t> NamedValue<'t> {
    pub(crate) fn new(name: &'t str, details: &'t [String]) -> Self {
        let details = details.iter().map(String::as_str).collect();
        Self { name, details }
    }

    pub(crate) fn parse(text: &'t str) -> Self {
        let Some((name, details)) = text.split_once(" (") else {
            return Self::new(text, &[]);
        };
        let details = details.trim_suffix(')');
        let details = details.split(", ").collect();
        Self { name, details }
    }
}

impl fmt::Display for NamedValue<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.details.is_empty() {
            true => f.write_str(self.name),
            false => write!(f, "{} ({})", self.name, self.details.join(", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_printed_value_is_read_back() {
        let details = ["usage.>", "3 replicas", "reads a (b)"].map(str::to_owned);
        for count in 0..=details.len() {
            let value = NamedValue::new("USAGE", &details[..count]);
            assert_eq!(NamedValue::parse(&value.to_string()), value);
        }
    }
}
