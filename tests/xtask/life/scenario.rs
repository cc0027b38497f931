//! What the operator does in each stage, and what has to hold then.

use anyhow::Result;

use super::run::Trial;
use super::{EMPTIED, FEWER, MORE, NEXT, REPORTS};

/// Statements of the superuser once the reports are described, each with a part of its answer.
const PRIVILEGES: [(&str, &str); 6] = [
    (
        "SELECT current_setting('work_mem') || ' ' || current_setting('max_files_per_process')",
        "16MB 2000",
    ),
    (
        "SET ROLE auditor; SELECT 'the auditor reads: ' || (count(*) > 0) FROM lurus_e2e",
        "the auditor reads: true",
    ),
    (
        "SET ROLE auditor; INSERT INTO lurus_e2e VALUES ('auditor', 1)",
        "permission denied for table lurus_e2e",
    ),
    // Nobody else sees these tables before they are read, so nobody can grant a privilege on them.
    (
        "SET ROLE app; CREATE TABLE later (); SET ROLE auditor; SELECT 'the auditor reads what is new: ' || (count(*) = 0) FROM later",
        "the auditor reads what is new: true",
    ),
    (
        "SET ROLE app; CREATE TABLE books.later (); SET ROLE clerk; SELECT 'the clerk reads new books: ' || (count(*) = 0) FROM books.later",
        "the clerk reads new books: true",
    ),
    (
        "SET ROLE clerk; SELECT count(*) FROM lurus_e2e",
        "permission denied for table lurus_e2e",
    ),
];

/// Makes a replica that has set its old data aside start its clone again, if it has finished it.
const DROP_THE_CLONE: &str = "config=/etc/patroni/patroni.yml control=pgdata/global/pg_control; \
    cd /var/lib/postgresql/data && [ -d pgdata-15 ] || exit; \
    [ ! -e $control ] || timeout 20 patronictl -c $config reinit --force e2e-life-pg $(sed -n 's/^name: //p' $config) || exit; \
    for _ in $(seq 100); do [ -e $control ] || exec echo 'it has no data'; sleep 0.2; done";

impl Trial {
    /// All changes, in the order that needs the fewest restarts.
    pub(super) async fn change_everything(&mut self) -> Result<()> {
        self.add_reports().await?;
        self.settle("databases, users, parameters and a larger stream")
            .await?;

        self.drift().await?;
        self.settle("changes by hand").await?;

        self.describe(&MORE).await?;
        self.follow("etcd", "add-members", |_| true).await?;
        self.up().await?;
        self.settle("a user fewer; more members of etcd, PostgreSQL and Redis")
            .await?;

        self.describe(&EMPTIED).await?;
        self.up().await?;
        self.rotate(&["pg", "pgbouncer"]).await?;
        self.settle("emptied shards, and the PostgreSQL passwords")
            .await?;

        self.describe(&FEWER).await?;
        self.up().await?;
        self.rotate(&["haproxy", "nats", "redis"]).await?;
        self.settle("fewer shards, and all other passwords").await?;

        if self.has_images(&NEXT) {
            self.upgrade_and_roll_back().await?;
            self.settle("Redis 8; PostgreSQL 17, and back to 15")
                .await?;
        }
        Ok(())
    }

    async fn add_reports(&mut self) -> Result<()> {
        self.describe(&REPORTS).await?;
        // Members that start grant the privileges in it at once, and others within a minute.
        let schema = "SET ROLE app; CREATE SCHEMA books; SELECT 'the books are ' || 'there'";
        self.sql(schema, "the books are there").await?;
        self.up().await?;
        for (statement, answer) in PRIVILEGES {
            self.sql(statement, answer).await?;
        }
        Ok(())
    }

    /// Creates a user and a stream, and changes a setting, none of which is described.
    async fn drift(&mut self) -> Result<()> {
        // A replica refuses with the words of the statement.
        let role = "CREATE ROLE mallory LOGIN; SELECT 'mallory is ' || 'there'";
        self.sql(role, "mallory is there").await?;
        let stream = r#"sh /etc/nats/ask.sh app '$JS.API.STREAM.CREATE.BYHAND' \
            '{"name":"BYHAND","subjects":["byhand"],"storage":"file","num_replicas":1}'"#;
        self.in_a_member("nats", stream, r#""did_create":true"#)
            .await?;
        let setting = "patronictl -c /etc/patroni/patroni.yml edit-config --force -s maximum_lag_on_failover=2097152";
        self.in_a_member("pg", setting, "Configuration changed")
            .await?;
        let findings = [
            "role mallory is not described",
            "stream BYHAND is there, but not described",
            "setting maximum_lag_on_failover is 2097152",
        ];
        self.status_reports(&findings).await?;
        // What the exporter reads. The members themselves refresh it once a minute.
        let exported = "sh /etc/patroni/post_bootstrap.sh; \
            psql --no-psqlrc --tuples-only --dbname=postgres --command='SET ROLE monitor; SELECT described.differences()'";
        self.in_a_member("pg", exported, findings[0]).await
    }

    /// Follows only the steps for which the runbook shows an output: those after them leave no way back.
    async fn upgrade_and_roll_back(&mut self) -> Result<()> {
        self.describe(&NEXT).await?;
        self.up().await?;
        self.writers.begin_passing().await?;
        self.follow("pg", "upgrade", |step| step.expect.is_some())
            .await?;
        // Cloning a large database takes hours, so the rollback must work on a replica that has no data directory yet.
        let no_clone = "ALTER ROLE replicator NOLOGIN; SELECT 'nobody can ' || 'clone'";
        self.sql(no_clone, "nobody can clone").await?;
        self.in_a_member("pg", DROP_THE_CLONE, "it has no data")
            .await?;
        let bound = self.bounds.rejoin;
        self.writers.end_passing(&mut self.score, bound).await?;
        self.follow("pg", "return", |step| step.expect.is_some())
            .await?;
        self.writers.take_over().await
    }
}
