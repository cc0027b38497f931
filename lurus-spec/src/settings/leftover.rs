//! What stays in a running program after a change of the description. In: all old and all new values of an option. Out: which
//! old value became which new one, and what becomes of a value that is gone.

use super::{RecordedValue, missing};
use crate::component::{Leftover, NamedValue};

impl RecordedValue {
    /// The value without details in brackets: `USAGE` of `USAGE (usage.>, 3 replicas, 1GiB)`.
    fn name(&self) -> &str {
        NamedValue::parse(&self.value).name
    }
}

impl Leftover {
    /// What becomes of an old value, if the new one does not have its name.
    pub(super) fn of(
        &self,
        before: &RecordedValue,
        after: Option<&RecordedValue>,
        described: &[RecordedValue],
    ) -> Option<String> {
        if after.is_some_and(|after| after.name() == before.name()) {
            return None;
        }
        let described: Vec<&str> = described
            .iter()
            .map(|declared| declared.value.as_str())
            .collect();
        Some((self.advice)(&before.value, &described))
    }
}

/// The old and the new value of each difference. Values with the same name belong together. The others do so in their order, if
/// one may replace the other.
pub(super) fn pairs<'a>(
    before: &'a [RecordedValue],
    after: &'a [RecordedValue],
    may_replace: bool,
) -> Vec<(Option<&'a RecordedValue>, Option<&'a RecordedValue>)> {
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
