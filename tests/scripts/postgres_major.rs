//! What `major.py` gives the empty database of the new version, with which `pg_upgrade` compares the old one.

use crate::doubles::{folder, shell};

/// The old server has a reader of its changes, so the new one needs `wal_level = logical`: PostgreSQL 17 and later keep their slots.
const UPGRADE: &str = r#"#!/bin/sh
for word; do
  case $word in --new-options=*) options=$word ;; esac
done
case $options in
  *"-c wal_level='logical'"*) ;;
  *) echo '"wal_level" must be "logical" but is set to "replica"'; exit 1 ;;
esac
case $options in
  *"-c max_replication_slots='12'"*"-c shared_preload_libraries='pgaudit'"* | *"-c shared_preload_libraries='pgaudit'"*"-c max_replication_slots='12'"*) ;;
  *) echo "the new database has other settings: $options"; exit 1 ;;
esac
"#;

const SHOW: &str = r#"#!/bin/sh
case $* in
  *wal_level*) echo logical ;;
  *max_replication_slots*) echo 12 ;;
  *shared_preload_libraries*) echo pgaudit ;;
esac
"#;

/// The store of Patroni and the data are somewhere else.
const CHECK: &str = r#"
import os
import major

class Cluster:
    new = 18

major.Cluster = Cluster
major.obstacles = lambda cluster, old: []
major.major_of = lambda data: 17
major.control = lambda data: {"Data page checksum version": "1"}
major.programs = lambda version: os.getcwd()
major.NEXT, major.SCRATCH = os.path.abspath("next"), os.path.abspath("scratch")
major.check()
"#;

#[test]
fn a_database_with_readers_of_its_changes_can_become_the_next_version() {
    let major = include_str!("../../lurus-spec/src/product/postgres/patroni/major/major.py");
    let data = include_str!("../../lurus-spec/src/product/postgres/patroni/major/data.py");
    let folder = folder(&[
        ("major.py", major),
        ("data.py", data),
        ("check.py", CHECK),
        ("check.sh", "exec python3 check.py 2>&1\n"),
        ("psql", SHOW),
        (
            "initdb",
            "#!/bin/sh\nfor folder; do :; done\nmkdir \"$folder\"\n",
        ),
        ("pg_upgrade", UPGRADE),
    ]);
    let output = shell(&folder, "check.sh").output().expect("a shell");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert_eq!(stdout, "PostgreSQL 17 can become 18.\n");
}
