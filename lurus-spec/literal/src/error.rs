//! In: a text and what is wrong with it. Out: the error type of every parser in this crate. This module does not know
//! the place of the text; rustc or a finding shows it.

use alloc::format;
use alloc::string::String;
use core::fmt;

/// The reason why a text is rejected, in lower case and with a suggestion for what to write instead.
///
/// ```
/// let error = "10.0.1.0/33".parse::<lurus_literal::Cidr>().unwrap_err();
/// assert_eq!(
///     error.message(),
///     "`10.0.1.0/33` is not a network: the prefix of an IPv4 network is at most 32, not 33",
/// );
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LiteralError {
    message: String,
}

impl LiteralError {
    /// An error with this message. Write it in lower case, name the mistake and say what to write instead.
    pub fn new(message: impl Into<String>) -> Self {
        Self {
            message: message.into(),
        }
    }

    /// An error in the usual form: `` `text` is not <notion>: <why> ``.
    ///
    /// `notion` includes its article (`a name`). Control characters in the text are escaped, so that a line break in it
    /// cannot split the error message.
    pub fn not_a(notion: &str, text: &str, why: impl fmt::Display) -> Self {
        Self::new(format!("`{}` is not {notion}: {why}", text.escape_debug()))
    }

    /// The message, without a full stop at the end.
    #[must_use]
    pub fn message(&self) -> &str {
        &self.message
    }
}

impl fmt::Display for LiteralError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl core::error::Error for LiteralError {}

/// Refuses a text with more than `max` characters. The reason calls the text `what`.
pub(crate) fn check_max_length(max: usize, what: &str, text: &str) -> Result<(), String> {
    let length = text.len();
    if length <= max {
        return Ok(());
    }
    Err(format!(
        "{what} has {length} characters, and at most {max} are allowed"
    ))
}
