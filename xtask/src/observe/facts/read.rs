//! Turns the replies of a host into facts. Those of topics that were not asked for keep their defaults.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use lurus_spec::plan::{Plan, Probe};
use lurus_spec::settings::NAME;
use lurus_spec::targets::compose::{ComposeFile, Container, ObservedContainer, parse_digests};
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::targets::hosts::queries::Queries;

use super::group_of;
use super::parse_checksums;
use super::{COMPOSE_FILE, Exposure, Files, HostFacts};
use crate::backend::runtime::Readiness;
use crate::observe::capacity::Capacity;
use crate::observe::history::History;
use crate::observe::reply::Replies;
use crate::system::account::is_abandoned;
use crate::system::remote::last_line;

impl HostFacts {
    pub(crate) fn read(plan: &Plan, host: &str, replies: Replies) -> Result<Self, String> {
        let docker_error = replies.get("containers").and_then(Result::err);
        let mut facts = Self {
            sudo_error: replies.raw_output("sudo").to_owned(),
            docker_error: docker_error.map(|why| reason(why).to_owned()),
            ..Self::default()
        };
        facts.ensure_known(&replies)?;
        // This machine is not asked, and a host that refuses `sudo` says only that.
        if replies.get("clock").is_some() {
            let clock = replies.output("clock")?.parse::<i64>();
            facts.clock_skew = clock.map_err(|_| "it does not tell its time")? - now();
        }
        facts.folder = replies.output("folder")?.to_owned();
        facts.history = History::read(replies.output("history")?);
        facts.files = owned(parse_checksums(replies.raw_output("files")));
        facts.secrets = owned(parse_checksums(replies.output("secrets")?));
        facts.loaded_files = replies.get("applied").and_then(Result::ok).map(parse_files);
        facts.read_containers(plan, host, &replies)?;
        facts.read_marks(&replies)?;
        facts.read_system(&replies)?;
        if replies.get("installed").is_some() {
            facts.read_deployment(plan, &replies)?;
            facts.ensure_members_known(host, &replies)?;
        }
        Ok(Self { replies, ..facts })
    }

    /// Fails if a missing answer would be taken for an empty one.
    fn ensure_known(&self, replies: &Replies) -> Result<(), String> {
        let is_tolerated = |name: &&str| match *name {
            // Its instances are unknown then, which must not block every change of the host.
            "readiness" => true,
            // The marks of a host still count, and `docker_error` says that its members are unknown.
            "containers" | "services" | "restarts" | "contents" | "neighbours" => {
                self.docker_error.is_some()
            }
            _ => false,
        };
        if let Some(name) = replies.timed_out().find(|name| !is_tolerated(name)) {
            return Err(format!(
                "no answer within {} s, when asked for `{name}`",
                Queries::DEFAULT_TIMEOUT_SECONDS
            ));
        }
        Ok(())
    }

    fn read_containers(
        &mut self,
        plan: &Plan,
        host: &str,
        replies: &Replies,
    ) -> Result<(), String> {
        if self.docker_error.is_some() {
            return Ok(());
        }
        self.containers = ObservedContainer::parse(replies.output("containers")?);
        self.digests = owned(parse_digests(optional_output(replies, "services")));
        let readiness = readiness(replies);
        for ObservedContainer { container, .. } in &self.containers {
            let name = container.service.as_str();
            let has_check = || group_of(plan, name, host).is_some_and(|own| own.gate.is_some());
            let may_serve = container.state == "running" && container.health != "unhealthy";
            if container.health == Container::HEALTH_TIMED_OUT
                || readiness.is_none() && may_serve && has_check()
            {
                self.unready.insert(name.to_owned(), Readiness::Unknown);
            }
        }
        let failing = readiness
            .into_iter()
            .flatten()
            .filter(|(_, is_ready)| !is_ready);
        self.unready
            .extend(failing.map(|(name, _)| (name.to_owned(), Readiness::Unready)));
        let project = plan.identity().project();
        let foreign = pairs(replies.output("neighbours")?).filter(|(_, of)| *of != project);
        self.unrelated_containers = foreign.map(|(name, _)| name.to_owned()).collect();
        Ok(())
    }

    fn read_marks(&mut self, replies: &Replies) -> Result<(), String> {
        for line in replies.output("marks")?.lines() {
            match line.split_once(':') {
                Some((file, line)) => self
                    .mark_texts
                    .entry(file.to_owned())
                    .or_default()
                    .extend([line, "\n"]),
                None => drop(self.marks.insert(line.to_owned())),
            }
        }
        self.lock = self.mark_text("lock/by").to_owned();
        self.is_lock_abandoned = !self.lock.is_empty() && is_abandoned(&self.lock);
        if let Some(Ok(boot)) = replies.get("boot") {
            self.booted_since_mark = self
                .marks
                .contains("reboot")
                .then(|| self.mark_text("reboot") != boot);
        }
        self.needs_reboot = matches!(replies.get("needs-reboot"), Some(Ok(_)));
        Ok(())
    }

    fn read_system(&mut self, replies: &Replies) -> Result<(), String> {
        let output = |name| replies.output(name).map(str::trim);
        let optional = |name| optional_output(replies, name).trim();
        let sizes = BTreeMap::from_iter(pairs(output("sizes")?));
        let size = |name: &str| sizes.get(name)?.parse::<u64>().ok();
        self.free_disk_mib = size("room").map(|kib| kib / 1024);
        self.capacity = Capacity {
            cores: size("cores").and_then(|cores| cores.try_into().ok()),
            memory: size("memory").map(|kib| kib * 1024),
            disk: size("disk").map(|kib| kib * 1024),
        };
        if let [from, _, _, port] = Vec::from_iter(output("connection")?.split(' '))[..] {
            self.connection = from.parse().ok().zip(port.parse().ok());
        }
        self.addresses = output("addresses")?
            .split_whitespace()
            .map(str::to_owned)
            .collect();
        self.exposure = Exposure::read(output("interfaces")?, optional("logins"));
        self.machine = output("machine")?.to_owned();
        self.has_docker = !optional("compose").is_empty() && !optional("engine").is_empty();
        self.project = optional("project").to_owned();
        self.certificates = owned(parse_checksums(replies.raw_output("certificates-in-use")));
        self.k3s_version = optional("k3s").to_owned();
        self.images = lines(optional("images"));
        self.k3s_done_steps = lines(optional("done"));
        Ok(())
    }

    fn read_deployment(&mut self, plan: &Plan, replies: &Replies) -> Result<(), String> {
        let installed = parse_files(replies.output("installed")?);
        self.described_services = compose(&installed)?;
        (self.running_files, self.running_services) =
            (installed.clone(), self.described_services.clone());
        if let Some(Ok(before)) = replies.get("before") {
            self.is_unfinished = true;
            self.running_files = parse_files(before);
            self.running_services = compose(&self.running_files)?;
            self.attempted_files = vec![
                installed.clone(),
                parse_files(optional_output(replies, "attempted")),
            ];
        } else if let Some(applied) = &self.loaded_files {
            // What another tool has copied is finished like the files of an interrupted rollout.
            self.is_unfinished = true;
            self.attempted_files = vec![installed.clone()];
            if !applied.is_empty() {
                (self.running_files, self.running_services) = (applied.clone(), compose(applied)?);
            }
        }
        let settings = [&installed, &self.running_files].map(|files| files.get(NAME).cloned());
        self.settings = settings.into_iter().flatten().collect();
        self.interrupted_settings =
            BTreeSet::from_iter(parse_files(replies.output("remembered")?).values().cloned());
        self.interrupted_settings.retain(|text| !text.is_empty());
        self.recreated_members = lines(optional_output(replies, "renewed"));
        self.drift = lines(replies.output("drift")?);
        // A host without Docker has none of these. `ensure_members_known` refuses any other failure.
        self.volumes = lines(optional_output(replies, "volumes"));
        optional_output(replies, "encryption").clone_into(&mut self.encryption);
        let home = Hosts::folder(plan);
        let elsewhere =
            pairs(optional_output(replies, "origins")).filter(|(_, folder)| *folder != home);
        self.foreign_containers = elsewhere.map(|(member, _)| member.to_owned()).collect();
        let served = pairs(replies.output("served")?);
        self.acme_certificates = served
            .map(|(name, state)| (name.to_owned(), state == "valid"))
            .collect();
        // A member that may have read either of two has to read today's in any case.
        for (path, newer) in replies
            .raw_output("newer-certificates")
            .lines()
            .flat_map(parse_checksums)
        {
            if let Some(digest) = self.certificates.get_mut(path).filter(|old| *old != newer) {
                "unknown".clone_into(digest);
            }
        }
        Ok(())
    }

    /// A rollout installs a Docker that is missing. One that fails says nothing about members, which run without it under `live-restore`.
    fn ensure_members_known(&self, host: &str, replies: &Replies) -> Result<(), String> {
        if !self.has_docker {
            if optional_output(replies, "compose").is_empty() || self.project.is_empty() {
                return Ok(());
            }
            let why = reason(replies.raw_output("engine"));
            return Err(format!(
                "Docker fails there (`ssh {host} sudo systemctl start docker`): {why}"
            ));
        }
        if let Some(why) = &self.docker_error {
            return Err(format!("`docker ps` fails: {why}"));
        }
        // A rollout repairs files that Compose cannot read, but only the hashes say how far an interrupted one has come.
        if let Some(Err(why)) = replies.get("services")
            && matches!(replies.get("before"), Some(Ok(_)))
            && !self.project.is_empty()
            && !why.contains("required variable")
        {
            return Err(format!("`docker compose config` fails: {why}"));
        }
        let mut needed = ["volumes", "origins", "encryption"].into_iter();
        needed.try_for_each(|name| replies.output(name).map(drop))
    }
}

/// Whether each instance passes its readiness check; `None` if the host's script has not said.
pub(in crate::observe) fn readiness(replies: &Replies) -> Option<BTreeMap<&str, bool>> {
    let mut all = BTreeMap::new();
    for line in replies.output("readiness").ok()?.lines() {
        if line.starts_with(Probe::SERIES) {
            let is_ready = match line.rsplit_once(' ')?.1 {
                "1" => true,
                "0" => false,
                _ => return None,
            };
            all.insert(line.split('"').nth(3)?, is_ready);
        } else if !line.is_empty()
            && !line.starts_with('#')
            && !line.starts_with(Probe::RESTARTS_SERIES)
        {
            return None;
        }
    }
    Some(all)
}

/// Whether a second round may give a better answer: on a busy host, a check can time out once.
pub(in crate::observe) fn needs_retry(replies: &Replies) -> bool {
    let containers = ObservedContainer::parse(replies.raw_output("containers"));
    let mut checks = containers.iter().map(|one| one.container.health.as_str());
    replies.timed_out().next().is_some()
        || readiness(replies).is_none()
        || checks.any(|health| ["unhealthy", Container::HEALTH_TIMED_OUT].contains(&health))
}

/// The output of a command that fails if the host lacks its program or its file. [`HostFacts::ensure_known`] has ruled out a timeout.
fn optional_output<'r>(replies: &'r Replies, name: &str) -> &'r str {
    replies.get(name).and_then(Result::ok).unwrap_or_default()
}

fn reason(printed: &str) -> &str {
    last_line(printed).unwrap_or("no answer")
}

/// Reads what `texts` of `host.sh` has printed.
fn parse_files(printed: &str) -> Files {
    let printed = printed
        .strip_prefix(' ')
        .unwrap_or_default()
        .replace("\n ", "\n");
    let mut parts = printed.split('\0');
    let mut files = BTreeMap::new();
    while let Some((path, text)) = parts.next().zip(parts.next()) {
        files.insert(path.trim_start_matches("./").to_owned(), text.to_owned());
    }
    Arc::new(files)
}

fn compose(files: &Files) -> Result<Arc<ComposeFile>, String> {
    let file = files.get(COMPOSE_FILE).map(|text| ComposeFile::parse(text));
    Ok(Arc::new(file.transpose()?.unwrap_or_default()))
}

fn now() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    now.map_or(0, |now| now.as_secs()).cast_signed()
}

fn lines<T: FromIterator<String>>(text: &str) -> T {
    text.lines().map(str::to_owned).collect()
}

fn pairs(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.lines().filter_map(|line| line.split_once(' '))
}

fn owned(map: BTreeMap<&str, &str>) -> BTreeMap<String, String> {
    map.into_iter()
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}
