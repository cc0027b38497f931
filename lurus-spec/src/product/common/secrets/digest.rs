//! Replaces a secret with its digest, so that reviewers still see that it changed.

use crate::model::leaves::short_digest;

/// The URL or the path of a webhook, which is often its only credential. Only its server and short words stay.
pub(in crate::product) fn redact_tokens(url: &str) -> String {
    let is_word = |word: &str| {
        word.len() <= 12
            && word
                .chars()
                .all(|c| c.is_ascii_lowercase() || "-_".contains(c))
    };
    redact_url(url, &|word| word.len() > 3 && !is_word(word))
}

/// Hides the login of a URL, and some of the words after its server.
pub(in crate::product) fn redact_url(url: &str, is_secret: &dyn Fn(&str) -> bool) -> String {
    let scheme = url.find("://").filter(|_| !url.starts_with('/'));
    let (scheme, rest) = url.split_at(scheme.map_or(0, |at| at + 3));
    let (server, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let mut shown = match server.rsplit_once('@') {
        Some((login, server)) => format!("{scheme}{}@{server}", redact(login)),
        None => format!("{scheme}{server}"),
    };
    let ends_word = |c: char| "/?#&='\"".contains(c);
    for piece in path.split_inclusive(ends_word) {
        let word = piece.trim_end_matches(ends_word);
        match !word.is_empty() && !word.starts_with(['<', '{', '$']) && is_secret(word) {
            true => shown.push_str(&piece.replacen(word, &redact(word), 1)),
            false => shown.push_str(piece),
        }
    }
    shown
}

pub(in crate::product) fn redact(text: &str) -> String {
    format!("<hidden-{}>", &short_digest(text)[..8])
}
