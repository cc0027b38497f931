//! A repository belongs to one target and one database system.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::json;

use super::{Repository, Store};

/// Another target of the same cluster, or the same one on new machines: a new volume, and the same bucket.
fn second_repository(first: &Repository, store: &Store, target: &str) -> Repository {
    let other = Repository::new();
    let certificate = |repository: &Repository| repository.0.path().join("own.crt");
    fs::copy(certificate(first), certificate(&other)).unwrap();
    other.describe(1_000_000_000, store.location.clone());
    other.set("target", json!(target));
    other
}

#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn only_one_target_writes_to_a_bucket() {
    let hosts = Repository::new();
    let store = Store::start(&hosts);
    hosts.describe(1_000_000_000, store.location.clone());
    // The bucket has backups and no owner, as release 0.2.0 leaves it. They go to the repository that has made backups before.
    let k3s = second_repository(&hosts, &store, "k3s");
    k3s.check("one", &["copy", "shelf"], "have no recorded owner");
    let metrics = hosts.0.path().join("volume/metrics");
    fs::create_dir(&metrics).unwrap();
    fs::write(metrics.join("shelf.copy.json"), "{}").unwrap();
    hosts.check("one", &["copy", "shelf"], "shelf is backed up");

    let refused = "belong to target hosts, so target k3s does not write there";
    for args in [&["check"][..], &["copy", "shelf"], &["forget", "other"]] {
        k3s.check("one", args, refused);
    }
    k3s.rotate_passphrase("one");
    assert_eq!(k3s.restore_points("one").len(), 1);
    k3s.check("one", &["restore", "shelf", "--yes"], "restored into shelf");
    second_repository(&hosts, &store, "hosts").check("one", &["check"], "backups can be kept");

    k3s.check("one", &["take-over"], "belong to target k3s");
    k3s.check("one", &["copy", "shelf"], "shelf is backed up");
    hosts.check("one", &["copy", "shelf"], "belong to target k3s, so");
}

#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn an_empty_bucket_goes_to_the_first_target() {
    let first = Repository::new();
    let store = Store::start(&first);
    let [k3s, hosts] = ["k3s", "hosts"].map(|target| {
        let repository = second_repository(&first, &store, target);
        repository.set("cluster", json!("new"));
        repository
    });
    k3s.check("one", &["check"], "backups can be kept");
    hosts.check("one", &["check"], "belong to target k3s, so");
}

/// A database that was restored on another target has the same system identifier, so pgBackRest alone would accept its WAL.
#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn the_repository_of_another_target_receives_no_wal() {
    let hosts = Repository::new();
    let store = Store::start(&hosts);
    hosts.describe(1_000_000_000, store.location.clone());
    hosts.check("one", &["take-over"], "belong to target hosts");
    let k3s = second_repository(&hosts, &store, "k3s");
    let free = TcpListener::bind("127.0.0.1:0").unwrap().local_addr();
    let address = free.unwrap();
    let (folder, keys) = (k3s.0.path(), hosts.0.path().display());
    let configuration = format!(
        "[global]\nlog-level-file=off\ntls-server-address=127.0.0.1\ntls-server-port={}\ntls-server-auth=test=*\n\
         tls-server-ca-file={keys}/own.crt\ntls-server-cert-file={keys}/own.crt\ntls-server-key-file={keys}/own.key\n",
        address.port()
    );
    fs::write(folder.join("pgbackrest.conf"), configuration).unwrap();
    fs::write(folder.join("link.sh"), "").unwrap();
    k3s.set("stores", json!({"pg": {"archives": ["pg"]}}));
    // The server is a child of the repository, and has to end with it.
    let script = "exec timeout 120 python3 backups.py serve\n";
    fs::write(folder.join("backups.sh"), script).unwrap();
    let mut serve = k3s.command("one", &[]);
    let mut serve = serve.stdout(Stdio::piped()).spawn().unwrap();
    let mut output_text = String::new();
    let mut output = BufReader::new(serve.stdout.take().unwrap());
    output.read_line(&mut output_text).unwrap();
    let listens_within = |seconds| {
        let end = Instant::now() + Duration::from_secs(seconds);
        while Instant::now() < end && TcpStream::connect(address).is_err() {
            std::thread::sleep(Duration::from_millis(200));
        }
        TcpStream::connect(address).is_ok()
    };
    let before = listens_within(3);
    second_repository(&hosts, &store, "k3s").check("one", &["take-over"], "belong to target k3s");
    let after = listens_within(60);
    let mut kill = Command::new("sh");
    let ended = kill.args(["-c", &format!("kill {}", serve.id())]).status();
    assert!(ended.unwrap().success());
    serve.wait().unwrap();
    assert!(
        output_text.contains("belong to target hosts, so"),
        "{output_text}"
    );
    assert_eq!((before, after), (false, true));
}

#[test]
#[ignore = "needs PostgreSQL, restic and pgbackrest; .ci/run has them"]
fn another_database_system_is_refused_until_it_is_adopted() {
    let repository = Repository::new();
    let stores = json!({"pg": {"archives": ["pg"], "full_seconds": 600}});
    repository.set("stores", stores);
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("servers/program_backups/systems.sh");
    let mut shell = Command::new("sh");
    let output = shell.arg(script).arg(repository.0.path()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// The real programs of two major versions are not on every machine.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn only_a_major_version_upgrade_and_its_rollback_upgrade_a_stanza() {
    const CASES: &str = r#"
import archive

archive.info = lambda name: [{"db": [{"version": "15", "system-id": 1}, {"version": "16", "system-id": 2}, {"version": "16", "system-id": 3}]}]
archive.pgbackrest = lambda name, command: None
for version, system in [("17", "4"), ("15", "1"), ("15", "4"), ("16", "4"), ("16", "2")]:
    try:
        archive.upgrade_stanza("pg", version, system, "16", "3", None)
    except archive.Problem:
        print("refused")
"#;
    let repository = Repository::new();
    let mut python = Command::new("python3");
    python.args(["-c", CASES]).current_dir(repository.0.path());
    let stdout = String::from_utf8(python.output().unwrap().stdout).unwrap();
    let upgraded = stdout.lines().map(|line| line.contains("backups continue"));
    let expected = [true, true, false, false, false];
    assert_eq!(upgraded.collect::<Vec<_>>(), expected, "{stdout}");
}
