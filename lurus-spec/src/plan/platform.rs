//! Properties of a target that a plan depends on.

use std::fmt;

use crate::literal::{Cidr, Name};
use crate::model::{Identity, Inventory, TargetFeature};
use crate::plan::{Elections, Member, PlatformService, Role};

/// The properties of a target that affect a plan. The defaults describe a plain host.
pub trait Platform: fmt::Debug + Sync {
    /// The folder under `generated/<cluster>/`.
    fn name(&self) -> &'static str;

    /// Whether every cluster is generated for it, not only those that request it with [`Cluster::target`].
    ///
    /// [`Cluster::target`]: crate::component::Cluster::target
    fn is_always_generated(&self) -> bool {
        true
    }

    /// The file with the values of its secrets, below `generated/<cluster>/`.
    fn secrets_file(&self) -> &'static str {
        ".env"
    }

    /// Whether it runs the real cluster. One for development must not touch what production keeps elsewhere, such as its backups.
    fn is_production(&self) -> bool {
        true
    }

    /// How peers and clients inside the cluster address a member of a group: a name or an IP address.
    fn address(&self, cluster: Identity<'_>, group: &Name, member: &Member) -> String;

    /// The name of a host on one of its networks, for clients that cannot verify a certificate against an IP address. `None`
    /// where [`Platform::address`] is a name already.
    fn host_name(&self, _host: &str, _network: &Name) -> Option<String> {
        None
    }

    /// The source address of a member's connections to listeners on this network.
    fn source(&self, inventory: &Inventory, member: &Member, network: &Name) -> Cidr;

    /// Functions that it provides itself. Components that exist only for these are omitted, unless the description
    /// keeps them.
    fn platform_services(&self) -> &'static [PlatformService] {
        &[]
    }

    /// Its features, except those that follow from the other methods. A setting that needs a missing feature is a
    /// finding (`L0920`).
    fn features(&self) -> &'static [TargetFeature];

    /// Whether it has a feature that a setting may need.
    fn has(&self, feature: TargetFeature) -> bool {
        match feature {
            TargetFeature::Placement => !self.moves_members(),
            TargetFeature::Networks => !self.has_member_network(),
            TargetFeature::Hosts
            | TargetFeature::Callers
            | TargetFeature::Operators
            | TargetFeature::Stacks
            | TargetFeature::Liveness => self.features().contains(&feature),
        }
    }

    /// The address at which clients inside the cluster reach the member that holds a role; `None` if the platform has
    /// no such address.
    fn role_address(&self, _cluster: Identity<'_>, _group: &Name, _role: &Role) -> Option<String> {
        None
    }

    /// How members elect a leader in the platform's own store; `None` where it has none.
    fn elections(&self, _cluster: Identity<'_>) -> Option<Elections> {
        None
    }

    /// Whether each member gets an address of its own, and does not use its host's. All members of a group then listen on the
    /// ports of the first one, so that one object can describe the whole group.
    fn has_member_network(&self) -> bool {
        false
    }

    /// The network of these addresses at a site.
    fn member_network(&self, _inventory: &Inventory) -> Option<Cidr> {
        None
    }

    /// Whether members listen at the addresses of their hosts.
    fn shares_addresses(&self) -> bool {
        false
    }

    /// Whether a member may run on another host than the described one.
    fn moves_members(&self) -> bool {
        false
    }

    /// `address:port` of the name service, when peers are addressed by name.
    fn resolver(&self, _inventory: &Inventory) -> Option<&'static str> {
        None
    }

    /// A shell word, without single quotes, for the process that takes a member's signals, also if the member has an init process.
    fn main_process(&self) -> &'static str {
        "1"
    }

    /// Whether the hosts themselves are configured too: their own programs and kernel settings, not only containers.
    fn sets_up_hosts(&self) -> bool {
        false
    }
}
