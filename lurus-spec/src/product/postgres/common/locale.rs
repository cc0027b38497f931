//! The locale of a database, which decides how its text sorts.

use crate::literal::{LiteralError, literal};

literal! {
    /// A locale of the C library that the PostgreSQL image has, or an ICU language tag.
    ///
    /// Good: `en_US.UTF-8`, `C.UTF-8`, `C`, `de-DE`, `zh-u-co-pinyin`. Bad: `de_DE.UTF-8`, `German`.
    pub struct Locale(check_locale);
}

const LIBC_LOCALES: [&str; 3] = ["C", "C.UTF-8", "en_US.UTF-8"];

impl Locale {
    pub(super) fn is_icu(&self) -> bool {
        !LIBC_LOCALES.contains(&self.as_str())
    }
}

fn is_language_tag(text: &str) -> bool {
    let mut parts = text.split('-');
    let language = parts.next().unwrap_or_default();
    (2..=3).contains(&language.len())
        && language.bytes().all(|byte| byte.is_ascii_lowercase())
        && parts.all(|part| {
            (1..=8).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_alphanumeric())
        })
}

fn check_locale(text: &str) -> Result<(), LiteralError> {
    if LIBC_LOCALES.contains(&text) || is_language_tag(text) {
        return Ok(());
    }
    let suggestion = text.split('.').next().unwrap_or_default().replace('_', "-");
    let tag = if is_language_tag(&suggestion) {
        &suggestion
    } else {
        "de-DE"
    };
    let why = format!("write `en_US.UTF-8`, `C.UTF-8` or `C`, or an ICU locale such as `{tag}`");
    Err(LiteralError::not_a(
        "a locale of the PostgreSQL image",
        text,
        &why,
    ))
}
