//! Runs `locks.sh` on a real server. Its clients set nothing, so their driver does not matter.

use std::fs;

use lurus_spec::prelude::*;

use super::postgres_server::Server;
use crate::compiled::{compiled, patroni_file};
use crate::rules::site::{NODES, empty};

/// The waits that have to last begin first, so they are overdue too when the migration is canceled.
const SCENARIO: &str = r#"
set -e
export PGDATABASE=postgres
app() { psql -XqAt -v ON_ERROR_STOP=1 -U app "$@"; }
has() {
    for _ in $(seq 600); do
        [ "$(psql -XAtc "SELECT count(*) FROM pg_stat_activity WHERE $2")" != "$1" ] || return 0
        sleep 0.1
    done
    return 1
}
lasts() { "$@" >>lasting 2>&1 & lasting="$lasting $!" waiting=$((waiting + 1)); has $waiting "wait_event_type = 'Lock'"; }
lasting='' waiting=0
trap 'touch over' EXIT

psql -Xqc 'CREATE ROLE app LOGIN; CREATE SCHEMA described; GRANT ALL ON SCHEMA public TO app'
app -c 'CREATE TABLE orders (id int); CREATE TABLE indexed (id int); CREATE TABLE unused (id int); CREATE TABLE restored (id int)'
if sh ./locks.sh report; then echo 'it reports a lock too early'; fi
sh ./locks.sh watch >/dev/null 2>&1 &
{
    echo 'BEGIN; LOCK orders, indexed, unused, restored IN ROW EXCLUSIVE MODE; SELECT pg_advisory_lock(1);'
    until [ -e over ]; do sleep 0.1; done
} 2>/dev/null | PGAPPNAME=forgetful psql -Xq -U app >/dev/null 2>&1 &
has 1 "query ~ 'advisory' AND state = 'idle in transaction'"

lasts app -c 'CREATE INDEX CONCURRENTLY ON indexed (id)'
lasts app -c 'SELECT pg_advisory_lock(1)'
lasts app -c 'ALTER TABLE unused ADD note text'
lasts psql -Xqc 'ALTER TABLE restored ADD note text'
lasts app -c 'TABLE restored'

app -c 'ALTER TABLE orders ADD note text' >migration 2>&1 &
migration=$!
has $((waiting + 1)) "wait_event_type = 'Lock'"
timeout 60 psql -Xq -U app -c 'INSERT INTO orders VALUES (1)'
wait $migration || cat migration
for _ in $(seq 100); do ! sh ./locks.sh report 2>&1 | grep canceled || break; sleep 0.1; done
touch over
for job in $lasting; do wait "$job" || { cat lasting >&2; exit 1; }; done
"#;

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn only_a_statement_that_holds_up_queries_is_canceled_and_its_blocker_is_named() {
    let mut cluster = empty().without_target("local");
    let hosts = || NODES.into_iter().take(3);
    let etcd = cluster.add(Etcd::new("etcd").on(hosts()));
    let pg = Patroni::new("pg").on(hosts()).etcd(&etcd);
    cluster.add(pg.lock_queue_timeout("100ms"));
    let (compiled, server) = (compiled(&cluster), Server::start());
    for name in ["locks.sh", "member.sh"] {
        fs::write(server.path().join(name), patroni_file(&compiled, name)).unwrap();
    }
    let output = server.output_of(SCENARIO);
    let [error, report] = Vec::from_iter(output.lines())[..] else {
        panic!("{output}");
    };
    assert!(error.contains("canceling statement"), "{output}");
    let blocker = "(user app, application forgetful, idle in transaction, open for ";
    assert!(report.contains(blocker), "{output}");
    assert!(server.output_of("cat log").contains(blocker));
}
