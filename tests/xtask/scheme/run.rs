//! Starts the clusters of the schemes, and tests each as an operator would use it.
//!
//! In: the schemes. Out: whether every check passed. Their files are in a temporary folder, so the commands of the book work unchanged
//! there.

use std::process::Command;

use anyhow::Result;
use camino::{Utf8Path, Utf8PathBuf};
use lurus_commands::tool::Files;
use lurus_e2e::book::{Line, RunbookStep, procedures};
use lurus_e2e::drill::{Drill, Options, interruptible};
use lurus_e2e::images::{self, is_there};
use lurus_spec::Compiled;
use lurus_spec::component::Cluster;
use lurus_spec::plan::{Platform as _, ProcedureKind};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::local::Local;

use super::follow::{Procedure, follow};
use super::{SCHEMES, backups};

/// One way to run PostgreSQL, or an edge.
#[derive(Debug)]
pub(super) struct Scheme {
    /// The cluster, on the hosts of the smallest site. If it has an application, the application is ready only while it
    /// reaches its database. The name of the cluster begins with `e2e-`, so that the test may delete the compose project
    /// that its files and its book name.
    pub(super) cluster: fn() -> Cluster,
    /// A service outside the cluster. Its certificate is in the folder `outside`.
    pub(super) outside: Option<fn() -> Outside>,
    /// A procedure that people run on the cluster, in addition to starting it.
    pub(super) switch: Option<Switch>,
    /// The host name and the path at which its edge leads to a WebSocket: `ai.example.com/live`.
    pub(super) upgrade: Option<&'static str>,
}

/// Moving the primary to another member, as the book says. If the cluster claims that lost data comes back, a dropped table does so
/// before that, and all backups are tried afterwards.
#[derive(Debug)]
pub(super) struct Switch {
    /// The component whose procedure is used.
    pub(super) component: &'static str,
    /// The description that a step of the procedure asks for.
    pub(super) after: fn() -> Cluster,
}

/// A service that a cluster connects to, but does not contain.
#[derive(Debug)]
pub(super) struct Outside {
    /// The host name of the service.
    pub(super) host: &'static str,
    /// The image of the service.
    pub(super) image: String,
    /// The compose file that starts it.
    pub(super) compose: String,
}

/// Tests one scheme after the other. Returns whether every check passed.
pub(crate) async fn run(files: &Files, options: &Options) -> Result<bool> {
    let mut passed = true;
    for scheme in &SCHEMES {
        passed &= start(files, scheme, options.clone()).await?;
    }
    Ok(passed)
}

/// Starts the cluster of a scheme, tests it as an operator would use it, and removes it.
async fn start(files: &Files, scheme: &Scheme, mut options: Options) -> Result<bool> {
    let compiled = files.compile(&(scheme.cluster)())?;
    let outside = scheme.outside.map(|outside| outside());
    if let Some(image) = missing(&compiled, outside.as_ref().map(|own| own.image.as_str())) {
        let name = &compiled.name;
        eprintln!("left out: scheme {name} (the image {image} is not available here)");
        return Ok(true);
    }
    let directory = tempfile::Builder::new().prefix("lurus-e2e-").tempdir()?;
    let root = Utf8PathBuf::try_from(directory.path().to_owned())?;
    let own = files.at(root.join("generated"));
    let local = own.write(&compiled)?.join(Local.name());
    own.fill_in(&compiled)?;
    let mut procedure = None;
    if let Some(switch) = &scheme.switch {
        let new = files.at(root.join("new/generated"));
        new.write(&files.compile(&(switch.after)())?)?;
        procedure = Some(switchover(&compiled, switch.component, &root));
    }
    options.only_up = procedure.is_none();
    options.upgrade.extend(scheme.upgrade.map(str::to_owned));
    if let Some(outside) = outside {
        Files::certificate(&local.join("outside"), &[outside.host])?;
        let file = local.join("docker-compose.outside.yml");
        std::fs::write(&file, outside.compose)?;
        options.compose.push(file.into());
    }
    images::build(&local)?;
    let project = compiled.plans[Local.name()].identity().project();
    let mut drill = Drill::open(compiled.known_as(), project, local.as_ref(), options).await?;
    let work = async {
        drill.begin().await?;
        match &procedure {
            Some(procedure) => follow(&mut drill, procedure).await,
            None => Ok(()),
        }
    };
    let outcome = interruptible(work).await;
    drill.conclude(outcome).await
}

/// The procedure that moves a role of `component` to another member. Below `root`, the folder `generated` has the generated
/// files, and the folder `new` has those of the description that the procedure asks for. If the data of the component is backed up,
/// the steps show that too, before and after the role has moved.
fn switchover(compiled: &Compiled, component: &str, root: &Utf8Path) -> Procedure {
    let plan = &compiled.plans[Local.name()];
    let mut procedures = procedures(plan, component);
    let procedure = procedures.find(|own| own.kind == ProcedureKind::Switchover);
    let procedure = procedure.expect("the component says how to switch over");
    let [mut steps, after] = backups::around(plan, component);
    for step in &procedure.steps {
        let mut step = RunbookStep::new(&Local, plan, step);
        if step.lines.is_empty() {
            step.lines = another_description(compiled);
        }
        steps.push(step);
    }
    steps.extend(after);
    Procedure {
        title: procedure.title.to_string(),
        directory: root.into(),
        steps,
    }
}

/// What to type where a step only asks for another description: its files replace the old ones, and the cluster is started with them
/// in the same way as the first time.
fn another_description(compiled: &Compiled) -> Vec<Line> {
    let name = &compiled.name;
    let copy =
        format!("cp --recursive --remove-destination new/generated/{name}/. generated/{name}");
    let mut up = Local.start(&compiled.plans[Local.name()]).into_iter();
    let up = up.find(|step| step.command.starts_with("docker compose"));
    // `--wait` would give up at a member that has not yet recovered.
    let up = up.map(|step| step.command.replace("--wait", "-d"));
    let lines = [copy].into_iter().chain(up);
    lines.map(|types| Line::new(name, types)).collect()
}

/// An image that is not available: of a workload, of a service outside the cluster, or a base image. Without it the scheme
/// cannot be tested.
fn missing(compiled: &Compiled, outside: Option<&str>) -> Option<String> {
    let workloads = compiled.plans[Local.name()].workloads.iter();
    let needed = workloads.flat_map(|workload| {
        let image = workload.image.to_string();
        match &workload.build {
            Some(build) if !is_there(&image) => bases(&build.recipe),
            Some(_) | None => vec![image],
        }
    });
    needed
        .chain(outside.map(str::to_owned))
        .find(|image| !is_there(image) && !is_published(image))
}

/// The base images of a Dockerfile.
fn bases(recipe: &str) -> Vec<String> {
    let lines = recipe.lines();
    let bases = lines.filter_map(|line| line.strip_prefix("FROM ")?.split(' ').next());
    bases.map(str::to_owned).collect()
}

/// Whether a registry has an image.
fn is_published(image: &str) -> bool {
    let mut command = Command::new("docker");
    let output = command.args(["manifest", "inspect", image]).output();
    output.is_ok_and(|output| output.status.success())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switchover_asks_for_the_other_description_between_backups() {
        let compiled = lurus_spec::compile(&(SCHEMES[0].cluster)()).unwrap();
        let procedure = switchover(&compiled, "pg", "/x".into());
        let lines = procedure.steps.iter().flat_map(|step| &step.lines);
        let typed: Vec<&str> = lines.map(|line| line.types.as_str()).collect();
        let at = |text| typed.iter().position(|line| line.contains(text)).unwrap();
        let copied = at("cp --recursive --remove-destination new/generated/e2e-streaming/.");
        assert!(typed[copied + 1].starts_with("docker compose"));
        assert!(at("DROP TABLE") < copied && copied < typed.len() - 2);
        assert!(typed.last().unwrap().contains("-try"), "{typed:?}");
    }
}
