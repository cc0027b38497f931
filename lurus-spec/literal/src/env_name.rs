//! In: a text. Out: the name of an environment variable. This module knows neither its value nor the program that reads
//! it.

use alloc::format;

use crate::error::check_max_length;
use crate::{LiteralError, literal};

/// The longest name, in characters. This is our own limit, since operating systems have none; real names are much
/// shorter.
const ENV_NAME_MAX: usize = 128;

literal! {
    /// The name of an environment variable: at most 128 letters, digits, `_`, `.` and `-`, beginning with a letter or `_`.
    ///
    /// Good: `PG_DSN`, `http_proxy`, `discovery.type`. Bad: `9LIVES`, `-x`, `PG DSN`, `A=B`.
    ///
    /// Exists because a name with `=`, a space or a line break would set a different variable. Docker and every release
    /// of Kubernetes accept these characters.
    pub struct EnvName(check_env_name);
}

impl EnvName {
    /// Whether a shell can set and read the variable: the name has no `.` and no `-`.
    #[doc(hidden)]
    #[must_use]
    pub fn is_shell_name(&self) -> bool {
        !self.as_str().contains(['.', '-'])
    }

    /// Whether the name has only `A`–`Z`, `0`–`9` and `_`, like the variables that hold secrets.
    #[doc(hidden)]
    #[must_use]
    pub fn is_upper_case(&self) -> bool {
        self.is_shell_name() && !self.as_str().contains(char::is_lowercase)
    }
}

fn check_env_name(text: &str) -> Result<(), LiteralError> {
    let refuse = |why: &str| {
        Err(LiteralError::not_a(
            "the name of an environment variable",
            text,
            why,
        ))
    };
    if text.is_empty() {
        return refuse("it is empty; write one such as `PG_DSN`");
    }
    if let Some(bad) = text
        .chars()
        .find(|&c| !c.is_ascii_alphanumeric() && !matches!(c, '_' | '.' | '-'))
    {
        return refuse(&format!(
            "`{}` is not allowed; write letters, digits, `_`, `.` and `-`, as in `PG_DSN`",
            bad.escape_debug(),
        ));
    }
    if text.starts_with(|first: char| first.is_ascii_digit()) {
        return refuse("it begins with a digit; write a letter or `_` there, as in `PG_DSN`");
    }
    if text.starts_with(['.', '-']) {
        return refuse("it begins with `.` or `-`; write a letter or `_` there, as in `PG_DSN`");
    }
    check_max_length(ENV_NAME_MAX, "it", text).or_else(|why| refuse(&why))
}
