//! The alert for probes from the clients' side.

use crate::component::observe::{Alert, Severity};
use crate::literal::Duration;
use crate::plan::ClientProbe;

/// Fires if a probe fails on every host that runs it. What fails on only one host has an alert of its own.
pub(super) fn failing(name: &'static str, action: &str) -> Alert {
    let series = ClientProbe::SERIES;
    let of = |host| format!("{series}{{component=\"$name\",probe=\"p\",host=\"{host}\"}}");
    let (one, other) = (of("h"), of("i"));
    // Longer than the alerts about causes take, which inhibit this one.
    let hold = Duration::secs(150);
    let expression = format!("max by (component, probe) ({series}{{component=\"$name\"}}) == 0");
    Alert::new(name, Severity::Critical, hold, expression)
        .says("{{ $labels.component }}: {{ $labels.probe }} fails", action)
        .fires(
            &[(&one, "0x60"), (&other, "0x60")],
            &[("component", "$name"), ("probe", "p")],
        )
        .silent(&[(&one, "0x60"), (&other, "1x60")])
}
