//! Finds typed addresses that are meant to be outside the cluster, and lead into it.

use crate::component::{Check, Rule, View, name_of};
use crate::product::common::address::InternalDestination;
use crate::product::{alertmanager, backups};
use crate::report::Report;

pub(super) const EXTERNAL_ADDRESS: Rule = Rule {
    code: "L0230",
    ensures: "Warn if a bucket, a heartbeat or another outside system has an address of the cluster itself.",
    explain: r#"Claims assume that outside systems do not fail with the cluster. That is wrong if their address leads to one of its hosts, its
virtual IP or its edge:

| address | what fails together |
|---|---|
| `.s3(…)`, `.offsite(…)` | the backups and the data. An off-site copy should not be on a network of the site either |
| `Receiver::heartbeat` | the monitoring, and the service that should notice its silence |
| a webhook or a mail server | a host, and the alerts about it |
| `.etcd_at(…)`, `.reaches(…)`, the host of a `ManagedPostgres` | a host, and a component that claims to survive its loss |

Move the system elsewhere, or describe it as a component. If the address is a tunnel or a proxy to another site, write
`.accept("L0230", "the reason")`. The compiler asks no DNS server, so it recognizes only the addresses and names in the description."#,
    source: "the meaning of the claims",
    check: Check::Described(check),
};

fn check(view: &View<'_>, report: &mut Report) {
    if !view.site.development {
        backups::check_external_addresses(view, &EXTERNAL_ADDRESS, report);
        alertmanager::check_external_addresses(view, &EXTERNAL_ADDRESS, report);
        dependencies(view, report);
    }
}

/// `survives(…)` knows only the dependencies between components.
fn dependencies(view: &View<'_>, report: &mut Report) {
    for (component, _) in &view.declared {
        let name = name_of(*component);
        let Some(claim) = view.survival_claim(name) else {
            continue;
        };
        let options: &[&str] = match component.kind() {
            "patroni" | "citus" => &["etcd_at"],
            "managed-postgres" => &["host", "read_host"],
            "service" => &["reaches"],
            _ => continue,
        };
        let mut settings = component.settings();
        settings.retain(|set| options.contains(&set.option));
        let places = settings.iter().map(|set| {
            let address = set.value.trim_start_matches("http://");
            let address = address.split([':', ' ']).next()?;
            InternalDestination::of(view, address)
        });
        let places: Vec<Option<InternalDestination<'_>>> = places.collect();
        for (set, place) in settings.iter().zip(&places) {
            let Some(inside @ InternalDestination::Host(host)) = place else {
                continue;
            };
            let is_minority = || 2 * places.iter().filter(|it| *it == place).count() < places.len();
            if set.option == "etcd_at" && is_minority() {
                continue;
            }
            report.push(
                EXTERNAL_ADDRESS
                    .warning(format!(
                        "`{name}` depends on a system that fails with {host}"
                    ))
                    .primary(set.origin.clone(), inside.to_string())
                    .secondary(
                        claim.origin.clone(),
                        "this claim does not count that system",
                    )
                    .help("describe the system as a component, or move it out of the cluster"),
            );
        }
    }
}
