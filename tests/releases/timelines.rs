//! What 0.7.0 has recorded of a promotion to timeline 4: two placeholders in `pg_wal`, and its keys in Patroni's configuration.

use fs_err as fs;
use serde_json::Value;

use crate::descriptions::V0_7;
use crate::repository::Repository;

/// A member on timeline 1. Its `curl` reads `patroni.json`, and writes a change into `changed.json`.
const MEMBER: &str = r#". "$(find generated/shop/hosts/node-1 -name member.sh)"
    data=data
    mkdir -p data/global data/pg_wal/archive_status
    printf 12345678 >data/global/pg_control
    curl() {
        while [ $# -gt 1 ] && [ "$1" != --data ]; do shift; done
        if [ "$1" = --data ]; then echo "$2" >changed.json; else cat patroni.json; fi
    }"#;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn its_timeline_is_not_taken_again_and_its_placeholders_are_known() {
    let repository = Repository::of(V0_7);
    repository.upgrade();
    for file in fs::read_dir("releases/dc31c1b1/timelines").unwrap() {
        let file = file.unwrap();
        fs::copy(file.path(), repository.path("").join(file.file_name())).unwrap();
    }
    let member = |script: &str| repository.run(&format!("{MEMBER}\n{script}"), 0);

    let left = member("cp *.history data/pg_wal; remove_placeholders; ls data/pg_wal");
    assert_eq!(left, "archive_status\n");

    member("reserve_timeline");
    let [before, after] = ["patroni.json", "changed.json"]
        .map(|name| repository.read(name).parse::<Value>().unwrap());
    assert_eq!(before["last_timeline"], 4);
    assert_eq!(after["last_timeline"], 5);
    assert_eq!(after["last_system"], before["last_system"]);
}
