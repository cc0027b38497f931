//! The program that backs up the volumes of a service, with the real Python, tar and OpenSSL.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};
use crate::doubles::linux_path;
use crate::rules::site::{NODE_1, NODE_3, ready_for_backups};

const SECRET: &str = "what both sides know";

/// A server of the volume `uploads`, and a folder for one backup.
struct Fixture {
    folder: tempfile::TempDir,
    port: u16,
    server: Option<Child>,
}

impl Fixture {
    fn start() -> Self {
        let mut cluster = ready_for_backups([]);
        let web = Service::new("web", ImageRef::new("app")).on([NODE_1]);
        let web = cluster.add(web.user(1000).volume("uploads", "/uploads", "1GiB"));
        let backups = Backups::new("backups").on([NODE_3]).of(&web);
        cluster.add(backups.passphrase_stored("the safe"));
        let compiled = compiled(&cluster);
        let free = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut trial = Self {
            folder: tempfile::tempdir().unwrap(),
            port: free.local_addr().unwrap().port(),
            server: None,
        };
        drop(free);
        for file in ["volumes.py", "link.sh"] {
            let path = format!("test/hosts/node-1/config/backups-web-files-1/volumes/{file}");
            fs::write(trial.path(file), read(&compiled, &path)).unwrap();
        }
        for folder in ["volumes/uploads/2026", "backup"] {
            fs::create_dir_all(trial.path(folder)).unwrap();
        }
        let mut serve = trial.command(SECRET, &["serve"]);
        trial.server = Some(serve.stdout(Stdio::piped()).spawn().unwrap());
        let output = trial.server.as_mut().and_then(|it| it.stdout.as_mut());
        let mut first = String::new();
        BufReader::new(output.unwrap())
            .read_line(&mut first)
            .unwrap();
        assert_eq!(first, "serves uploads\n");
        trial
    }

    fn path(&self, path: &str) -> PathBuf {
        self.folder.path().join(path)
    }

    fn upload(&self, name: &str) -> PathBuf {
        self.path("volumes/uploads").join(name)
    }

    fn command(&self, secret: &str, args: &[&str]) -> Command {
        let mut command = Command::new("python3");
        command
            .arg(self.path("volumes.py"))
            .args(args)
            .current_dir(self.path("backup"))
            .env("PATH", linux_path(&self.path("")))
            .env("VOLUMES_ROOT", self.path("volumes"))
            .env("VOLUMES_SECRET", secret)
            .env("VOLUMES_BIND", "127.0.0.1")
            .env("VOLUMES_PORT", self.port.to_string())
            .env("VOLUMES_SERVER", format!("127.0.0.1:{}", self.port));
        command
    }

    /// The number that it prints last, or why it failed.
    fn run(&self, secret: &str, args: &[&str]) -> Result<u32, String> {
        let output = self.command(secret, args).output().unwrap();
        if !output.status.success() {
            return Err(String::from_utf8_lossy_owned(output.stderr));
        }
        let printed = String::from_utf8(output.stdout).unwrap();
        Ok(printed.lines().last().unwrap().parse().unwrap())
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        if let Some(server) = &mut self.server {
            server.kill().unwrap();
            server.wait().unwrap();
        }
    }
}

#[test]
fn files_are_restored_as_they_were_and_overwrite_nothing() {
    let trial = Fixture::start();
    let (photo, notes) = (trial.upload("2026/a b\n照片.jpg"), trial.upload("-notes"));
    let large: Vec<u8> = (0..=250).cycle().take(3_000_000).collect();
    fs::write(&photo, &large).unwrap();
    fs::write(&notes, "old").unwrap();
    fs::set_permissions(&notes, fs::Permissions::from_mode(0o600)).unwrap();
    symlink("2026", trial.upload("latest")).unwrap();
    assert_eq!(trial.run(SECRET, &["copy"]), Ok(3));
    assert_eq!(trial.run(SECRET, &["try"]), Ok(3));

    fs::remove_file(&photo).unwrap();
    fs::write(&notes, "new").unwrap();
    let refused = trial.run(SECRET, &["restore"]).unwrap_err();
    assert!(refused.contains("uploads is not empty"), "{refused}");
    let missing = trial.run(SECRET, &["restore", "uploads/x*"]).unwrap_err();
    assert!(missing.contains("not all files were restored"), "{missing}");
    assert_eq!(trial.run(SECRET, &["restore", "uploads/*"]), Ok(3));
    assert!(fs::read(&photo).unwrap() == large);
    assert_eq!(fs::read_to_string(&notes).unwrap(), "new");

    fs::remove_dir_all(trial.upload("")).unwrap();
    fs::create_dir(trial.upload("")).unwrap();
    assert_eq!(trial.run(SECRET, &["restore"]), Ok(3));
    assert_eq!(fs::read_to_string(&notes).unwrap(), "old");
    let mode = fs::metadata(&notes).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    assert!(trial.upload("latest").is_symlink());
}

#[test]
fn a_truncated_archive_fails_its_restore_test() {
    let trial = Fixture::start();
    fs::write(trial.upload("photo"), vec![1; 100_000]).unwrap();
    assert_eq!(trial.run(SECRET, &["copy"]), Ok(1));
    let archive = trial.path("backup/volumes.tar");
    fs::write(&archive, &fs::read(&archive).unwrap()[..50_000]).unwrap();
    assert!(trial.run(SECRET, &["try"]).is_err());
}

#[test]
fn a_task_with_another_secret_gets_no_files() {
    let trial = Fixture::start();
    let refused = trial.run("an outdated secret", &["copy"]).unwrap_err();
    assert!(refused.contains("cannot connect"), "{refused}");
    assert_eq!(trial.run(SECRET, &["copy"]), Ok(0));
}
