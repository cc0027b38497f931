//! Major version upgrades of a running PostgreSQL cluster, and their rollback.
//!
//! In: the tag of the image, which says that it has the programs of two versions, as `4.1.6-pg17-from16` does. Out: their packages,
//! a program that runs each member with the version of its data, procedures, and rules. The data change when an operator says so
//! (`major/major.py`), not with the image. An image of one version gets nothing of this.

mod check;

#[cfg(test)]
mod tests;

use serde_json::json;

use crate::component::{Lowering, Site};
use crate::literal::Name;
use crate::localization::Words;
use crate::model::{Upgrade, VersionStep};
use crate::plan::{Body, ConfigFile, Cost, Details, Procedure, Steps, runbook};
use crate::product::postgres::common::image::{
    Base, CITUS, POSTGRES, PREVIOUS_MAJOR_MARKER, TAG_PREFIX, number_after,
};
use crate::product::postgres::patroni::Patroni;
use crate::yaml::{Node, map};

pub(in crate::product::postgres) use check::{COMPATIBLE, PREVIOUS_MAJOR, TAGGED};

/// How far the versions in the images may change.
pub(super) const UPGRADES: &[Upgrade] = &[
    Upgrade {
        image: POSTGRES.image,
        version_prefix: "",
        max_step: VersionStep::BaseImage,
        instead: "",
    },
    Upgrade {
        image: POSTGRES.built_image,
        version_prefix: TAG_PREFIX,
        max_step: VersionStep::Beside(PREVIOUS_MAJOR_MARKER),
        instead: "PostgreSQL does not start on data of another major version. An image with the binaries of both does, and can upgrade \
                  the data: add the current version to its tag, as in `4.1.6-pg17-from16`. No image downgrades \
                  data; the runbook of that upgrade describes the rollback",
    },
];

/// The major version of the image that is built for the members, and the former one, whose programs it has too. `None` if it has
/// only one, or if the author names an image that needs no build.
fn versions(patroni: &Patroni, base: &Base, site: &Site<'_>) -> Option<(u64, u64)> {
    let built = &site.inventory.image(base.built_image)?.image;
    let base_image = &site.inventory.image(base.image)?.image;
    let previous =
        number_after(built, PREVIOUS_MAJOR_MARKER).filter(|_| patroni.meta.image.is_none())?;
    Some((base.major_of(base_image)?, previous))
}

/// The words before the command of a member, which run it with the version of its data.
pub(super) fn command_prefix(patroni: &Patroni, base: &Base, site: &Site<'_>) -> Vec<&'static str> {
    match versions(patroni, base, site) {
        Some(_) => vec!["python3", "/etc/patroni/data.py"],
        None => Vec::new(),
    }
}

/// The programs, for the folder that has the other configuration of a member.
pub(super) fn files(patroni: &Patroni, base: &Base, site: &Site<'_>) -> Vec<ConfigFile> {
    let file = |name: &'static str, text: &str, cost| {
        ConfigFile::new(name, Body::Lines(text.into()), cost)
    };
    match versions(patroni, base, site) {
        Some(_) => vec![
            file("data.py", include_str!("major/data.py"), Cost::Restart),
            file("major.py", include_str!("major/major.py"), Cost::Nothing),
        ],
        None => Vec::new(),
    }
}

/// By this tag, members know that another one can start with the data of both versions.
pub(super) fn tags(patroni: &Patroni, base: &Base, site: &Site<'_>) -> Option<Node> {
    let (_, previous) = versions(patroni, base, site)?;
    let previous = i64::try_from(previous).unwrap_or(i64::MAX);
    Some(map([("former", previous)]))
}

/// The cost of another folder of programs, which is that of another major version.
pub(super) fn major_change_cost(patroni: &Patroni, base: &Base, site: &Site<'_>) -> Cost {
    let Some((new, previous)) = versions(patroni, base, site) else {
        // No rule of an upgrade sees this, because the tag of the newest variant names no version.
        return match base.image == CITUS.image {
            true => Cost::DataDanger(Words::new(
                "PostgreSQL does not start on data of another major version: keep the `-pg` variant of the Citus image",
                "PostgreSQL 无法使用其他主版本的数据启动：请保持 Citus 镜像的 `-pg` 变体不变",
            )),
            false => Cost::Restart,
        };
    };
    let command = format!(
        "cargo xtask run {} upgrade {}",
        site.cluster, patroni.meta.name.value
    );
    Cost::Steps(Steps::rolling_restart(Words::new(
        format!(
            "the data stays on PostgreSQL {previous} until you run `{command}`, after all members have the new image; the runbook has the steps (\"{}\")",
            title(new, previous)
        ),
        format!(
            "在所有成员换用新镜像之后，仍使用 PostgreSQL {previous} 的数据，直到执行 `{command}`，把数据升级到 {new}；详见运维手册"
        ),
    )))
}

fn title(new: u64, previous: u64) -> String {
    format!("Upgrade PostgreSQL from {previous} to {new}")
}

/// The procedures of the upgrade; none if the image has only one version.
pub(super) fn operations(patroni: &Patroni, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let (english, chinese) = (
        include_str!("major/runbook.md.hbs"),
        include_str!("major/runbook.zh.md.hbs"),
    );
    template_data(patroni, lowering).map_or_default(|data| runbook(english, chinese, &data))
}

pub(super) fn automate(patroni: &Patroni, lowering: &Lowering<'_>, details: &mut Details) {
    if let Some(data) = template_data(patroni, lowering) {
        details.automate(
            &patroni.meta.name.value,
            include_str!("major/commands.md.hbs"),
            &data,
        );
    }
}

fn template_data(patroni: &Patroni, lowering: &Lowering<'_>) -> Option<serde_json::Value> {
    let (new, previous) = versions(patroni, &POSTGRES, &lowering.site)?;
    let name = &patroni.meta.name.value;
    let members = lowering.members(name).iter();
    let members: Vec<&Name> = members.map(|member| &member.name).collect();
    let (first, others) = members.split_first()?;
    Some(json!({
        "name": name,
        "backup": lowering.site.backed_up_by(name).map(|backups| format!("{backups}-{name}")),
        "members": members,
        "first": first,
        "others": others,
        "new": new,
        "former": previous,
    }))
}
