//! The procedure behind `cargo xtask copy`. Its text is in `copy.md.hbs`, and its script is `files/copy.sh`.

use serde_json::{Value, json};

use crate::component::Lowering;
use crate::literal::Name;
use crate::plan::{Details, Procedure, runbook};

const ENGLISH: &str = include_str!("copy.md.hbs");

/// `scripts` is the folder in which the members have their scripts.
pub(in crate::product) fn operations(
    name: &Name,
    scripts: &str,
    lowering: &Lowering<'_>,
) -> Vec<Procedure> {
    let chinese = include_str!("copy.zh.md.hbs");
    template_data(name, scripts, lowering).map_or_default(|data| runbook(ENGLISH, chinese, &data))
}

pub(in crate::product) fn automate(
    name: &Name,
    scripts: &str,
    lowering: &Lowering<'_>,
    details: &mut Details,
) {
    if let Some(data) = template_data(name, scripts, lowering) {
        details.automate(name, ENGLISH, &data);
    }
}

fn template_data(name: &Name, scripts: &str, lowering: &Lowering<'_>) -> Option<Value> {
    let clients = lowering.clients(name).into_iter();
    let clients =
        clients.map(|client| json!({"name": client.name, "is_scheduled": client.is_scheduled}));
    Some(json!({
        "name": name,
        "first": lowering.members(name).first()?.name,
        "scripts": scripts,
        "clients": Vec::from_iter(clients),
    }))
}
