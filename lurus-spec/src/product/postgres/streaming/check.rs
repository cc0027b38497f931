//! Rules for PostgreSQL with streaming replication.

use crate::component::{Check, Rule, View};
use crate::product::postgres::streaming::Streaming;
use crate::report::Report;

pub(in crate::product::postgres) const PRIMARY_HOST: Rule = Rule {
    code: "L0209",
    ensures: "Ensure the primary of a streaming PostgreSQL is on one of its hosts, and each member has a host of its own.",
    explain: r"With streaming replication, the description decides which member accepts writes: the one on the first host, or on the host
of `.primary(…)`. If that host has no member, there is no primary to write to. If two members are on one host, both are lost
together, and there is no standby left to promote.

A lost primary is not replaced automatically. A cluster that claims to survive the loss of a host has to accept this
exception, with `.except(&pg)`, or use Patroni.",
    source: "PostgreSQL, high availability: streaming replication",
    check: Check::Described(check_primary),
};

fn check_primary(view: &View<'_>, report: &mut Report) {
    for (streaming, declaration) in view.all::<Streaming>() {
        let name = &streaming.meta.name.value;
        let members = &declaration.groups[0].members;
        if let Some(set) = &streaming.primary
            && !members.is_empty()
            && streaming.declared_primary(members).is_none()
        {
            report.push(
                PRIMARY_HOST
                    .error(format!(
                        "the primary of `{name}` is set to `{}`, which has no member",
                        set.value
                    ))
                    .primary(set.origin.clone(), "this host should accept writes")
                    .secondary(members[0].origin.clone(), "the members are placed here")
                    .help("write one of the hosts in `.on(…)`"),
            );
        }
        for (index, member) in members.iter().enumerate() {
            if let Some(other) = members[..index]
                .iter()
                .find(|other| other.host == member.host)
            {
                report.push(
                    PRIMARY_HOST
                        .error(format!(
                            "`{}` and `{}` are both on {}",
                            other.name, member.name, member.host
                        ))
                        .primary(member.origin.clone(), "both would be lost together")
                        .help("write a different host for every member"),
                );
            }
        }
    }
}
