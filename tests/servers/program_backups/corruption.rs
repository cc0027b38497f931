//! Backups of a store whose own data is damaged.

use std::fs;
use std::time::Duration;

use serde_json::Value;

use super::{BOOKS, Repository};

#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn the_last_tested_backup_stays_while_restore_tests_fail() {
    let repository = Repository::new();
    repository.describe(0, Value::Null);
    let copy = || {
        // Backups are dated to the second.
        std::thread::sleep(Duration::from_secs(1));
        repository.check("one", &["copy", "shelf"], "is backed up");
        repository.restore_points("one")
    };
    let tested = copy().remove(0);
    repository.check("one", &["try", "shelf"], "passed");
    let program = repository.0.path().join("shelf-books.sh");
    fs::write(&program, format!("{BOOKS}[ $1 = copy ] || echo 1\n")).unwrap();
    repository.check("one", &["try", "shelf"], "only 1 were restored");
    assert!(copy().contains(&tested));
    repository.check("one", &["restore", "shelf", "--yes"], "1 of 2 are missing");
    fs::write(&program, BOOKS).unwrap();
    repository.check("one", &["try", "shelf"], "passed");
    assert!(!copy().contains(&tested));
}
