//! The probe and the alerts for Citus as a whole. Each group also has those of Patroni.

use crate::component::monitoring::{Alert, RuleGroup, Severity};
use crate::component::{Lowering, Site};
use crate::literal::Duration;
use crate::plan::{ClientProbe, Text};
use crate::product::common::probes::probe_failure_alert;
use crate::product::postgres::citus::Citus;

/// Each member of the coordinator writes to all groups through its primary.
pub(super) fn probes(citus: &Citus, lowering: &Lowering<'_>) -> Vec<ClientProbe> {
    let name = &citus.meta.name.value;
    let probes = lowering.members(name).iter().map(|member| ClientProbe {
        component: name.clone(),
        description: "a write in every group".to_owned(),
        member: member.clone(),
        is_on_host: false,
        command: ["sh", "/etc/patroni/citus-probe.sh"]
            .map(Text::literal)
            .into(),
    });
    probes.collect()
}

/// Adds the alerts for which these rules have the series.
pub(super) fn add_alerts(citus: &Citus, rules: &mut RuleGroup, site: &Site<'_>) {
    let name = &citus.meta.name.value;
    let job = rules.name.clone();
    let mut add =
        |alert: Alert, procedure| *rules = rules.clone().procedures(&[procedure]).alert(alert);
    if job == *name && site.exports_host_metrics {
        let action = "Distributed queries of applications fail. `cargo xtask status` names the group and its error.";
        add(
            probe_failure_alert(WRITES_FAIL_ALERT, action),
            (WRITES_FAIL_ALERT, "no-login"),
        );
    }
    if citus
        .group_numbers()
        .any(|number| job == citus.exporter_group(number))
    {
        let alert = script_output_alert(STUCK_TRANSACTION_ALERT, "stuck prepared transaction").says(
            "{{ $labels.instance }} has a stuck prepared transaction",
            "It holds its locks and blocks vacuum. Follow \"A prepared transaction is stuck\" in the runbook.",
        );
        add(alert, (STUCK_TRANSACTION_ALERT, "prepared"));
    }
    if job == citus.exporter_group(0) && site.backed_up_by(name).is_some() {
        let alert = script_output_alert(NO_RESTORE_POINT_ALERT, "no recent restore point").says(
            "{{ $labels.instance }} cannot make restore points",
            "A restore would lose everything since the last one. Follow \"There is no recent restore point\" in the runbook.",
        );
        add(alert, (NO_RESTORE_POINT_ALERT, "no-restore-point"));
    }
}

const WRITES_FAIL_ALERT: &str = "CitusWritesFail";
const STUCK_TRANSACTION_ALERT: &str = "CitusTransactionStuck";
const NO_RESTORE_POINT_ALERT: &str = "CitusNoRestorePoint";

/// Fires while `citus-own.sh` prints a line with this text.
fn script_output_alert(name: &'static str, text: &str) -> Alert {
    let series =
        |what| format!("described_differences{{$job,instance=\"a\",server=\"x\",what=\"{what}\"}}");
    let expression =
        format!("max by (job, instance) (described_differences{{$job,what=~\".*{text}.*\"}}) == 1");
    Alert::new(name, Severity::Warning, Duration::minutes(5), expression)
        .fires(
            &[(&series(text), "1x60")],
            &[("job", "$name"), ("instance", "a")],
        )
        .silent(&[(&series("w"), "1x60")])
}
