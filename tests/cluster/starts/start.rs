//! Runs one case: writes its files into a temporary folder, starts it with their own commands, tests it, and removes it.

use std::collections::BTreeSet;
use std::time::Duration;
use std::{env, fs};

use anyhow::{Context as _, Result};
use camino::{Utf8Path, Utf8PathBuf};
use clap::Parser as _;
use lurus_commands::tool::Files;
use lurus_e2e::interrupt::interruptible;
use lurus_e2e::local_test::{self, LocalTest};
use lurus_e2e::runbook::RunbookStep;
use lurus_e2e::shell::LocalShell;
use lurus_e2e::{check_monitoring, exercise_services, prepare};
use lurus_e2e::{images, process};
use lurus_spec::Compiled;
use lurus_spec::plan::{Instruction, Plan, Workload};
use lurus_spec::targets::local::Local;
use tokio::process::Command;

use super::gates::{self, UnavailableMembers};
use super::table::{Case, PREFIX, Variation};
use super::{Options, backups, clusters, switchover};

/// All that a start without Rust may need.
const TOOLS: [&str; 19] = [
    "docker", "openssl", "sh", "awk", "cat", "chmod", "cmp", "cp", "cut", "dirname", "find",
    "grep", "mkdir", "mv", "od", "rm", "sed", "tail", "tr",
];

/// These are about the machine that runs the test, whatever cluster is on it.
const MACHINE_ALERTS: &[&str] = &[
    "HostClockSkew",
    "HostClockUnsynchronised",
    "HostCpuBusy",
    "HostDiskFillingUp",
    "HostDiskFull",
    "HostDiskReadonly",
    "HostMemoryLow",
];

/// A case whose files are written.
struct Run<'a> {
    case: &'a Case,
    compiled: &'a Compiled,
    plan: &'a Plan,
    /// It has `generated/`, so the commands of the runbook work in it.
    root: &'a Utf8Path,
    options: &'a Options,
}

/// Returns whether every check passed.
pub(super) async fn test(
    files: &Files,
    case: &Case,
    compiled: &Compiled,
    options: &Options,
) -> Result<bool> {
    let mut directory = tempfile::Builder::new().prefix("lurus-e2e-").tempdir()?;
    directory.disable_cleanup(options.keep);
    let root = &Utf8PathBuf::try_from(directory.path().to_owned())?;
    let local = files
        .with_output_dir(root.join("generated"))
        .write(compiled)?
        .join("local");
    let plan = &compiled.plans["local"];
    let run = Run {
        case,
        compiled,
        plan,
        root,
        options,
    };
    link_tools(&root.join("tools"))?;
    if let Variation::Provider = case.variation {
        fs::create_dir_all(local.join("secrets"))?;
        fs::write(
            local.join("secrets/.env"),
            "PG_APP_PASSWORD=from the/provider\n",
        )?;
    }
    let secrets = format!("sh generated/{}/local/secrets.sh", compiled.name);
    let printed = run.run_without_rust(&secrets).await?;
    let mut up = printed
        .lines()
        .last()
        .context("secrets.sh prints no command")?
        .to_owned();
    let mut settings = run.test_options()?;
    match case.variation {
        Variation::None | Variation::Backups => {}
        Variation::OnlyStack(stack) => up = up.replace(".distributed.", &format!(".{stack}.")),
        Variation::WebSocket(url) => settings.upgrade.push(url.to_owned()),
        Variation::Provider => {
            let file = write_provider(plan, &local)?;
            up = up.replace(" up ", &format!(" -f {} up ", file.strip_prefix(root)?));
            settings.compose.push(file.into());
        }
        Variation::Switchover(after) => {
            let after = files.compile(&after().prefix(PREFIX))?;
            files
                .with_output_dir(root.join("new/generated"))
                .write(&after)?;
        }
    }
    images::build(&local)?;
    let project = plan.identity().project();
    let mut drill =
        LocalTest::open(compiled.deployed_name(), project, local.as_ref(), settings).await?;
    let outcome = interruptible(run.start_and_use(&mut drill, up)).await;
    drill.finish(outcome).await
}

impl Run<'_> {
    async fn start_and_use(&self, drill: &mut LocalTest, mut up: String) -> Result<()> {
        let unwanted = self
            .plan
            .members()
            .filter(|(workload, _)| !self.starts(workload));
        let unwanted = unwanted.map(|(_, member)| member.name.to_string());
        let missing = UnavailableMembers {
            images: prepare(drill, unwanted.collect()).await?,
            metrics: self.unseen_members(),
        };
        if !missing.images.is_empty() {
            up.push_str(" --pull=never");
            up.extend(
                missing
                    .images
                    .iter()
                    .map(|member| format!(" --scale={member}=0")),
            );
        }
        self.run_without_rust(&up).await?;

        let shell = LocalShell(self.root.into());
        for step in self.check_first_uses(drill, &missing)? {
            let outcome = step
                .execute(async |line| shell.run_command(&line.command).await)
                .await;
            drill
                .results
                .check("", &step.description, outcome.map(drop));
        }
        exercise_services(drill).await?;
        for component in &self.case.cluster().components {
            let name = &component.meta().name.value;
            let mut workloads = self.plan.workloads.iter();
            if workloads.any(|workload| workload.component == *name && self.starts(workload)) {
                gates::wait_for_gates(drill, &shell, self.plan, (name, component.kind()), &missing)
                    .await;
            }
        }
        if let Variation::Switchover(_) = self.case.variation {
            let procedure = switchover::procedure(self.compiled, "pg", self.root);
            switchover::follow_procedure(drill, &procedure).await?;
        } else if !matches!(self.case.variation, Variation::OnlyStack(_)) {
            check_monitoring(drill, MACHINE_ALERTS).await?;
        }
        Ok(())
    }

    /// What has to work as soon as `up --wait` returns.
    fn check_first_uses(
        &self,
        drill: &mut LocalTest,
        missing: &UnavailableMembers,
    ) -> Result<Vec<RunbookStep>> {
        let mut steps = Vec::new();
        for usage in self.case.smoke_checks {
            if missing.images.contains(usage.member) {
                drill
                    .results
                    .record_skip(usage.claim, &format!("it needs {}", usage.member));
                continue;
            }
            let mut members = self.plan.members().map(|(_, member)| &member.name);
            let member = members.find(|name| name.as_str() == usage.member);
            let member = member.with_context(|| format!("{} is no member", usage.member))?;
            let step = Instruction::run(usage.claim, member, ["sh", "-ec", usage.script]);
            steps.push(RunbookStep::new(
                &Local,
                self.plan,
                &step.expect(usage.expected_output),
            ));
        }
        if let Variation::Backups = self.case.variation {
            steps.extend(backups::first_backup_steps(self.plan));
        }
        Ok(steps)
    }

    fn starts(&self, workload: &Workload) -> bool {
        !matches!(self.case.variation, Variation::OnlyStack(stack) if workload.stack.as_str() != stack)
    }

    /// The members of `--unseen` that this cluster has.
    fn unseen_members(&self) -> BTreeSet<String> {
        let members = self
            .plan
            .members()
            .map(|(_, member)| member.name.to_string());
        members
            .filter(|member| self.options.unseen.contains(member))
            .collect()
    }

    fn test_options(&self) -> Result<local_test::Options> {
        let bound = format!("--bound-rejoin={}", self.options.timeout);
        let mut arguments = vec!["starts".to_owned(), "--only-up".to_owned(), bound];
        arguments.extend(
            self.unseen_members()
                .iter()
                .map(|member| format!("--unseen={member}")),
        );
        arguments.extend(self.options.keep.then(|| "--keep".to_owned()));
        Ok(local_test::Options::try_parse_from(arguments)?)
    }

    /// Runs a command line with only [`TOOLS`] on the `PATH`.
    async fn run_without_rust(&self, line: &str) -> Result<String> {
        eprintln!("    $ {}", line.trim());
        let mut command = Command::new("sh");
        command.args(["-c", line]).current_dir(self.root);
        command.env("PATH", self.root.join("tools"));
        process::run(line, command, Duration::from_secs(self.options.timeout)).await
    }
}

fn link_tools(folder: &Utf8Path) -> Result<()> {
    fs::create_dir(folder)?;
    let path = env::var_os("PATH").unwrap_or_default();
    for tool in TOOLS {
        let mut candidates = env::split_paths(&path).map(|directory| directory.join(tool));
        let program = candidates.find(|program| program.is_file());
        let program = program.with_context(|| format!("`{tool}` is not installed"))?;
        std::os::unix::fs::symlink(program, folder.join(tool))?;
    }
    Ok(())
}

/// Writes the certificate and the compose file of a managed PostgreSQL, and returns the latter.
fn write_provider(plan: &Plan, local: &Utf8Path) -> Result<Utf8PathBuf> {
    Files::create_certificate(&local.join("provider"), &[clusters::PROVIDER])?;
    let pin = plan
        .inventory
        .image("postgres")
        .context("PostgreSQL is not pinned")?;
    let text = include_str!("provider.yml").replace("POSTGRES_IMAGE", &pin.image.to_string());
    let file = local.join("docker-compose.provider.yml");
    fs::write(&file, text)?;
    Ok(file)
}
