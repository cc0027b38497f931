//! Alerts about who holds the address.

use crate::component::monitoring::{Alert, RuleGroup, Severity};
use crate::literal::{Duration, Ip, Name};
use crate::plan::ClientProbe;

pub(super) fn rules(name: &Name, address: Ip) -> RuleGroup {
    let (series, text) = (ClientProbe::VIRTUAL_IP_SERIES, address.to_string());
    let holders = format!("sum by (address) ({series}{{address=\"{address}\"}})");
    let host_series = |host| format!("{series}{{address=\"{address}\",host=\"{host}\"}}");
    let (one, other, labels) = (
        host_series("h"),
        host_series("i"),
        [("address", text.as_str())],
    );
    // The holder may be a host whose metrics are missing.
    let answers = format!(
        "{}{{probe=~\".* through {address}\"}} == 1",
        ClientProbe::SERIES
    );
    RuleGroup::of(name)
        .procedures(&[("VipUnassigned", "no-holder"), ("VipSplitBrain", "two-holders")])
        .alert(
            Alert::new("VipUnassigned", Severity::Critical, Duration::minutes(1), format!("{holders} == 0 unless on () {answers}"))
                .says("no host holds {{ $labels.address }}", "Users cannot connect. Either no edge is healthy, or keepalived runs nowhere.")
                .fires(&[(&one, "0x60"), (&other, "0x60")], &labels)
                .silent(&[(&one, "0x60"), (&other, "1x60")]),
        )
        .alert(
            Alert::new("VipSplitBrain", Severity::Critical, Duration::minutes(1), format!("{holders} > 1"))
                .says("several hosts hold {{ $labels.address }}", "They do not receive each other's VRRP packets, and users' connections break at random.")
                .fires(&[(&one, "1x60"), (&other, "1x60")], &labels)
                .silent(&[(&one, "0x60"), (&other, "1x60")]),
        )
}
