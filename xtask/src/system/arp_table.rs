//! Warns if the kernel's neighbour table is too small for a cluster on one Docker host.
//!
//! Input: the number of containers. Output: a warning. Containers on a bridge resolve the addresses of other containers, as
//! on any network, and the kernel keeps the results of all containers in one table. If the table is full, new connections
//! fail with "No route to host", or wait forever. This looks like many other faults.

use fs_err as fs;

use crate::system::terminal::{WARNING, eprint};

/// The maximum number of entries in the table. The file exists if the engine runs on this machine, and not on another one or
/// in a virtual machine.
const LIMIT_FILE: &str = "/proc/sys/net/ipv4/neigh/default/gc_thresh3";

/// The average number of entries for each container: the recommended layout, with 116 services, had up to 1,440 entries in a
/// complete end-to-end run.
const ENTRIES_PER_CONTAINER: usize = 13;

/// Prints a warning before a cluster starts if the table is too small for its containers.
pub(crate) fn warn(containers: usize) {
    let limit = fs::read_to_string(LIMIT_FILE).ok();
    let limit = limit.and_then(|text| text.trim().parse().ok());
    if let Some(warning) = limit.and_then(|limit| size_warning(containers, limit)) {
        eprint(&format!("{WARNING}warning:{WARNING:#} {warning}\n"));
    }
}

/// The warning for a table with this limit; `None` if the table is large enough.
fn size_warning(containers: usize, limit: usize) -> Option<String> {
    let wanted = containers.saturating_mul(ENTRIES_PER_CONTAINER);
    (wanted > limit).then(|| {
        // The kernel starts to remove entries at half of the limit, so the entries that are needed must stay below that.
        let enough = wanted.saturating_mul(2).next_power_of_two();
        format!(
            "{containers} containers need about {wanted} entries in the kernel's neighbour table, which has room for {limit}: \
             connections will fail. Run `sudo sysctl -w net.ipv4.neigh.default.gc_thresh2={} \
             net.ipv4.neigh.default.gc_thresh3={enough}`",
            enough / 2
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_that_does_not_fit_is_told_what_to_type() {
        assert_eq!(size_warning(78, 1024), None);
        assert_eq!(
            size_warning(116, 1024).unwrap(),
            "116 containers need about 1508 entries in the kernel's neighbour table, which has room for 1024: connections \
             will fail. Run `sudo sysctl -w net.ipv4.neigh.default.gc_thresh2=2048 net.ipv4.neigh.default.gc_thresh3=4096`"
        );
        assert_eq!(size_warning(116, 4096), None);
    }
}
