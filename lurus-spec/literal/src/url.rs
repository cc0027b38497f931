//! In: a text. Out: a URL. This module does not check whether a server answers there.

use alloc::format;

use crate::error::check_max_length;
use crate::{LiteralError, literal};

/// The longest URL, in characters, that every browser and proxy accepts.
const URL_MAX: usize = 2000;

literal! {
    /// The URL of a page or a service: `http://` or `https://`, a host, and an optional path and query.
    ///
    /// Good: `https://wiki.example.com/runbook`, `http://10.0.2.1:8080/hook?room=ops`.
    /// Bad: `wiki.example.com`, `ftp://a`, `https://`, `https://a/b c`, `https://user:password@a/`.
    ///
    /// Exists because a space, a quote or a `$` in a URL would end the word or the string, or start a variable, in the
    /// file that contains it (write `%20`, `%22`, `%24`). A URL with a password is rejected because it would be
    /// committed with the file.
    pub struct Url(check_url);
}

fn check_url(text: &str) -> Result<(), LiteralError> {
    let refuse = |why: &str| Err(LiteralError::not_a("a URL", text, why));
    let Some(rest) = text
        .strip_prefix("https://")
        .or_else(|| text.strip_prefix("http://"))
    else {
        return refuse("include the scheme, as in `https://wiki.example.com/runbook`");
    };
    let host = &rest[..rest.find(['/', '?', '#']).unwrap_or(rest.len())];
    if host.is_empty() {
        return refuse("it names no host; write one such as `https://wiki.example.com/runbook`");
    }
    if host.contains('@') {
        return refuse("it contains a user name; credentials do not belong in a committed file");
    }
    if let Some(bad) = text
        .chars()
        .find(|c| !c.is_ascii_graphic() || "\"'`<>\\^{|}$".contains(*c))
    {
        return refuse(&format!(
            "`{}` is not allowed; percent-encode it, such as `%20` for a space",
            bad.escape_debug()
        ));
    }
    check_max_length(URL_MAX, "it", text).or_else(|why| refuse(&why))
}
