//! The repair of a WAL archive that has a timeline of the same number as the primary's, with another history.
//!
//! `reserve_timeline` in `member.sh` prevents that. Earlier releases did not, and neither does a store that has lost its data.

use serde_json::{Value, json};

use crate::component::Lowering;
use crate::literal::Name;
use crate::plan::{Details, Procedure, quote_for_runbook, runbook};

const ENGLISH: &str = include_str!("timelines.md.hbs");

pub(in crate::product::postgres) fn operations(
    name: &Name,
    groups: &[Name],
    lowering: &Lowering<'_>,
) -> Vec<Procedure> {
    let chinese = include_str!("timelines.zh.md.hbs");
    template_data(name, groups, lowering).map_or_default(|data| runbook(ENGLISH, chinese, &data))
}

pub(in crate::product::postgres) fn automate(
    name: &Name,
    groups: &[Name],
    lowering: &Lowering<'_>,
    details: &mut Details,
) {
    if let Some(data) = template_data(name, groups, lowering) {
        details.automate(name, ENGLISH, &data);
    }
}

/// `None` without backups.
fn template_data(name: &Name, groups: &[Name], lowering: &Lowering<'_>) -> Option<Value> {
    let backups = lowering.site.backed_up_by(name)?;
    let first = &lowering.members(groups.first()?).first()?.name;
    let groups = groups.iter().map(|group| {
        let members = Vec::from_iter(lowering.members(group).iter().map(|member| &member.name));
        Some(json!({"first": members.first()?, "members": members}))
    });
    Some(json!({
        "name": name,
        "first": first,
        "groups": groups.collect::<Option<Vec<Value>>>()?,
        "backup": format!("{backups}-{name}"),
        // Citus members do not have this file.
        "members_py": quote_for_runbook(["python3", "-c", include_str!("members.py")]),
    }))
}
