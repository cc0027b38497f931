//! A group of members that elect one primary. A component has one group, or several that share a database.

use crate::component::Lowering;
use crate::literal::{Cidr, Name};
use crate::product::postgres::common::SqlName;
use crate::product::postgres::common::image::Base;
use crate::product::postgres::patroni::Patroni;

/// Members that elect one primary among themselves, and their Patroni settings.
#[derive(Debug)]
pub(in crate::product) struct Servers<'a> {
    pub(in crate::product) patroni: &'a Patroni,
    /// Their group.
    pub(in crate::product) group: &'a Name,
    pub(in crate::product) base: &'static Base,
    /// Their part of a database that several groups share.
    pub(in crate::product) citus_group: Option<CitusGroup<'a>>,
}

/// The part that a group has in a database of Citus.
#[derive(Debug)]
pub(in crate::product) struct CitusGroup<'a> {
    /// The group's number; the one of the coordinator is 0.
    pub(in crate::product) number: u32,
    pub(in crate::product) database: &'a SqlName,
    /// Every group that logs in to this one as the administrator.
    pub(in crate::product) admin_groups: &'a [Name],
}

impl Servers<'_> {
    /// The networks from which its own members connect, and the groups that share its database.
    pub(super) fn node_sources(&self, port: &str, lowering: &Lowering<'_>) -> Vec<Cidr> {
        let nodes = self
            .citus_group
            .as_ref()
            .map_or(&[][..], |share| share.admin_groups);
        lowering.sources_where(self.group, port, |from| {
            from == self.group || nodes.contains(from)
        })
    }
}
