//! The booted hosts of `tests/cluster/hosts/machines.sh`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use serde::{Deserialize, Serialize};

/// `node-N`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Host(pub(crate) u8);

impl Host {
    pub(crate) fn ipv6(self) -> String {
        format!("2001:db8::{}", 10 + self.0)
    }

    pub(crate) fn address(self) -> String {
        format!("10.0.0.{}", 10 + self.0)
    }
}

impl fmt::Display for Host {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "node-{}", self.0)
    }
}

/// Values by their keys, as `host.sh` prints them.
pub(crate) type Facts = BTreeMap<String, String>;

#[derive(Serialize, Deserialize)]
pub(crate) struct Machines {
    name: String,
    /// The repository of Lurus.
    pub(crate) sources: PathBuf,
    pub(crate) is_rented: bool,
    pub(crate) created: BTreeSet<Host>,
    pub(crate) running: BTreeSet<Host>,
}

impl Machines {
    pub(crate) fn new() -> Result<Self> {
        Ok(Self {
            name: std::env::var("MACHINES").unwrap_or_else(|_| "sequence".to_owned()),
            sources: std::env::current_dir()?,
            is_rented: false,
            created: BTreeSet::new(),
            running: BTreeSet::new(),
        })
    }

    /// The IPv4 address at which the laptop reaches a host.
    pub(crate) fn ssh_address(&self, host: Host) -> String {
        match self.is_rented {
            true => format!("203.0.113.{}", 10 + host.0),
            false => host.address(),
        }
    }

    pub(crate) fn next_host(&self) -> Host {
        Host(self.created.last().map_or(1, |host| host.0 + 1))
    }

    /// A path in the folder of this run.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        PathBuf::from(format!("/var/lib/lurus-machines-{}.work/{name}", self.name))
    }

    pub(crate) fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(self.sources.join("tests/cluster/hosts/machines.sh"));
        command.env("MACHINES", &self.name).args(args);
        command.stdin(Stdio::null());
        command
    }

    /// Boots these hosts with empty disks.
    pub(crate) fn install(&mut self, hosts: &[Host]) -> Result<()> {
        for &host in hosts {
            let named = format!("{host}={}", host.address());
            output(&mut match self.created.insert(host) {
                true if self.is_rented => self.command(&["up", "--docker", "--rented", &named]),
                true => self.command(&["up", "--docker", &named]),
                false => self.command(&["replace", &host.to_string()]),
            })?;
            self.running.insert(host);
        }
        Ok(())
    }

    /// A real new machine would not come with the earlier release's build of this image.
    pub(crate) fn remove_built_image(&self) -> Result<()> {
        output(&mut self.command(&["forget-image", "ghcr.io/lurus/patroni"])).map(drop)
    }

    pub(crate) fn power_off(&mut self, host: Host) -> Result<()> {
        self.running.remove(&host);
        output(&mut self.command(&["kill", &host.to_string()])).map(drop)
    }

    pub(crate) fn power_on(&mut self, host: Host) -> Result<()> {
        self.running.insert(host);
        output(&mut self.command(&["start", &host.to_string()])).map(drop)
    }

    pub(crate) fn remove_all(&self) -> Result<()> {
        output(&mut self.command(&["down"]))?;
        let mut remove = Command::new("rm");
        output(remove.args(["-rf", "--one-file-system"]).arg(self.path(""))).map(drop)
    }

    /// A function of `host.sh`, or a program of the host.
    pub(crate) fn host_command(&self, host: Host, args: &[&str]) -> Command {
        let mut command = self.command(&["exec", &host.to_string(), "timeout", "120"]);
        command.args(["bash", "-c", include_str!("host.sh"), "host.sh"]);
        command.args(args);
        command
    }

    pub(crate) fn exec(&self, host: Host, args: &[&str]) -> Result<String> {
        output(&mut self.host_command(host, args))
            .with_context(|| format!("{} on {host}", args.join(" ")))
    }

    pub(crate) fn facts(&self, host: Host, args: &[&str]) -> Result<Facts> {
        let text = self.exec(host, args)?;
        let pairs = text.lines().filter_map(|line| line.split_once('\t'));
        Ok(pairs
            .map(|(key, value)| (key.into(), value.into()))
            .collect())
    }
}

/// What a program prints, if it succeeds.
pub(crate) fn output(command: &mut Command) -> Result<String> {
    let program = command.get_program().display().to_string();
    let ended = command.output().context(program.clone())?;
    let [out, error] = [&ended.stdout, &ended.stderr].map(|text| String::from_utf8_lossy(text));
    ensure!(ended.status.success(), "{program} failed: {out}{error}");
    Ok(out.trim_end_matches('\n').to_owned())
}

/// The keys whose values differ, or that only one side has.
pub(crate) fn differences<'a>(one: &'a Facts, other: &'a Facts) -> BTreeSet<&'a str> {
    let keys = one.keys().chain(other.keys()).map(String::as_str);
    keys.filter(|key| one.get(*key) != other.get(*key))
        .collect()
}
