//! Prepares the test of backups: the stores of a cluster with what stands in front of them, the claims for their data, and the
//! procedures of the book that bring it back.
//!
//! In: a description. Out: its files in a folder of their own, and [`Claims`]. The cluster is compiled with a prefix of its own, so that
//! the commands of its book can be typed as they are, without touching the cluster that a developer runs. It is compiled a second time
//! with a bucket for its backups, to which they move during the test.

use std::any::Any;
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, Error, Result, bail};
use camino::Utf8Path;
use fs_err as fs;
use lurus_commands::tool::{Files, Refusal};
use lurus_e2e::compose::DISABLED_INTERVAL;
use lurus_e2e::images;
use lurus_e2e::runbook::{RunbookStep, procedure};
use lurus_spec::Compiled;
use lurus_spec::component::Cluster;
use lurus_spec::literal::Name;
use lurus_spec::localization::Words;
use lurus_spec::model::Recovery;
use lurus_spec::plan::{Instruction, Kind, Member, MemberAction, Plan, Platform as _, Procedure};
use lurus_spec::product::backups::{Backups, Bucket};
use lurus_spec::product::etcd::Etcd;
use lurus_spec::product::in_test_bucket;
use lurus_spec::product::nats::Nats;
use lurus_spec::product::postgres::{Patroni, Streaming};
use lurus_spec::product::redis::RedisCluster;
use lurus_spec::targets::Target as _;
use lurus_spec::targets::compose::{ComposeService, is_compose_file};
use lurus_spec::targets::local::Local;
use lurus_spec::yaml;
use serde_json::{Value, json};

use super::claims::{self, Claims, Host, Store};

/// The prefix of compose projects that the driver may delete.
const PREFIX: &str = "lurus-e2e";

/// The protocols of the data for clients that lead to stores.
const STORE_PROTOCOLS: [&str; 6] = [
    "clickhouse",
    "jetstream",
    "postgres",
    "postgres_pool",
    "redis",
    "redis_cluster",
];

/// The service with the bucket. The driver adds it to the cluster.
const SERVICE: &str = "e2e-bucket";

/// The address of this service.
const BUCKET_ADDRESS: &str = "http://e2e-bucket:5000";

/// The name of the bucket.
const BUCKET: &str = "lurus-e2e";

/// The folder of the files of the description with the bucket.
const BUCKET_FILES_FOLDER: &str = "moved";

/// Writes the files of the cluster to a folder, and returns it with its claims.
pub(super) fn prepare(files: &Files, name: &str, root: &Utf8Path) -> Result<(Compiled, Claims)> {
    let described = || -> Result<Cluster> {
        let mut clusters = files.clusters(Some(name))?;
        Ok(test_cluster(clusters.swap_remove(0)))
    };
    let cluster = described()?;
    let mut components = cluster.components.iter();
    let Some(keeper) = components.find(|component| !component.backs_up().is_empty()) else {
        bail!(Refusal::usage(format!(
            "{name} keeps no backups: add the component `Backups` to its description"
        )));
    };
    let backups = keeper.meta().name.value.clone();
    let stores: Vec<Name> = keeper.backs_up().into_iter().cloned().collect();

    let compiled = files.compile(&cluster)?;
    let plan = &compiled.plans[Local.name()];
    let moved = files.compile(&with_bucket(described()?))?;
    let own = files.with_output_dir(root.join("generated"));
    let local = own.write(&compiled)?.join(Local.name());
    let clients = fs::read_to_string(local.join("clients.json"))?;
    let clients: Value = serde_json::from_str(&clients)?;
    let part = components_to_start(plan, &clients, &backups);
    exclude_other_components(&local, &part)?;
    let later = files
        .with_output_dir(root.join(BUCKET_FILES_FOLDER))
        .write(&moved)?;
    exclude_other_components(&later.join(Local.name()), &part)?;
    images::build(&local)?;
    // Compose looks for the secrets here, so the commands of the book work unchanged. Those of the bucket are used later.
    own.create_secrets(&moved)?;

    let stores = stores.iter().map(|store| {
        let claim = Recovery::about(&cluster.recovers, store, &backups);
        let claim = claim.map(|claim| &claim.value);
        let max_data_loss = claim.and_then(|claim| claim.rpo.as_ref());
        let max_restore_time = claim.and_then(|claim| claim.within.as_ref());
        // Several groups of servers have a part of each table, and other stores come back as a whole.
        let has_partial_restore = component(&cluster, store)
            .is_some_and(|store| store.is::<Patroni>() || store.is::<Streaming>());
        Ok(Store {
            component: store.to_string(),
            max_data_loss: max_data_loss.map(|set| Duration::from_secs(set.value.as_secs())),
            max_restore_time: max_restore_time.map(|set| Duration::from_secs(set.value.as_secs())),
            backup_command: run_task_command(plan, &format!("{backups}-{store}"))?,
            r#try: run_task_command(plan, &format!("{backups}-{store}-try"))?,
            has_partial_restore,
        })
    });
    let repository = only_backup_member(plan, backups.as_str())?;
    let start = Local.command(plan, repository, &MemberAction::Start);
    let start = start.with_context(|| missing("way to start its repository"))?;
    let port = repository.port("metrics").map(|port| port.to_string());
    let inside = format!("{}/{}", compiled.name, Local.name());
    let claims = Claims {
        directory: root.into(),
        repository: repository.name.to_string(),
        metrics_address: format!("http://127.0.0.1:{}/metrics", port.unwrap_or_default()),
        stores: stores.collect::<Result<_>>()?,
        site_restore: steps(plan, &backups, "site-lost")?,
        host: losable_host(&cluster, plan, &part, repository)?,
        bucket: claims::Bucket {
            service: SERVICE,
            store: BUCKET_ADDRESS,
            name: BUCKET,
            r#move: format!(
                "cp --recursive --remove-destination {BUCKET_FILES_FOLDER}/{inside}/. generated/{inside} && {start}"
            ),
        },
    };
    Ok((compiled, claims))
}

/// The cluster with the prefix of the test, and with so little memory that the test can fill it.
pub(super) fn test_cluster(mut cluster: Cluster) -> Cluster {
    for component in &mut cluster.components {
        let component: &mut dyn Any = component.as_mut();
        if let Some(redis) = component.downcast_mut::<RedisCluster>() {
            *redis = redis.clone().max_memory("96MiB");
        }
    }
    cluster.prefix(PREFIX)
}

/// The cluster with its backups in the bucket of the test.
fn with_bucket(mut cluster: Cluster) -> Cluster {
    for component in &mut cluster.components {
        let component: &mut dyn Any = component.as_mut();
        if let Some(backups) = component.downcast_mut::<Backups>() {
            *backups = in_test_bucket(backups.clone(), Bucket::new(BUCKET_ADDRESS, BUCKET));
        }
    }
    cluster
}

/// The components that are started: the stores that clients write to with what leads to them, the backups, and everything that
/// these connect to.
fn components_to_start<'p>(plan: &'p Plan, clients: &Value, backups: &Name) -> BTreeSet<&'p str> {
    let entries = STORE_PROTOCOLS
        .iter()
        .filter_map(|protocol| clients[protocol].as_array());
    let entries = entries.flatten();
    let entry_points = entries
        .clone()
        .filter_map(|entry| entry["write"].as_array());
    let entry_points = entry_points
        .flatten()
        .map(|entry_point| &entry_point["service"]);
    let components = entries.map(|entry| &entry["component"]);
    let named = components.chain(entry_points).filter_map(Value::as_str);
    let named: BTreeSet<&str> = named.chain([backups.as_str()]).collect();
    let leads = |member: &Member| named.contains(member.name.as_str());
    let workloads = plan.workloads.iter().filter(|workload| {
        named.contains(workload.component.as_str()) || workload.members.iter().any(leads)
    });
    let mut part: BTreeSet<&str> = workloads
        .map(|other_workload| other_workload.component.as_str())
        .collect();
    loop {
        let component = |group| {
            plan.workload(group)
                .map(|other_workload| other_workload.component.as_str())
        };
        let flows = plan.flows.iter();
        let reached =
            flows.filter(|flow| component(&flow.from).is_some_and(|from| part.contains(from)));
        let reached: Vec<&str> = reached.filter_map(|flow| component(&flow.to)).collect();
        let before = part.len();
        part.extend(reached);
        if part.len() == before {
            return part;
        }
    }
}

/// Keeps the services of all other components from being started, and turns off the engine's health checks. It edits the compose files
/// themselves, because the commands of the book name them.
fn exclude_other_components(folder: &Utf8Path, part: &BTreeSet<&str>) -> Result<()> {
    for entry in folder.read_dir_utf8()? {
        let path = entry?.into_path();
        if !is_compose_file(path.as_str()) {
            continue;
        }
        let mut file = yaml::value(&fs::read_to_string(&path)?).map_err(Error::msg)?;
        let services = file.get_mut("services").and_then(Value::as_object_mut);
        let services = services.into_iter().flat_map(serde_json::Map::values_mut);
        for service in services {
            let own = ComposeService(service.clone());
            let component = own.component();
            if component.is_none_or(|component| !part.contains(component)) {
                service["scale"] = json!(0);
            }
            if own.has_healthcheck() {
                service["healthcheck"]["interval"] = json!(DISABLED_INTERVAL);
            }
        }
        // JSON is valid YAML.
        fs::write(&path, file.to_string())?;
    }
    Ok(())
}

/// The only member of a group of the component that keeps backups.
fn only_backup_member<'p>(plan: &'p Plan, group: &str) -> Result<&'p Member> {
    let mut workloads = plan.workloads.iter();
    let workload = workloads.find(|workload| workload.name.as_str() == group);
    let member = workload.and_then(|workload| workload.members.first());
    member.with_context(|| missing(&format!("group {group}")))
}

/// The command that runs a task now.
fn run_task_command(plan: &Plan, task: &str) -> Result<String> {
    let command = Local.command(plan, only_backup_member(plan, task)?, &MemberAction::Rerun);
    command.with_context(|| missing(&format!("way to run {task}")))
}

fn missing(what: &str) -> String {
    format!("the cluster has no {what}, which this test needs")
}

/// The component of this name, which knows its type.
fn component<'c>(cluster: &'c Cluster, name: &Name) -> Option<&'c dyn Any> {
    let mut components = cluster.components.iter();
    let found = components.find(|component| component.meta().name.value == *name)?;
    Some(&**found)
}

/// The steps of the procedure with this identifier.
fn steps(plan: &Plan, backups: &Name, id: &str) -> Result<Vec<RunbookStep>> {
    let procedure = procedure(plan, backups.as_str(), id);
    let procedure = procedure.with_context(|| missing(&format!("procedure `{id}`")))?;
    let steps = procedure.steps.iter();
    Ok(steps
        .map(|step| RunbookStep::new(&Local, plan, step))
        .collect())
}

/// What to do about a member of a component that has lost its volume. `None` if all of them get their data back by themselves.
fn volume_loss_steps<'p>(
    cluster: &Cluster,
    plan: &'p Plan,
    name: &Name,
) -> Result<Option<&'p Procedure>> {
    let mut procedures = plan.operations.get(name).into_iter().flatten();
    let found = procedures.find(|procedure| procedure.is_volume_lost());
    let has_others = plan.workload(name).is_some_and(|own| own.members.len() > 1);
    let needs_help = component(cluster, name)
        .is_some_and(|own| own.is::<Etcd>() || own.is::<Nats>() || own.is::<RedisCluster>());
    if found.is_none() && has_others && needs_help {
        bail!(missing(&format!(
            "procedure for a member of {name} without its volume"
        )));
    }
    Ok(found)
}

/// A host without the repository, and how its members come back on a new machine: they are started in the order of the book, and then
/// the failures of each component say what to do about a lost volume. `None` if the examples of the book are about no such host.
fn losable_host(
    cluster: &Cluster,
    plan: &Plan,
    part: &BTreeSet<&str>,
    repository: &Member,
) -> Result<Option<Host>> {
    let order = plan.order.iter().map(|start_step| &start_step.component);
    let order: Vec<&Name> = order.filter(|own| part.contains(own.as_str())).collect();
    let mut failures: Vec<&Instruction> = Vec::new();
    for own in &order {
        let procedure = volume_loss_steps(cluster, plan, own)?.into_iter();
        failures.extend(procedure.flat_map(|procedure| &procedure.steps));
    }
    let mut actions = failures.iter().flat_map(|step| &step.actions);
    let example = actions.find(|(_, action)| *action == MemberAction::EraseVolumes);
    let example = example.and_then(|(name, _)| plan.member(name));
    let host = example.map(|(_, member)| &member.host);
    let Some(host) = host.filter(|host| **host != repository.host) else {
        return Ok(None);
    };

    let starts = order.iter().map(|own| {
        let description = Words::new(format!("Start {own}:"), format!("启动 {own}："));
        let members = started_members(plan, own).filter(|member| member.host == *host);
        members.fold(Instruction::text_only(description), |step, member| {
            step.and_action(&member.name, MemberAction::Start)
        })
    });
    let starts = starts.map(|step| RunbookStep::new(&Local, plan, &step));
    let failures = failures.into_iter();
    let failures = failures.map(|step| RunbookStep::new(&Local, plan, step));
    Ok(Some(Host {
        name: host.to_string(),
        steps: starts.chain(failures).collect(),
    }))
}

/// The members of a component that are started with it: all but those with a schedule.
fn started_members<'p>(plan: &'p Plan, component: &'p Name) -> impl Iterator<Item = &'p Member> {
    let groups = plan.workloads.iter();
    let groups = groups.filter(move |group| group.component == *component);
    let groups = groups.filter(|group| !matches!(group.kind, Kind::Scheduled(_)));
    groups.flat_map(|group| &group.members)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_procedure_that_the_book_has_lost_fails_the_test() {
        let cluster = sample::clusters().swap_remove(0);
        let mut compiled = lurus_spec::compile(&cluster).unwrap();
        let plan = compiled.plans.get_mut(Local.name()).unwrap();
        let etcd: Name = "etcd".parse().unwrap();
        assert!(volume_loss_steps(&cluster, plan, &etcd).unwrap().is_some());
        plan.operations.remove(&etcd);
        assert!(volume_loss_steps(&cluster, plan, &etcd).is_err());
        // Members of Patroni copy the data of their primary.
        let pg: Name = "pg".parse().unwrap();
        assert!(component(&cluster, &pg).unwrap().is::<Patroni>());
        assert!(volume_loss_steps(&cluster, plan, &pg).unwrap().is_none());
        assert!(steps(plan, &pg, "site-lost").is_err());
    }
}
