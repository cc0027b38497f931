//! The changes that are made while a cluster on hosts serves: an upgrade from older files, and a value of its description.
//!
//! In: a description, and a folder that the hosts can read. Out: its files before and after a [`Change`].

use anyhow::{Context as _, Error, Result};
use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_commands::tool::{Arguments, Files};
use lurus_spec::Compiled;
use lurus_spec::component::{Cluster, Speaks};
use lurus_spec::model::{Encryption, Setting};
use lurus_spec::plan::{MemberAction, Plan, Platform as _};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::compose::ComposeService;
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::yaml;

use super::site::hosts;
use super::{COMPOSE_FILE, PROVIDED_DIR};
use crate::runbook::Line;

/// A description whose files are written, with their secrets.
pub(super) struct GeneratedCluster {
    pub(super) files: Files,
    pub(super) cluster: Cluster,
    /// The folder that has one for each host.
    pub(super) hosts: Utf8PathBuf,
}

impl GeneratedCluster {
    /// Writes the files of a cluster below `root`. Secrets and certificates are those of `secrets_source`, so that only the description differs.
    pub(super) fn write(
        files: &Files,
        cluster: Cluster,
        root: &Utf8Path,
        secrets_source: Option<&Self>,
    ) -> Result<Self> {
        let files = files.with_output_dir(root.join("generated"));
        let compiled = files.compile(&cluster)?;
        let folder = files.write(&compiled)?;
        if let Some(secrets_source) = secrets_source {
            secrets_source.share_secrets(&folder)?;
        }
        files.create_secrets(&compiled)?;
        Ok(Self {
            hosts: folder.join(Hosts.name()),
            files,
            cluster,
        })
    }

    /// Copies all secrets and certificates into a folder.
    pub(super) fn share_secrets(&self, folder: &Utf8Path) -> Result<()> {
        fs::copy(self.hosts.with_file_name(".env"), folder.join(".env"))?;
        let provided = self.hosts.with_file_name(PROVIDED_DIR);
        if provided.exists() {
            copy_dir(&provided, &folder.join(PROVIDED_DIR))?;
        }
        Ok(())
    }
}

/// A change of the files of hosts.
pub(super) struct Change {
    pub(super) description: &'static str,
    pub(super) after: GeneratedCluster,
    /// Commands that print the changed value in each member that has it.
    pub(super) verify_commands: Vec<Line>,
    /// The output of these commands after the change.
    pub(super) expected_output: &'static str,
}

/// Leaves each store as encrypted as the files of `--from` have it, because the same clients write before and after the upgrade.
pub(crate) fn keep_older_encryption(cluster: &mut Cluster, arguments: &Arguments) -> Result<()> {
    let Some(from) = &arguments.from else {
        return Ok(());
    };
    let from = from.join(cluster.known_as().value.as_str());
    let mut services = Vec::new();
    for host in cluster.inventory.hosts() {
        let file = from
            .join(Hosts.name())
            .join(host.name.as_str())
            .join(COMPOSE_FILE);
        if file.exists() {
            let file = yaml::value(&fs::read_to_string(file)?).map_err(Error::msg)?;
            let services_in_file = file["services"].as_object().into_iter().flatten();
            services.extend(services_in_file.map(|(_, service)| ComposeService(service.clone())));
        }
    }
    let stores = cluster.components.iter();
    for store in stores.filter(|store| store.speaks() == Speaks::Tls) {
        let name = &store.meta().name;
        let members = services.iter();
        let members = members.filter(|one| one.component() == Some(name.value.as_str()));
        let state: Option<Encryption> = members.map(ComposeService::encryption).max();
        let state =
            state.map(|state| (name.value.clone(), Setting::new(state, name.origin.clone())));
        cluster.encryption_of.extend(state);
    }
    Ok(())
}

/// Copies the older files of each host from `from` into `folder`, and returns the upgrade to today's files.
pub(super) fn prepare_upgrade(
    today: GeneratedCluster,
    plan: &Plan,
    from: &Utf8Path,
    folder: &Utf8Path,
) -> Result<Change> {
    for host in hosts(plan).into_keys() {
        let (older, own) = (from.join(&host), folder.join(&host));
        let text = fs::read_to_string(older.join(COMPOSE_FILE)).with_context(|| {
            format!("`--from` needs a folder `generated/` in which the cluster has the host {host}")
        })?;
        copy_dir(&older, &own)?;
        // All hosts are one machine in this test, and the frequent health checks of older files would keep it busy.
        let with_longer_interval = text.replace("interval: \"5s\"", "interval: \"10s\"");
        fs::write(own.join(COMPOSE_FILE), with_longer_interval)?;
        // A member may have used a secret that it no longer uses, so each host gets all of them.
        fs::copy(today.hosts.with_file_name(".env"), own.join(".env"))?;
        let provided = today.hosts.join(&host).join(PROVIDED_DIR);
        if provided.exists() {
            copy_dir(&provided, &own.join(PROVIDED_DIR))?;
        }
    }
    Ok(Change {
        description: "the hosts are upgraded to today's files",
        after: today,
        verify_commands: Vec::new(),
        expected_output: "",
    })
}

/// The change of a value that this program makes, with its files below `root`; `None` if the cluster does not have the component that
/// changes.
pub(super) fn prepare_value_change(
    before: &GeneratedCluster,
    compiled: &Compiled,
    plan: &Plan,
    root: &Utf8Path,
) -> Result<Option<Change>> {
    let change = before.files.change();
    let members = plan.members();
    let members = members.filter(|(workload, _)| workload.component.as_str() == change.component);
    let verify_commands = members.filter_map(|(_, member)| {
        let types = Hosts.command(
            plan,
            member,
            &MemberAction::Run((change.query_command)(member)?),
        )?;
        Some(Line::new(&member.name, types))
    });
    let verify_commands: Vec<Line> = verify_commands.collect();
    if verify_commands.is_empty() {
        return Ok(None);
    }
    let mut cluster = before
        .files
        .clusters(Some(compiled.name.as_str()))?
        .swap_remove(0);
    (change.apply)(&mut cluster);
    Ok(Some(Change {
        description: change.description,
        after: GeneratedCluster::write(&before.files, cluster, root, Some(before))?,
        verify_commands,
        expected_output: change.expected_output,
    }))
}

/// Copies a folder with its subfolders, files and permissions.
fn copy_dir(from: &Utf8Path, to: &Utf8Path) -> Result<()> {
    fs::create_dir_all(to)?;
    let permissions = fs::metadata(from)?.permissions();
    fs::set_permissions(to, permissions)?;
    for entry in from.read_dir_utf8()? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_dir(entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), &target)?;
        }
    }
    Ok(())
}
