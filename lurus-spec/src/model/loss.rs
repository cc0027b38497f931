//! The failures that a cluster must survive.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::literal::{Duration, Name};
use crate::model::ComponentRef;
use crate::model::leaves::{Leaves, Nested};
use crate::model::{HostRef, Inventory, Setting};

/// The unit that fails as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailureDomain {
    /// One machine.
    Host,
    /// All machines of one zone.
    Zone,
}

impl fmt::Display for FailureDomain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Host => "host",
            Self::Zone => "zone",
        })
    }
}

/// A number of failure domains that may be lost at once: `Loss::of(1).hosts()`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// How many domains are lost together.
    pub count: usize,
    /// Which kind of domain.
    pub domain: FailureDomain,
    /// The only domain that is lost, if the claim names one.
    pub named_domain: Option<String>,
    /// Components that may fail: accepted single points of failure, listed in the runbook.
    pub except: BTreeSet<Name>,
    /// How long the stores and the virtual IP may pause, if the claim limits that.
    pub within: Option<Setting<Duration>>,
}

impl Loss {
    /// How many of these hosts the worst failure of this size takes.
    pub(crate) fn max_lost(&self, hosts: &BTreeSet<HostRef>, inventory: &Inventory) -> usize {
        if self.domain == FailureDomain::Host {
            return self.count.min(hosts.len());
        }
        let mut zones: BTreeMap<&str, usize> = BTreeMap::new();
        let hosts = hosts.iter().filter_map(|host| inventory.host(*host));
        for zone in hosts.filter_map(|host| host.zone.as_ref()) {
            *zones.entry(zone.as_str()).or_default() += 1;
        }
        zones.retain(|zone, _| {
            self.named_domain
                .as_deref()
                .is_none_or(|named| named == *zone)
        });
        let mut sizes = Vec::from_iter(zones.into_values());
        sizes.sort_unstable();
        sizes.into_iter().rev().take(self.count).sum()
    }
}

#[lurus_macros::manual]
impl Loss {
    /// The loss of this many failure domains. Choose the kind with [`Loss::hosts`], which is the default, or
    /// [`Loss::zones`].
    pub fn of(count: usize) -> Self {
        Self {
            count,
            domain: FailureDomain::Host,
            named_domain: None,
            except: BTreeSet::new(),
            within: None,
        }
    }

    /// The loss of the zone with this name, and of no other: `Loss::zone("b")`. A cluster in two
    /// data centres cannot survive the loss of either one, but it may survive the loss of a
    /// particular one.
    pub fn zone(name: impl Into<String>) -> Self {
        Self {
            named_domain: Some(name.into()),
            ..Self::of(1).zones()
        }
    }

    /// Counts hosts.
    #[must_use]
    pub fn hosts(mut self) -> Self {
        self.domain = FailureDomain::Host;
        self
    }

    /// Counts zones, each with all its hosts.
    #[must_use]
    pub fn zones(mut self) -> Self {
        self.domain = FailureDomain::Zone;
        self
    }

    /// Excludes a component, which is then an accepted single point of failure.
    #[must_use]
    pub fn except(mut self, component: &impl ComponentRef) -> Self {
        self.except.insert(component.name().clone());
        self
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(name) = &self.named_domain {
            return write!(f, "{} {name}", self.domain);
        }
        let plural = if self.count == 1 { "" } else { "s" };
        write!(f, "{} {}{plural}", self.count, self.domain)
    }
}

impl Nested for Loss {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            count: _,
            domain: _,
            named_domain: _,
            except,
            within,
        } = self;
        leaves.name(self);
        for component in except {
            leaves.item("except", component);
        }
        leaves.setting("within", within);
    }
}
