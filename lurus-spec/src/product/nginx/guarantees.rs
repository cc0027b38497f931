//! Who may request what, and maintenance.

use super::Nginx;
use super::parsed::statements;
use super::policy::{as_fact, may_restrict};
use super::routes::Routes;
use crate::guarantees::{AddressRange, Admission, Kind, MAINTENANCE_FACT, NOBODY, Writer};
use crate::plan::Details;
use crate::product::common::http::nginx_syntax::Statement;

pub(super) fn describe(nginx: &Nginx, details: &mut Details) {
    let name = &nginx.meta.name.value;
    nginx.access_options().describe(details);
    unevaluated_guards(
        &statements(&nginx.directives),
        &mut details.fact_writer(name, Kind::Reach),
    );
    for host in nginx.virtual_hosts.iter().map(|set| &set.value) {
        let subject = format!("{name}/{}", host.name);
        if host.routes.is_empty() {
            continue;
        }
        if host.maintenance.is_some() {
            details
                .fact_writer(&subject, Kind::Survival)
                .allows(MAINTENANCE_FACT);
        }
        let mut site = details.fact_writer(subject, Kind::Reach);
        let admissions = Routes::of(nginx, host).admissions();
        if admissions.is_empty() {
            site.allows(NOBODY);
        }
        // Without its proxy, every client has the proxy's address, which the list may admit.
        if admissions.is_empty() || admissions.iter().any(restricts_address) {
            for network in nginx.access_options().networks() {
                site.ensures(&format!("that its lists see the clients behind {network}"));
            }
        }
        for admission in admissions {
            site.allows(&admission.to_string());
        }
        unevaluated_guards(&statements(&host.directives), &mut site);
        for route in &host.routes {
            for statement in statements(&route.directives)
                .iter()
                .filter(|one| may_widen_access(one))
            {
                site.allows(&format!(
                    "{} on route {}",
                    as_fact(statement),
                    route.paths()
                ));
            }
        }
    }
}

fn restricts_address(admission: &Admission) -> bool {
    admission.clients.sources != AddressRange::ANYONE || !admission.clients.excluded.is_empty()
}

/// The directives that Lurus does not evaluate, but whose words show that they open or restrict something.
fn unevaluated_guards(block: &[Statement<'_>], writer: &mut Writer<'_>) {
    for statement in block {
        if may_widen_access(statement) {
            writer.allows(&as_fact(statement));
        } else if may_restrict(statement) {
            writer.ensures(&as_fact(statement));
        }
    }
}

/// Whether a block may let in clients that the block around it does not.
fn may_widen_access(statement: &Statement<'_>) -> bool {
    const WIDENING_DIRECTIVES: [&str; 5] = [
        " allow ",
        "auth_basic off",
        "auth_request off",
        "satisfy any",
        "_pass ",
    ];
    statement.block.is_some()
        && WIDENING_DIRECTIVES
            .iter()
            .any(|words| statement.text.contains(words))
}
