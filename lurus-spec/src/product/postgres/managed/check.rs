//! Rules for PostgreSQL as a managed service.

use crate::component::{Check, Rule, View};
use crate::model::SettingRecord;
use crate::product::postgres::managed::ManagedPostgres;
use crate::report::Report;

pub(in crate::product::postgres) const NO_PLACEMENT: Rule = Rule {
    code: "L0413",
    ensures: "Ensure a managed service has a host name, and no settings for where it runs.",
    explain: r#"A managed service runs outside the cluster and has no members here. Hosts, memory, a network or an image would have no
effect. They are set by mistake: another scheme was meant, or they were left over when the scheme was changed.

Remove them. Set the host name under which clients reach the service: `.host("pg.example.com")`."#,
    source: "the meaning of a managed service: no objects in the cluster",
    check: Check::Described(check_no_placement),
};

fn check_no_placement(view: &View<'_>, report: &mut Report) {
    for (managed, _) in view.all::<ManagedPostgres>() {
        let meta = &managed.meta;
        if managed.host.is_none() {
            report.push(
                NO_PLACEMENT
                    .error(format!("`{}` has no host name", meta.name.value))
                    .primary(
                        meta.name.origin.clone(),
                        "clients cannot reach it without one",
                    )
                    .help("add `.host(\"…\")` with the host name that its provider gives"),
            );
        }
        let mut settings = meta.settings();
        settings.retain(|set| set.option != "stack");
        for SettingRecord { option, origin, .. } in settings {
            report.push(
                NO_PLACEMENT
                    .error(format!(
                        "`{}` is a managed service, so `.{option}(…)` has no effect",
                        meta.name.value
                    ))
                    .primary(origin, "only for components that run in the cluster")
                    .help(format!("remove `.{option}(…)`")),
            );
        }
    }
}
