//! Calls the program that creates hosts: `make-hosts.sh`, or another one that the user of the test names.
//!
//! In: the program's path. Out: hosts that are created, disconnected, killed and started. The program must support these calls:
//!
//! | call | what it does |
//! | --- | --- |
//! | `up --share DIR NAME=ADDRESS,……` | creates hosts with a Docker engine that has the images of this machine, and with addresses on `eth0`, `eth1`… in this order; each network is a /24 without internet access, and `DIR` has the same path on the hosts as on this machine |
//! | `up --bare NAME=ADDRESS,…` | creates a host without Docker, at any time |
//! | `exec NAME COMMAND…` | runs a command there: standard input, output and the exit code are the command's |
//! | `cut NAME`, `heal NAME` | blocks all packets to and from the host; allows them again |
//! | `kill NAME`, `start NAME` | turns the host off without a shutdown; starts it with the same disk, and returns when its engine answers |
//! | `down` | removes every host with its disk |
//!
//! A full disk is tested only on hosts that have Docker's volumes on a disk of their own, which is also mounted at `/volumes`.
//!
//! A host does not need a service manager: `doubles.sh` does its work. The program cannot ask for a password, because it runs in
//! the background of the terminal.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::process::Command;

use crate::compose::Docker;
use crate::process;

/// The program that creates hosts.
#[derive(Clone, Debug)]
pub struct Provisioner(pub(super) PathBuf);

/// The program of this crate, written beside the running one, so that it is still there when the hosts are kept.
pub(super) fn built_in() -> Result<PathBuf> {
    let current_exe = std::env::current_exe().context("cannot find this program")?;
    let path = current_exe.with_file_name("make-hosts");
    std::fs::write(&path, include_str!("hosts/make-hosts.sh"))
        .and_then(|()| std::fs::set_permissions(&path, Permissions::from_mode(0o755)))
        .with_context(|| format!("cannot write {}", path.display()))?;
    Ok(path)
}

/// The time limit for one call, which may include copying images.
const CALL_TIMEOUT: Duration = Duration::from_secs(180);

/// The time limit for a command on a host.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(60);

impl Provisioner {
    /// Creates hosts that can read `share`, each from its name with its addresses.
    pub async fn up(&self, kind: &[&str], share: &Path, hosts: &[String]) -> Result<()> {
        let share = share.to_str().context("the folder's name is not UTF-8")?;
        let hosts: Vec<&str> = hosts.iter().map(String::as_str).collect();
        let args = [&["up"], kind, &["--share", share], &hosts[..]].concat();
        self.call(&args).await
    }

    /// Runs a command on a host and returns its output.
    pub async fn exec(&self, host: &str, args: &[&str]) -> Result<String> {
        let label = format!("{} on {host}", args[0]);
        process::run(&label, self.command(host, args), COMMAND_TIMEOUT).await
    }

    /// Prepares a command on a host.
    pub fn command(&self, host: &str, args: &[&str]) -> Command {
        let mut command = Command::new(&self.0);
        command.args(["exec", host]).args(args);
        command
    }

    /// The engine of a host.
    pub fn docker(&self, host: &str) -> Docker {
        let args = [self.0.to_string_lossy().as_ref(), "exec", host].map(str::to_owned);
        Docker::via_command(args)
    }

    /// Calls the program with these words.
    pub async fn call(&self, args: &[&str]) -> Result<()> {
        let mut command = Command::new(&self.0);
        command.args(args);
        let label = format!("{} {}", self.0.display(), args[0]);
        process::run(&label, command, CALL_TIMEOUT).await.map(drop)
    }
}
