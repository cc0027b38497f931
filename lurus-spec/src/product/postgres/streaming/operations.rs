//! What the runbook of a primary and its standbys is filled with. Its text is in `runbook.md.hbs`.

use serde_json::{Value, json};

use crate::component::{Endpoint, Lowering};
use crate::model::Described as _;
use crate::plan::{Details, Member, Procedure, runbook};
use crate::product::postgres::common::{Postgres as _, collation, copy, settings};
use crate::product::postgres::streaming::Streaming;

const SCRIPTS: &str = "/etc/postgresql";

pub(super) fn automate(streaming: &Streaming, lowering: &Lowering<'_>, details: &mut Details) {
    let name = &streaming.meta.name.value;
    collation::automate(name, std::slice::from_ref(name), SCRIPTS, lowering, details);
    copy::automate(name, SCRIPTS, lowering, details);
}

pub(super) fn operations(streaming: &Streaming, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let mut all = specific_procedures(streaming, lowering);
    all.extend(copy::operations(
        &streaming.meta.name.value,
        SCRIPTS,
        lowering,
    ));
    all
}

fn specific_procedures(streaming: &Streaming, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let primary = lowering
        .endpoint(&streaming.reference().postgres().primary())
        .and_then(Endpoint::fixed_role_holder);
    let members = lowering.members(&streaming.meta.name.value).iter();
    let (first, standbys): (Vec<_>, Vec<_>) =
        members.partition(|member| Some(&member.name) == primary);
    let shown = |member: &&Member| json!({"name": member.name, "host": member.host});
    let standbys: Vec<Value> = standbys.iter().map(shown).collect();
    let (Some(first), [new, others @ ..]) = (first.first().map(shown), standbys.as_slice()) else {
        return Vec::new();
    };
    let parameters = &streaming.parameters;
    let sizes = streaming.sizes().sizes_for(&lowering.site);
    let data = json!({
        "retained": settings::retained_wal(settings::SLOT_LIMIT_PARAMETER, &sizes, parameters),
        "first": first,
        "new": new,
        "members": [first, new],
        "standbys": standbys,
        "has_backups": lowering.site.backed_up_by(&streaming.meta.name.value).is_some(),
        "several": !others.is_empty(),
        "strict": streaming.is_synchronous(),
        "scripts": SCRIPTS,
    });
    runbook(
        concat!(
            include_str!("../common/shared.md.hbs"),
            include_str!("runbook.md.hbs"),
        ),
        concat!(
            include_str!("../common/shared.zh.md.hbs"),
            include_str!("runbook.zh.md.hbs"),
        ),
        &data,
    )
}
