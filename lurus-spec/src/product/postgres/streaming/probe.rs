//! The probe of a primary and its standbys, and its alert.

use crate::component::monitoring::{Observer, ObserverTarget, RuleGroup};
use crate::component::{Declaration, Endpoint, Lowering, Site};
use crate::model::Described as _;
use crate::plan::{ClientProbe, Member, Text};
use crate::product::common::{inline_script, probes};
use crate::product::postgres::common::{Postgres as _, SQL};
use crate::product::postgres::streaming::Streaming;

/// Opens the proxy's firewall to the members, and adds the alert if hosts report their probes.
pub(super) fn declare(declaration: &mut Declaration, streaming: &Streaming, site: &Site<'_>) {
    let name = &streaming.meta.name.value;
    declaration.observers.push(Observer {
        group: name.clone(),
        scope: ObserverTarget::Endpoint(streaming.reference().postgres().primary()),
    });
    if site.exports_host_metrics {
        let action = "Applications cannot connect or commit. `cargo xtask status` prints the error that they get.";
        let group = RuleGroup::of(name)
            .procedures(&[("PostgresWritesFail", "no-connections")])
            .alert(probes::probe_failure_alert("PostgresWritesFail", action));
        declaration.rule_groups.push(group);
    }
}

/// Each member writes through the proxy, as the owner of a database. Without a proxy, the primary writes through its socket.
pub(super) fn write_probes(streaming: &Streaming, lowering: &Lowering<'_>) -> Vec<ClientProbe> {
    let (name, contents) = (&streaming.meta.name.value, streaming.contents());
    let logins = contents.logins(lowering);
    let login = streaming.databases.iter().find_map(|database| {
        let owner = contents.owner(&database.value);
        let (role, variable, _) = logins.iter().find(|(role, ..)| role == owner.as_str())?;
        Some([
            role.as_str(),
            database.value.name.as_str(),
            variable.as_str(),
        ])
    });
    let Some([role, database, variable]) = login else {
        return Vec::new();
    };
    let write = |member: &Member, what: &str, host: &str, port: u16| ClientProbe {
        component: name.clone(),
        description: what.to_owned(),
        member: member.clone(),
        is_on_host: false,
        command: inline_script(
            include_str!("probe.sh"),
            [host, &port.to_string(), role, database, variable].map(Text::literal),
        ),
    };
    let primary = streaming.reference().postgres().primary();
    let members = lowering.members(name).iter();
    let Some((group, port)) = lowering.entry(&primary).filter(|(group, _)| *group != name) else {
        let primary_member = lowering
            .endpoint(&primary)
            .and_then(Endpoint::fixed_role_holder);
        return members
            .filter(|member| Some(&member.name) == primary_member)
            .map(|member| {
                write(
                    member,
                    "a write",
                    "/var/run/postgresql",
                    lowering.peer(name, member, SQL).port,
                )
            })
            .collect();
    };
    let proxies = lowering.members(group);
    members
        .zip(proxies.iter().cycle())
        .map(|(member, any)| {
            let local_proxy = proxies.iter().find(|proxy| proxy.host == member.host);
            let proxy = lowering.peer(group, local_proxy.unwrap_or(any), port);
            write(
                member,
                &format!("a write through {group}"),
                &proxy.address,
                proxy.port,
            )
        })
        .collect()
}
