//! Sizes that follow the inventory.

use crate::component::Site;
use crate::literal::{DiskKind, LiteralError, Size, literal};
use crate::model::{Host, Meta};

literal! {
    /// A share of a host's memory or disk. What follows `above` is first set aside for everything else.
    ///
    /// Good: `25%`, `50% above 4GiB`. Bad: `0.5`, `0%`, `120%`, `half`.
    pub struct HostShare(check);
}

fn check(text: &str) -> Result<(), LiteralError> {
    let why = "write a percentage from 1 to 100, such as `25%`, or `50% above 4GiB` to set that much aside first";
    parse(text)
        .map(drop)
        .ok_or_else(|| LiteralError::not_a("a share of a host", text, why))
}

fn parse(text: &str) -> Option<(u64, Size)> {
    let (percent, rest) = text.split_once('%')?;
    let reserved = match rest {
        "" => Size::of_bytes(0),
        _ => rest.strip_prefix(" above ")?.parse().ok()?,
    };
    let percent = percent.parse().ok()?;
    (1..=100).contains(&percent).then_some((percent, reserved))
}

impl HostShare {
    pub(in crate::product) fn percent(&self) -> u64 {
        parse(self.as_str()).expect("a share was parsed").0
    }

    /// This share of a size, rounded down to a multiple of `step`, and at least one of those.
    pub(in crate::product) fn apply_to(&self, whole: Size, step: Size) -> Size {
        let (percent, reserved) = parse(self.as_str()).expect("a share was parsed");
        let share = u128::from(whole.saturating_sub(reserved).bytes()) * u128::from(percent) / 100;
        let steps = u64::try_from(share / u128::from(step.bytes())).unwrap_or(u64::MAX);
        step.saturating_mul(steps.max(1))
    }
}

/// The least that the hosts of a component have. Its members are equal, because any of them may have to take over.
#[derive(Clone, Copy, Debug)]
pub(in crate::product) struct MinHostSize<'a> {
    /// The host with the least memory.
    pub(in crate::product) memory: &'a Host,
    /// The host with the smallest disk.
    pub(in crate::product) disk: &'a Host,
    pub(in crate::product) cores: u32,
    pub(in crate::product) has_ssd: bool,
}

impl<'a> MinHostSize<'a> {
    /// `None` if the component has no host of this site, which a rule reports.
    pub(in crate::product) fn of(meta: &Meta, site: &Site<'a>) -> Option<Self> {
        let pinned_hosts = site.description.pinned_members.get(&meta.name.value);
        let hosts = || {
            let pinned_hosts = pinned_hosts
                .into_iter()
                .flat_map(|members| members.values());
            meta.hosts()
                .iter()
                .chain(pinned_hosts)
                .filter_map(|host| site.host(*host))
        };
        Some(Self {
            memory: hosts().min_by_key(|host| host.memory)?,
            disk: hosts().min_by_key(|host| host.disk)?,
            cores: hosts().map(|host| host.cores).min()?,
            has_ssd: hosts().all(|host| {
                let kind = host.disk_kind.as_ref().map(|set| set.value);
                matches!(kind, Some(DiskKind::Ssd | DiskKind::Nvme))
            }),
        })
    }

    /// A share of the memory, and how it comes about.
    pub(in crate::product) fn memory(&self, share: &HostShare) -> (Size, String) {
        let Host { name, memory, .. } = self.memory;
        let why = format!("{share} of the {memory} of {name}, the host with the least memory");
        (share.apply_to(*memory, Size::mib(256)), why)
    }

    /// The same for the disk.
    pub(in crate::product) fn disk(&self, share: &HostShare) -> (Size, String) {
        let Host { name, disk, .. } = self.disk;
        let why = format!("{share} of the {disk} of {name}, the host with the smallest disk");
        (share.apply_to(*disk, Size::gib(1)), why)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_is_rounded_down_and_never_nothing() {
        let share_of = |share: &str, whole: &str| {
            let share: HostShare = share.parse().unwrap();
            share
                .apply_to(whole.parse().unwrap(), Size::mib(256))
                .to_string()
        };
        assert_eq!(share_of("50% above 4GiB", "8GiB"), "2GiB");
        assert_eq!(share_of("50% above 4GiB", "128GiB"), "62GiB");
        assert_eq!(share_of("33%", "16GiB"), "5376MiB");
        assert_eq!(share_of("50% above 4GiB", "2GiB"), "256MiB");
        for bad in ["0.5", "0%", "101%", "50 %", "50% of 4GiB", "50% above", "%"] {
            assert!(bad.parse::<HostShare>().is_err(), "{bad}");
        }
    }
}
