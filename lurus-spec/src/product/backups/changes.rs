//! How backups are compared with their description, and how their secrets change while they keep running.
//!
//! In: the member that keeps the backups. Out: commands of its program (`files/changes.py`), and what each change costs.

use crate::component::{Lowering, Means};
use crate::literal::Name;
use crate::localization::Words;
use crate::markdown::Markdown;
use crate::plan::{DriftCheck, Rotation, RotationStep};
use crate::product::backups::operations::backup_command;
use crate::product::backups::{Backups, Offsite};

pub(super) fn drift_checks(backups: &Backups, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
    let mut checks = vec![DriftCheck {
        what: Words::new("stores and their backups", "存储及其备份"),
        members: repository_member(backups, lowering),
        command: command_args("compare"),
    }];
    checks.extend(
        Offsite::of(backups, &lowering.site)
            .map(|offsite_config| offsite_config.drift_check(lowering)),
    );
    checks
}

pub(super) fn rotations(backups: &Backups, lowering: &Lowering<'_>) -> Vec<Rotation> {
    let recreate = || {
        let repository = RotationStep::Recreate {
            description: Words::new("Give the new value to the repository", "把新值交给备份仓库"),
            members: repository_member(backups, lowering),
        };
        vec![repository, RotationStep::RecreateClients]
    };
    let rotation = |suffix, explanation, rotation_steps| Rotation {
        secret: backups.meta.secret(suffix),
        explanation,
        steps: rotation_steps,
    };
    let renew = RotationStep::Exec {
        description: Words::new(
            "Re-encrypt the repository's keys with the new passphrase",
            "用新口令重新加密备份仓库的密钥",
        ),
        members: repository_member(backups, lowering),
        command: command_args("renew"),
    };
    let stores = backups.stores(&lowering.site);
    let mut methods = stores.iter().map(|store| &store.backup.means);
    let archives = methods.any(|methods| matches!(methods, Means::Archive(_)));
    let link = Words::new(
        "PostgreSQL keeps working. Until all of its members and the repository have the new value, the members queue their WAL, and archive it afterwards. A backup that runs in that time fails.",
        "PostgreSQL 照常工作。在其所有成员和备份仓库都换上新值之前，WAL 暂存在成员中，之后再归档。期间运行的备份会失败。",
    );
    let offsite = Offsite::of(backups, &lowering.site);
    let keep = offsite
        .iter()
        .map(|offsite_config| offsite_config.store_passphrase(lowering));
    let mut rotations = vec![
        rotation("link", link, recreate()),
        rotation(
            "pass",
            passphrase_explanation(backups, archives),
            keep.chain([renew]).chain(recreate()).collect(),
        ),
    ];
    rotations.extend(
        offsite
            .iter()
            .flat_map(|offsite_config| offsite_config.rotations(lowering)),
    );
    if backups.bucket_of_s3_key(&lowering.site).is_some() {
        let key = Words::new(
            "The bucket's key is in two secrets. Create a new key in the object store's console, and rotate both secrets together: until they match, no backups are made, and PostgreSQL queues its WAL. Delete the old key afterwards.",
            "存储桶的密钥由两个密钥项组成。请在对象存储的控制台中创建新密钥，并同时更换两项：在两者匹配之前不会生成备份，PostgreSQL 会暂存其 WAL。完成后删除旧密钥。",
        );
        let both = ["s3-key", "s3-key-secret"];
        rotations.extend(both.map(|suffix| rotation(suffix, key.clone(), recreate())));
    }
    rotations
}

/// What a new passphrase costs, and what it protects.
fn passphrase_explanation(backups: &Backups, archives: bool) -> Words {
    let place = backups.passphrase_stored.as_ref();
    let place = place.map_or_else(
        || "?".to_owned(),
        |set| Markdown::text(&set.value).to_string(),
    );
    let (english, chinese) = match archives {
        false => ("", ""),
        true => (
            " PostgreSQL keeps working: its members queue their WAL until the repository has the new passphrase, and archive it afterwards.",
            "PostgreSQL 照常工作：在备份仓库换上新口令之前，WAL 暂存在成员中，之后再归档。",
        ),
    };
    Words::new(
        format!(
            "Existing backups then open with the new passphrase, and a backup that runs meanwhile fails.{english} Store the new passphrase where the old one is: {place}. The encryption keys stay the same, so this locks out only those who never had the repository's key files: with an old copy of them, the old passphrase also decrypts future backups. After a leak, follow \"The backup passphrase has leaked\"."
        ),
        format!(
            "已有的备份此后用新口令打开；期间运行的备份会失败。{chinese}请把新口令记录在旧口令所在之处：{place}。加密密钥本身不变，因此只能挡住从未得到仓库密钥文件的人：持有这些文件的旧副本时，旧口令也能解密今后的备份。口令泄露后，请按照“备份口令泄露”操作。"
        ),
    )
}

/// The member that keeps the backups.
fn repository_member(backups: &Backups, lowering: &Lowering<'_>) -> Vec<Name> {
    let members = lowering.members(&backups.meta.name.value).iter();
    members.map(|member| member.name.clone()).collect()
}

fn command_args(word: &str) -> Vec<String> {
    let args = backup_command([word]).into_iter();
    args.map(str::to_owned).collect()
}
