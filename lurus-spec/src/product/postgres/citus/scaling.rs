//! What `diff`, `up` and `rollout` need to know when the number of worker groups changes.

use crate::component::Lowering;
use crate::model::{ChangeCost, OptionCost};
use crate::plan::Text;
use crate::plan::removal_guard::RemovalGuard;
use crate::product::postgres::citus::Citus;
use crate::product::postgres::common::settings;

pub(super) fn change_cost(
    option: &str,
    before: Option<&str>,
    after: Option<&str>,
) -> Option<ChangeCost> {
    if option != "workers" {
        return settings::change_cost(option, before, after);
    }
    let default = Citus::new("pg").workers_or_default().value;
    let count =
        |declared: Option<&str>| declared.map_or(Some(default), |declared| declared.parse().ok());
    let explanation = match count(after)?.cmp(&count(before)?) {
        std::cmp::Ordering::Less => {
            "first move the shards off the groups that leave, while they are still described: `cargo xtask run CLUSTER drain --set workers=NUMBER`, with the number of groups that stay"
        }
        std::cmp::Ordering::Greater => {
            "a new group is empty until you run `cargo xtask run CLUSTER rebalance`"
        }
        std::cmp::Ordering::Equal => return None,
    };
    Some(ChangeCost {
        cost: OptionCost::Procedure,
        warning: Some(explanation),
    })
}

/// Its query is part of the command, because the coordinator still has the files of the former description.
pub(super) fn scaling_guard(citus: &Citus, lowering: &Lowering<'_>) -> RemovalGuard {
    let (name, workers) = (&citus.meta.name.value, citus.workers_or_default().value);
    let query = include_str!("files/removal.sql").replace(":workers", &workers.to_string());
    let database = citus.contents().databases().concat();
    RemovalGuard {
        prefix: format!("{name}-worker-"),
        command: ["psql", "-XAt", "--dbname", &database, "--command", &query]
            .map(Text::literal)
            .into(),
        advice: format!(
            "describe the former `.workers(…)` again, run `gen` and `cargo xtask run {} drain {name} --set workers={workers} --on {}`, and then lower it",
            lowering.site.folder,
            lowering.target()
        ),
    }
}
