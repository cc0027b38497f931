//! A rollout on hosts, from its first phase to its last.
//!
//! `diff` [prints](super::impact) the phases that follow from the files alone. `rollout` [plans](crate::planner::rollout) all of them,
//! from what the hosts run. Both leave out those that have nothing to do.

use lurus_spec::literal::Name;
use lurus_spec::plan::Plan;

macro_rules! phases {
    ($($(#[$doc:meta])+ $name:ident,)+) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum Phase {
            $($(#[$doc])+ $name,)+
        }

        impl Phase {
            /// In their order.
            pub(crate) const ALL: &[Self] = &[$(Self::$name,)+];
        }
    };
}

phases! {
    // Whatever can fail while the members run as before.
    /// The hosts note where members were, so that a rollout of any commit can finish a move.
    NoteFormerHosts,
    /// No client may still use a plaintext port that closes.
    AwaitEncryptedClients,
    /// One member tries its new certificate.
    TryCertificate,
    /// Load balancers drop the instances on hosts that are left out.
    KeepOut,
    /// The hosts get their new files, beside those in use.
    SendFiles,
    /// Those that have Docker get their images.
    FetchImages,
    /// The programs read their new configuration.
    Validate,

    // The hosts.
    /// Firewalls admit what is new, beside what is old.
    OpenFirewalls,
    /// System files are replaced, and new hosts get Docker.
    SetUpSystems,
    /// Whatever can fail on a new host comes before an old one stops.
    FetchImagesOfNewHosts,

    // The members.
    /// The services of a store that starts empty stop, and the hosts note that it waits for its restore.
    StopClients,
    /// Those that move or go hand over and stop.
    Vacate,
    /// Stores forget members, and change what they cannot change one member at a time.
    PrepareStores,
    /// After the loss of a host, running members learn the new addresses.
    AnnounceAddresses,
    /// Firewalls then shut the old ones out, in case that host is only cut off.
    FenceOldAddresses,
    /// Each component migrates, reloads or gets a rolling restart, stores before their clients.
    UpdateComponents,
    /// Firewalls drop the old rules, which nobody needs any more.
    CloseFirewalls,

    // The end.
    /// Edges order the certificates that they lack.
    OrderCertificates,
    /// New settings have reached all members, the monitoring is content, and no released instance has crashed.
    Verify,
    /// The hosts remove what is no longer described, and forget their former files.
    Finish,
    /// A sole member that has moved notes its new address.
    Readdress,
    /// An edge that the CA has refused gets the certificate of a peer.
    ShareCertificates,
    /// Load balancers put back what an interrupted command has left drained.
    EndDrains,
    /// The hosts note the deployed settings, and who has caught up with a rotation.
    NoteDeployment,
    /// Former hosts lose their members, files and secrets, and stores forget those members.
    RemoveFormerHosts,
}

/// What a change has for the phases that depend on it.
#[derive(Debug, Default)]
pub(crate) struct Work<'p> {
    /// The hosts of [`Phase::OpenFirewalls`].
    pub(crate) firewalls_to_open: Vec<String>,
    pub(crate) set_ups: Vec<SetUp>,
    /// The settings that [`Phase::Vacate`] changes before any member stops.
    pub(crate) before_departures: Vec<UpdateStep<'p>>,
    /// The turns of [`Phase::AnnounceAddresses`].
    pub(crate) announcements: Vec<UpdateStep<'p>>,
    pub(crate) fenced: Vec<String>,
    /// Those of [`Phase::UpdateComponents`].
    pub(crate) batches: Vec<UpdateStep<'p>>,
    pub(crate) firewalls_to_close: Vec<String>,
    /// The hosts that get other addresses. No phase does that: it is a procedure of the runbook.
    pub(crate) readdressed_hosts: Vec<String>,
}

/// Hosts whose system files are replaced.
#[derive(Debug)]
pub(crate) struct SetUp {
    pub(crate) hosts: Vec<String>,
    pub(crate) has_firewall: bool,
}

/// One part of the update of a component.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct UpdateStep<'p> {
    pub(crate) component: &'p Name,
    pub(crate) update: Update,
    /// The hosts with members that get new containers, and the names of these.
    pub(crate) hosts: Vec<(String, Vec<String>)>,
    /// Whether their images are built again.
    pub(crate) rebuilds_images: bool,
    /// The commands for running members.
    pub(crate) lines: Vec<String>,
    /// Whether a procedure follows those.
    pub(crate) has_procedure: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Update {
    /// One member changes settings of the whole component.
    Configure,
    Reload,
    /// New members take the places of those that are no longer described, host by host.
    Exchange,
    Restart,
}

impl<'p> UpdateStep<'p> {
    /// Without any member or command.
    pub(crate) fn new(component: &'p Name, update: Update) -> Self {
        Self {
            component,
            update,
            hosts: Vec::new(),
            rebuilds_images: false,
            lines: Vec::new(),
            has_procedure: false,
        }
    }

    pub(crate) fn running(component: &'p Name, update: Update, lines: Vec<String>) -> Self {
        Self {
            lines,
            ..Self::new(component, update)
        }
    }

    /// With the members that are meant, by host and name.
    pub(crate) fn of(
        plan: &Plan,
        component: &'p Name,
        update: Update,
        is_selected: impl Fn(&str, &str) -> bool,
    ) -> Self {
        let hosts = plan.members_by_host(component).into_iter();
        let hosts = hosts.filter_map(|(host, members)| {
            let members = members.iter().map(|member| member.name.as_str());
            let selected = members.filter(|member| is_selected(host.as_str(), member));
            let selected = Vec::from_iter(selected.map(str::to_owned));
            (!selected.is_empty()).then(|| (host.to_string(), selected))
        });
        Self {
            hosts: hosts.collect(),
            ..Self::new(component, update)
        }
    }

    pub(crate) fn is(&self, update: Update, component: &Name) -> bool {
        self.update == update && self.component == component
    }

    pub(crate) fn starts_members(&self) -> bool {
        matches!(self.update, Update::Exchange | Update::Restart)
    }

    /// Each member with its host.
    pub(crate) fn members(&self) -> impl Iterator<Item = (&str, &str)> {
        let hosts = self.hosts.iter();
        hosts.flat_map(|(host, members)| members.iter().map(|one| (host.as_str(), one.as_str())))
    }
}
