//! What happens to the copies of a store that has a program of its own: restic keeps them, and those of the release before it come back.

mod corruption;
mod ownership;

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::doubles::{folder, shell};

/// Copies books. Its number counts those that must come back.
const BOOKS: &str = r#"case $1 in
  copy) date +%s%N >book; echo "looks around"; echo "2 books, and some on loan" ;;
  *) cat book; echo "$@" ;;
esac
echo 2
"#;

/// The modules that the repository shares with the members.
const SHARED_MODULES: [&str; 3] = ["history.py", "lifeline.py", "stanza.py"];

/// A volume, and the program beside it.
struct Repository(TempDir);

impl Repository {
    fn new() -> Self {
        let program =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../lurus-spec/src/product/backups/files");
        let own = folder(&[
            ("shelf-books.sh", BOOKS),
            ("backups.sh", "exec python3 backups.py \"$@\" 2>&1\n"),
        ]);
        let shared =
            SHARED_MODULES.map(|name| program.join("../../postgres/common/archive").join(name));
        let files = fs::read_dir(program).unwrap();
        for path in files.map(|file| file.unwrap().path()).chain(shared) {
            fs::copy(&path, own.path().join(path.file_name().unwrap())).unwrap();
        }
        let volume = own.path().join("volume");
        fs::create_dir(&volume).unwrap();
        let file = own.path().join("repository.py");
        let text = fs::read_to_string(&file).unwrap();
        let local_text = text.replace("/var/lib/postgresql/data", volume.to_str().unwrap());
        assert_ne!(local_text, text);
        fs::write(file, local_text).unwrap();
        let repository = Self(own);
        repository.describe(1_000_000_000, Value::Null);
        repository
    }

    fn describe(&self, keep_seconds: u32, s3: Value) {
        let site = json!({
            "cluster": "test",
            "target": "hosts",
            "keep_seconds": keep_seconds,
            "bind": "127.0.0.1",
            "metrics_port": 0,
            "s3": s3,
            "s3_uri_style": "path",
            "stores": {"shelf": {"program": "shelf-books.sh"}},
        });
        fs::write(self.0.path().join("backups.json"), site.to_string()).unwrap();
    }

    /// Changes one value of the description.
    fn set(&self, key: &str, value: Value) {
        let file = self.0.path().join("backups.json");
        let mut site: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
        site[key] = value;
        fs::write(file, site.to_string()).unwrap();
    }

    fn command(&self, pass: &str, args: &[&str]) -> Command {
        let mut command = shell(&self.0, "backups.sh");
        command.args(args).env("PGBACKREST_REPO1_CIPHER_PASS", pass);
        self.with_bucket(&mut command);
        command
    }

    /// Lets a command reach the bucket of a test.
    fn with_bucket(&self, command: &mut Command) {
        let certificate = self.0.path().join("own.crt");
        command.env("CURL_CA_BUNDLE", &certificate);
        command.env("SSL_CERT_FILE", &certificate);
        command.env("PGBACKREST_REPO1_S3_KEY", "key");
        command.env("PGBACKREST_REPO1_S3_KEY_SECRET", "secret");
    }

    /// Changes the pass from `one` to `two`.
    fn rotate_passphrase(&self, pass: &str) {
        let line = "printf 'two\\none\\n' | python3 backups.py renew";
        fs::write(self.0.path().join("renew.sh"), line).unwrap();
        let mut renew = shell(&self.0, "renew.sh");
        renew.env("PGBACKREST_REPO1_CIPHER_PASS", pass);
        self.with_bucket(&mut renew);
        assert!(renew.status().unwrap().success());
    }

    /// The files with parts of copies.
    fn part_files(&self) -> Vec<PathBuf> {
        let folders = fs::read_dir(self.0.path().join("volume/restic/data")).unwrap();
        let files = folders.flat_map(|folder| fs::read_dir(folder.unwrap().path()).unwrap());
        files.map(|file| file.unwrap().path()).collect()
    }

    /// What the program says with this pass.
    fn output_of(&self, pass: &str, args: &[&str]) -> String {
        let output = self.command(pass, args).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    }

    #[track_caller]
    fn check(&self, pass: &str, args: &[&str], expected: &str) {
        let output = self.output_of(pass, args);
        assert!(output.contains(expected), "{args:?}: {output}");
    }

    /// The time of each copy, and what follows it.
    fn restore_points(&self, pass: &str) -> Vec<(String, String)> {
        let output = self.output_of(pass, &["moments", "shelf"]);
        let lines = output.lines().map(|line| {
            let (time, rest) = line.strip_prefix("shelf  ").expect(line).split_at(22);
            (time.to_owned(), rest.trim().to_owned())
        });
        lines.collect()
    }
}

#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn the_newest_copy_is_what_the_store_has() {
    let repository = Repository::new();
    repository.check("one", &["moments"], "shelf  no backup yet\n");
    repository.check("one", &["try", "shelf"], "there is no backup of shelf yet");
    repository.check(
        "one",
        &["copy", "shelf"],
        "looks around\nshelf is backed up: 2 books, and some on loan\n",
    );
    // A run that was killed has left its lock, which no later run may wait for.
    fs::write(
        repository.0.path().join("volume/lock/restic.lock"),
        "in use",
    )
    .unwrap();
    std::thread::sleep(std::time::Duration::from_secs(1));
    repository.check("one", &["copy", "shelf"], "shelf is backed up");
    let copies = repository.restore_points("one");
    let [(first, _), (second, what)] = &copies[..] else {
        panic!("{copies:?}");
    };
    assert_eq!(what, "2 books, and some on loan");
    let list = repository.output_of("one", &["list", "shelf", "json"]);
    let list: Value = serde_json::from_str(&list).expect(&list);
    assert_eq!(
        list["backups"][1]["time"],
        second.replace(' ', "T").replace("+00", "Z")
    );
    assert_eq!(list["restore_test"]["passed"], false);
    repository.check(
        "one",
        &["restore", "shelf", "2020-01-01"],
        &format!("There are these:\n  {first}\n  {second}\n"),
    );
    // Who goes back to the first copy does not want the second one when everything is lost later.
    repository.check(
        "one",
        &["restore", "shelf", first, "--yes"],
        "\nrestore\nrestored into shelf: 2 things\n",
    );
    assert!(repository.restore_points("one")[1].1.contains("superseded"));
    let newest = format!("The backup of {first} has ");
    repository.check(
        "one",
        &["restore", "shelf", "--yes", "--only", "a*"],
        &newest,
    );
    repository.check(
        "one",
        &["restore", "shelf", second, "--yes"],
        "restored into shelf",
    );
    assert_eq!(repository.restore_points("one"), copies);
}

#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn another_pass_opens_the_same_copies() {
    let repository = Repository::new();
    repository.output_of("one", &["copy", "shelf"]);
    let copies = repository.restore_points("one");
    // An interrupted change begins again.
    for _ in 0..2 {
        repository.rotate_passphrase("one");
        assert_eq!(repository.restore_points("two"), copies);
        repository.check("one", &["moments"], "made with another passphrase");
    }
}

/// No drill reads the older copies, and a new one would be built on what is damaged.
#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn damage_is_found_and_not_in_the_next_copy() {
    let repository = Repository::new();
    let copy = || {
        std::thread::sleep(std::time::Duration::from_secs(1));
        repository.output_of("one", &["copy", "shelf"])
    };
    copy();
    let oldest = repository.part_files();
    copy();
    for part in oldest {
        fs::remove_file(part).unwrap();
    }
    let [_, second] = &repository.restore_points("one")[..] else {
        panic!("two copies");
    };
    repository.check("one", &["try", "shelf"], "Some backups are damaged.");
    let output = copy();
    assert!(output.contains("was damaged, and is deleted"), "{output}");
    repository.check("one", &["try", "shelf"], "passed its restore test");
    let copies = repository.restore_points("one");
    assert_eq!((copies.len(), &copies[0]), (2, second));

    // Now every copy is damaged, and the books stay as they are: restic would take them for stored.
    let books = repository.0.path().join("shelf-books.sh");
    fs::write(
        books,
        "echo same >book\ntouch -d 2026-12-21 book .\necho 1\n",
    )
    .unwrap();
    copy();
    for part in repository.part_files() {
        let mut content = fs::read(&part).unwrap();
        content[40] ^= 1;
        fs::remove_file(&part).unwrap();
        fs::write(part, content).unwrap();
    }
    repository.check("one", &["try", "shelf"], "restic restore exited with 1");
    let output = copy();
    assert!(
        output.contains("a pack file of the backups is damaged"),
        "{output}"
    );
    repository.check("one", &["try", "shelf"], "passed its restore test");
    assert_eq!(repository.restore_points("one").len(), 1);
}

/// What has changed since a damaged backup is of no use.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_failed_drill_is_followed_by_a_full_backup() {
    const COPY: &str = r#"
import time
import archive

now = {"stop": time.time()}
archive.info = lambda name=None: [{"db": [1], "backup": [{"type": "full", "label": "1F", "timestamp": now, "info": {"size": 1, "repository": {}}}]}]
archive.state = lambda name: (0, 0, False)
archive.back_up = lambda name, kind, adopted: print(kind)
archive.pgbackrest = lambda name, command: print(command)
for doubtful in [False, True]:
    archive.copy({"archives": ["pg"], "full_seconds": 600}, doubtful)
"#;
    let repository = Repository::new();
    fs::write(repository.0.path().join("try.py"), COPY).unwrap();
    fs::write(repository.0.path().join("try.sh"), "python3 try.py\n").unwrap();
    let output = shell(&repository.0, "try.sh").output().unwrap();
    let stdout = String::from_utf8(output.stdout).unwrap();
    assert_eq!(
        stdout,
        "incr\nexpire\npg: 1F is complete\nfull\nexpire\npg: 1F is complete\n"
    );
}

/// A bucket on this machine, with an archive of PostgreSQL whose pass is `one`. It ends with the test.
struct Store {
    process: Child,
    /// Where it is, as a description says it.
    location: Value,
}

impl Store {
    fn start(repository: &Repository) -> Self {
        Self::at(repository, "", "localhost", "copies")
    }

    /// It accepts only virtual-hosted requests. No name needs to be resolved: bucket and host together are a loopback address.
    fn virtual_hosted(repository: &Repository) -> Self {
        Self::at(repository, "127.127.0.1", "127.0.1", "127")
    }

    fn at(repository: &Repository, address: &str, host: &str, bucket: &str) -> Self {
        let folder = repository.0.path();
        let own = Path::new(env!("CARGO_MANIFEST_DIR")).join("servers/program_backups");
        let script = format!(
            "mkdir -p copies/test && cp -r {}/archives copies/test/pgbackrest || exit
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout own.key -out own.crt -days 2 \
              -subj /CN=localhost -addext subjectAltName=DNS:localhost,DNS:127.127.0.1,IP:127.127.0.1 2>/dev/null || exit
            exec python3 {}/bucket.py . {address}",
            own.display(),
            own.display()
        );
        fs::write(folder.join("store.sh"), script).unwrap();
        let mut start = shell(&repository.0, "store.sh");
        let mut process = start.stdout(Stdio::piped()).spawn().unwrap();
        let mut port = String::new();
        let mut output = BufReader::new(process.stdout.take().unwrap());
        output.read_line(&mut port).unwrap();
        let endpoint = format!("https://{host}:{}", port.trim());
        Self {
            process,
            location: json!({"endpoint": endpoint, "bucket": bucket, "region": "eu-1"}),
        }
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn a_bucket_says_why_it_cannot_be_used() {
    let repository = Repository::new();
    let store = Store::start(&repository);
    repository.describe(1_000_000_000, store.location.clone());
    repository.check("one", &["take-over"], "belong to target hosts");
    repository.check("one", &["copy", "shelf"], "shelf is backed up");
    repository.check("one", &["try", "shelf"], "passed its restore test");
    let check = |key: &str| {
        let mut command = repository.command("one", &["check"]);
        let output = command.env("PGBACKREST_REPO1_S3_KEY", key).output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    };
    assert_eq!(check("key"), "backups can be kept\n");
    let printed = check("other");
    assert!(printed.contains("InvalidAccessKeyId"), "{printed}");
    let mut place = store.location.clone();
    place["bucket"] = json!("missing");
    repository.describe(1_000_000_000, place);
    let printed = check("key");
    assert!(printed.contains("NoSuchBucket"), "{printed}");
}

#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn every_program_addresses_a_virtual_hosted_bucket() {
    let repository = Repository::new();
    let store = Store::virtual_hosted(&repository);
    repository.describe(1_000_000_000, store.location.clone());
    repository.set("s3_uri_style", json!("host"));
    // curl writes the owner, pgBackRest reads it, and restic has the backup.
    repository.check("one", &["take-over"], "belong to target hosts");
    repository.check("one", &["copy", "shelf"], "shelf is backed up");
    repository.check("one", &["restore", "shelf", "--yes"], "restored into shelf");
}

/// With a worker for each core of a large host, restic needs more memory than its container has.
#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn restic_gets_two_threads_on_any_host() {
    let repository = Repository::new();
    let spy = "#!/bin/sh\necho \"$GOMAXPROCS\" >>\"${0%/*}/threads\"\nPATH=${PATH#*:} exec restic \"$@\"\n";
    let programs = folder(&[("restic", spy)]);
    let others = std::env::var("PATH").unwrap();
    let mut copy = repository.command("one", &["copy", "shelf"]);
    copy.env("PATH", format!("{}:{others}", programs.path().display()));
    assert!(copy.env("GOMAXPROCS", "48").status().unwrap().success());
    let threads = fs::read_to_string(programs.path().join("threads")).unwrap();
    assert!(threads.lines().all(|count| count == "2"), "{threads}");
}

/// A new passphrase encrypts the same master key again, so the old key file and the old passphrase open later backups too.
#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn only_a_new_repository_locks_out_a_leaked_passphrase() {
    let repository = Repository::new();
    let shell = |line: &str| {
        let mut shell = Command::new("sh");
        shell.args(["-c", line]).current_dir(repository.0.path());
        shell.output().unwrap().status.success()
    };
    let leak_opens = || {
        shell(
            "rm -rf stolen && cp -r volume/restic stolen && cp leaked/* stolen/keys &&
            RESTIC_PASSWORD=one restic --no-cache -r stolen dump latest /book",
        )
    };
    repository.check("one", &["copy", "shelf"], "shelf is backed up");
    assert!(shell("cp -r volume/restic/keys leaked"));
    repository.rotate_passphrase("one");
    repository.check("two", &["copy", "shelf"], "shelf is backed up");
    assert!(leak_opens());
    repository.check("two", &["start-over"], "the repository is empty");
    repository.check("two", &["copy", "shelf"], "shelf is backed up");
    assert!(!leak_opens());
    assert_eq!(repository.restore_points("two").len(), 1);
    let advice = "set aside: once nobody needs them, delete ";
    repository.check("two", &["compare"], advice);
}

/// Otherwise, all moments until then would be lost for those who do not keep the old pass.
#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn another_pass_opens_the_archive_of_postgresql_too() {
    for in_bucket in [false, true] {
        let repository = Repository::new();
        let folder = repository.0.path();
        let store = Store::start(&repository);
        let place = match in_bucket {
            true => {
                let endpoint = store.location["endpoint"].as_str().unwrap();
                repository.describe(1_000_000_000, store.location.clone());
                repository.check("one", &["take-over"], "belong to target hosts");
                format!(
                    "repo1-type=s3\nrepo1-path=/test/pgbackrest\nrepo1-s3-endpoint={}\nrepo1-s3-bucket=copies\nrepo1-s3-region=eu-1\nrepo1-s3-uri-style=path",
                    endpoint.trim_start_matches("https://")
                )
            }
            false => {
                let path = folder.join("volume/pgbackrest");
                fs::rename(folder.join("copies/test/pgbackrest"), &path).unwrap();
                format!("repo1-path={}", path.display())
            }
        };
        let configuration =
            format!("[global]\n{place}\nrepo1-cipher-type=aes-256-cbc\nlog-level-file=off\n");
        fs::write(folder.join("pgbackrest.conf"), configuration).unwrap();
        let status = |pass: &str| {
            let mut info = Command::new("pgbackrest");
            repository.with_bucket(&mut info);
            info.arg("info")
                .env("PGBACKREST_CONFIG", folder.join("pgbackrest.conf"));
            info.env("PGBACKREST_REPO1_CIPHER_PASS", pass);
            let output = String::from_utf8_lossy(&info.output().unwrap().stdout).into_owned();
            output.lines().nth(1).unwrap_or_default().trim().to_owned()
        };
        let (opens, fails) = ("status: error (no valid backups)", "status: error (other)");
        assert_eq!((&*status("one"), &*status("two")), (opens, fails));
        for _ in 0..2 {
            repository.rotate_passphrase("one");
            assert_eq!((&*status("one"), &*status("two")), (fails, opens));
        }
    }
}

/// The release before restic made `former`, with the pass `one`.
#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn copies_of_the_former_release_come_back_and_expire() {
    let repository = Repository::new();
    let volume = repository.0.path().join("volume");
    let previous = Path::new(env!("CARGO_MANIFEST_DIR")).join("servers/program_backups/former/.");
    let copied = Command::new("cp")
        .arg("-r")
        .args([&previous, &volume])
        .status();
    assert!(copied.unwrap().success());
    let copies = repository.restore_points("one");
    let [(time, _)] = &copies[..] else {
        panic!("{copies:?}");
    };
    let restore = ["restore", "shelf", time, "--yes"];
    repository.check(
        "one",
        &restore,
        "\nwar and peace\nrestore\nrestored into shelf: 2 things\n",
    );
    repository.check("one", &["try", "shelf"], "passed its restore test");
    // The pass is told apart from damage, also where nothing else was made with the right one.
    fs::remove_dir_all(volume.join("restic")).unwrap_or_default();
    repository.check("two", &restore, "made with another passphrase");
    let folders = fs::read_dir(volume.join("copies/shelf")).unwrap();
    let folder = folders.last().unwrap().unwrap().path();
    let part = folder.join("copy.tar.gz.enc.0000");
    let full_contents = fs::read(&part).unwrap();
    fs::write(&part, &full_contents[..100]).unwrap();
    repository.check("one", &restore, "is damaged");
    fs::write(&part, full_contents).unwrap();
    repository.describe(0, Value::Null);
    for _ in 0..2 {
        repository.check("one", &["copy", "shelf"], "shelf is backed up");
        std::thread::sleep(std::time::Duration::from_secs(1));
    }
    assert!(!folder.exists());
}

/// This process takes the log of PostgreSQL.
#[test]
#[ignore = "needs restic and pgbackrest; .ci/run has them"]
fn a_bucket_that_is_away_does_not_end_the_repository() {
    let repository = Repository::new();
    let away = json!({"endpoint": "https://localhost:1", "bucket": "away", "region": "eu-1"});
    repository.describe(1, away);
    let mut serve = repository.command("one", &["serve"]);
    let mut serve = serve.stdout(Stdio::piped()).spawn().unwrap();
    let mut output_text = String::new();
    let mut output = BufReader::new(serve.stdout.take().unwrap());
    output.read_line(&mut output_text).unwrap();
    let status = serve.try_wait().unwrap();
    serve.kill().unwrap();
    serve.wait().unwrap();
    assert!(
        output_text.starts_with("the bucket cannot be reached: "),
        "{output_text}"
    );
    assert_eq!(status, None);
}
