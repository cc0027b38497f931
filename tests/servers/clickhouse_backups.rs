//! ClickHouse reads the files that are generated for it, and what the backups copy of it comes back.
//!
//! Its engine is a module of Python. `clickhouse_backups/clickhouse.py` gives it a port and a client, under the names of the real
//! programs.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use lurus_spec::prelude::*;
use tempfile::TempDir;

use crate::compiled::{compiled, read};
use crate::doubles::{folder, shell};
use crate::rules::site::{NODE_1, NODE_2, empty};

const SERVER_SCRIPT: &str = include_str!("clickhouse_backups/clickhouse.py");

/// Lines of logs, a table without rows, and a view that keeps its rows in another table.
const FILL_SQL: [&str; 5] = [
    "INSERT INTO logs.events SELECT now() - number, 'shop', 'info', toString(number), '' FROM numbers(100000)",
    "CREATE TABLE logs.levels (level String, n UInt64) ENGINE = MergeTree ORDER BY level",
    "CREATE TABLE logs.nothing (n UInt8) ENGINE = Log",
    "CREATE MATERIALIZED VIEW logs.view REFRESH EVERY 1 YEAR TO logs.levels AS SELECT level, count() AS n FROM logs.events GROUP BY level",
    "SYSTEM WAIT VIEW logs.view",
];

/// Tells whether rows are missing, changed or there twice.
const CHECKSUM_QUERY: &str = "SELECT count(), sum(cityHash64(*)), (SELECT sum(n) FROM logs.levels), (SELECT count() FROM logs.nothing) FROM logs.events";

/// A server in a folder of its own, with all files that are generated for it.
struct Server {
    folder: TempDir,
    address: String,
    process: Child,
}

impl Server {
    fn start() -> Self {
        Self::with_grants_of("admin")
    }

    fn with_grants_of(user: &str) -> Self {
        let mut cluster = empty();
        cluster.omit(TargetFeature::Hosts, "local");
        let logs = cluster.add(ClickHouse::new("logs").on([NODE_1]).database("analytics"));
        let backups = Backups::new("backups").on([NODE_2]).of(&logs);
        let backups = backups.passphrase_stored("the safe of the operations team");
        cluster.add(backups.image(ImageRef::new("patroni")));
        let compiled = compiled(&cluster);
        // The folders of the container are one here.
        let file = |path: &str| {
            let text = read(&compiled, &format!("test/local/config/{path}"));
            let folders = ["/etc/clickhouse/", "/var/tmp/", "/tmp/"].into_iter();
            folders.fold(text.to_owned(), |text, folder| text.replace(folder, "./"))
        };
        let folder = folder(&[
            ("clickhouse-server", SERVER_SCRIPT),
            ("clickhouse-client", SERVER_SCRIPT),
            ("config.xml", file("logs-1/clickhouse/config.xml").as_str()),
            ("users.xml", file("logs-1/clickhouse/users.xml").as_str()),
            ("start.sh", file("logs-1/clickhouse/start.sh").as_str()),
            (
                "schema.sh",
                file("logs-schema/clickhouse/schema.sh").as_str(),
            ),
            (
                "copies.py",
                file("backups-1/backups/logs-copies.py").as_str(),
            ),
        ]);
        let mut process = shell(&folder, "start.sh")
            .env("CLICKHOUSE_ADMIN_PASSWORD", "0123456789abcdef")
            .env("CLICKHOUSE_WRITER_PASSWORD", "1")
            .env("CLICKHOUSE_READER_PASSWORD", "2")
            .env("CLICKHOUSE_OWNER_ANALYTICS_PASSWORD", "3")
            .env("ENGINE_USER", user)
            .stdout(Stdio::piped())
            .spawn()
            .expect("a shell");
        let mut address = String::new();
        let output = process.stdout.take().expect("it was asked for");
        let mut output = BufReader::new(output);
        output.read_line(&mut address).expect("an address");
        assert_ne!(address, "", "the engine is installed, and takes the files");
        Self {
            folder,
            address: address.trim().to_owned(),
            process,
        }
    }

    /// The output of a command, or what it says when it fails.
    fn run(&self, command: &mut Command) -> Result<String, String> {
        let output = command
            .current_dir(self.folder.path())
            .env("CLICKHOUSE_SERVER", &self.address)
            .env("CLICKHOUSE_USER", "admin")
            .env("CLICKHOUSE_PASSWORD", "0123456789abcdef")
            .env("CLICKHOUSE_DATABASE", "logs")
            .env("CLICKHOUSE_OWNED", "analytics")
            .env("CLICKHOUSE_ADMIN_PASSWORD", "0123456789abcdef")
            .output()
            .expect("the program is installed");
        let text = |printed: &[u8]| String::from_utf8_lossy(printed).trim().to_owned();
        if output.status.success() {
            Ok(text(&output.stdout))
        } else {
            Err(text(&output.stderr))
        }
    }

    /// Runs the task that creates the table.
    fn create_table(&self) {
        let output = self.run(&mut shell(&self.folder, "schema.sh"));
        assert_eq!(output.as_deref(), Ok("logs.events keeps lines for 30 days"));
    }

    fn query(&self, query: &str) -> Result<String, String> {
        let mut client = Command::new("python3");
        client.args(["clickhouse-client", "--config-file=client.xml"]);
        self.run(client.arg(format!("--query={query}")))
    }

    fn query_ok(&self, query: &str) -> String {
        let answer = self.query(query);
        answer.unwrap_or_else(|error| panic!("{query}: {error}"))
    }

    /// Runs the program that copies, in this folder.
    fn run_backup_program(&self, args: &str) -> Result<String, String> {
        let args = args.split(' ');
        self.run(Command::new("python3").arg("copies.py").args(args))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.process.kill().expect("it can be ended");
        self.process.wait().expect("it has ended");
    }
}

fn restore_test_output(rows: u32, compared: u32) -> Result<String, String> {
    Ok(format!(
        "{rows} rows, {compared} of them compared with their checksums\n{rows}"
    ))
}

#[track_caller]
fn assert_refused(outcome: Result<String, String>, why: &str) {
    let output = outcome.expect_err("it is refused");
    assert!(output.contains(why), "{output}");
}

#[test]
#[ignore = "needs chdb; .ci/run has it"]
fn what_was_copied_comes_back() {
    let server = Server::start();
    assert_refused(
        server.run_backup_program("copy"),
        "there is nothing in the database logs",
    );
    server.create_table();
    for query in FILL_SQL {
        server.query_ok(query);
    }
    let before = server.query_ok(CHECKSUM_QUERY);
    let row_count = Ok("100001".to_owned());
    assert_eq!(server.run_backup_program("copy"), row_count);
    assert_refused(
        server.run_backup_program("restore"),
        "`events` holds 100000 rows",
    );
    server.query_ok("DROP DATABASE logs SYNC");
    server.create_table();
    assert_eq!(
        server.run_backup_program("try"),
        restore_test_output(100_001, 100_001)
    );
    assert_eq!(server.run_backup_program("restore"), row_count);
    assert_eq!(server.query_ok(CHECKSUM_QUERY), before);
}

#[test]
#[ignore = "needs chdb; .ci/run has it"]
fn rows_that_stop_halfway_are_no_copy() {
    let server = Server::start();
    server.create_table();
    server.query_ok(FILL_SQL[0]);
    // The server finds out when it reads the last row.
    server
        .query_ok("ALTER TABLE logs.events ADD COLUMN broken UInt8 DEFAULT throwIf(message = '0')");
    assert_refused(server.run_backup_program("copy"), "throwIf");
    let begun = fs::metadata(server.folder.path().join("0.native")).expect("a file");
    assert_ne!(begun.len(), 0);
}

#[test]
#[ignore = "needs chdb; .ci/run has it"]
fn a_table_comes_back_and_the_others_stay() {
    let server = Server::start();
    server.create_table();
    for query in FILL_SQL {
        server.query_ok(query);
    }
    // This view writes down how many rows were inserted.
    server.query_ok("CREATE TABLE logs.seen (n UInt64) ENGINE = MergeTree ORDER BY n");
    server.query_ok(
        "CREATE MATERIALIZED VIEW logs.sees TO logs.seen AS SELECT count() AS n FROM logs.events",
    );
    assert_eq!(server.run_backup_program("copy"), Ok("100001".to_owned()));
    server.query_ok("INSERT INTO logs.nothing VALUES (1)");
    let before = server.query_ok(CHECKSUM_QUERY);

    server.query_ok("DROP TABLE logs.events SYNC");
    assert_refused(
        server.run_backup_program("restore event"),
        "has no table event, only",
    );
    assert_eq!(
        server.run_backup_program("restore event*"),
        Ok("100000".to_owned())
    );
    assert_eq!(server.query_ok(CHECKSUM_QUERY), before);
    // What is there stays, and does not keep the rest away.
    server.query_ok("TRUNCATE TABLE logs.levels");
    assert_eq!(server.run_backup_program("restore *"), Ok("1".to_owned()));
    assert_eq!(server.query_ok(CHECKSUM_QUERY), before);
    assert_eq!(server.query_ok("SELECT count() FROM logs.seen"), "0");
    server.query_ok(FILL_SQL[0]);
    assert_eq!(server.query_ok("SELECT sum(n) FROM logs.seen"), "100000");
}

#[test]
#[ignore = "needs chdb; .ci/run has it"]
fn every_stored_column_is_restored_and_compared() {
    let server = Server::start();
    server.create_table();
    server.query_ok(
        "CREATE TABLE logs.a (n UInt64, text String, raw String EPHEMERAL, size UInt64 MATERIALIZED length(raw),
            `at random` UInt64 MATERIALIZED rand64(), twice ALIAS n * 2, maybe Nullable(Float64), tags Map(LowCardinality(String), UInt8),
            pair Tuple(a UInt8, b String), nest Nested(x UInt8), document JSON(max_dynamic_paths = 2),
            users AggregateFunction(uniqExact, UInt64)) ENGINE = MergeTree ORDER BY n",
    );
    server.query_ok(
        r#"INSERT INTO logs.a (n, text, raw, maybe, tags, pair, nest.x, document, users)
        SELECT number, 'needle', 'hello', nullIf(number % 3, 1) / 0, map('k', 1), (1, 'b'), [1, 2],
            concat('{"k', toString(number % 7), '": [1, "a"], "z": 1.5}'), arrayReduce('uniqExactState', range(number)) FROM numbers(200)"#,
    );
    let all = "SELECT * EXCEPT users, size, `at random`, finalizeAggregation(users) FROM logs.a ORDER BY n";
    let before = server.query_ok(all);
    server.run_backup_program("copy").unwrap();
    assert_eq!(
        server.run_backup_program("try"),
        restore_test_output(200, 200)
    );
    for restore in ["restore", "restore a"] {
        server.query_ok("DROP TABLE logs.a SYNC");
        server.run_backup_program(restore).unwrap();
        assert_eq!(server.query_ok(all), before, "{restore}");
    }

    let path = server.folder.path().join("0.native");
    let mut bytes = fs::read(&path).unwrap();
    let at = bytes.windows(6).position(|text| text == b"needle").unwrap();
    bytes[at] = b'N';
    fs::write(path, bytes).unwrap();
    assert_refused(server.run_backup_program("try"), "1 of 200 rows differ");
}

#[test]
#[ignore = "needs chdb; .ci/run has it"]
fn a_backup_of_release_0_4_is_restored() {
    let server = Server::start();
    server.create_table();
    let list = r#"[{"name": "a", "table": true, "rows": 2, "file": "0.native", "columns": [["n", "UInt8"]],
        "definition": "CREATE TABLE logs.a (n UInt8, m UInt8 MATERIALIZED n + 1) ENGINE = MergeTree ORDER BY n"}]"#;
    fs::write(server.folder.path().join("tables.json"), list).unwrap();
    // One column and two rows, then the column's name, type and values.
    fs::write(
        server.folder.path().join("0.native"),
        b"\x01\x02\x01n\x05UInt8\x03\x07",
    )
    .unwrap();
    assert_eq!(server.run_backup_program("try"), restore_test_output(2, 0));
    server.run_backup_program("restore").unwrap();
    assert_eq!(
        server.query_ok("SELECT n, m FROM logs.a ORDER BY n"),
        "3\t4\n7\t8"
    );
}

#[test]
#[ignore = "needs chdb; .ci/run has it"]
fn the_database_of_an_application_is_restored_too() {
    let server = Server::start();
    server.create_table();
    server.query_ok("INSERT INTO logs.events (time) SELECT now()");
    server
        .query_ok("CREATE TABLE analytics.events ORDER BY number AS SELECT number FROM numbers(5)");
    assert_eq!(server.run_backup_program("copy").as_deref(), Ok("6"));
    assert_eq!(server.run_backup_program("try"), restore_test_output(6, 6));
    server.query_ok("DROP DATABASE analytics SYNC");
    assert_eq!(
        server.run_backup_program("restore events").as_deref(),
        Ok("0")
    );
    assert_eq!(
        server.run_backup_program("restore analytics.*").as_deref(),
        Ok("5")
    );
    server.query_ok("TRUNCATE TABLE logs.events");
    assert_refused(
        server.run_backup_program("restore"),
        "`analytics`.`events` holds 5 rows",
    );
    server.query_ok("DROP DATABASE analytics SYNC");
    assert_eq!(server.run_backup_program("restore").as_deref(), Ok("6"));
    assert_eq!(
        server.query_ok("SELECT sum(number) FROM analytics.events"),
        "10"
    );
}

#[test]
#[ignore = "needs chdb; .ci/run has it"]
fn an_owner_migrates_its_own_database_only() {
    let server = Server::with_grants_of("analytics");
    // The task writes the client's login before it is refused.
    assert_refused(
        server.run(&mut shell(&server.folder, "schema.sh")),
        "ACCESS_DENIED",
    );
    for query in [
        "CREATE DATABASE IF NOT EXISTS analytics",
        "CREATE TABLE analytics.a (n UInt8) ENGINE = ReplacingMergeTree ORDER BY n",
        "CREATE MATERIALIZED VIEW analytics.v ENGINE = TinyLog AS SELECT n FROM analytics.a",
        "INSERT INTO analytics.a SELECT 1",
        "ALTER TABLE analytics.a ADD COLUMN m UInt8",
        "SELECT count() FROM system.mutations",
        "CREATE TEMPORARY TABLE t (n UInt8)",
        "DROP VIEW analytics.v",
        "RENAME TABLE analytics.a TO analytics.b",
    ] {
        server.query_ok(query);
    }
    assert_eq!(server.query_ok("SELECT sum(rows) FROM system.parts"), "1");
    for query in [
        "CREATE TABLE logs.a (n UInt8) ENGINE = Log",
        "SELECT * FROM file('a', CSV, 'n UInt8')",
    ] {
        assert_refused(server.query(query), "ACCESS_DENIED");
    }
}
