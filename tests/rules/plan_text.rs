//! The smallest clusters that the rules of `plan_text` refuse.

use super::lowered;
use lurus_spec::plan::{Plan, checked};

/// A carriage return in a variable, and a zero byte in a command.
pub(crate) fn l1009() -> Plan {
    lowered::with("nats", |nats| {
        nats.env.insert(checked("MOTTO"), "two\rlines".into());
        nats.command.push("a\0b".into());
    })
}
