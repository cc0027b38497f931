//! What `guarantees.txt` of 0.6.0 and 0.7.0 says in other words, or not at all. The first review after an upgrade reports none of that as a weakening.

use crate::guarantees::{Admission, Fact, Guarantees, Kind, MAINTENANCE_FACT, Verb, warning};
use crate::migrations::alerts::current_alert_name;

/// The beginnings of exposures that it could have without stating them.
const UNSTATED_PREFIXES: [&str; 2] = [MAINTENANCE_FACT, "directive "];

/// The beginnings of protections that are now part of the facts about clients.
const MERGED_PREFIXES: [&str; 2] = ["denied clients from ", "directive "];

/// Such a file, while it is compared with one of today. What it leaves unsaid cannot be added when it is read: only the new file tells.
#[derive(Clone, Copy)]
pub(crate) struct UnversionedFile<'g>(&'g Guarantees);

impl<'g> UnversionedFile<'g> {
    /// `None` if both files have one format.
    pub(crate) fn of(before: &'g Guarantees, after: &Guarantees) -> Option<Self> {
        (!before.has_format() && after.has_format()).then_some(Self(before))
    }

    /// Whether one of its facts that the new file lacks is only worded differently.
    pub(crate) fn is_reworded(self, old: &Fact) -> bool {
        let mut prefixes = MERGED_PREFIXES.iter();
        prefixes.any(|prefix| old.text().starts_with(prefix))
    }

    /// Whether a fact that only the new file has may have held before.
    pub(crate) fn may_have_held(self, new: &Fact) -> bool {
        may_have_held(new, self.0)
    }
}

fn may_have_held(new: &Fact, before: &Guarantees) -> bool {
    let edge = new.subject().split('/').next();
    let subject_facts = || before.facts().filter(|old| old.subject() == new.subject());
    if let Some((code, _, is_accepted)) = warning::parse_warning(new.text()) {
        return subject_facts()
            .any(|old| warning::parse_warning(old.text()) == Some((code, "", is_accepted)));
    }
    if subject_facts().next().is_none() {
        return false;
    }
    if Admission::is_topic_of(new.text()) {
        // It had the list of a site of Nginx, but directives that make exceptions only as text.
        let mut exceptions = before
            .facts()
            .filter(|old| old.verb() == Verb::Allows && old.text().starts_with("directive "));
        return !subject_facts().any(|old| Admission::is_topic_of(old.text()))
            || exceptions.any(|old| old.subject() == new.subject() || Some(old.subject()) == edge);
    }
    UNSTATED_PREFIXES
        .iter()
        .any(|prefix| new.text().starts_with(prefix))
}

/// The fact about a built-in alert, with the alert's current name; `None` unless it was renamed.
pub(crate) fn with_renamed_alert(old: &Fact) -> Option<Fact> {
    if old.kind() != Kind::Alerting || !old.subject().ends_with("/alerts") {
        return None;
    }
    let (name, rest) = old.text().split_once(' ')?;
    let text = format!("{} {rest}", current_alert_name(name)?);
    Some(Fact::new(old.subject(), old.kind(), old.verb(), &text))
}

#[cfg(test)]
mod tests {
    use crate::guarantees::Guarantees;

    #[test]
    fn renaming_an_alert_weakens_nothing_but_delaying_it_does() {
        let file = |fact| Guarantees::parse(&format!("backups/alerts alerting: ensures {fact}\n"));
        let before = file("ArchiveStands after <= 15m");
        let weakens = |fact| {
            file(fact)
                .changes_since(&before)
                .iter()
                .any(|one| one.weakens)
        };
        assert!(!weakens("WalArchivingStalled after <= 15m"));
        assert!(weakens("WalArchivingStalled after <= 1h"));
    }
}
