//! Lists of hosts, as `.on(…)` takes them.

use std::borrow::Borrow;

use crate::model::HostRef;

/// Parts of a list of hosts. Unlike `&hosts[..3]`, they also fit a cluster with fewer hosts, such as staging.
pub trait HostList {
    /// The first `count` hosts, or all if there are fewer.
    fn take(&self, count: usize) -> &[HostRef];

    /// The hosts after the first `count`.
    fn skip(&self, count: usize) -> &[HostRef];
}

impl HostList for [HostRef] {
    fn take(&self, count: usize) -> &[HostRef] {
        self.get(..count).unwrap_or(self)
    }

    fn skip(&self, count: usize) -> &[HostRef] {
        self.get(count..).unwrap_or_default()
    }
}

/// The hosts of a slice, an array or an iterator.
pub fn host_list(hosts: impl IntoIterator<Item: Borrow<HostRef>>) -> Vec<HostRef> {
    hosts.into_iter().map(|host| *host.borrow()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::NODES;

    #[test]
    fn a_part_may_ask_for_more_hosts_than_there_are() {
        assert_eq!(NODES.take(2), &NODES[..2]);
        assert_eq!(NODES.take(4), NODES);
        assert_eq!(NODES.skip(2), [NODES[2]]);
        assert_eq!(NODES.skip(4), []);
        assert_eq!(host_list(NODES.take(2).last()), [NODES[1]]);
    }
}
