//! The tokens with which a server logs in where it scrapes or sends alerts. They are in files, because it shows its configuration to anybody.

use std::collections::BTreeSet;

use crate::component::Lowering;
use crate::literal::{Name, SecretName};
use crate::plan::{Symbol, Text, Workload, checked};
use crate::product::prometheus::Prometheus;
use crate::yaml::{Node, map};

const FOLDER: &str = "/tmp";

/// The value of `basic_auth` for a group; `None` if it requires no token.
pub(super) fn basic_auth(group: &Name, lowering: &Lowering<'_>) -> Option<Node> {
    let token = lowering.token(group)?;
    Some(map([("username_file", format!("{FOLDER}/{token}"))]))
}

/// The workload, which writes these files before it starts the server.
pub(super) fn with_token_files(
    mut workload: Workload,
    prometheus: &Prometheus,
    lowering: &Lowering<'_>,
) -> Workload {
    let alertmanager = prometheus.sends_to(&lowering.site);
    let alerted = alertmanager.and_then(|to| Some(lowering.entry(&to.members())?.0));
    let declared = lowering.declarations().flat_map(|(_, own)| &own.metrics);
    let scraped = declared.filter(|_| prometheus.federating.is_none());
    let groups = scraped.map(|metrics| &metrics.group).chain(alerted);
    let tokens: BTreeSet<&SecretName> = groups.filter_map(|group| lowering.token(group)).collect();
    if tokens.is_empty() {
        return workload;
    }
    let mut script = String::new();
    for token in tokens {
        let variable = format!("TOKEN_{}", token.env_name());
        script += &format!("printf %s \"${variable}\" > {FOLDER}/{token} && ");
        let value = Symbol::Secret(token.clone()).into();
        workload.env.insert(checked(&variable), value);
    }
    script += "exec /bin/prometheus \"$@\"";
    let start = ["-c", &script, "sh"].map(Text::literal);
    workload.command = start.into_iter().chain(workload.command).collect();
    workload.program = Some("/bin/sh");
    workload.scratch.push(checked(FOLDER));
    workload
}
