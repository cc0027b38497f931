//! Hides the words of a text that may be secrets. The rest stays readable.

use super::detection::{has_private_key, secret_evidence};
use super::digest::{redact, redact_tokens, redact_url};

/// The text without what looks like a password or a token. `variable` is the name that the text is assigned to.
pub(crate) fn without_secrets(variable: Option<&str>, text: &str) -> String {
    let is_suspect = secret_evidence(None, text).is_some();
    // Braces refer to a secret, as in `Bearer {secret mail-token}`.
    let variable = variable.filter(|_| !text.contains('{'));
    if has_private_key(text) {
        return redact(text);
    }
    let is_token = |word: &str| {
        word.len() >= 16 && word.contains(|c: char| c.is_ascii_digit() || c.is_ascii_uppercase())
    };
    let mut redacted: Vec<String> = Vec::new();
    for word in text.split(' ') {
        // The name of a secret is at most two words before it: `password = …`.
        let before = &redacted[redacted.len().saturating_sub(2)..];
        let is_secret =
            is_suspect && secret_evidence(None, &format!("{} {word}", before.join(" "))).is_some();
        redacted.push(match (is_secret, word.contains("://")) {
            (true, false) => redact(word),
            (true, true) => redact_url(word, &|_| true),
            (false, true) if word.contains("http") => redact_url(word, &is_token),
            (false, _) => word.to_owned(),
        });
    }
    let redacted = redacted.join(" ");
    match secret_evidence(variable, &redacted) {
        Some(_) => redact(text),
        None => redacted,
    }
}

/// The same for a line of a generated file, which may set a variable or the URL of a webhook.
pub fn line_without_secrets(line: &str) -> String {
    let Some(at) = line.find([':', '=']) else {
        return without_secrets(None, line);
    };
    let name = line[..at].trim_matches([' ', '-']);
    let value = line[at + 1..].trim_start();
    let is_variable = !name.is_empty()
        && name
            .chars()
            .all(|c| matches!(c, 'A'..='Z' | '0'..='9' | '_'));
    let bare = value.trim_matches(['"', '\'']);
    let shown = match name {
        "url" if bare.starts_with("http") => without_secrets(None, &redact_tokens(bare)),
        _ if is_variable => without_secrets(Some(name), bare),
        _ => return without_secrets(None, line),
    };
    line[..line.len() - value.len()].to_owned() + &value.replacen(bare, &shown, 1)
}

/// The line without its value, if the line before shows that this is a secret: an option in a YAML list, the name of a
/// variable, or a part of a PEM file.
pub fn redact_following_value(previous: &str, line: &str) -> Option<String> {
    fn value_after<'t>(prefix: &str, line: &'t str) -> Option<&'t str> {
        Some(line.trim().strip_prefix(prefix)?.trim_matches('"'))
    }
    let is_base64 = |line: &str| {
        let mut all = line.trim().bytes();
        all.all(|c| c.is_ascii_alphanumeric() || b"+/=".contains(&c))
    };
    let secret = if let Some(name) = value_after("- name: ", previous) {
        value_after("value: ", line).filter(|value| secret_evidence(Some(name), value).is_some())
    } else if let Some(option) = value_after("- ", previous).filter(|word| word.starts_with('-')) {
        let is_secret =
            |value: &&str| secret_evidence(None, &format!("{option} {value}")).is_some();
        value_after("- ", line)
            .filter(|value| is_secret(value) && secret_evidence(None, option).is_none())
    } else {
        // A diff may begin below the header of a key.
        let is_full = |line: &str| line.trim().len() >= 64 && is_base64(line);
        (is_full(line) || is_full(previous) && is_base64(line)).then(|| line.trim())
    };
    let secret = secret.filter(|secret| !secret.is_empty())?;
    Some(line.replace(secret, &redact(secret)))
}
