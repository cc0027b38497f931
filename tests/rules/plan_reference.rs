//! The smallest clusters that the rules of `plan_reference` refuse.

use super::lowered;
use lurus_spec::plan::{Kind, Plan, Symbol, checked};

/// A variable with a secret that nobody declares, and a secret that nothing uses.
pub(crate) fn l0406() -> Plan {
    let mut plan = lowered::with("nats", |nats| {
        let secret = Symbol::Secret(checked("web-token"));
        nats.env.insert(checked("TOKEN"), secret.into());
    });
    let mut unused = plan.secrets[0].clone();
    unused.name = checked("nats-unused");
    plan.secrets.push(unused);
    plan
}

/// Holes that nothing can fill, and a secret in a file.
pub(crate) fn l1002() -> Plan {
    let mut plan = lowered::with("nats", |nats| {
        let texts = [
            Symbol::OwnIp,
            Symbol::OwnPort("admin".into()),
            Symbol::Beside(checked("nats-streams"), "client".into()),
            Symbol::Beside(checked("redis"), "client".into()),
            Symbol::Outside(checked("nats-4"), "client".into()),
            Symbol::Secret(checked("nats-app-password")),
        ];
        nats.command.extend(texts.map(Into::into));
        nats.published.push("admin".into());
    });
    plan.client_access[0].entry = lurus_spec::yaml::Node::str(Symbol::OwnName.token());
    plan
}

/// Tasks that follow each other, and one that follows nothing that exists.
pub(crate) fn l1003() -> Plan {
    let mut plan = lowered::with("nats-streams", |task| {
        task.kind = Kind::Task {
            after: vec![checked("nats-users"), checked("redis")],
        };
    });
    let streams = plan.workload(&checked("nats-streams"));
    let mut task = streams.expect("a task").clone();
    task.name = checked("nats-users");
    task.members[0].name = checked("nats-users");
    let declared = plan.declared_groups[&checked("nats-streams")].clone();
    plan.declared_groups.insert(task.name.clone(), declared);
    task.kind = Kind::Task {
        after: vec![checked("nats-streams")],
    };
    plan.workloads.push(task);
    plan
}
