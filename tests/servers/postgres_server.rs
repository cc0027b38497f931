//! Runs scripts of PostgreSQL's members on a real server. Those that need a repository are in `restore.rs`.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use tempfile::TempDir;

use lurus_spec::prelude::*;

use crate::compiled::{SAMPLE, compiled, patroni_file, read};
use crate::doubles::folder;
use crate::rules::site::{NODES, empty};

const FILES: [(&str, &str); 5] = [
    ("restore.py", ""),
    (
        "databases.sh",
        include_str!("../../lurus-spec/src/product/postgres/common/files/databases.sh"),
    ),
    (
        "one-database.sh",
        include_str!("../../lurus-spec/src/product/postgres/common/archive/one-database.sh"),
    ),
    (
        "restore.sh",
        include_str!("../../lurus-spec/src/product/postgres/common/archive/restore.sh"),
    ),
    (
        "own.sh",
        include_str!("../../lurus-spec/src/product/postgres/common/files/own.sh"),
    ),
];

/// A server of its own for a test, which ends with it.
pub(super) struct Server {
    folder: TempDir,
    programs: String,
}

impl Server {
    pub(super) fn start() -> Self {
        let programs = Command::new("pg_config").arg("--bindir").output();
        let programs = programs.expect("PostgreSQL is installed").stdout;
        let programs = String::from_utf8(programs).expect("a path");
        // Servers of other members do not run.
        let none = ("pg_isready".to_owned(), "#!/bin/sh\nexit 2\n".to_owned());
        let mut files = vec![none];
        files.extend(FILES.map(|(name, text)| {
            // A socket is found by its whole path.
            let text = text.replace("/tmp/side", "$PWD/side");
            let folders = [
                "/etc/patroni/",
                "/etc/pgbackrest/",
                "/etc/postgresql/",
                "/tmp/",
            ];
            let folders = folders.iter();
            (
                name.to_owned(),
                folders.fold(text, |text, folder| text.replace(folder, "./")),
            )
        }));
        let files: Vec<(&str, &str)> = files
            .iter()
            .map(|(name, text)| (name.as_str(), text.as_str()))
            .collect();
        let folder = folder(&files);
        let server = Self {
            folder,
            programs: programs.trim().to_owned(),
        };
        server.output_of(
            "chmod 755 . && mkdir -m 777 volume && printf 'pg1-path=%s/volume/data\\npg1-port=5432\\n' \"$PWD\" >pgbackrest.conf",
        );
        // The server refuses to run as root.
        if server.output_of("id -u") == "0" {
            server.output_of("chown -R nobody .");
        }
        server.output_of("initdb --auth=trust --username=postgres volume/data");
        server.output_of(
            "printf \"%s = '%s'\\n\" listen_addresses '' unix_socket_directories \"$PWD\" >>volume/data/postgresql.conf",
        );
        server.output_of("pg_ctl --pgdata=volume/data --log=log --wait start");
        server
    }

    pub(super) fn path(&self) -> &Path {
        self.folder.path()
    }

    /// The outcome of a line of the shell, as somebody who may run a server.
    pub(super) fn shell(&self, line: &str) -> Output {
        let path = self.path();
        let others = std::env::var("PATH").unwrap_or_default();
        let user = r#"if [ "$(id -u)" = 0 ] && [ "$(stat -c %U .)" = nobody ]; then exec setpriv --reuid=nobody --clear-groups sh -c "$1"; fi; eval "$1""#;
        let mut shell = Command::new("sh");
        shell.args(["-c", user, "sh", line]).current_dir(path);
        shell.env(
            "PATH",
            format!("{}:{}:{others}", path.display(), self.programs),
        );
        shell.env("PGHOST", path).env("PGUSER", "postgres");
        shell.output().expect("a shell")
    }

    #[track_caller]
    pub(super) fn output_of(&self, line: &str) -> String {
        let output = self.shell(line);
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout)
            .expect("a text")
            .trim()
            .to_owned()
    }

    /// What `restore.sh` says, which finds the data as it is.
    #[track_caller]
    fn restore_output(&self) -> String {
        self.output_of("pg_ctl --pgdata=volume/data --wait stop");
        // The server starts on the socket of the restored copy.
        let brings = "mkdir -p side && pg_ctl --pgdata=\"$1\" --log=log --wait --options=\"-k $PWD/side\" start\n";
        for (name, text) in [("recover.sh", brings), ("link.sh", "")] {
            fs::write(self.path().join(name), text).expect("a file");
        }
        self.output_of(
            "echo yes | LINK_ADDRESS=pg-1 PATRONI_SUPERUSER_PASSWORD=today sh restore.sh",
        )
    }

    #[track_caller]
    pub(super) fn query(&self, statement: &str) -> String {
        self.output_of(&format!("psql -qAtXd postgres <<'SQL'\n{statement}\nSQL"))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.shell("pg_ctl --pgdata=volume/data --mode=immediate stop");
    }
}

/// The passwords and the shared settings of Patroni are in the backup too. An empty store would be filled with those of that time, such as
/// without the synchronous replication that was turned on since.
#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn after_a_restore_passwords_and_settings_are_those_of_today() {
    let server = Server::start();
    let path = "minimal/hosts/node-1/config/pg-1/patroni/contents.json";
    let described = SAMPLE
        .iter()
        .find(|compiled| compiled.name.as_str() == "minimal");
    let described = read(described.expect("a cluster"), path);
    fs::write(server.path().join("contents.json"), described).expect("a file");
    let password = "SELECT rolpassword FROM pg_authid WHERE rolname = 'postgres'";
    server.query("ALTER ROLE postgres PASSWORD 'former'");
    let previous = server.query(password);
    server.output_of("echo '{\"synchronous_mode\": false}' >volume/data/patroni.dynamic.json");
    let output = server.restore_output();
    assert!(output.contains("PostgreSQL is back up to "), "{output}");
    let json = |text: &str| serde_json::from_str::<serde_json::Value>(text).expect("JSON");
    let settings = json(&server.output_of("cat volume/data/patroni.dynamic.json"));
    assert_eq!(settings, json(described)["settings"]);
    assert_eq!(settings["synchronous_mode"], "quorum");
    server.output_of("pg_ctl --pgdata=volume/data --log=log --wait start");
    assert_ne!(server.query(password), previous);
}

/// A subscription would go on from where its publisher is now, and nobody would be told of the rows in between.
#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn after_a_restore_nobody_skips_changes_in_silence() {
    let server = Server::start();
    server.query(
        "CREATE DATABASE shop; CREATE PUBLICATION all_tables FOR ALL TABLES;
        CREATE SUBSCRIPTION items CONNECTION 'dbname=shop' PUBLICATION sold WITH (connect = false, slot_name = 'items');
        ALTER SUBSCRIPTION items ENABLE",
    );
    let output = server.restore_output();
    for part in [
        "CREATE SUBSCRIPTION items CONNECTION :'way' PUBLICATION sold ",
        "where the changes of postgres are read",
    ] {
        assert!(output.contains(part), "{part}: {output}");
    }
    assert!(!output.contains("shop"), "{output}");
    server.output_of("pg_ctl --pgdata=volume/data --log=log --wait start");
    assert_eq!(server.query("SELECT subenabled FROM pg_subscription"), "f");
}

/// Somebody may still look at it, and TimescaleDB has a worker in each of its databases.
#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn a_database_that_came_back_is_given_to_clients_while_it_is_in_use() {
    let server = Server::start();
    server.query("CREATE DATABASE shop");
    server.query("CREATE DATABASE shop_restored");
    server
        .output_of("(psql -Xd shop_restored -c 'SELECT pg_sleep(60)' >/dev/null 2>&1 &); sleep 1");
    server.output_of("sh one-database.sh shop --use");
    assert_eq!(server.output_of("psql -qAtXd shop -c 'SELECT 1'"), "1");
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn a_setting_that_hides_the_described_one_is_named_with_its_cure() {
    let server = Server::start();
    let member = "data=volume/data rest=''\nsql() { psql -qAtXd postgres \"$@\"; }\n";
    fs::write(server.path().join("member.sh"), member).expect("a file");
    assert_eq!(server.output_of("touch kept && sh ./own.sh pg-1"), "");
    server.query("ALTER SYSTEM SET work_mem = '64MB'");
    let output = server.output_of("sh ./own.sh pg-1");
    let (what, cure) = output.split_once('\t').expect(&output);
    assert!(what.starts_with("pg-1 has work_mem = 64MB by "), "{what}");
    server.output_of(cure);
    assert_eq!(server.output_of("sh ./own.sh pg-1"), "");
    // The server has read it, and takes it when it starts.
    server.output_of("echo 'max_connections = 55' >>volume/data/postgresql.conf");
    server.query("SELECT pg_reload_conf()");
    let waits = "pg-1 has max_connections = 100 until it restarts, whatever is described";
    assert_eq!(server.output_of("sleep 1; sh ./own.sh pg-1"), waits);
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn a_slow_statement_is_logged_without_its_bound_values() {
    let mut cluster = empty();
    cluster.add(Streaming::new("pg").on(NODES).database("orders"));
    let (streaming, server) = (compiled(&cluster), Server::start());
    let path = "test/hosts/node-1/config/pg-1/postgresql/postgresql.conf";
    let patroni = patroni_file(&SAMPLE[0], "patroni.yml");
    let patroni = patroni.replace(": ", " = ").replace('"', "'");
    for settings in [read(&streaming, path), &patroni] {
        let lines = settings.lines().map(str::trim);
        let logging = lines.filter(|line| line.starts_with("log_m") || line.starts_with("log_p"));
        let script = String::from_iter(logging.map(|line| format!("SET {line};\n")));
        let script = script + "SELECT pg_sleep(1.1), :token::text;\nSELECT 1;\n";
        fs::write(server.path().join("slow.sql"), script).expect("a file");
        let log = server.output_of(
            ": >log; pgbench -n -t 1 -M extended -D token=hunter2 -f slow.sql postgres >/dev/null && cat log",
        );
        assert!(
            log.contains("pg_sleep") && !log.contains("hunter2"),
            "{log}"
        );
    }
}

/// What Barman does, which is no superuser here.
const BACKUP: &str = "psql -qAtXU barman -d postgres -c \"SELECT 1 FROM pg_backup_start('x', true)\" -c 'SELECT 1 FROM pg_backup_stop(false)' \
    -c 'SELECT 1 FROM pg_switch_wal()' -c \"SELECT 1 FROM pg_create_restore_point('x')\" -c CHECKPOINT -c 'SHOW data_directory'";

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn a_user_that_replicates_can_make_backups_while_it_is_described() {
    let mut cluster = empty();
    let pg = Streaming::new("pg").on(NODES).database("orders");
    let pg = cluster.add(pg.user(SqlUser::new("barman").replicates()));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let path = "test/hosts/node-1/config/pg-1/postgresql/contents.json";
    let compiled = compiled(&cluster);
    let described = read(&compiled, path).to_owned();

    let server = Server::start();
    let write = |name: &str, text: &str| fs::write(server.path().join(name), text).expect("a file");
    write(
        "cluster.sql",
        read(&compiled, &path.replace("contents.json", "cluster.sql")),
    );
    let differences = |wanted: &str| {
        server.query(&format!(
            "\\set described `cat described`\n\\set differences `cat cluster.sql`\n{wanted}"
        ))
    };
    write("described", &described);
    differences("SELECT statement FROM (:differences) AS it WHERE kept ORDER BY turn \\gexec");
    let left = "SELECT said FROM (:differences) AS it";
    assert_eq!(differences(left), "");
    assert!(server.output_of(BACKUP).starts_with("1\n1\n1\n1\n/"));

    let mut without: serde_json::Value = serde_json::from_str(&described).expect("JSON");
    let roles = without["roles"].as_array_mut().expect("roles");
    roles.retain(|role| role["name"] != "barman");
    write("described", &without.to_string());
    differences("SELECT statement FROM (:differences) AS it WHERE kept ORDER BY turn \\gexec");
    assert!(!server.shell(BACKUP).status.success());
    assert_eq!(differences(left), "role barman is not described");
    server.query(&differences(
        "SELECT statement FROM (:differences) AS it WHERE NOT kept",
    ));
    assert_eq!(differences(left), "");
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn a_slot_that_is_created_after_its_publications_has_their_rows() {
    let mut cluster = empty();
    let orders = SqlDatabase::new("orders")
        .publication("everything")
        .empty_publication("chosen");
    cluster.add(Streaming::new("pg").on(NODES).database(orders));
    let (compiled, server) = (compiled(&cluster), Server::start());
    for name in ["contents.json", "cluster.sql", "database.sql"] {
        let text = read(
            &compiled,
            &format!("test/hosts/node-1/config/pg-1/postgresql/{name}"),
        );
        fs::write(server.path().join(name), text).expect("a file");
    }
    server.output_of(
        "pg_ctl --pgdata=volume/data --log=log --wait restart --options='-c wal_level=logical'",
    );
    let create = |file| {
        format!(
            "\\set described `cat contents.json`\n\\set differences `cat {file}`\nSELECT statement FROM (:differences) AS it WHERE kept ORDER BY turn \\gexec\n"
        )
    };
    let (in_cluster, in_database) = (create("cluster.sql"), create("database.sql"));
    let inserts = server.query(&format!(
        "{in_cluster}\\connect orders\n{in_database}{in_database}
        SELECT FROM pg_create_logical_replication_slot('debezium', 'pgoutput');
        SET ROLE app; CREATE TABLE a (id int); CREATE TABLE b (id int); ALTER PUBLICATION chosen ADD TABLE a;
        INSERT INTO a VALUES (1); INSERT INTO b VALUES (1); RESET ROLE;
        SELECT name, count(*) FROM unnest('{{chosen,everything}}'::text[]) AS name,
            pg_logical_slot_peek_binary_changes('debezium', NULL, NULL, 'proto_version', '1', 'publication_names', name)
        WHERE get_byte(data, 0) = ascii('I') GROUP BY name ORDER BY name"
    ));
    assert_eq!(inserts.trim(), "chosen|1\neverything|2");
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn tables_move_to_an_owner_whose_member_the_former_one_is() {
    let server = Server::start();
    // Returns the drift that is left.
    let apply = |pg: Streaming| {
        let mut cluster = empty();
        cluster.add(pg.on(NODES).database("billing"));
        let compiled = compiled(&cluster);
        for name in ["contents.json", "cluster.sql", "database.sql"] {
            let path = format!("test/hosts/node-1/config/pg-1/postgresql/{name}");
            fs::write(server.path().join(name), read(&compiled, &path)).expect("a file");
        }
        server.query(
            r"\set ON_ERROR_STOP 1
            \set described `cat contents.json`
            \set cluster `cat cluster.sql`
            \set database `cat database.sql`
            SELECT statement FROM (:cluster) AS it WHERE kept ORDER BY turn \gexec
            \connect shop
            SELECT statement FROM (:database) AS it WHERE kept ORDER BY turn \gexec
            SELECT said FROM (:database) AS it;
            \connect postgres
            SELECT said FROM (:cluster) AS it;",
        )
    };
    let run = |login: &str, sql: &str| {
        server
            .shell(&format!("psql -Xc '{sql}' {login}"))
            .status
            .success()
    };
    assert_eq!(apply(Streaming::new("pg").database("shop")), "");
    for login in ["shop app", "billing app"] {
        assert!(run(login, "CREATE TABLE t (id serial)"));
    }
    let apart = Streaming::new("pg")
        .database(SqlDatabase::new("shop").owner("seller"))
        .user("seller")
        .user(SqlUser::new("app").member_of("seller"));
    assert_eq!(apply(apart), "");
    let insert = "INSERT INTO t VALUES (DEFAULT)";
    for login in ["shop app", "shop seller", "billing app"] {
        assert!(run(login, insert), "{login}");
        assert!(run(login, "ALTER TABLE t ALTER id TYPE bigint"), "{login}");
    }
    assert!(!run("billing seller", insert));
    assert!(!run("shop seller", "DROP DATABASE billing"));
}

/// What Patroni answers, and the member that it is asked to let lead.
const PATRONI: &str = r#"#!/bin/sh
case $* in
  *switchover*) while [ "$1" != --data ]; do shift; done; echo "$2" >>said ;;
  *) printf '{"members": [
    {"name": "pg-1", "role": "leader", "state": "running", "host": "%s", "port": 5432},
    {"name": "pg-2", "role": "replica", "state": "streaming", "host": "%s", "port": 5432},
    {"name": "pg-3", "role": "sync_standby", "state": "streaming", "host": "%s", "port": 5432}]}' "$PWD" "$PWD" "$PWD" ;;
esac
"#;

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn a_primary_without_room_lets_the_synchronous_standby_lead_unless_that_is_full_too() {
    let server = Server::start();
    server.query("CREATE ROLE rewind LOGIN");
    server.output_of(&format!("cat >curl <<'END'\n{PATRONI}END\nchmod +x curl"));
    let room = include_str!("../../lurus-spec/src/product/postgres/common/files/room.sh");
    server.output_of(&format!("cat >room.sh <<'END'\n{room}END"));
    let hand_over = "rest=http://pg-1:8008 PATRONI_RESTAPI_PASSWORD=secret; sql() { psql -XqAt postgres \"$@\"; }; . ./room.sh; hand_over";
    server.output_of(hand_over);
    let request_body = r#"{"leader": "pg-1", "candidate": "pg-3"}"#;
    assert_eq!(server.output_of("cat said"), request_body);
    server.query("ALTER SYSTEM SET default_transaction_read_only = on");
    server.query("SELECT pg_reload_conf()");
    server.output_of("sleep 0.5");
    server.output_of(hand_over);
    assert_eq!(server.output_of("cat said"), request_body);
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn no_advice_deletes_data_or_undoes_a_safeguard() {
    let server = Server::start();
    for name in ["cluster.sql", "database.sql", "settings.sql"] {
        fs::write(server.path().join(name), patroni_file(&SAMPLE[0], name)).expect("a file");
    }
    server.query(
        "CREATE DATABASE tenant; CREATE EXTENSION citext; CREATE EXTENSION hstore;
         CREATE TABLE jobs (); ALTER EXTENSION hstore ADD TABLE jobs;
         ALTER SYSTEM SET default_transaction_read_only = on;",
    );
    let ask = |file: &str, query: &str| {
        let variables = r#"\set store '{"pause": true, "upgrades": "pg-1"}'
            \set described '{"databases": [{"name": "postgres"}], "roles": [], "settings": {}}'"#;
        server.query(&format!("{variables}\n\\set found `cat {file}`\n{query}"))
    };
    let cures = "SELECT coalesce(statement, 'none') FROM (:found) AS it \
                 WHERE said ~ 'not described' ORDER BY said";
    assert_eq!(ask("cluster.sql", cures), "none");
    assert_eq!(ask("database.sql", cures), "DROP EXTENSION citext\nnone");
    let paused = ask("settings.sql", ":found;");
    assert!(
        paused.contains("pause") && !paused.contains('\t'),
        "{paused}"
    );

    let member = "data=volume/data rest=\nsql() { psql -qAtXd postgres \"$@\"; }\n";
    fs::write(server.path().join("member.sh"), member).expect("a file");
    let fenced = server.output_of("touch kept && sh ./own.sh pg-1");
    assert!(
        fenced.contains("read_only") && !fenced.contains('\t'),
        "{fenced}"
    );
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn indexes_are_rebuilt_after_text_sorts_differently() {
    let server = Server::start();
    let name = "collations.sh";
    fs::write(server.path().join(name), patroni_file(&SAMPLE[0], name)).expect("a file");
    server.query(
        "CREATE DATABASE plain TEMPLATE template0 LOCALE 'C';
         CREATE DATABASE shop TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C';",
    );
    let ask = |statement: &str| server.query(&format!("\\connect shop\n{statement}"));
    // Swapping two collations in the catalog does to an index what another ICU does.
    ask("CREATE COLLATION former (provider = icu, locale = 'en-u-kn');
         CREATE COLLATION later (provider = icu, locale = 'en', version = '1');
         CREATE TABLE words (word text COLLATE former PRIMARY KEY);
         INSERT INTO words SELECT generate_series(1, 2000);
         UPDATE pg_index SET indcollation = 'later'::regcollation::oid::text::oidvector WHERE indrelid = 'words'::regclass;
         UPDATE pg_attribute SET attcollation = 'later'::regcollation WHERE attcollation = 'former'::regcollation;");
    let found = "SET enable_seqscan = off; \
                 SELECT sum((SELECT count(*) FROM words WHERE word = n::text)) FROM generate_series(1, 2000) AS n";
    let version = "SELECT collversion FROM pg_collation WHERE collname = 'later'";
    assert!(ask(found).parse::<u32>().expect("a number") < 2000);
    let listed = server.output_of("sh ./collations.sh list");
    assert!(
        server
            .output_of("sh ./collations.sh outdated")
            .contains("shop: ")
    );
    assert!(
        listed.contains("shop: ") && !listed.contains("plain"),
        "{listed}"
    );

    ask("INSERT INTO words SELECT generate_series(1, 2000) ON CONFLICT DO NOTHING");
    assert!(!server.shell("sh ./collations.sh reindex").status.success());
    assert_eq!(ask(version), "1");
    ask("SET enable_indexscan = off; SET enable_bitmapscan = off;
         DELETE FROM words WHERE ctid NOT IN (SELECT min(ctid) FROM words GROUP BY word)");
    server.output_of("sh ./collations.sh reindex");
    assert_eq!(ask(found), "2000");
    assert_ne!(ask(version), "1");
    assert!(
        !server
            .output_of("sh ./collations.sh repair")
            .contains("shop")
    );
}
