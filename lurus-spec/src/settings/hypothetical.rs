//! Compares two values of one setting, neither of which has to be the described one.

use super::{Change, Record, RecordedValue, Subject};

/// What would change if an option of `record` went from one value to the other. An empty value means that it is not set.
pub fn hypothetical_changes(
    record: &Record,
    subject: &Subject,
    option: &str,
    values: [&str; 2],
) -> Vec<Change> {
    let key = (subject.clone(), option.to_owned());
    let described = record
        .values
        .get(&key)
        .and_then(|declared| declared.first());
    let [before, after] = values.map(|value| {
        let mut hypothetical = record.clone();
        hypothetical.values.remove(&key);
        if !value.is_empty() && record.defaults.get(&key) != Some(&value) {
            hypothetical.record(subject.clone(), &key.1, value.to_owned(), None);
        }
        for RecordedValue { cost, .. } in hypothetical.values.get_mut(&key).into_iter().flatten() {
            *cost = described.and_then(|declared| declared.cost);
        }
        hypothetical
    });
    before.changes(&after)
}

/// The values of an option. A changed default counts as a value.
pub fn current_values<'r>(record: &'r Record, subject: &Subject, option: &str) -> Vec<&'r str> {
    let values = super::resized::recorded_values(record, subject, option);
    match record.new_default(subject, option) {
        Some(default) if values.is_empty() => vec![default],
        Some(_) | None => values,
    }
}
