//! Data for the Patroni runbook (`runbook.md.hbs`). The procedures for a major version upgrade are in `major`.

use serde_json::{Value, json};

use crate::component::Lowering;
use crate::literal::Name;
use crate::localization::Words;
use crate::model::Encryption;
use crate::plan::{Details, DriftCheck, Procedure, quote_for_runbook, runbook};
use crate::product::postgres::common::collation;
use crate::product::postgres::common::copy;
use crate::product::postgres::common::image::{POSTGRES, patroni_release};
use crate::product::postgres::patroni::configuration;
use crate::product::postgres::patroni::{Patroni, REST, major, move_in, timelines};

const SCRIPTS: &str = "/etc/patroni";

/// Before this version, Patroni often demotes the primary when members of etcd are lost one after the other (release
/// notes, #3404).
const STABLE_ON_ETCD_CHANGE_SINCE: [u64; 3] = [4, 0, 7];

/// From this version on, Patroni drops lost slots by itself (release notes, #3659).
const DROPS_SLOTS_SINCE: [u64; 3] = [4, 1, 4];

pub(super) fn operations(patroni: &Patroni, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let members = lowering.peers(&patroni.meta.name.value, REST);
    let [first, others @ ..] = members.as_slice() else {
        return Vec::new();
    };
    let version = patroni_release(&patroni.meta, &POSTGRES, &lowering.site);
    let is_synchronous = patroni.is_synchronous();
    let servers = super::Servers {
        patroni,
        group: &patroni.meta.name.value,
        base: &POSTGRES,
        citus_group: None,
    };
    let is_quorum = configuration::quorum_size(&servers, &lowering.site).is_some();
    let data = json!({
        "quorum": is_quorum,
        "confirms": is_synchronous && !others.is_empty(),
        "has_one_candidate": is_synchronous && !is_quorum,
        "pauses": super::proxies::pauses_clients(patroni, &lowering.site),
        "members": members,
        "others": others,
        // Only Citus has them.
        "groups": false,
        "scheme": configuration::scheme(patroni.encryption(&lowering.site)),
        // During the pass between these two states, a member that has not restarted yet serves the other scheme.
        "other_scheme": match patroni.encryption(&lowering.site) {
            Encryption::Offered => Some("https"),
            Encryption::Accepted => Some("http"),
            Encryption::Off | Encryption::Required => None,
        },
        "first": first,
        "other": others.first(),
        // An author adds and removes hosts at the end.
        "last": members.last(),
        "before_last": members[..others.len()],
        "reload": quote_for_runbook(["sh", "-c", &lowering.kill_command("HUP")]),
        "scope": configuration::scope(patroni, lowering.site.cluster),
        "ttl": patroni.timer_values(&lowering.site)[0].value.to_string(),
        "start": patroni.start_timeout(&lowering.site).to_string(),
        "hang": patroni.hang_timeout(&lowering.site),
        "synchronous": is_synchronous,
        "strict": patroni.is_strict(),
        "scripts": SCRIPTS,
        "keeps_slots": configuration::supports_slot_ttl(&version),
        "retained": configuration::retained_wal(patroni, &version, &lowering.site),
        "has_backups": lowering.site.backed_up_by(&patroni.meta.name.value).is_some(),
        "leaves_slots": needs_slot_cleanup(&version),
        "stays": version[..] >= STABLE_ON_ETCD_CHANGE_SINCE[..],
    });
    let mut all = specific_procedures(&data);
    let name = &patroni.meta.name.value;
    all.extend(timelines::operations(
        name,
        std::slice::from_ref(name),
        lowering,
    ));
    all.extend(major::operations(patroni, lowering));
    all.extend(move_in::operations(patroni, lowering));
    all.extend(copy::operations(name, SCRIPTS, lowering));
    all
}

pub(super) fn automate(patroni: &Patroni, lowering: &Lowering<'_>, details: &mut Details) {
    let name = &patroni.meta.name.value;
    timelines::automate(name, std::slice::from_ref(name), lowering, details);
    major::automate(patroni, lowering, details);
    move_in::automate(patroni, lowering, details);
    collation::automate(name, std::slice::from_ref(name), SCRIPTS, lowering, details);
    copy::automate(name, SCRIPTS, lowering, details);
    if let [first, _, ..] = lowering.members(name) {
        let promote = quote_for_runbook(["python3", "-c", include_str!("promote.py")]);
        let members = Vec::from_iter(lowering.members(name).iter().map(|member| &member.name));
        let data =
            json!({"name": name, "first": first.name, "members": members, "promote": promote});
        details.automate(name, include_str!("commands.md.hbs"), &data);
    }
}

pub(super) fn member_list(group: &Name, lowering: &Lowering<'_>) -> DriftCheck {
    let members = Vec::from_iter(
        lowering
            .members(group)
            .iter()
            .map(|member| member.name.clone()),
    );
    // COMPAT(0.4.0): a member may lack the program.
    let run = r#"[ ! -e "$0" ] || exec python3 "$0" compare "$@""#;
    let args = ["sh", "-c", run, "/etc/patroni/members.py", group.as_str()];
    DriftCheck {
        what: Words::new("Patroni's member list", "Patroni 的成员列表"),
        command: args
            .into_iter()
            .chain(members.iter().map(Name::as_str))
            .map(str::to_owned)
            .collect(),
        members,
    }
}

/// Whether somebody has to drop replication slots that are lost.
pub(in crate::product) fn needs_slot_cleanup(version: &[u64]) -> bool {
    version < &DROPS_SLOTS_SINCE[..]
}

fn specific_procedures(data: &Value) -> Vec<Procedure> {
    runbook(
        concat!(
            include_str!("../common/shared.md.hbs"),
            include_str!("shared.md.hbs"),
            include_str!("runbook.md.hbs"),
        ),
        concat!(
            include_str!("../common/shared.zh.md.hbs"),
            include_str!("shared.zh.md.hbs"),
            include_str!("runbook.zh.md.hbs"),
        ),
        data,
    )
}
