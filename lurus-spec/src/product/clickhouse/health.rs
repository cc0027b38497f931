//! The probe of ClickHouse, its alert, and the row in `status`.

use crate::component::monitoring::RuleGroup;
use crate::component::{Lowering, Site};
use crate::literal::Name;
use crate::plan::{ClientProbe, Symbol, Text, Tls};
use crate::product::clickhouse::{DATABASE, client_ports};
use crate::product::common::{inline_script, probes};

fn query(name: &Name, lowering: &Lowering<'_>, sql: &str) -> Vec<Text> {
    let state = lowering.site.encryption(name);
    let (host, port) = (
        Symbol::OwnAddress.token(),
        Symbol::OwnPort(client_ports(state).1.into()).token(),
    );
    let ca = if state.clients_use_tls() {
        Tls::AUTHORITY
    } else {
        ""
    };
    inline_script(include_str!("query.sh"), [host.as_str(), &port, ca, sql])
}

pub(super) fn status(name: &Name, lowering: &Lowering<'_>) -> Vec<Text> {
    let table = format!("{DATABASE}.events");
    let count = format!("SELECT concat(toString(count()), ' rows in {table}') FROM {table}");
    query(name, lowering, &count)
}

pub(super) fn probes(name: &Name, lowering: &Lowering<'_>) -> Vec<ClientProbe> {
    // Without a row, it adds no part and no line that nobody has logged.
    let table = format!("{DATABASE}.events");
    let insert = format!("INSERT INTO {table} SELECT * FROM {table} WHERE 0");
    probes::per_host_probes(name, lowering, "an insert", &query(name, lowering, &insert))
}

/// Adds the probe's alert, if hosts report their probes.
pub(super) fn with_alert(group: RuleGroup, site: &Site<'_>) -> RuleGroup {
    if !site.exports_host_metrics {
        return group;
    }
    let action = "Applications cannot store their logs. `cargo xtask status` prints the error that they get.";
    group
        .procedures(&[("ClickHouseInsertsFail", "inserts-fail")])
        .alert(probes::probe_failure_alert("ClickHouseInsertsFail", action))
}
