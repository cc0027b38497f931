//! What the backups copy of Redis and NATS comes back: all of it, or what is missing. The real servers run here.

use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

use crate::doubles::{folder, shell};

const REDIS: &str = include_str!("../../lurus-spec/src/product/redis/common/copies.py");
const NATS: &str = include_str!("../../lurus-spec/src/product/nats/copies.py");
const CLICKHOUSE: &str = include_str!("../../lurus-spec/src/product/clickhouse/copies.py");

/// Talks to the server with the words of the program that copies, which it reads up to its end.
const CLIENT_SCRIPT: &str = r#"
import os, shutil, sys
text = open("copies.py").read()
exec(text[:text.index("os.umask(0o077)")])
nats = Nats(os.environ["NATS_SERVERS"])

def stream(name, **more):
    config = {"name": name, "subjects": [f"{name.lower()}.>"], "storage": "file", "num_replicas": 1, "max_bytes": -1}
    nats.ask(f"STREAM.CREATE.{name}", config | more)

def put(subject, *texts, header=""):
    nats.add((0, subject, header, text.encode()) for text in texts)

def last(name, subject):
    return nats.ask(f"STREAM.MSG.GET.{name}", {"last_by_subj": subject})["message"]["data"]

exec(sys.argv[1])
"#;

/// A server on a port of this machine, with a folder for its data and one for a copy.
struct Store {
    folder: TempDir,
    process: Child,
    env: Vec<(&'static str, String)>,
}

impl Store {
    /// Starts a server, and waits until it accepts connections.
    fn start(program: &str, copies: &str, command: &str, env: &[(&'static str, &str)]) -> Self {
        // Both servers take the port that the test has found.
        let free = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let port = free.local_addr().expect("an address").port().to_string();
        drop(free);
        let files = [
            ("copies.py", copies),
            ("talk.py", CLIENT_SCRIPT),
            ("start.sh", command),
        ];
        let folder = folder(&files);
        let process = shell(&folder, "start.sh")
            .arg(&port)
            .stdout(Stdio::null())
            .spawn()
            .expect(program);
        let mut tries = 200;
        while std::net::TcpStream::connect(format!("127.0.0.1:{port}")).is_err() {
            tries -= 1;
            assert!(tries > 0, "{program} is installed, and starts");
            std::thread::sleep(std::time::Duration::from_millis(100));
        }
        let env = env
            .iter()
            .map(|(name, value)| (*name, value.replace("PORT", &port)));
        Self {
            env: env.collect(),
            folder,
            process,
        }
    }

    /// The last line that a command prints, or what it says when it fails.
    fn run(&self, args: &[&str]) -> Result<String, String> {
        let output = Command::new(args[0])
            .args(&args[1..])
            .current_dir(self.folder.path())
            .envs(self.env.iter().cloned())
            .output()
            .expect("the program is installed");
        let text = |printed: &[u8]| String::from_utf8_lossy(printed).trim().to_owned();
        match output.status.success() {
            true => Ok(text(&output.stdout)
                .lines()
                .last()
                .unwrap_or_default()
                .to_owned()),
            false => Err(text(&output.stderr)),
        }
    }

    fn run_backup_program(&self, args: &[&str]) -> Result<String, String> {
        self.run(&[&["python3", "copies.py"], args].concat())
    }

    #[track_caller]
    fn run_client(&self, python: &str) -> String {
        let output = self.run(&["python3", "talk.py", python]);
        output.unwrap_or_else(|error| panic!("{python}: {error}"))
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        self.process.kill().expect("it can be ended");
        self.process.wait().expect("it has ended");
    }
}

/// Operators follow the book, which empties a store in its own way.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_store_that_is_not_empty_is_a_matter_of_the_book() {
    let runbook = include_str!("../../lurus-spec/src/product/backups/restore/text.rs");
    let chapter = "The data of … is lost or wrong";
    let title = format!("{:?}", chapter.replace('…', "{name}"));
    assert!(runbook.contains(&title), "{title}");
    for program in [REDIS, NATS, CLICKHOUSE] {
        assert!(program.contains(chapter));
        for command in ["FLUSHALL", "PURGE", "TRUNCATE", "`DROP"] {
            assert!(!program.contains(command), "{command}");
        }
    }
}

fn number(number: u32) -> Result<String, String> {
    Ok(number.to_string())
}

#[test]
#[ignore = "needs redis-server; .ci/run has it"]
fn keys_come_back_and_newer_ones_stay() {
    let start = "exec redis-server --port $1 --requirepass secret --save '' --dir . --logfile log";
    let env = [
        ("REDIS_SERVERS", "127.0.0.1:PORT"),
        ("REDISCLI_AUTH", "secret"),
        ("AT", "PORT"),
    ];
    let store = Store::start("redis-server", REDIS, start, &env);
    let ask = |words: &str| {
        let output = store.run(&["sh", "-c", &format!("redis-cli -p $AT {words}")]);
        output.expect("an answer")
    };
    ask("mset user:1 old user:2 old session:1 old");
    ask("set session:2 old ex 3000");
    // Keys that expire are copied, but nobody can count on them.
    assert_eq!(store.run_backup_program(&["copy"]), number(3));
    assert_eq!(store.run_backup_program(&["try"]), number(3));
    assert!(
        store
            .run_backup_program(&["restore"])
            .is_err_and(|why| why.contains("holds 4 keys"))
    );
    ask("set user:1 new");
    ask("del user:2 session:1 session:2");
    assert_eq!(
        store.run_backup_program(&["restore", "session:*"]),
        number(2)
    );
    assert_eq!(ask("exists user:2"), "0");
    assert_eq!(store.run_backup_program(&["restore", "*"]), number(1));
    assert_eq!(ask("get user:1"), "new");
    assert_eq!(ask("ttl session:1"), "-1");
    assert_ne!(ask("ttl session:2"), "-1");

    store
        .run(&["env", "LC_ALL=C", "sed", "-i", "s/old/odd/", "shard-1.rdb"])
        .unwrap();
    let why = store.run_backup_program(&["try"]).unwrap_err();
    assert!(why.contains("Wrong RDB checksum"), "{why}");
}

#[test]
#[ignore = "needs redis-server; .ci/run has it"]
fn every_database_is_backed_up_and_restored() {
    let start = "exec redis-server --port $1 --requirepass secret --save '' --dir . --logfile log";
    let env = [
        ("REDIS_SERVERS", "127.0.0.1:PORT"),
        ("REDISCLI_AUTH", "secret"),
        ("AT", "PORT"),
    ];
    let store = Store::start("redis-server", REDIS, start, &env);
    let ask = |database: u32, words: &str| {
        let line = format!("redis-cli -p $AT -n {database} {words}");
        store.run(&["sh", "-c", &line]).expect("an answer")
    };
    let databases = [0, 1, 15];
    let values = || databases.map(|database| ask(database, "get job"));
    for database in databases {
        ask(database, &format!("set job in-{database}"));
    }
    assert_eq!(store.run_backup_program(&["copy"]), number(3));
    assert_eq!(store.run_backup_program(&["try"]), number(3));

    ask(0, "del job");
    let refused = store.run_backup_program(&["restore"]);
    assert!(refused.is_err_and(|why| why.contains("holds 2 keys")));
    ask(1, "set job newer");
    ask(15, "del job");
    assert_eq!(store.run_backup_program(&["restore", "job"]), number(2));
    assert_eq!(values(), ["in-0", "newer", "in-15"]);

    ask(0, "flushall");
    assert_eq!(store.run_backup_program(&["restore"]), number(3));
    assert_eq!(values(), ["in-0", "in-1", "in-15"]);
}

#[test]
#[ignore = "needs nats-server; .ci/run has it"]
fn a_stream_comes_back_and_newer_messages_stay() {
    let conf = r#"{"jetstream": {"store_dir": "data"}, "authorization": {"user": "app", "password": "secret"}}"#;
    let start = format!("echo '{conf}' >conf\nexec nats-server -c conf -a 127.0.0.1 -p $1 -l log");
    let env = [
        ("NATS_SERVERS", "127.0.0.1:PORT"),
        ("NATS_USER", "app"),
        ("NATS_PASSWORD", "secret"),
        ("NATS_STREAMS", "ORDERS"),
    ];
    let store = Store::start("nats-server", NATS, &start, &env);
    // The stream may become larger than the disk of the backups.
    store.run_client("stream('ORDERS', max_bytes=shutil.disk_usage('.').free * 7 // 10); put('orders.a', '1', '2', '3')");
    store.run_client("stream('JOBS', retention='workqueue'); put('jobs.a', '1', '2')");
    store.run_client("stream('KV_set', subjects=['$KV.set.>'], max_msgs_per_subject=1)");
    store.run_client("put('$KV.set.a', 'old'); put('$KV.set.b', 'old')");
    // Messages that expire by themselves are copied, but nobody can count on them in a later drill.
    store.run_client("stream('SHORT', allow_msg_ttl=True)");
    let expires = "NATS/1.0\\r\\nNats-TTL: 1h\\r\\n\\r\\n";
    store.run_client(&format!("put('short.a', '1', '2', header='{expires}')"));
    assert_eq!(store.run_backup_program(&["copy"]), number(7));
    assert_eq!(store.run_backup_program(&["try"]), number(9));
    assert!(
        store
            .run_backup_program(&["restore"])
            .is_err_and(|why| why.contains("holds messages"))
    );

    // While a server checks a stream, it takes no messages.
    let asked = store.run_client(
        "ask = nats.ask; nats.ask = lambda *words: print(words, end=' ') or ask(*words); nats.save('ORDERS')",
    );
    assert!(
        asked.contains("STREAM.SNAPSHOT.ORDERS") && !asked.contains("jsck"),
        "{asked}"
    );

    store.run_client("nats.ask('STREAM.DELETE.JOBS')");
    assert_eq!(store.run_backup_program(&["restore", "JOBS"]), number(2));
    // Now it is in use, and what it lacks may be done.
    assert!(
        store
            .run_backup_program(&["restore", "JOBS"])
            .is_err_and(|why| why.contains("may already have been processed"))
    );

    store.run_client("nats.ask('STREAM.MSG.DELETE.ORDERS', {'seq': 2}); put('orders.a', '4')");
    assert_eq!(store.run_backup_program(&["restore", "ORDERS"]), number(1));
    assert_eq!(store.run_backup_program(&["restore", "ORDERS"]), number(0));

    let deleted = "NATS/1.0\\r\\nKV-Operation: DEL\\r\\n\\r\\n";
    store.run_client(&format!(
        "put('$KV.set.a', '', header='{deleted}'); put('$KV.set.b', 'new')"
    ));
    assert_eq!(store.run_backup_program(&["restore", "KV_*"]), number(1));
    let values =
        store.run_client("print(last('KV_set', '$KV.set.a'), last('KV_set', '$KV.set.b'))");
    assert_eq!(values, "b2xk bmV3");

    // A byte changes on the server's disk, in a block that is full.
    store.run_client("stream('ROT', max_bytes=2**20 * 64); put('rot.a', 'first', 'needle', *['x' * 10000] * 2000)");
    store.run_client("file = open('data/jetstream/$G/streams/ROT/msgs/1.blk', 'r+b'); file.seek(file.read().index(b'needle')); file.write(b'N'); file.close()");
    store.run_backup_program(&["copy"]).unwrap();
    let why = store.run_backup_program(&["try"]).unwrap_err();
    assert!(why.contains("ROT is corrupt"), "{why}");
}
