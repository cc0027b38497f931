//! Finds the known word that a mistyped word may have meant.
//!
//! In: the mistyped word and the known words. Out: the nearest known word, if it is close enough for a suggestion.

/// More wrong letters than these make another word, however long it is.
const MAX_DISTANCE: usize = 5;

/// The known word that `word` may have meant. At most a third of its letters (and at least one, and at most [`MAX_DISTANCE`]) may be
/// wrong, missing, added or swapped with a neighbour. If several words are equally near, the first one wins.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let (length, is_plain, counts) = (word.len(), word.is_ascii(), letter_counts(word));
    let word = lowercase_letters(word);
    let mut allowed = (word.chars().count() / 3).clamp(1, MAX_DISTANCE);
    let mut best = None;
    for candidate in known {
        // Thousands of names are compared: their length and the letters in them rule out nearly all.
        let is_plain = is_plain && candidate.is_ascii();
        let is_as_long = candidate.len().abs_diff(length) <= allowed || !is_plain;
        if !is_as_long || min_distance(&counts, &letter_counts(candidate)) > allowed {
            continue;
        }
        let distance = strsim::osa_distance(&word, &lowercase_letters(candidate));
        if distance <= allowed {
            best = Some(candidate);
            let Some(nearer) = distance.checked_sub(1) else {
                break;
            };
            allowed = nearer;
        }
    }
    best
}

/// The letters of a word, in lower case.
fn lowercase_letters(text: &str) -> String {
    text.chars().flat_map(char::to_lowercase).collect()
}

/// Counts the letters of a word, in lower case. Letters that share a slot are counted together, and so are all that are not
/// ASCII.
fn letter_counts(word: &str) -> [u8; 32] {
    let mut counts = [0; 32];
    // The first byte of a letter is never below 0xC0, and the others are between that and 0x80.
    for byte in word.bytes().filter(|byte| !(0x80..0xC0).contains(byte)) {
        let slot = if byte < 0x80 { byte % 32 } else { 0 };
        let count: &mut u8 = &mut counts[usize::from(slot)];
        *count = count.saturating_add(1);
    }
    counts
}

/// The lowest possible distance between two words with these letter counts. Each step removes a letter, adds one, or
/// does both.
fn min_distance(a: &[u8; 32], b: &[u8; 32]) -> usize {
    let more = |a: &[u8; 32], b: &[u8; 32]| -> usize {
        let pairs = a.iter().zip(b);
        pairs.map(|(a, b)| usize::from(a.saturating_sub(*b))).sum()
    };
    more(a, b).max(more(b, a))
}

#[cfg(test)]
mod tests {
    use super::nearest;

    const KEYS: [&str; 5] = ["addresses", "cores", "memory", "disk", "zone"];

    #[track_caller]
    fn check(word: &str, expected: Option<&str>) {
        assert_eq!(nearest(word, KEYS), expected, "{word}");
    }

    #[test]
    fn near_words_are_found() {
        check("memry", Some("memory"));
        check("mmeory", Some("memory"));
        check("Memory", Some("memory"));
        check("address", Some("addresses"));
        check("core", Some("cores"));
        check("dsik", Some("disk"));
        check("zones", Some("zone"));
    }

    #[test]
    fn far_words_are_not() {
        check("ram", None);
        check("cpu", None);
        check("", None);
        check("größe", None);
    }
}
