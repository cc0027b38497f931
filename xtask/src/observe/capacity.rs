//! Compares a host's real size with the inventory, on which every check of memory and disk space relies.

use lurus_spec::model::Host;

const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;

/// The share of its nominal size, in percent, that a machine must report. Providers count in GB, and the kernel and the file system keep a part.
const MIN_REPORTED_PERCENT: u64 = 85;

/// What a host has measured, in bytes; `None` where it could not.
#[derive(Clone, Debug, Default)]
pub(crate) struct Capacity {
    pub(crate) cores: Option<u32>,
    pub(crate) memory: Option<u64>,
    /// The file system with the volumes.
    pub(crate) disk: Option<u64>,
}

impl Capacity {
    /// The warning for a host that is smaller than described, with the lines to write.
    pub(crate) fn shortfall(&self, host: &Host) -> Option<String> {
        let cores = self.cores.filter(|cores| *cores < host.cores);
        let cores = cores.map(|cores| format!("\n    cores = {cores}  # not {}", host.cores));
        let sizes = [
            ("memory", self.memory, host.memory),
            ("disk", self.disk, host.disk),
        ];
        let sizes = sizes.into_iter().filter_map(|(key, real, described)| {
            let real = real.filter(|real| !is_sufficient(*real, described.bytes()))?;
            Some(format!(
                "\n    {key} = \"{}\"  # not {described}",
                nominal_size(real)
            ))
        });
        let (name, lines) = (
            &host.name,
            cores.into_iter().chain(sizes).collect::<String>(),
        );
        (!lines.is_empty()).then(|| {
            format!(
                "{name} is smaller than the inventory says, so its members may not fit; write this under [hosts.{name}] in spec/, and run `cargo xtask gen`:{lines}"
            )
        })
    }
}

fn is_sufficient(real: u64, described: u64) -> bool {
    real >= described / 100 * MIN_REPORTED_PERCENT
}

/// A round size that [`is_sufficient`] accepts.
fn nominal_size(real: u64) -> String {
    let rounded = (real + GIB / 2) / GIB;
    match rounded > 0 && is_sufficient(real, rounded * GIB) {
        true => format!("{rounded}GiB"),
        false => format!("{}MiB", real / MIB),
    }
}

#[cfg(test)]
mod tests {
    use lurus_spec::size;

    use super::*;

    #[test]
    fn only_a_smaller_host_is_named_with_the_lines_to_write() {
        let host = Host::new("node-1".parse().unwrap(), 4, size!("8GiB"), size!("100GiB"));
        let lines = |cores, memory: u64, disk: u64| {
            let capacity = Capacity {
                cores: Some(cores),
                memory: Some(memory * MIB),
                disk: Some(disk * GIB),
            };
            let text = capacity.shortfall(&host).unwrap_or_default();
            Vec::from_iter(text.lines().skip(1).map(|line| line.trim().to_owned()))
        };
        assert!(lines(4, 7600, 91).is_empty() && lines(8, 16000, 500).is_empty());
        let expected = [
            "cores = 2  # not 4",
            "memory = \"4GiB\"  # not 8GiB",
            "disk = \"38GiB\"  # not 100GiB",
        ];
        assert_eq!(lines(2, 3820, 38), expected);
        assert_eq!(lines(4, 1600, 91), ["memory = \"1600MiB\"  # not 8GiB"]);
        assert_eq!(Capacity::default().shortfall(&host), None);
    }
}
