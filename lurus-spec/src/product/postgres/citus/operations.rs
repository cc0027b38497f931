//! Data for the Citus runbook (`runbook.md.hbs`).

use serde_json::{Value, json};

use crate::component::{Lowering, Peer};
use crate::plan::{Details, Procedure, runbook};
use crate::product::postgres::citus::Citus;
use crate::product::postgres::common::REST;
use crate::product::postgres::common::collation;
use crate::product::postgres::common::image::{CITUS, patroni_release};
use crate::product::postgres::patroni::configuration::scope;
use crate::product::postgres::patroni::operations::needs_slot_cleanup;
use crate::product::postgres::patroni::timelines;

const ENGLISH: &str = concat!(
    include_str!("../common/shared.md.hbs"),
    include_str!("../patroni/shared.md.hbs"),
    include_str!("runbook.md.hbs")
);
const CHINESE: &str = concat!(
    include_str!("../common/shared.zh.md.hbs"),
    include_str!("../patroni/shared.zh.md.hbs"),
    include_str!("runbook.zh.md.hbs")
);

pub(super) fn operations(citus: &Citus, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let mut all =
        template_data(citus, lowering).map_or_default(|data| runbook(ENGLISH, CHINESE, &data));
    let groups = Vec::from_iter(citus.group_numbers().map(|number| citus.group_name(number)));
    all.extend(timelines::operations(
        &citus.meta.name.value,
        &groups,
        lowering,
    ));
    all
}

pub(super) fn automate(citus: &Citus, lowering: &Lowering<'_>, details: &mut Details) {
    let groups = Vec::from_iter(citus.group_numbers().map(|number| citus.group_name(number)));
    collation::automate(
        &citus.meta.name.value,
        &groups,
        "/etc/patroni",
        lowering,
        details,
    );
    timelines::automate(&citus.meta.name.value, &groups, lowering, details);
    if let Some(data) = template_data(citus, lowering) {
        details.automate(&citus.meta.name.value, ENGLISH, &data);
    }
}

fn template_data(citus: &Citus, lowering: &Lowering<'_>) -> Option<Value> {
    let groups: Vec<(u32, Vec<Peer>)> = citus
        .group_numbers()
        .map(|number| (number, lowering.peers(&citus.group_name(number), REST)))
        .collect();
    let members: Vec<&Peer> = groups.iter().flat_map(|(_, own)| own).collect();
    let [first, others @ ..] = members.as_slice() else {
        return None;
    };
    let shown = groups.iter().map(|(number, members)| {
        json!({
            "number": number.to_string(),
            "members": members,
            "first": members.first(),
            "other": members.get(1),
            "further": members.get(2..).unwrap_or_default(),
        })
    });
    let shown: Vec<Value> = shown.collect();
    let patroni = citus.patroni();
    let version = patroni_release(&patroni.meta, &CITUS, &lowering.site);
    let broken = groups
        .last()
        .and_then(|(_, members)| members.get(1..)?.last());
    let data = json!({
        "name": citus.meta.name.value,
        "role": patroni.contents().role(),
        "has_backups": lowering.site.backed_up_by(&citus.meta.name.value).is_some(),
        "groups": shown,
        "members": members,
        "first": first,
        "last": members.last(),
        "several": !others.is_empty(),
        // The example of a member without its data, and its group.
        "broken": broken,
        "example": shown.last(),
        "database": patroni.contents().databases().concat(),
        "scope": scope(&patroni, lowering.site.cluster),
        "task": citus.finish_task_name(),
        "strict": patroni.is_strict(),
        "scripts": "/etc/patroni",
        "ttl": citus.ttl_or_default().value.to_string(),
        "leaves_slots": needs_slot_cleanup(&version),
    });
    Some(data)
}
