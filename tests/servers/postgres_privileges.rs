//! What roles may do on a real server after one description has replaced another, by the generated scripts.

mod random;

use std::fs;

use lurus_spec::Compiled;
use lurus_spec::guarantees::Guarantees;
use lurus_spec::prelude::*;

use super::postgres_server::Server;
use crate::compiled::{compiled, patroni_file, read};
use crate::rules::site::{NODES, empty};

const SCRIPTS: [&str; 6] = [
    "contents.json",
    "cluster.sql",
    "database.sql",
    "differences.sh",
    "member.sh",
    "post_bootstrap.sh",
];

impl Server {
    /// Gives it the files of a member.
    fn install<'c>(&self, file: impl Fn(&str) -> &'c str) {
        for name in SCRIPTS {
            let text = match name {
                // There is no Patroni to ask, and no password to set.
                "member.sh" => format!(
                    "{}\nrest= logins= synchronous= data=volume/data\n",
                    file(name)
                ),
                "cluster.sql" => file(name).to_owned(),
                _ => file(name).replace("/tmp/", "./"),
            };
            fs::write(self.path().join(name), text).expect("a file");
        }
    }

    /// Does what the primary does with new files.
    #[track_caller]
    fn converge(&self) {
        let output = self.shell("sh ./post_bootstrap.sh");
        assert!(
            output.status.success() && output.stderr.is_empty(),
            "{output:?}"
        );
    }

    #[track_caller]
    fn apply(&self, compiled: &Compiled) {
        self.install(|name| patroni_file(compiled, name));
        self.converge();
    }

    /// What `status` reports.
    #[track_caller]
    fn drift(&self) -> String {
        self.output_of("sh ./differences.sh 2>&1")
    }

    /// `login` is a database and a role.
    #[track_caller]
    fn run(&self, login: &str, statements: &str) -> String {
        self.output_of(&format!(
            "psql -qAtXv ON_ERROR_STOP=1 {login} <<'SQL'\n{statements}\nSQL"
        ))
    }

    #[track_caller]
    fn assert_refuses(&self, login: &str, statement: &str) {
        let output = self.shell(&format!("psql -Xc '{statement}' {login}"));
        let stderr = String::from_utf8_lossy(&output.stderr);
        let refusals = ["permission denied", "must be owner", "not permitted"];
        assert!(
            refusals.iter().any(|refusal| stderr.contains(refusal)),
            "{login}: {statement}: {output:?}"
        );
    }
}

fn patroni(describe: impl FnOnce(Patroni) -> Patroni) -> Compiled {
    let mut cluster = empty().without_target("local");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(describe(Patroni::new("pg").on(NODES).etcd(&etcd)));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    compiled(&cluster)
}

fn with_anna(describe: impl FnOnce(SqlUser) -> SqlUser) -> Compiled {
    patroni(|pg| pg.database("app").user(describe(SqlUser::new("anna"))))
}

/// A user needs some database.
fn with_anna_elsewhere() -> Compiled {
    let anna = SqlUser::new("anna").reads("other");
    patroni(|pg| pg.database("app").database("other").user(anna))
}

/// A server with this description, and the tables of a first migration.
fn start_server(compiled: &Compiled) -> Server {
    let server = Server::start();
    server.apply(compiled);
    server.run(
        "app app",
        "CREATE TABLE orders (id serial, note text); CREATE SCHEMA reports; CREATE TABLE reports.sales (id serial)",
    );
    server.converge();
    server
}

/// What `diff` lists as weaker.
fn weakened_guarantees(before: &Compiled, after: &Compiled) -> Vec<String> {
    let [before, after] =
        [before, after].map(|one| Guarantees::parse(read(one, "test/guarantees.txt")));
    let changes = after.changes_since(&before).into_iter();
    let weaker = changes.filter(|change| change.weakens);
    weaker.map(|change| change.to_string()).collect()
}

#[test]
fn only_access_to_more_than_before_weakens() {
    let reads = with_anna(|anna| anna.reads("app"));
    let reads_one = with_anna(|anna| anna.reads_schema("app", "reports"));
    let writes = with_anna(|anna| anna.writes("app"));
    let writes_one = with_anna(|anna| anna.writes_schema("app", "reports"));
    for (before, after) in [
        (&writes, &reads),
        (&reads, &reads_one),
        (&writes, &writes_one),
    ] {
        assert_eq!(weakened_guarantees(before, after), [""; 0]);
        assert_ne!(weakened_guarantees(after, before), [""; 0]);
    }
    assert_eq!(
        weakened_guarantees(&reads, &writes_one),
        ["pg/anna now allows writing schema reports of app"]
    );
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn a_user_loses_its_writes_and_then_keeps_one_schema() {
    let server = start_server(&with_anna(|anna| anna.writes("app")));
    server.run("app anna", "DELETE FROM orders");

    server.apply(&with_anna(|anna| anna.reads("app")));
    server.run("app app", "CREATE TABLE later ()");
    server.run("app anna", "TABLE orders; TABLE later");
    server.assert_refuses("app anna", "DELETE FROM orders");
    server.assert_refuses("app anna", "DELETE FROM later");
    assert_eq!(server.drift(), "");

    server.apply(&with_anna(|anna| anna.reads_schema("app", "reports")));
    server.run(
        "app app",
        "CREATE TABLE last (); CREATE TABLE reports.last ()",
    );
    server.run("app anna", "TABLE reports.sales; TABLE reports.last");
    server.assert_refuses("app anna", "TABLE orders");
    server.assert_refuses("app anna", "TABLE last");
    assert_eq!(server.drift(), "");
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn what_a_migration_or_a_person_granted_stays() {
    let (nothing, reads) = (with_anna_elsewhere(), with_anna(|anna| anna.reads("app")));
    let server = start_server(&nothing);
    server.run(
        "app app",
        "CREATE TABLE people (id int, salary int); CREATE TABLE \"It's\" (); GRANT SELECT ON \"It's\" TO anna",
    );
    server.query("ALTER ROLE anna CREATEDB CONNECTION LIMIT 9; GRANT pg_monitor TO anna");
    server.apply(&reads);
    server.run(
        "app app",
        "GRANT SELECT (id) ON people TO anna; GRANT DELETE ON orders TO anna",
    );
    server.apply(&nothing);
    server.assert_refuses("app anna", "TABLE orders");
    server.assert_refuses("app anna", "SELECT salary FROM people");
    // The record has already forgotten the privilege that this one repeats.
    server.run("app app", "GRANT USAGE ON SCHEMA reports TO anna");
    server.run("app app", "GRANT SELECT ON reports.sales TO anna");
    server.converge();
    server.run(
        "app anna",
        "TABLE \"It's\"; SELECT id FROM people; DELETE FROM orders; TABLE reports.sales; SHOW data_directory; CREATE DATABASE own",
    );
    let limit = "SELECT rolconnlimit FROM pg_roles WHERE rolname = 'anna'";
    assert_eq!(server.query(limit), "9");
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn an_upgrade_lists_what_was_left_behind_and_takes_over_what_is_described() {
    let wide = |anna: SqlUser| anna.writes("app").replicates().creates_databases();
    let server = start_server(&with_anna(wide));
    // Release 0.7.0 granted the same, and recorded nothing.
    server.query("DELETE FROM pg_db_role_setting");
    server.apply(&with_anna(|anna| anna.reads("app")));
    server.run("app anna", "DELETE FROM orders");
    let drift = server.drift();
    for left in [
        "has DELETE, INSERT, UPDATE in schema public of database app",
        "will have DELETE, INSERT, UPDATE on what app makes in database app",
        "has the right REPLICATION",
        "has the right CREATEDB",
        "is a member of pg_checkpoint",
        "may make backups",
    ] {
        assert!(drift.contains(&format!("role anna {left}")), "{drift}");
    }
    for line in drift.lines() {
        server.output_of(line.split_once('\t').expect(line).1);
    }
    assert_eq!(server.drift(), "");
    server.assert_refuses("app anna", "DELETE FROM orders");
    server.run("app anna", "TABLE orders");

    server.apply(&with_anna_elsewhere());
    server.assert_refuses("app anna", "TABLE orders");
    assert_eq!(server.drift(), "");
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn a_restored_database_loses_what_has_left_the_description_since() {
    let server = start_server(&with_anna(|anna| anna.writes("app")));
    server.output_of(
        ". ./databases.sh && database_definition app | within postgres && database_properties app >properties \
         && dump_database app | load_database $incoming && within postgres <properties",
    );
    server.apply(&with_anna(|anna| anna.reads("app")));
    server.output_of(". ./databases.sh && swap_database app $incoming app_before");
    server.converge();
    server.run("app anna", "TABLE orders");
    server.assert_refuses("app anna", "DELETE FROM orders");
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn a_member_of_the_owner_leaves_its_tables_once_they_are_not_locked() {
    let server = start_server(&with_anna(|anna| anna.member_of("app")));
    server.run("app anna", "CREATE TABLE drafts (id serial)");
    server.output_of(
        "(psql -X app -c 'BEGIN; LOCK drafts; SELECT pg_sleep(600)' >/dev/null 2>&1 &)
         until psql -AtXc 'TABLE pg_stat_activity' | grep -q PgSleep; do sleep 0.1; done",
    );
    let reads = with_anna(|anna| anna.reads("app"));
    server.install(|name| patroni_file(&reads, name));
    server.output_of("sh ./post_bootstrap.sh");
    let waits = "objects in database app belong to anna, and should belong to app\t";
    assert!(server.drift().contains(waits), "{}", server.drift());

    server.query("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE wait_event = 'PgSleep'");
    server.converge();
    server.run("app anna", "TABLE drafts");
    server.assert_refuses("app anna", "DROP TABLE drafts");
    server.run("app app", "DROP TABLE drafts");
    assert_eq!(server.drift(), "");
}

/// The coordinator's files need no Citus, but another script creates its database.
#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn with_citus_each_object_gets_the_new_owner() {
    let server = Server::start();
    let apply = |owner: &'static str| {
        let mut cluster = empty().without_target("local");
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let pg = Citus::new("pg").on(NODES).etcd(&etcd);
        let pg = pg.database(SqlDatabase::new("app").owner(owner));
        let pg = cluster.add(pg.user(owner));
        cluster.accept("L0804", "the image does not run here");
        cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
        server.apply(&compiled(&cluster));
        server.query(&format!("ALTER DATABASE app OWNER TO {owner}"));
    };
    server.query("CREATE DATABASE app");
    apply("anna");
    server.run(
        "app anna",
        "CREATE SCHEMA s; CREATE TYPE s.mood AS ENUM (); CREATE TYPE s.pair AS (a int); CREATE DOMAIN s.id int; CREATE SEQUENCE s.n;
         CREATE TABLE s.t (a serial PRIMARY KEY, b int GENERATED ALWAYS AS IDENTITY); CREATE VIEW s.v AS TABLE s.t;
         CREATE MATERIALIZED VIEW s.m AS TABLE s.t; CREATE FUNCTION s.f(int) RETURNS int RETURN 1; CREATE STATISTICS s.x ON a, b FROM s.t",
    );
    apply("ben");
    let owned = "SELECT count(*) FROM pg_shdepend WHERE refobjid = 'anna'::regrole";
    assert_eq!(server.query(owned), "0");
    server.run("app ben", "INSERT INTO s.t DEFAULT VALUES");
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn a_pool_that_is_gone_reads_no_more_passwords() {
    let mut cluster = empty().without_target("local");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("app"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let without = compiled(&cluster);
    cluster.add(PgBouncer::new("pool").on(NODES).postgres(&pg));
    let server = start_server(&compiled(&cluster));
    let readers = "SELECT count(*) FROM pg_namespace, aclexplode(nspacl) WHERE nspname = 'pooler' AND grantee <> nspowner";
    assert_eq!(server.run("app", readers), "1");
    server.apply(&without);
    assert_eq!(server.run("app", readers), "0");
}
