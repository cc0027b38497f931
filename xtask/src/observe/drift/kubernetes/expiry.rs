//! The certificates of K3S, which last a year and are renewed only when it restarts.
//!
//! The one in `kubeconfig` stands for all of them: it is as old as those of its server, and each rollout fetches it again.

use lurus_spec::plan::Plan;
use lurus_spec::targets::k3s::K3s;

use crate::observe::drift::{Finding, Kind, RunQuery};

/// A finding once a restart would renew them. Credentials without a certificate tell nothing.
pub(crate) fn expiry_finding(plan: &Plan, run_query: &RunQuery<'_>) -> Option<Finding> {
    let line = format!(
        "kubectl config view --minify --raw -o 'jsonpath={{.users[0].user.client-certificate-data}}' | openssl base64 -d -A | {{ dates=$(openssl x509 -noout -enddate -checkend {}) || echo \"$dates\"; }}",
        K3s::RENEWAL_WINDOW_SECONDS
    );
    let answer = run_query(&line).ok()?;
    let end = answer.lines().next()?.strip_prefix("notAfter=")?;
    Some(Finding {
        subject: None,
        kind: Kind::Drifted,
        message: format!("the certificates of K3S expire on {end}"),
        fix_commands: vec![format!("cargo xtask rollout {} --on k3s", plan.folder)],
    })
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn certificates_are_reported_in_their_last_90_days() {
        let compiled = crate::fixture::minimal();
        let found = |kubectl: &str| {
            let run_query = |line: &str| {
                let line = format!("kubectl() {{ {kubectl}; }}; {line}");
                crate::system::remote::run_query(&line)
            };
            expiry_finding(&compiled.plans["k3s"], &run_query).is_some()
        };
        let lasting = |days: u32| {
            format!(
                "openssl req -x509 -newkey rsa:2048 -nodes -keyout /dev/null -subj /CN=admin -days {days} | openssl base64 -A"
            )
        };
        assert!(found(&lasting(89)));
        assert!(!found(&lasting(91)) && !found("true"));
    }
}
