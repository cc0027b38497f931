//! Checks Patroni options for harmful values.

use crate::component::{Rule, View};
use crate::literal::Duration;
use crate::model::Setting;
use crate::product::postgres::check::elected::patroni_clusters;
use crate::report::Report;

/// Patroni gives a member its own number of connections in place of fewer than these (`CMDLINE_OPTIONS` of Patroni 4.1).
const MIN_CONNECTIONS: u32 = 25;

/// The longest time that nobody can write after the loss of a primary, unless it is a mistake.
const MAX_FAILOVER_TIME: Duration = Duration::secs(300);

/// Reports settings of Patroni that it replaces, or with which a lost primary stays lost for long.
pub(super) fn check_patroni_options(view: &View<'_>, report: &mut Report, rule: Rule) {
    for elected in patroni_clusters(view) {
        let patroni = &elected.patroni;
        let name = &patroni.meta.name.value;
        let few = patroni.max_connections.as_ref();
        let free = patroni
            .limits(&patroni.sizes().sizes_for(&view.site))
            .client_connections;
        let few = few.filter(|set| set.value < MIN_CONNECTIONS && free > 0);
        if let Some(Setting { value, origin }) = few {
            let title = format!("members of `{name}` allow 100 connections, not {value}");
            let finding = rule.warning(title);
            let finding = finding.primary(origin.clone(), "Patroni ignores fewer than 25");
            report.push(finding.help("write at least `.max_connections(25)`"));
        }
        let long = patroni
            .ttl
            .as_ref()
            .filter(|set| set.value > MAX_FAILOVER_TIME);
        if let Some(Setting { value, origin }) = long {
            let title = format!("writes to `{name}` fail for {value} after its primary is lost");
            let finding = rule.warning(title);
            let finding = finding.primary(
                origin.clone(),
                "failover waits until the leader lock expires",
            );
            report.push(finding.help("write a shorter time, such as `.ttl(\"30s\")`"));
        }
    }
}
