//! How backups are compared with their description, and how their secrets change while they go on.
//!
//! In: the member that keeps the backups. Out: commands of its program (`files/changes.py`), and what each change costs.

use crate::component::{Lowering, Means};
use crate::literal::Name;
use crate::markdown::Markdown;
use crate::plan::{Comparison, Rotation, RotationStep};
use crate::product::backups::Backups;
use crate::product::backups::operations::program;
use crate::words::Words;

pub(super) fn comparisons(backups: &Backups, lowering: &Lowering<'_>) -> Vec<Comparison> {
    vec![Comparison {
        what: Words::new("stores and their backups", "存储及其备份"),
        members: repository(backups, lowering),
        command: words("compare"),
    }]
}

pub(super) fn rotations(backups: &Backups, lowering: &Lowering<'_>) -> Vec<Rotation> {
    let recreate = || {
        let repository = RotationStep::Recreate {
            says: Words::new("Give the new value to the repository", "把新值交给备份仓库"),
            members: repository(backups, lowering),
        };
        vec![repository, RotationStep::RecreateClients]
    };
    let rotation = |suffix, explains, turns| Rotation {
        secret: backups.meta.secret(suffix),
        explains,
        turns,
    };
    let anew = RotationStep::Tell {
        says: Words::new(
            "Let the backups open with the new pass",
            "让备份改用新口令打开",
        ),
        members: repository(backups, lowering),
        command: words("renew"),
    };
    let stores = backups.stores(&lowering.site);
    let mut means = stores.iter().map(|store| &store.copied.means);
    let archives = means.any(|means| matches!(means, Means::Archive(_)));
    let link = Words::new(
        "PostgreSQL keeps working. Until all of its members and the repository have the new value, the members keep their log, and send it afterwards. A backup that runs in that time fails.",
        "PostgreSQL 照常工作。在其所有成员和备份仓库都换上新值之前，日志保留在成员中，之后再补发。期间运行的备份会失败。",
    );
    let mut rotations = vec![
        rotation("link", link, recreate()),
        rotation(
            "pass",
            pass(backups, archives),
            [anew].into_iter().chain(recreate()).collect(),
        ),
    ];
    if backups.bucket(&lowering.site).is_some() {
        let key = Words::new(
            "The key of the bucket is in two secrets. Create a new key in the console of the store, and change both secrets together: until they fit, no backups are made, and PostgreSQL keeps its log. Delete the old key afterwards.",
            "存储桶的密钥由两个密钥项组成。请在对象存储的控制台中创建新密钥，并同时更换两项：在两者匹配之前不会生成备份，PostgreSQL 会保留其日志。完成后删除旧密钥。",
        );
        let both = ["s3-key", "s3-key-secret"];
        rotations.extend(both.map(|suffix| rotation(suffix, key.clone(), recreate())));
    }
    rotations
}

/// What another pass costs.
fn pass(backups: &Backups, archives: bool) -> Words {
    let place = backups.passphrase_stored.as_ref();
    let place = place.map_or_else(
        || "?".to_owned(),
        |set| Markdown::text(&set.value).to_string(),
    );
    let (english, chinese) = match archives {
        false => ("", ""),
        true => (
            " PostgreSQL keeps working: its members keep their log until the repository has the new pass, and send it afterwards.",
            "PostgreSQL 照常工作：在备份仓库换上新口令之前，日志保留在成员中，之后再补发。",
        ),
    };
    Words::new(
        format!(
            "Existing backups then open with the new pass, and a backup that runs meanwhile fails.{english} Write the new pass down where the old one is: {place}. Whoever has taken a copy of the backups before can open that copy with the old pass."
        ),
        format!(
            "已有的备份此后用新口令打开；期间运行的备份会失败。{chinese}请把新口令记录在旧口令所在之处：{place}。此前被他人复制走的备份仍可用旧口令打开。"
        ),
    )
}

/// The member that keeps the backups.
fn repository(backups: &Backups, lowering: &Lowering<'_>) -> Vec<Name> {
    let members = lowering.members(&backups.meta.name.value).iter();
    members.map(|member| member.name.clone()).collect()
}

fn words(word: &str) -> Vec<String> {
    let words = program([word]).into_iter();
    words.map(str::to_owned).collect()
}
