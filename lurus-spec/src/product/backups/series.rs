//! The series that the alerts of backups and their tests share.

use crate::literal::Name;

/// A series of the repository, or of a store in it, in the tests of alerts.
pub(super) fn test_series(metric: &str, store: Option<&Name>) -> String {
    let store = store.map(|store| format!(",store=\"{store}\""));
    format!(
        "{metric}{{$job,instance=\"a\"{}}}",
        store.unwrap_or_default()
    )
}

/// A time that is this old when a test begins. Its clock starts at 0.
pub(super) fn old_timestamp(age: u64) -> String {
    format!("-{age}x120")
}

/// A time that stays new during a test.
pub(super) const FRESH_TIMESTAMP: &str = "0+60x120";

/// The beginning of the names of alerts that read series of others, or that fire without any: they have to be unique in the
/// cluster. `MyBackups` of `my-backups`.
pub(super) fn alert_name_prefix(name: &Name) -> String {
    let words = name.as_str().split('-').map(|word| {
        let mut letters = word.chars();
        let first = letters.next().map(|letter| letter.to_ascii_uppercase());
        first.into_iter().chain(letters).collect::<String>()
    });
    words.collect()
}

/// A condition for the series of these stores.
pub(super) fn store_matcher(stores: &[&Name]) -> String {
    let names: Vec<&str> = stores.iter().map(|store| store.as_str()).collect();
    format!("store=~\"{}\"", names.join("|"))
}
