//! What the test asks of PostgreSQL as its administrator: a table to drop, and how far the archive is.
//!
//! In: an entry of the contract, and the member that is the primary. Out: answers of that member. This module does not know how
//! the archive is kept.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};
use lurus_e2e::compose::{ContainerExec, Project};
use lurus_e2e::contract;
use lurus_e2e::shell::LocalShell;

/// A database whose log is archived.
#[derive(Clone)]
pub(super) struct Database(pub(super) contract::Postgres);

/// The table that is dropped: a copy of the one that clients write to, so that they can go on. Its rows are in partitions, and refer to
/// those of another table.
pub(super) const TABLE: &str = "lurus_e2e_dropped";

/// Makes this table, and the one to which it refers.
const FILL_SQL: &str = "\
    CREATE TABLE lurus_e2e_referred AS SELECT DISTINCT id FROM lurus_e2e; \
    ALTER TABLE lurus_e2e_referred ADD PRIMARY KEY (id); \
    CREATE TABLE lurus_e2e_dropped (LIKE lurus_e2e, FOREIGN KEY (id) REFERENCES lurus_e2e_referred) PARTITION BY HASH (id); \
    CREATE TABLE lurus_e2e_dropped_0 PARTITION OF lurus_e2e_dropped FOR VALUES WITH (MODULUS 2, REMAINDER 0); \
    CREATE TABLE lurus_e2e_dropped_1 PARTITION OF lurus_e2e_dropped FOR VALUES WITH (MODULUS 2, REMAINDER 1); \
    INSERT INTO lurus_e2e_dropped SELECT lurus_e2e.* FROM lurus_e2e JOIN lurus_e2e_referred USING (id)";

/// Drops it, and a row that it needs.
const DROP_SQL: &str = "DROP TABLE lurus_e2e_dropped; \
    DELETE FROM lurus_e2e_referred WHERE id = (SELECT min(id) FROM lurus_e2e_referred)";

/// Prints how many rows it has, their sum, and its owner.
const CONTENT_QUERY: &str = "COPY (SELECT count(*), coalesce(sum(id), 0), \
    (SELECT tableowner FROM pg_tables WHERE tablename = 'lurus_e2e_dropped') FROM lurus_e2e_dropped) TO STDOUT";

/// The database that is damaged, beside that of the clients.
const SECOND_DATABASE: &str = "lurus_e2e_beside";

/// Fills this database. Its sort order, its rights and its settings are not those that a new database has.
const INSERT_ROWS_SQL: &str = "CREATE TABLE orders AS SELECT generate_series(1, 5000) AS id; \
    REVOKE TEMPORARY ON DATABASE lurus_e2e_beside FROM PUBLIC; \
    ALTER DATABASE lurus_e2e_beside SET statement_timeout = '5min'";

/// What a bad migration does to this database. Its last rows were written after the moment to which it goes back.
const DAMAGE_SQL: &str = "INSERT INTO orders SELECT generate_series(5001, 6000); \
    UPDATE orders SET id = 0 WHERE id % 2 = 0";

/// Prints how many rows this database has, their sum, and everything else that a client of it notices.
const STATE_QUERY: &str = "COPY (SELECT (SELECT count(*) FROM orders), (SELECT sum(id) FROM orders), \
    pg_get_userbyid(datdba), pg_encoding_to_char(encoding), datcollate, datctype, \
    (SELECT array_agg(may::text ORDER BY may::text) FROM unnest(datacl) AS may), \
    (SELECT setconfig FROM pg_db_role_setting WHERE setdatabase = pg_database.oid AND setrole = 0) \
    FROM pg_database WHERE datname = current_database()) TO STDOUT";

/// Prints the time, as `restore --to` takes it.
const NOW_QUERY: &str =
    "COPY (SELECT to_char(now() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS') || ' UTC') TO STDOUT";

/// Ends the current segment of the log, and prints its name. Before PostgreSQL 17, the end of a segment has the name of that
/// segment, and later that of the next one, so the name is asked for before the end.
const SWITCH_WAL_SQL: &str =
    "COPY (SELECT pg_walfile_name(pg_current_wal_insert_lsn()), pg_switch_wal()) TO STDOUT";

/// Prints the newest segment that is in the archive.
const LAST_ARCHIVED_QUERY: &str =
    "COPY (SELECT coalesce(last_archived_wal, '') FROM pg_stat_archiver) TO STDOUT";

/// Waits until a backup has had its checkpoint, and suspends the process that serves it. The loop runs in the server, because
/// a small backup can begin and end between two queries from outside.
const SUSPEND_BACKUP: &str = "DO $$ DECLARE served int; BEGIN FOR _ IN 1..1000 LOOP \
    PERFORM pg_sleep(0.02), pg_stat_clear_snapshot(); \
    SELECT pid INTO served FROM pg_stat_activity, pg_control_checkpoint() \
    WHERE application_name LIKE 'pgBackRest%backup%' AND checkpoint_time >= date_trunc('second', backend_start); \
    IF FOUND THEN EXECUTE format('COPY (SELECT 1 LIMIT 0) TO PROGRAM %L', 'kill -STOP ' || served); RETURN; END IF; \
    END LOOP; RAISE 'no backup is being made'; END $$";

impl Database {
    /// Whether its members choose another primary by themselves.
    pub(super) fn has_auto_failover(&self) -> bool {
        let mut members = self.0.members.iter();
        members.all(|member| !member.status.is_empty())
    }

    /// Makes another database on the same servers, with rows in it.
    pub(super) async fn create_second_database(
        &self,
        inside: &impl ContainerExec,
        primary: &str,
    ) -> Result<Self> {
        let create = format!(
            "CREATE DATABASE {SECOND_DATABASE} OWNER \"{}\" TEMPLATE template0 LOCALE 'C'",
            self.owner()
        );
        self.sql(inside, primary, &create).await?;
        let mut second_database = self.clone();
        second_database.0.database = SECOND_DATABASE.to_owned();
        second_database
            .sql(inside, primary, INSERT_ROWS_SQL)
            .await?;
        Ok(second_database)
    }

    /// Everything that a client notices of a database that [`Self::create_second_database`] made.
    pub(super) async fn state(&self, inside: &impl ContainerExec, primary: &str) -> Result<String> {
        self.sql(inside, primary, STATE_QUERY).await
    }

    pub(super) async fn damage(&self, inside: &impl ContainerExec, primary: &str) -> Result<()> {
        self.sql(inside, primary, DAMAGE_SQL).await.map(drop)
    }

    /// The time of the server: `2026-12-20 14:05:00 UTC`.
    pub(super) async fn now(&self, inside: &impl ContainerExec, primary: &str) -> Result<String> {
        self.sql(inside, primary, NOW_QUERY).await
    }

    /// The role of the clients, as it is written in a statement.
    fn owner(&self) -> String {
        self.0.role.replace('"', "\"\"")
    }

    /// Makes the table from all rows that are committed now. Returns its content.
    pub(super) async fn fill_table(
        &self,
        inside: &impl ContainerExec,
        primary: &str,
    ) -> Result<String> {
        let owner = self.owner();
        let fill = format!("{FILL_SQL}; ALTER TABLE {TABLE} OWNER TO \"{owner}\"");
        self.sql(inside, primary, &fill).await?;
        self.content(inside, primary).await
    }

    pub(super) async fn content(
        &self,
        inside: &impl ContainerExec,
        primary: &str,
    ) -> Result<String> {
        self.sql(inside, primary, CONTENT_QUERY).await
    }

    pub(super) async fn drop_table(
        &self,
        inside: &impl ContainerExec,
        primary: &str,
    ) -> Result<()> {
        self.sql(inside, primary, DROP_SQL).await.map(drop)
    }

    /// The WAL position at which the last table was dropped, found as the runbook says.
    pub(super) async fn last_drop(&self, project: &Project, primary: &str) -> Result<String> {
        let name = project.name();
        let list =
            format!("docker compose -p {name} exec -T {primary} sh /etc/pgbackrest/dropped.sh 1");
        // It may take longer than `ContainerExec::exec` waits.
        let printed = LocalShell("/".into()).run_command(&list).await?;
        let position = last_drop(&printed).filter(|_| printed.contains(&self.0.database));
        let position = position.with_context(|| format!("the drop is not in:\n{printed}"))?;
        Ok(position.to_owned())
    }

    /// Ends the current segment, so that it can be sent. Returns its name.
    pub(super) async fn switch_wal(
        &self,
        inside: &impl ContainerExec,
        primary: &str,
    ) -> Result<String> {
        let printed = self.sql(inside, primary, SWITCH_WAL_SQL).await?;
        let segment = printed.split_whitespace().next();
        segment.map(str::to_owned).context("no segment has ended")
    }

    /// Whether the archive has this segment. The server sends one after the other.
    pub(super) async fn has_archived(
        &self,
        inside: &impl ContainerExec,
        primary: &str,
        segment: &str,
    ) -> Result<()> {
        let newest = self.sql(inside, primary, LAST_ARCHIVED_QUERY).await?;
        ensure!(
            newest.as_str() >= segment,
            "the archive ends with `{newest}`, before {segment}"
        );
        Ok(())
    }

    /// Whether a member can read its archive.
    pub(super) async fn can_read_archive(
        &self,
        inside: &impl ContainerExec,
        member: &str,
    ) -> Result<()> {
        let list = ["pgbackrest", "repo-ls"].map(str::to_owned);
        inside.exec(member, &list).await.map(drop)
    }

    /// Waits for a backup to begin, and keeps it from ending.
    pub(super) async fn suspend_backup(
        &self,
        inside: &impl ContainerExec,
        primary: &str,
    ) -> Result<()> {
        self.sql(inside, primary, SUSPEND_BACKUP).await.map(drop)
    }

    /// Runs a statement in the database of the clients.
    pub(super) async fn sql(
        &self,
        inside: &impl ContainerExec,
        member: &str,
        statement: &str,
    ) -> Result<String> {
        let mut command = self.0.sql.clone();
        // The last word takes the statement. Of two databases the later one counts.
        let last = command.len().saturating_sub(1);
        command.insert(last, format!("--dbname={}", self.0.database));
        command.push(statement.to_owned());
        let printed = inside.exec(member, &command).await?;
        Ok(printed.trim().to_owned())
    }
}

/// The moment at which the last table was dropped, from the list that a member prints: the newest first, each with its time, the
/// position in the log, the database, and what happened.
fn last_drop(printed: &str) -> Option<&str> {
    let mut lines = printed.lines();
    let newest = lines.find(|line| line.ends_with(" files dropped"))?;
    newest.split_whitespace().find(|word| word.contains('/'))
}

/// The first moments after a hole, from the list that the repository prints: for each archive a line for every span of time without
/// one.
pub(super) fn points_after_gap(moments: &str) -> Option<&str> {
    let mut archives = BTreeSet::new();
    let mut lines = moments.lines();
    lines.find(|&line| !archives.insert(line.split_whitespace().next()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_only_emptied_is_passed_over() {
        let printed = "\
2026-12-20 12:01:09  0/0A00BB10  orders  2 files emptied or rewritten
2026-12-20 12:01:08  0/08001310  orders  3 files dropped
2026-12-20 11:00:00  0/03001310  orders  1 files dropped
";
        assert_eq!(last_drop(printed), Some("0/08001310"));
        assert_eq!(last_drop("| pg-1 | Leader |"), None);
    }

    #[test]
    fn a_second_span_of_time_in_an_archive_follows_a_hole() {
        let moments = "\
pg  point-in-time recovery from 2026-12-20 16:11:30+00 to 2026-12-20 16:11:39+00
pg-worker-1  point-in-time recovery from 2026-12-20 16:12:01+00 to 2026-12-20 16:19:10+00
";
        assert_eq!(points_after_gap(moments), None);
        let later =
            "pg  point-in-time recovery from 2026-12-20 16:14:11+00 to 2026-12-20 16:14:12+00";
        assert_eq!(
            points_after_gap(&format!("{moments}{later}\n")),
            Some(later)
        );
    }
}
