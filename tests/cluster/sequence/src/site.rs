//! One team's site: its hosts, its repository, and the laptop on which commands are typed. It lasts from step to step.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use fs_err as fs;
use serde::{Deserialize, Serialize};

use crate::description::{Description, STAGING_ADDRESS, TAGS, VIRTUAL_IP};
use crate::machines::{Facts, Host, Machines, output};
use crate::output::Outcome;
use crate::requests::now;
use crate::step::{Operation, Step};

pub(crate) const ROLLOUT: &str = "cargo xtask rollout shop --yes";
pub(crate) const STATUS: &str = "cargo xtask status shop --on hosts";

#[derive(Serialize, Deserialize)]
pub(crate) struct Site {
    pub(crate) machines: Machines,
    pub(crate) description: Description,
    /// The description before its last lasting change.
    pub(crate) previous: Option<Description>,
    /// Whether the commands are those of the last release.
    pub(crate) is_released: bool,
    pub(crate) has_staging: bool,
    /// The number of the current clone, and of its laptop.
    clone: usize,
    /// The writes that the stores have to have.
    pub(crate) acknowledged: BTreeSet<String>,
    /// The keys that Redis was allowed to lose, and has lost.
    pub(crate) lost_keys: BTreeSet<String>,
    /// The time after the first step, and the number of rows then.
    pub(crate) first_state: Option<(f64, usize)>,
    /// The time before the step `debian`, and the writes until then.
    pub(crate) before_debian: Option<(f64, BTreeSet<String>)>,
    /// The steps that have begun.
    pub(crate) history: Vec<String>,
}

impl Site {
    /// Empty hosts, and a repository with sealed secrets, for a list that begins with a start.
    pub(crate) fn create(steps: &[Step]) -> Result<Self> {
        let start = &steps[0].operation;
        let has = |operation| steps.iter().any(|step| step.operation == operation);
        let (is_released, is_rented) = (
            matches!(
                start,
                Operation::StartReleased
                    | Operation::StartPlaintext
                    | Operation::StartPooled
                    | Operation::StartLightReleased
            ),
            *start == Operation::StartRented,
        );
        let has_uploads = *start == Operation::StartAlone;
        let hosts = Vec::from_iter((1..=if is_rented || has_uploads { 1 } else { 3 }).map(Host));
        let mut site = Self {
            machines: Machines::new()?,
            description: Description {
                hosts: hosts.clone(),
                has_released_template: is_released,
                encryption: (*start == Operation::StartPlaintext).then(|| "default".to_owned()),
                has_pool: *start == Operation::StartPooled,
                is_light: start.starts_light(),
                has_uploads,
                has_older_pins: has(Operation::Pins),
                has_older_debian: has(Operation::Debian),
                ..Description::default()
            },
            previous: None,
            is_released,
            has_staging: false,
            clone: 1,
            acknowledged: BTreeSet::new(),
            lost_keys: BTreeSet::new(),
            first_state: None,
            before_debian: None,
            history: Vec::new(),
        };
        site.machines.is_rented = is_rented;
        site.machines.remove_all()?;
        site.copy_programs()?;
        site.write_description()?;
        let mut prepare = Command::new("tests/cluster/sequence/prepare.sh");
        let tags = (0..TAGS).map(|release| site.description.application(release));
        output(prepare.arg(site.folder()).args(tags))?;
        site.machines.install(&hosts)?;
        if has_uploads {
            create_bucket(&site)?;
        }
        site.run_ok("cargo xtask secrets shop --on hosts")?;
        if !has_uploads {
            site.run_ok("cargo xtask secrets seal shop")?;
        }
        site.commit()?;
        Ok(site)
    }

    /// The site that an earlier run has kept.
    pub(crate) fn load() -> Result<Self> {
        let saved = fs::read(Machines::new()?.path("site.json"));
        let saved = saved.context("no hosts were kept: begin the list with `start`")?;
        let site: Self = serde_json::from_slice(&saved)?;
        site.copy_programs()?;
        Ok(site)
    }

    pub(crate) fn save(&self) -> Result<()> {
        let path = self.machines.path("site.json");
        Ok(fs::write(path, serde_json::to_vec(self)?)?)
    }

    /// With copies, the sources may be rebuilt while the test runs.
    fn copy_programs(&self) -> Result<()> {
        let driver = std::env::current_exe()?;
        let current = driver.with_file_name("shop-sequence");
        let mut programs = vec![(driver, "bin/sequence"), (current, "bin/current")];
        if self.is_released {
            let folder = output(&mut Command::new("tests/releases/build.sh"))?;
            programs.push((PathBuf::from(folder).join("shop-sequence"), "bin/released"));
        }
        for (program, name) in programs {
            let copy = self.machines.path(name);
            output(Command::new("install").arg("-D").arg(program).arg(copy))?;
        }
        Ok(())
    }

    pub(crate) fn folder(&self) -> PathBuf {
        self.machines.path(&format!("laptop-{}", self.clone))
    }

    /// A line in the laptop's shell, with errors and output together. The process is that of the command, so signals reach it.
    pub(crate) fn shell(&self, line: &str) -> Command {
        let machines = &self.machines;
        let program = if self.is_released {
            "released"
        } else {
            "current"
        };
        let tools = machines.sources.join("tests/cluster/sequence/laptop");
        let mut command = machines.command(&["laptop", "admin", "unshare", "--uts"]);
        command
            .arg(tools.join("login"))
            .arg(self.folder())
            .arg(line);
        command.env("SEQUENCE_PROGRAM", machines.path("bin").join(program));
        command
    }

    /// Runs a line that changes no host.
    pub(crate) fn run_read_only(&self, line: &str) -> Result<Outcome> {
        let ended = self.shell(line).output()?;
        Ok(Outcome {
            command_line: line.to_owned(),
            text: String::from_utf8_lossy_owned(ended.stdout),
            exit_code: ended.status.code(),
        })
    }

    pub(crate) fn run_ok(&self, line: &str) -> Result<String> {
        let outcome = self.run_read_only(line)?;
        ensure!(outcome.succeeded(), "`{line}` failed:\n{}", outcome.text);
        Ok(outcome.text)
    }

    pub(crate) fn write_description(&self) -> Result<()> {
        let mut text = self.description.text();
        for &host in self
            .description
            .hosts
            .iter()
            .take(3)
            .filter(|_| self.machines.is_rented)
        {
            text += &format!(
                "public {host} {}\nipv6 {host} {}\n",
                self.machines.ssh_address(host),
                host.ipv6()
            );
        }
        if self.has_staging {
            text += &format!("staging staging {STAGING_ADDRESS}\n");
        }
        fs::create_dir_all(self.folder().join("spec"))?;
        Ok(fs::write(self.folder().join("spec/settings"), text)?)
    }

    /// Generates and commits the description, with machines for its new hosts. Returns what `diff` has said.
    pub(crate) fn commit_description(&mut self, description: Description) -> Result<String> {
        let before = std::mem::replace(&mut self.description, description).all_hosts();
        let hosts = &self.description.all_hosts();
        let is_move = hosts.len() == before.len() && *hosts != before;
        let mut new = hosts.clone();
        new.retain(|host| !before.contains(host) && !self.machines.running.contains(host));
        self.machines.install(&new)?;
        self.write_description()?;
        let diff = self.run_read_only("cargo xtask diff shop --summary")?.text;
        fs::write(self.machines.path("diff"), &diff)?;
        if is_move && hosts.len() == 1 {
            self.run_ok("cargo xtask gen --allow-danger=shop")?;
        } else {
            self.generate()?;
        }
        self.run_ok("cargo xtask secrets shop --on hosts")?;
        self.commit()?;
        Ok(diff)
    }

    /// Runs `gen`. If an upgrade makes it stop for changed defaults, the team takes the new ones.
    fn generate(&self) -> Result<()> {
        let outcome = self.run_read_only("cargo xtask gen")?;
        if !outcome.succeeded() {
            let consent = outcome.consent_to_defaults();
            self.run_ok(consent.with_context(|| format!("`gen` failed:\n{}", outcome.text))?)?;
        }
        Ok(())
    }

    pub(crate) fn commit(&self) -> Result<()> {
        if !self.run_ok("git add --all --verbose")?.is_empty() {
            self.run_ok("git commit --quiet --message Step")?;
        }
        Ok(())
    }

    /// Moves to a laptop that has only what is committed, and a key.
    pub(crate) fn switch_clone(&mut self) -> Result<()> {
        self.commit()?;
        self.run_ok(&format!("git clone --quiet . ../laptop-{}", self.clone + 1))?;
        self.clone += 1;
        Ok(())
    }

    /// The passwords that the hosts have.
    pub(crate) fn secrets(&self) -> Result<Facts> {
        let mut secrets = Facts::new();
        for &host in &self.machines.running {
            secrets.extend(self.machines.facts(host, &["secrets"])?);
        }
        Ok(secrets)
    }

    pub(crate) fn primary(&self) -> Result<(String, Host)> {
        for (member, host) in self.description.members("pg") {
            let question = ["sql", &member, "SELECT pg_is_in_recovery()"];
            if self
                .machines
                .exec(host, &question)
                .is_ok_and(|row| row == "f")
            {
                return Ok((member, host));
            }
        }
        bail!("no described member is the primary")
    }

    /// The host that steps call `primary`.
    pub(crate) fn primary_host(&self) -> Result<Host> {
        match self.description.is_light {
            true => virtual_ip_holder(self),
            false => Ok(self.primary()?.1),
        }
    }

    pub(crate) fn sql(&self, statement: &str) -> Result<String> {
        let (member, host) = self.primary()?;
        self.machines.exec(host, &["sql", &member, statement])
    }

    pub(crate) fn cache_settings(&self) -> Result<Facts> {
        let text = self.run_ok("cargo xtask exec shop cache <<<'CONFIG GET *' 2>/dev/null")?;
        let names = text.lines().step_by(2).map(|name| format!("redis {name}"));
        let values = text.lines().skip(1).step_by(2).map(str::to_owned);
        Ok(names.zip(values).collect())
    }

    /// The place in the inventory, from 0, of a HOST of a step.
    pub(crate) fn host_index(&self, host: &str) -> Result<usize> {
        let (hosts, primary) = (&self.description.hosts, self.primary_host()?);
        let place = match host {
            "primary" => hosts.iter().position(|host| *host == primary),
            "standby" => hosts.iter().position(|host| *host != primary),
            number => (1..=hosts.len()).position(|place| place.to_string() == number),
        };
        place.with_context(|| format!("there is no host `{host}`"))
    }
}

/// Repeats an attempt until it succeeds. The limit only keeps a failure from hanging.
pub(crate) fn eventually<T>(seconds: f64, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let deadline = now() + seconds;
    loop {
        let began = now();
        match attempt() {
            // An expensive attempt must leave the cluster its share of the processor.
            Err(_) if now() < deadline => sleep(Duration::from_secs_f64((now() - began).max(1.0))),
            result => return result,
        }
    }
}

/// The host that has the virtual IP.
pub(crate) fn virtual_ip_holder(site: &Site) -> Result<Host> {
    for &host in &site.machines.running {
        let question = ["ip", "-oneline", "address", "show", "to", VIRTUAL_IP];
        if !site.machines.exec(host, &question)?.is_empty() {
            return Ok(host);
        }
    }
    bail!("no host has the virtual IP")
}

pub(crate) fn create_bucket(site: &Site) -> Result<()> {
    let args = ["laptop", "admin", "tests/cluster/sequence/bucket.sh"];
    output(site.machines.command(&args).arg(site.folder())).map(drop)
}
