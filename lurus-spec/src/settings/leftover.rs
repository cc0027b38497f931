//! What stays in a running program after a change of the description. In: all old and all new values of an option. Out: which
//! old value became which new one, and what becomes of a value that is gone.

use super::{RecordedValue, missing_values};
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
pub(super) fn pair_values<'a>(
    before: &'a [RecordedValue],
    after: &'a [RecordedValue],
    may_replace: bool,
) -> Vec<(Option<&'a RecordedValue>, Option<&'a RecordedValue>)> {
    let (mut old_values, mut new_values) =
        (missing_values(before, after), missing_values(after, before));
    let mut pairs = Vec::new();
    old_values.retain(|old| {
        let same = new_values.iter().position(|new| new.name() == old.name());
        pairs.extend(same.map(|same| (Some(*old), Some(new_values.remove(same)))));
        same.is_none()
    });
    let replaced = match may_replace {
        true => old_values.len().min(new_values.len()),
        false => 0,
    };
    let (removed, added) = (
        old_values.split_off(replaced),
        new_values.split_off(replaced),
    );
    pairs.extend(
        old_values
            .into_iter()
            .map(Some)
            .zip(new_values.into_iter().map(Some)),
    );
    pairs.extend(removed.into_iter().map(|old| (Some(old), None)));
    pairs.extend(added.into_iter().map(|new| (None, Some(new))));
    pairs
}
