//! `settings.txt`, which is in old commits and on hosts.

/// The version of a file that names none. Such a file has no leaves either.
pub(crate) const UNVERSIONED_RELEASE: &str = "0.5.0 or earlier";

/// The options that 0.3.0 renamed: the kind of component, today's name, and the name in the file. None has leaves.
const RENAMED_OPTIONS: [[&str; 3]; 3] = [
    ["backups", "passphrase_stored", "pass_kept"],
    ["backups", "restore_tests", "tries"],
    ["backups", "schedule", "copies"],
];

/// Today's name of an option in the file.
pub(crate) fn current_name<'o>(kind: &str, stored: &'o str) -> &'o str {
    let mut all = RENAMED_OPTIONS.into_iter();
    let found = all.find(|[own, _, name]| [*own, *name] == [kind, stored]);
    found.map_or(stored, |[_, current, _]| current)
}

/// The name of an option in the file.
pub(crate) fn stored_name<'o>(kind: &str, current: &'o str) -> &'o str {
    let mut all = RENAMED_OPTIONS.into_iter();
    let found = all.find(|[own, name, _]| [*own, *name] == [kind, current]);
    found.map_or(current, |[_, _, stored]| stored)
}
