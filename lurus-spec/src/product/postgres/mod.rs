//! PostgreSQL, with each of its high-availability schemes.
//!
//! There is a folder for each scheme, and `common` has what all of them share. Clients get the same endpoints and connection strings
//! from every scheme, so changing the scheme means changing only the constructor. Each scheme has its own data volumes, though. Data
//! does not move from one scheme to another: it must be dumped and restored.
//!
//! Other products use what is named here, and nothing below it.

mod check;
mod citus;
mod common;
mod connect;
mod managed;
mod patroni;
mod streaming;

use std::any::Any;

use crate::component::{Component, Lowering, Site};
use crate::literal::Name;
use crate::model::ComponentRef as _;

pub use citus::{Citus, CitusRef};
pub(in crate::product) use common::REFERENCE;
pub use common::{
    Day, Encoding, ExtensionName, HaMode, Locale, ParameterName, ParameterValue, Postgres,
    PostgresRef, PublicationName, SchemaName, ServerParameter, SourceCa, SourceUrl, SqlDatabase,
    SqlEndpoint, SqlName, SqlUser,
};
pub use managed::{ManagedPostgres, ManagedPostgresRef};
pub use patroni::{EtcdAddress, Patroni, PatroniRef};
pub use streaming::{Streaming, StreamingRef};

pub(crate) use common::collation::collation_danger;

pub(super) use check::memory::{more_connections, servers};
pub(super) use check::{RULES, idle_limit, missing_owner};
pub(super) use common::image::{
    Base, CITUS, POSTGRES, ProgramImages, backrest_release, backup_image, mentions_backrest,
    needs_newer_base, tag_with_backrest, with_programs, without_anonymous_volume,
};
#[cfg(test)]
pub(super) use common::tests;
pub(super) use common::{
    Limits, PRIMARY, REPLICA, REST, SQL, archive, monitoring, password_variables, rotation,
};
pub(super) use connect::{PrimaryProxy, client_route};
pub(super) use patroni::proxies;

/// The pin whose system libraries sort the text of a component that names no image; `None` if it runs no PostgreSQL.
pub(crate) fn collating_image(component: &dyn Component) -> Option<&'static str> {
    let component: &dyn Any = component;
    if component.is::<Citus>() {
        return Some(CITUS.image);
    }
    (component.is::<Patroni>() || component.is::<Streaming>()).then_some(POSTGRES.image)
}

/// The sizes of the members of a component; `None` if it runs no PostgreSQL.
pub(super) fn sizes_of(site: &Site<'_>, name: &Name) -> Option<common::Sizes> {
    let mut all = site.description.components.iter();
    let component: &dyn Any = all
        .find(|candidate| candidate.meta().name.value == *name)?
        .as_ref();
    let options = (component.downcast_ref().map(Patroni::sizes))
        .or_else(|| component.downcast_ref().map(Citus::sizes))
        .or_else(|| component.downcast_ref().map(Streaming::sizes))?;
    Some(options.sizes_for(site))
}

/// The servers of a component, for the password of somebody else who logs in there; `None` if they run outside of the cluster.
/// Whether the primary that clients connect to is described with a replica.
pub(super) fn has_replicas(site: &Site<'_>, postgres: &PostgresRef) -> bool {
    let mut all = site.description.components.iter();
    let Some(component) = all.find(|other| other.meta().name.value == *postgres.name()) else {
        return false;
    };
    match (component.as_ref() as &dyn Any).downcast_ref::<Citus>() {
        Some(citus) => citus.members_of_group() > 1,
        None => component.meta().hosts().len() > 1,
    }
}

pub(super) fn rotation_servers(
    pg: &PostgresRef,
    lowering: &Lowering<'_>,
) -> Option<rotation::Servers> {
    let members = lowering.endpoint(&pg.members())?;
    let (group, _) = members.group()?;
    match pg.scheme() {
        HaMode::Elected => {
            let groups = std::slice::from_ref(group);
            Some(patroni::changes::rotation_servers(groups, lowering))
        }
        HaMode::Declared => {
            let members = lowering.members(group).iter();
            let members = members.map(|member| member.name.clone());
            Some(streaming::changes::rotation_servers(members.collect()))
        }
        HaMode::Managed => None,
    }
}
pub(in crate::product) use common::tls::parameters as ssl_parameters;
