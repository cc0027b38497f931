//! The source files of the program that keeps the backups.

use crate::product::postgres::archive;

macro_rules! modules {
    ($($name:literal),*) => { [$(($name, include_str!(concat!("files/", $name)))),*] };
}

/// What the repository's program gets in addition.
pub(super) const MODULES: [(&str, &str); 12] = modules![
    "offsite.py",
    "offsite_bucket.py",
    "offsite_download.py",
    "offsite_import.py",
    "offsite_keys.py",
    "offsite_needed.py",
    "offsite_owner.py",
    "offsite_proof.py",
    "offsite_protection.py",
    "offsite_restore.py",
    "offsite_state.py",
    "offsite_upload.py"
];

/// The program, its modules, and the scripts that it calls.
pub(super) const PROGRAM: [(&str, &str); 12] = [
    ("backups.py", include_str!("files/backups.py")),
    ("archive.py", include_str!("files/archive.py")),
    ("catalog.py", include_str!("files/catalog.py")),
    ("changes.py", include_str!("files/changes.py")),
    ("former.py", include_str!("files/former.py")),
    ("metrics.py", include_str!("files/metrics.py")),
    ("owner.py", include_str!("files/owner.py")),
    ("programs.py", include_str!("files/programs.py")),
    ("repository.py", include_str!("files/repository.py")),
    ("restic.py", include_str!("files/restic.py")),
    ("s3.py", include_str!("files/s3.py")),
    ("link.sh", archive::CERTIFICATE_SCRIPT),
];

/// Whether a file of the repository is the same for every description.
pub(super) fn is_program(name: &str) -> bool {
    let programs = PROGRAM.into_iter().chain(archive::RECOVERY_SCRIPTS);
    programs.chain(MODULES).any(|(own, _)| own == name)
}
