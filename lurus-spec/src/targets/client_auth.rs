//! How the generated files say whether a server authenticates its clients.

use crate::plan::{Plan, Workload};

/// The label of members that refuse clients without a certificate or a token.
pub(super) const CLIENT_AUTH: &str = "client-auth";

/// The value of that label, if the members of a group have it.
pub(super) fn client_auth(plan: &Plan, group: &Workload) -> Option<&'static str> {
    if group.token.is_some() {
        return Some("token");
    }
    let store = plan.encryption_states.get(&group.component)?;
    let serves = group.tls.as_ref()?.server_certificate.is_some();
    (store.authenticates_clients && serves).then_some("certificate")
}
