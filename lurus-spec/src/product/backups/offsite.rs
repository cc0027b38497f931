//! The off-site copy: a container beside the repository mirrors its volume into a versioned bucket, and alone has that bucket's key.
//!
//! pgBackRest's second repository would not do, because an outage of the bucket then stops WAL archiving and the local backups too.

pub(super) mod alerts;
pub(super) mod check;
mod policy;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::component::{
    Declaration, Group, Lowering, OutboundConnection, ScaleOut, SecretDeclaration, Site,
};
use crate::literal::{Duration, Name, Size};
use crate::localization::Words;
use crate::plan::automation::Preflight;
use crate::plan::{
    ConfigDir, Details, DriftCheck, Procedure, Rotation, RotationStep, Symbol, Text, Workload,
    WorkloadInternals, checked, runbook,
};
use crate::product::backups::bucket::Provider;
use crate::product::backups::common::{BackupLowering, FILES_MOUNT, whole_days};
use crate::product::backups::program::is_program;
use crate::product::backups::{Backups, Bucket};
use crate::product::postgres::POSTGRES;
use crate::product::postgres::archive::certificate_variables;
use crate::yaml::{Node, map};

/// How long an archived WAL segment may take to reach the bucket.
pub(super) const WAL_DELAY: Duration = Duration::minutes(2);

/// WAL, a backup and a download can be under way at once, each with an rclone of its own.
const MEMORY: Size = Size::mib(384);

const PROGRAM: &str = "/etc/backups/offsite.py";
const RUNBOOK_EN: &str = include_str!("offsite/runbook.md.hbs");

/// The variables with the bucket's key, and the suffixes of their secrets.
const KEY_VARIABLES: [(&str, &str); 2] = [
    ("OFFSITE_KEY", "offsite-key"),
    ("OFFSITE_KEY_SECRET", "offsite-key-secret"),
];

/// The off-site copy of backups that have one on this target.
pub(super) struct Offsite<'a> {
    backups: &'a Backups,
    bucket: &'a Bucket,
    group: Name,
}

impl<'a> Offsite<'a> {
    /// A target for development has none, and never gets the key.
    pub(super) fn of(backups: &'a Backups, site: &Site<'_>) -> Option<Self> {
        let bucket = backups.offsite.as_ref().filter(|_| site.is_production())?;
        Some(Self {
            backups,
            bucket: &bucket.value,
            group: backups.meta.derive("offsite"),
        })
    }

    fn retention_months(&self) -> u32 {
        self.backups.offsite_months_or_default().value
    }

    /// The folders of the bucket, each with the days for which it keeps old versions.
    fn retention_days(&self) -> Vec<(&'static str, u32)> {
        let live = whole_days(self.backups.offsite_keep_or_default().value);
        let mut folders = vec![("live", u32::try_from(live).unwrap_or(u32::MAX))];
        if self.retention_months() > 0 {
            folders.push(("monthly", self.retention_months().saturating_mul(31)));
        }
        folders
    }

    /// Its part of `backups.json`.
    pub(super) fn settings(&self) -> Node {
        let settings = self
            .bucket
            .settings()
            .with("months", self.retention_months());
        settings
            .with("days", map(self.retention_days()))
            .with("is_claimed", self.backups.survives_break_in.is_some())
    }

    /// Asks the bucket before the restore of a site sets up hosts.
    pub(super) fn preflight(&self) -> Preflight {
        let secrets = KEY_VARIABLES.into_iter().chain([("PASSPHRASE", "pass")]);
        let secrets = secrets.map(|(name, suffix)| (name, self.backups.meta.secret(suffix)));
        Preflight {
            script: include_str!("offsite/preflight.sh"),
            settings: vec![
                ("URL", self.bucket.url()),
                ("REGION", self.bucket.region.to_string()),
            ],
            secrets: secrets.collect(),
        }
    }

    pub(super) fn declare(&self, site: &Site<'_>, declaration: &mut Declaration) {
        let meta = &self.backups.meta;
        let members = self
            .backups
            .single_member_group(site, &self.group, MEMORY, &[]);
        declaration.groups.push(Group {
            scale_out: ScaleOut::Never,
            ..Group::new(self.group.clone(), members)
        });
        let buckets = [Some(self.bucket), self.backups.import_bucket(site)];
        let mut places = Vec::from_iter(buckets.into_iter().flatten().filter_map(Bucket::endpoint));
        places.dedup();
        for (to, port) in places {
            let group = self.group.clone();
            declaration
                .calls
                .push(OutboundConnection { group, to, port });
        }
        let purposes = [
            Words::new(
                "the hosts' access key ID for the off-site bucket",
                "主机访问异地存储桶所用的密钥 ID",
            ),
            Words::new(
                "the hosts' secret access key for the off-site bucket",
                "主机访问异地存储桶所用的密钥",
            ),
        ];
        let source = Words::new(
            "the object store's console: create a key with the rights in the generated key-policy.json, and never enter the owner's key",
            "在对象存储的控制台中按生成的 key-policy.json 创建密钥；切勿填入所有者的密钥",
        );
        for ((_, suffix), purpose) in KEY_VARIABLES.into_iter().zip(purposes) {
            let secret = SecretDeclaration::new(meta, suffix, purpose);
            declaration.secrets.push(secret);
            declaration
                .given
                .insert(meta.secret(suffix), source.clone());
        }
    }

    pub(super) fn workload(&self, common: &BackupLowering<'_>) -> Workload {
        let meta = &self.backups.meta;
        let summary = Words::new(
            "copies the backups and the WAL to the off-site bucket",
            "把备份和 WAL 复制到异地存储桶",
        );
        let args = [PROGRAM, "serve"];
        let mut workload = common.python_workload(&self.group, summary, MEMORY, &POSTGRES, &args);
        // It never connects to PostgreSQL.
        for (variable, _) in certificate_variables(&meta.name.value) {
            workload.env.retain(|name, _| name.as_str() != variable);
        }
        for (variable, suffix) in KEY_VARIABLES {
            let secret = Text::from(Symbol::Secret(meta.secret(suffix)));
            workload.env.insert(checked(variable), secret);
        }
        let mut files = common.files();
        files.extend(policy::files(self.bucket, &self.retention_days()));
        let status = command("summary");
        Workload {
            config: vec![ConfigDir {
                mount: checked(FILES_MOUNT),
                files,
            }],
            env_costs: BTreeMap::new(),
            shared_volumes: vec![common.shared_repository()],
            status: Some(status.iter().map(|word| Text::literal(word)).collect()),
            internal: WorkloadInternals {
                is_program: Some(is_program),
                ..WorkloadInternals::default()
            },
            ..workload
        }
    }

    fn members(&self, lowering: &Lowering<'_>) -> Vec<Name> {
        let members = lowering.members(&self.group).iter();
        members.map(|member| member.name.clone()).collect()
    }

    fn runbook_data(&self, lowering: &Lowering<'_>) -> Option<Value> {
        let (backups, member) = (self.backups, lowering.members(&self.group).first()?);
        let stores = backups.stores(&lowering.site);
        Some(json!({
            "group": self.group,
            "member": member.name,
            "host": member.host,
            "bucket": self.bucket.name(),
            "backblaze": self.bucket.provider() == Provider::Backblaze,
            "hetzner": self.bucket.provider() == Provider::Hetzner,
            "folder": lowering.site.folder,
            "days": whole_days(backups.offsite_keep_or_default().value),
            "months": self.retention_months(),
            "restore_tests": Vec::from_iter(stores.iter().map(|store| backups.restore_test_task(store.name))),
            "key": backups.meta.secret(KEY_VARIABLES[0].1).env_name(),
            "key_secret": backups.meta.secret(KEY_VARIABLES[1].1).env_name(),
            "pass": backups.meta.secret("pass").env_name(),
        }))
    }

    pub(super) fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        let chinese = include_str!("offsite/runbook.zh.md.hbs");
        let data = self.runbook_data(lowering);
        data.map_or_default(|data| runbook(RUNBOOK_EN, chinese, &data))
    }

    pub(super) fn automate(&self, lowering: &Lowering<'_>, details: &mut Details) {
        if let Some(data) = self.runbook_data(lowering) {
            details.automate(&self.backups.meta.name.value, RUNBOOK_EN, &data);
        }
    }

    pub(super) fn drift_check(&self, lowering: &Lowering<'_>) -> DriftCheck {
        DriftCheck {
            what: Words::new("the off-site copy", "异地副本"),
            members: self.members(lowering),
            command: command("compare"),
        }
    }

    /// Comes first in a rotation of the passphrase, which changes nothing if the bucket does not answer.
    pub(super) fn store_passphrase(&self, lowering: &Lowering<'_>) -> RotationStep {
        RotationStep::Exec {
            description: Words::new(
                "Keep the old passphrase for the off-site copies, encrypted with the new one",
                "用新口令加密旧口令并保存，供异地副本使用",
            ),
            members: self.members(lowering),
            command: command("keep-passphrase"),
        }
    }

    pub(super) fn rotations(&self, lowering: &Lowering<'_>) -> [Rotation; 2] {
        KEY_VARIABLES.map(|(_, suffix)| Rotation {
            secret: self.backups.meta.secret(suffix),
            explanation: Words::new(
                "The key of the off-site bucket is in two secrets. Create a new key with the same rights, add it to the bucket policy if that names keys, rotate both secrets together, and then delete the old key. Only the off-site copy waits meanwhile.",
                "异地存储桶的密钥由两个密钥项组成。请创建权限相同的新密钥（如果存储桶策略按密钥授权，请把新密钥加入其中），同时更换两项，然后删除旧密钥。期间只有异地副本会暂停。",
            ),
            steps: vec![RotationStep::Recreate {
                description: Words::new(
                    "Give the new key to the off-site container",
                    "把新密钥交给异地副本容器",
                ),
                members: self.members(lowering),
            }],
        })
    }
}

fn command(word: &str) -> Vec<String> {
    ["python3", PROGRAM, word].map(str::to_owned).into()
}
