//! Who gets a file, and which words of it are that recipient's own.

#[derive(Clone)]
pub(super) struct Recipient<'a> {
    pub(super) cluster: &'a str,
    /// The host, or the target if the file belongs to no host.
    pub(super) place: &'a str,
    pub(super) member: Option<&'a str>,
    pub(super) addresses: Vec<String>,
}

impl Recipient<'_> {
    pub(super) fn name(&self) -> &str {
        self.member.unwrap_or(self.place)
    }

    /// Whether two lines differ only where each has its recipient's name or address.
    ///
    /// Words are compared in pairs: masking whole lines would make a list of all members differ for each of them.
    pub(super) fn is_equivalent(&self, line: &str, other: &Recipient<'_>, theirs: &str) -> bool {
        if line == theirs {
            return true;
        }
        let mut theirs = theirs.split_inclusive(ends_word);
        let is_alike = line.split_inclusive(ends_word).all(|word| {
            let their = theirs.next();
            their.is_some_and(|their| word == their || self.masked(word) == other.masked(their))
        });
        is_alike && theirs.next().is_none()
    }

    fn masked(&self, word: &str) -> String {
        let bare = word.trim_end_matches(ends_word);
        match self.addresses.iter().position(|item| item == bare) {
            Some(network) => word.replace(bare, &format!("\0{network}")),
            None => word
                .replace(self.name(), "\u{1}")
                .replace(self.place, "\u{2}")
                .replace(self.cluster, "\u{3}"),
        }
    }
}

fn ends_word(c: char) -> bool {
    !c.is_ascii_alphanumeric() && !matches!(c, '.' | '-')
}
