//! What stays in a running program after a change of the description. In: all old and all new values of an option. Out: which
//! old value became which new one, and what becomes of a value that is gone.

use super::{Said, missing};
use crate::component::{Detailed, Leftover};

impl Said {
    /// The value without details in brackets: `USAGE` of `USAGE (usage.>, 3 replicas, 1GiB)`.
    fn name(&self) -> &str {
        Detailed::parse(&self.value).name
    }
}

impl Leftover {
    /// What becomes of an old value, if the new one does not have its name.
    pub(super) fn of(
        &self,
        before: &Said,
        after: Option<&Said>,
        described: &[Said],
    ) -> Option<String> {
        if after.is_some_and(|after| after.name() == before.name()) {
            return None;
        }
        let described: Vec<&str> = described.iter().map(|said| said.value.as_str()).collect();
        Some((self.told)(&before.value, &described))
    }
}

/// The old and the new value of each difference. Values with the same name belong together. The others do so in their order, if
/// one may replace the other.
pub(super) fn pairs<'a>(
    before: &'a [Said],
    after: &'a [Said],
    may_replace: bool,
) -> Vec<(Option<&'a Said>, Option<&'a Said>)> {
    let (mut gone, mut come) = (missing(before, after), missing(after, before));
    let mut pairs = Vec::new();
    gone.retain(|old| {
        let same = come.iter().position(|new| new.name() == old.name());
        pairs.extend(same.map(|same| (Some(*old), Some(come.remove(same)))));
        same.is_none()
    });
    let replaced = match may_replace {
        true => gone.len().min(come.len()),
        false => 0,
    };
    let (removed, added) = (gone.split_off(replaced), come.split_off(replaced));
    pairs.extend(gone.into_iter().map(Some).zip(come.into_iter().map(Some)));
    pairs.extend(removed.into_iter().map(|old| (Some(old), None)));
    pairs.extend(added.into_iter().map(|new| (None, Some(new))));
    pairs
}
