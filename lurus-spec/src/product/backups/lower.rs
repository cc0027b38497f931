//! The repository, and the two tasks of each store. All of them have the same volume, and the program in it.

use std::any::Any;
use std::collections::BTreeMap;

use crate::component::{Copier, Lowering, Means};
use crate::literal::{Duration, EnvName, Name, Size};
use crate::localization::Words;
use crate::plan::{
    ConfigDir, Cost, Health, Kind, Resources, Schedule, SharedVolume, Symbol, Text, Volume,
    Workload, WorkloadInternals, checked,
};
use crate::product::backups::common::{BackupLowering, FILES_MOUNT};
use crate::product::backups::program::is_program;
use crate::product::backups::{Backups, MEMORY, METRICS, Offsite, Store, base_image};
use crate::product::common::inline_script;
use crate::product::common::probe;
use crate::product::postgres::archive::certificate_variables;
use crate::product::postgres::{
    Base, POSTGRES, ProgramImages, backup_image, without_anonymous_volume,
};

/// The program in the volume, where the repository puts its files when it starts: each task would need a copy of all of them.
pub(super) const TASK_PROGRAM: &str = "/var/lib/postgresql/data/program/backups.py";
/// The volume with the copies, and where it is mounted: the folder that belongs to the program's user in every image of PostgreSQL, so
/// that an engine gives the new volume to that user.
const VOLUME: &str = "repository";
const REPOSITORY_MOUNT: &str = "/var/lib/postgresql/data";

pub(super) fn lower(backups: &Backups, lowering: &Lowering<'_>) -> Vec<Workload> {
    let stores = backups.stores(&lowering.site);
    let all = lowering.site.description.components.iter();
    let mut all = all.filter_map(|other| (other.as_ref() as &dyn Any).downcast_ref::<Backups>());
    let common = BackupLowering {
        needs_rclone: all.any(|other| other.offsite.is_some()),
        backups,
        lowering,
        stores: &stores,
        programs: ProgramImages::of(&lowering.site),
    };
    let mut workloads = vec![common.repository()];
    for store in &stores {
        workloads.extend(common.tasks(store));
        workloads.extend(common.volume_server(store));
    }
    workloads.extend(
        Offsite::of(backups, &lowering.site).map(|offsite_config| offsite_config.workload(&common)),
    );
    workloads
}

impl BackupLowering<'_> {
    fn repository(&self) -> Workload {
        let backups = self.backups;
        let page = format!(
            "http://{}:{}/metrics",
            Symbol::OwnAddress,
            Symbol::OwnPort(METRICS.into())
        );
        let summary = Words::new(
            "the backup repository, which receives WAL from PostgreSQL",
            "备份仓库，接收 PostgreSQL 的 WAL 归档",
        );
        Workload {
            config: vec![ConfigDir {
                mount: checked(FILES_MOUNT),
                files: self.files(),
            }],
            key_costs: self.key_costs(),
            volumes: vec![Volume {
                name: VOLUME,
                mount: checked(REPOSITORY_MOUNT),
                size: backups.disk_or_default().value,
            }],
            health: Some(Health::command(
                ["curl", "-fsS", "-o", "/dev/null", "--max-time", "4", &page],
                Duration::secs(60),
            )),
            liveness: Some(probe(METRICS, "/metrics")),
            status: Some(inline_script(include_str!("summary.sh"), [page])),
            internal: WorkloadInternals {
                is_program: Some(is_program),
                volume_size_origins: [(VOLUME, backups.disk_or_default().origin)].into(),
                ..WorkloadInternals::default()
            },
            ..self.python_workload(
                &backups.meta.name.value,
                summary,
                MEMORY,
                &POSTGRES,
                &["/etc/backups/backups.py", "serve"],
            )
        }
    }

    fn tasks(&self, store: &Store<'_>) -> [Workload; 2] {
        let backups = self.backups;
        let name = store.name;
        let (backup_task, restore_test) =
            (backups.backup_task(name), backups.restore_test_task(name));
        let backup_summary = Words::new(format!("backs up {name}"), format!("备份 {name} 的数据"));
        let restore_test_summary = Words::new(
            format!(
                "tests a restore: restores the newest backup of {name} to a scratch directory, reads it and deletes it"
            ),
            format!("恢复测试：在真实数据之外恢复 {name} 的最新备份，读取后丢弃"),
        );
        let schedule = backups.schedule_or_default().value;
        [
            Workload {
                before_first_run: Some(format!("{name} has no backup yet")),
                has_automatic_first_run: matches!(store.backup.means, Means::Archive(_)),
                ..self.task(
                    store,
                    &backup_task,
                    backup_summary,
                    MEMORY,
                    "copy",
                    schedule,
                )
            },
            self.task(
                store,
                &restore_test,
                restore_test_summary,
                backups.restore_test_memory(store),
                "try",
                backups.restore_tests_or_default().value,
            ),
        ]
    }

    fn task(
        &self,
        store: &Store<'_>,
        group: &Name,
        summary: Words,
        memory: Size,
        word: &str,
        schedule: Schedule,
    ) -> Workload {
        let base = base_image(&self.lowering.site, store.name);
        let args = [TASK_PROGRAM, word, store.name.as_str()];
        let mut workload = self.python_workload(group, summary, memory, base, &args);
        let mut env: BTreeMap<EnvName, Text> = match &store.backup.means {
            Means::Archive(_) => BTreeMap::new(),
            Means::Program(Copier { env, .. }) => {
                let variables = env.iter();
                let variables = variables
                    .map(|(name, value)| (name.clone(), value.resolve(group, self.lowering)));
                variables.collect()
            }
        };
        env.append(&mut workload.env);
        Workload {
            kind: Kind::Scheduled(Box::new(self.backups.task_runs(schedule))),
            env,
            shared_volumes: vec![self.shared_repository()],
            ..workload
        }
    }

    /// The repository's volume, for another container on its host.
    pub(super) fn shared_repository(&self) -> SharedVolume {
        SharedVolume {
            group: self.backups.meta.name.value.clone(),
            name: VOLUME,
            mount: checked(REPOSITORY_MOUNT),
        }
    }

    /// Python with these words.
    pub(super) fn python_workload(
        &self,
        group: &Name,
        summary: Words,
        memory: Size,
        base: &Base,
        args: &[&str],
    ) -> Workload {
        let meta = &self.backups.meta;
        let workload = self
            .lowering
            .workload(meta, group, summary, Resources::of(meta, memory));
        let built = match meta.image {
            Some(_) => None,
            None => backup_image(base, &self.lowering.site, &self.programs, self.needs_rclone),
        };
        let (image, build) = built.map_or((workload.image, None), |(image, build)| {
            (image, Some(build))
        });
        without_anonymous_volume(Workload {
            image,
            build,
            user: Some("postgres".to_owned()),
            command: ["python3"]
                .iter()
                .chain(args)
                .map(|word| Text::literal(word))
                .collect(),
            env: self.env(),
            env_costs: BTreeMap::from([(
                checked(PASSPHRASE_VARIABLE),
                Cost::DataDanger(Words::new(
                    "existing backups can be read only with their own passphrase",
                    "已有的备份只能用原来的口令读取",
                )),
            )]),
            init: true,
            scratch: vec![checked("/tmp")],
            unprivileged_user: Some((999, 999)),
            ..workload
        })
    }

    fn env(&self) -> BTreeMap<EnvName, Text> {
        let meta = &self.backups.meta;
        let secret = |suffix| Text::from(Symbol::Secret(meta.secret(suffix)));
        let bucket = self.backups.bucket(&self.lowering.site);
        let of_bucket = bucket.into_iter().flat_map(|_| {
            [
                ("PGBACKREST_REPO1_S3_KEY", secret("s3-key")),
                ("PGBACKREST_REPO1_S3_KEY_SECRET", secret("s3-key-secret")),
            ]
        });
        let previous = self.backups.import_bucket(&self.lowering.site);
        let of_former = previous.into_iter().flat_map(|_| {
            [
                ("FORMER_KEY", secret("s3-key")),
                ("FORMER_KEY_SECRET", secret("s3-key-secret")),
            ]
        });
        certificate_variables(&meta.name.value)
            .into_iter()
            .chain([(PASSPHRASE_VARIABLE, secret("pass"))])
            .chain(of_bucket)
            .chain(of_former)
            .map(|(name, value)| (checked(name), value))
            .collect()
    }
}

/// The variable with the pass of the backups, as the program for archives calls it.
const PASSPHRASE_VARIABLE: &str = "PGBACKREST_REPO1_CIPHER_PASS";
