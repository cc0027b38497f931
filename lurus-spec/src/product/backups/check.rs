//! Rules about backups: what is backed up, where backups are kept, and whether there is space for them.

use std::collections::BTreeMap;

use crate::component::{
    Check, Component, Data, Declaration, Promise, Rule, View, backticked, label_origins,
};
use crate::literal::{Duration, Name, Size};
use crate::model::{Described as _, ImagePin, Setting};
use crate::product::backups::common::whole_days;
use crate::product::backups::{Backups, IMAGE};
use crate::product::postgres::{
    CITUS, POSTGRES, backrest_release, mentions_backrest, needs_newer_base, tag_with_backrest,
    with_programs,
};
use crate::report::{Diagnostic, Origin, Report};
use crate::versions::is_valkey;

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[
    HAS_STORES,
    ONE_HOST,
    PASSPHRASE_LOCATION,
    CAPACITY,
    ARCHIVE_INTERVAL,
    BACKUP_PROGRAM,
    RETENTION,
    SCHEDULE,
    super::claims::DATA_FITS,
    super::offsite::check::BREAK_IN,
    super::offsite::check::OPTIONS,
    super::offsite::check::UNIQUE_BUCKET,
];

const HAS_STORES: Rule = Rule {
    code: "L1301",
    ensures: "Ensure something is backed up, and that it is in the cluster, has data that can be backed up, and is backed up only once.",
    explain: r#"`Backups::new("backups").of(&pg)` backs up `pg`. If `pg` was never added to the cluster, or if it has no data of
its own, there is nothing to back up, and the line only seems to protect something. Without any `.of(…)`, nothing is backed up at all.
Each component declares how its data is backed up, or why losing it costs nothing. A managed service is backed up by its
provider.

PostgreSQL archives its WAL to one place only, so two components cannot both back it up.

Leave out the line, or add the component to the cluster. In a component of your own, implement `Component::data`."#,
    source: "the meaning of `of`; PostgreSQL 16, continuous archiving: `archive_command` is one command",
    check: Check::Described(check_stores),
};

const ONE_HOST: Rule = Rule {
    code: "L1302",
    ensures: "Ensure the backup repository is on one host.",
    explain: r"Backups depend on each other: an incremental backup of PostgreSQL contains only what has changed since the one before it.
The repository is therefore one folder, on one host, and a second host in the list would do nothing.

If losing this host must not lose the backups, copy them to a bucket outside the cluster with `.offsite(…)`, or
choose a host that carries no member of the components that are backed up.",
    source: "pgBackRest, configuration: a repository is one path or one bucket",
    check: Check::Described(check_one_host),
};

const PASSPHRASE_LOCATION: Rule = Rule {
    code: "L1303",
    ensures: "Ensure the description says where the backup passphrase is stored outside the cluster.",
    explain: r#"Backups are encrypted, so that the disk or the bucket alone does not give the data away. The passphrase is a secret of the
cluster. If the whole site is lost, the backups may survive while the passphrase does not, and then nothing can read them.

Store the value of the secret `<backups>-pass` somewhere else, such as in the team's password manager or on paper in a
safe, and write down where: `.passphrase_stored("the safe of the operations team")`. The runbook prints this in its
procedure for restoring a lost site. Keep your applications' keys in the same place, because no backup has them."#,
    source: "pgBackRest, repo-cipher-pass: without it a repository cannot be read",
    check: Check::Described(check_passphrase_location),
};

const CAPACITY: Rule = Rule {
    code: "L1304",
    ensures: "Ensure the retained backups and a restore test fit on the backup disk.",
    explain: r#"Old backups are deleted only after the next one is complete. So there must be space for one full backup more than are
retained, for everything that is written during the retention period, and for the data that a restore test restores and
deletes. When the disk is full, no more backups are made, and WAL piles up on the PostgreSQL members.

Recovery to the oldest point in time needs the full backup before it, and all WAL since then. With `.keep("14d")` and
`.full("7d")`, that is up to 21 days of WAL. If only this older WAL does not fit, the finding is a warning.

The rule computes with `.data(…)`, which is how much all stores hold together, and `.changes(…)`, which is how much is written
in a day. Compression usually saves more than half of it; that is the reserve. If the backups are in a bucket, the disk holds
only the backup in progress and the restore test.

Write a larger `.disk(…)`, a shorter `.keep(…)`, or the real sizes if the data is smaller."#,
    source: "pgBackRest, retention: expiry follows a successful backup; the volumes of a restore test",
    check: Check::Described(check_capacity),
};

const ARCHIVE_INTERVAL: Rule = Rule {
    code: "L1305",
    ensures: "Ensure the WAL archiving interval is a whole number of seconds, and at least 10 seconds.",
    explain: r"PostgreSQL writes WAL in segments of 16 MB and archives each one when it is full. `.archives(…)` is the longest time before it
archives a segment that is not full yet. Such a segment takes the same time and nearly the same space as a full one while it is
written. With a few seconds, a server is busy archiving empty segments, and the archive gets tens of thousands of them
a day.

Write at least 10 seconds; a minute is usual. Data that must survive the loss of a member without any gap needs a
synchronous replica, not a shorter interval.",
    source: "PostgreSQL 16, archive_timeout: very short values bloat the archive",
    check: Check::Described(check_archive_interval),
};

const BACKUP_PROGRAM: Rule = Rule {
    code: "L1306",
    ensures: "Ensure images that make backups, or are backed up, have the backup programs, in compatible releases.",
    explain: r"No registry offers the PostgreSQL member image or the backup image, so a Dockerfile is generated for each. Both install pgBackRest
only if the tag of the members' image says so, as `4.1.6-pg16-backrest2.60.1` does: a host that already has an image with this tag does
not build it again, and would run the image without the program. PostgreSQL would then archive nothing, and its disk would fill.

Both sides of an archive must have the same release, because pgBackRest refuses any other. Releases before 2.59.1 lose WAL
after some Patroni failovers.

The backup image is built on the one that the inventory calls `postgres`, also where no PostgreSQL runs. It gets the programs
that back up Redis and NATS from their Debian images, in the release at the beginning of the tag that they run: 7.2.17 for
`redis:7.2.17-alpine`. With `redis:alpine` it would have no `redis-cli`, and no backup would ever be made.
From Redis 8.4 on, and for current releases of Valkey, those programs need a `postgres` image of Debian trixie.
The image has the programs of either Redis or Valkey, which do not read all of each other's files.

Write the line that the finding names into `spec/images.toml`, and build the image before you start members with it. This rule does
not check components that name their own image with `.image(…)`.",
    source: "pgBackRest release notes of 2.59 and 2.59.1; seen: 2.60.0 and 2.45 refuse each other",
    check: Check::Described(check_backup_program),
};

const RETENTION: Rule = Rule {
    code: "L1307",
    ensures: "Warn of backups that are kept for less than a day, or for less than the interval between two backups.",
    explain: r#"`.keep(…)` is the retention period, and `.schedule(…)` says when backups are made. If a backup is made once a year
and kept for two weeks, there is only one backup for nearly all of the year, and it lacks everything that was written since.
PostgreSQL has its WAL archive too, but a restore then has to replay the whole year.

PostgreSQL keeps its backups for whole days, so less than a day means a day there.

Back up more often, such as `.schedule("every 6h")`, or write a longer `.keep(…)`, of at least `1d`."#,
    source: "pgBackRest, repo-retention-full: a number of days, from 1 on; the newest backup is never deleted",
    check: Check::Described(check_retention),
};

const SCHEDULE: Rule = Rule {
    code: "L1308",
    ensures: "Warn of backups that are due again before the last one may have finished.",
    explain: r#"A run that is still in progress when the next one is due is aborted. If the data takes longer than the interval between two runs, no run
ever finishes, and there are no backups at all. The compiler assumes one minute to start and 50 MiB a second for all data.

Leave more time between two runs, such as `.schedule("every 6h")`, or correct `.data(…)` if there is less data."#,
    source: "the time limit of scheduled tasks; the sequential speed of a network disk",
    check: Check::Described(check_schedule),
};

fn check_schedule(view: &View<'_>, report: &mut Report) {
    for (backups, _) in view.all::<Backups>() {
        let name = &backups.meta.name.value;
        let data = backups.data_or_default().value;
        let needed = Promise::time_for(data);
        for (option, set) in [
            ("schedule", backups.schedule_or_default()),
            ("restore_tests", backups.restore_tests_or_default()),
        ] {
            let pause = set.value.shortest_pause();
            if needed <= pause {
                continue;
            }
            report.push(
                SCHEDULE.warning(format!(
                    "runs of `{name}` may be aborted before they finish"
                ))
                .primary(set.origin, format!("a run is due again after {pause}"))
                .note(format!("{data} may take {needed}"))
                .help(format!(
                    "leave at least {needed} between two runs, such as `.{option}(\"every 6h\")`"
                )),
            );
        }
    }
}

/// The oldest release of pgBackRest that keeps up with the failovers of Patroni.
const MIN_PGBACKREST: [u64; 3] = [2, 59, 1];
/// A release that a finding proposes.
const SUGGESTED_RELEASE: &str = "2.60.1";

fn check_stores(view: &View<'_>, report: &mut Report) {
    // A target may leave components out, for a reason of its own.
    if view.site.platform.is_some() {
        return;
    }
    let declared = view.by_name();
    let mut kept: BTreeMap<&Name, Vec<(&Origin, String)>> = BTreeMap::new();
    for (backups, _) in view.all::<Backups>() {
        let Setting {
            value: keeper,
            origin: described_at,
        } = &backups.meta.name;
        if backups.of.is_empty() {
            report.push(
                HAS_STORES
                    .error(format!("`{keeper}` backs up nothing"))
                    .primary(described_at.clone(), "no component is named")
                    .help("add each component to back up, such as `.of(&pg)`"),
            );
        }
        for Setting { value, origin } in &backups.of {
            let places = kept.entry(value).or_default();
            places.push((origin, format!("`{keeper}` backs it up")));
            if !declared.contains_key(value) {
                let title = format!("`{keeper}` backs up `{value}`, which is not in the cluster");
                let finding = HAS_STORES.error(title);
                report.push(finding.primary(origin.clone(), "there is nothing to back up").help(
                    format!("add `{value}` to this cluster with `cluster.add(…)`, or leave it out here"),
                ));
                continue;
            }
            let (title, why, help) = match view.site.data_of(value) {
                Some(Data::Copied(_) | Data::Files(_)) => continue,
                Some(Data::WithoutBackup(what)) => (
                    format!("`{keeper}` cannot back up `{value}`"),
                    what.to_string(),
                    format!("leave it out here, and write `.may_be_lost(\"the reason\")` on `{value}`"),
                ),
                Some(Data::Expendable(why)) => (
                    format!("`{keeper}` cannot back up `{value}`, which has nothing of value"),
                    why.to_string(),
                    "leave it out here".to_owned(),
                ),
                None => (
                    format!("`{keeper}` cannot back up `{value}`"),
                    "it has no data here, or does not say how its data is backed up".to_owned(),
                    "leave it out here; or, if it is your own component, implement `Component::data`"
                        .to_owned(),
                ),
            };
            let finding = HAS_STORES.error(title).primary(origin.clone(), why);
            report.push(finding.help(help));
        }
    }
    for (store, places) in kept.into_iter().filter(|(_, places)| places.len() > 1) {
        let finding = HAS_STORES.error(format!("`{store}` is backed up {} times", places.len()));
        report.push(label_origins(finding, places).help("keep one of these lines"));
    }
}

fn check_one_host(view: &View<'_>, report: &mut Report) {
    for (backups, _) in view.all::<Backups>() {
        let meta = &backups.meta;
        let count = meta.hosts().len();
        if count > 1 {
            let name = &meta.name.value;
            report.push(
                ONE_HOST
                    .error(format!(
                        "`{name}` is on {count} hosts, but the repository uses one"
                    ))
                    .primary(
                        meta.blame(meta.on.as_ref()),
                        "only the first one would be used",
                    )
                    .help("name one host; to keep backups outside the cluster, add `.s3(…)`"),
            );
        }
    }
}

fn check_passphrase_location(view: &View<'_>, report: &mut Report) {
    for (backups, _) in view.all::<Backups>() {
        if backups.passphrase_stored.is_some() {
            continue;
        }
        let name = &backups.meta.name;
        let secret = backups.meta.secret("pass");
        report.push(
            PASSPHRASE_LOCATION.error(format!(
                "the passphrase of `{}` exists only in the cluster",
                name.value
            ))
            .primary(name.origin.clone(), "nothing can read the backups without it")
            .help(format!(
                "store the secret `{secret}` outside the cluster, and write down where: `.passphrase_stored(\"the safe of the operations team\")`"
            )),
        );
    }
}

fn check_capacity(view: &View<'_>, report: &mut Report) {
    for (backups, _) in view.all::<Backups>() {
        let name = &backups.meta.name.value;
        let (disk, origin) = backups.disk_or_default().into_parts();
        let data = backups.data_or_default().value;
        let changes = backups.changes_or_default().value;
        let retention = whole_days(backups.keep_or_default().value);
        let (backups_kept, logged) = backups.max_retention(&view.site);
        let with_log_of = |days| {
            let copies = data.saturating_mul(backups_kept + 2);
            copies.saturating_add(changes.saturating_mul(days))
        };
        let (least, needed, why) = match &backups.s3 {
            Some(_) => (
                data.saturating_mul(2),
                data.saturating_mul(2),
                format!("{data} for the backup in progress, and {data} for a restore test"),
            ),
            None => (
                with_log_of(retention),
                with_log_of(logged),
                format!(
                    "{backups_kept} full backups are kept while the next one is made, each of {data}; {changes} are written on each of {logged} days since the oldest one; and a restore test takes {data}"
                ),
            ),
        };
        if needed <= disk {
            continue;
        }
        let wanted = Size::gib(needed.bytes().div_ceil(Size::gib(1).bytes()));
        let title = format!("`{name}` has no space for the backups that it retains");
        // Compression often saves as much as the older part of the log takes.
        let finding = match least <= disk {
            true => CAPACITY.warning(title),
            false => CAPACITY.error(title),
        };
        report.push(
            finding
                .primary(origin, format!("{disk}, but {wanted} are needed"))
                .note(why)
                .help(format!(
                    "write `.disk(\"{wanted}\")`, or a shorter time in `.keep(…)`"
                )),
        );
    }
}

fn check_archive_interval(view: &View<'_>, report: &mut Report) {
    const MIN_ARCHIVE_INTERVAL: Duration = Duration::secs(10);
    for (backups, _) in view.all::<Backups>() {
        let name = &backups.meta.name.value;
        let (longest, origin) = backups.archives_or_default().into_parts();
        let why = if longest < MIN_ARCHIVE_INTERVAL {
            format!("must be at least {MIN_ARCHIVE_INTERVAL}")
        } else if !longest.as_millis().is_multiple_of(1000) {
            "PostgreSQL accepts whole seconds only".to_owned()
        } else {
            continue;
        };
        let suggested =
            Duration::secs(longest.as_millis().div_ceil(1000)).max(MIN_ARCHIVE_INTERVAL);
        report.push(
            ARCHIVE_INTERVAL
                .error(format!(
                    "PostgreSQL cannot archive WAL to `{name}` every {longest}"
                ))
                .primary(origin, why)
                .help(format!("write `.archives(\"{suggested}\")`")),
        );
    }
}

fn check_retention(view: &View<'_>, report: &mut Report) {
    const DAY: Duration = Duration::secs(24 * 60 * 60);
    for (backups, _) in view.all::<Backups>() {
        let name = &backups.meta.name.value;
        let (keep, kept_at) = backups.keep_or_default().into_parts();
        let (copies, copied_at) = backups.schedule_or_default().into_parts();
        if keep < DAY {
            report.push(
                RETENTION
                    .warning(format!("`{name}` keeps backups for less than a day"))
                    .primary(
                        kept_at.clone(),
                        format!("{keep}, which PostgreSQL rounds up to 1d"),
                    )
                    .help("write at least `1d`"),
            );
        }
        let (keep, pause) = (keep.max(DAY), copies.longest_pause());
        if pause > keep {
            report.push(
                RETENTION.warning(format!(
                    "`{name}` keeps backups for less than the interval between them"
                ))
                .primary(copied_at, format!("up to {pause} from one backup to the next"))
                .secondary(kept_at, format!("backups are kept for {keep}"))
                .help(format!(
                    "back up more often, such as `.schedule(\"every 6h\")`, or write `.keep(\"{pause}\")`"
                )),
            );
        }
    }
}

/// An image that has to contain pgBackRest, and the components that need it.
type RequiredImage<'v> = (&'v ImagePin, Vec<(&'v Name, &'v Origin)>);

fn check_backup_program(view: &View<'_>, report: &mut Report) {
    let all = view.all::<Backups>();
    for (backups, _) in all.filter(|(backups, _)| backups.meta.image.is_none()) {
        report.extend(missing_base_finding(view, backups));
        let stores = backups.of.iter();
        report.extend(stores.filter_map(|store| unversioned_image_finding(view, backups, store)));
        report.extend(old_base_findings(view, backups));
    }
    report.extend(mixed_redis_and_valkey(view));
    let mut images: BTreeMap<&str, RequiredImage<'_>> = BTreeMap::new();
    let components = view.declared.iter().map(|(component, _)| *component);
    let stores = Vec::from_iter(components.flat_map(|keeper| keeper.backs_up()));
    let backed_up = view.declared.iter().filter(|(component, _)| {
        let name = &component.meta().name.value;
        component.kind() == Backups::KIND || stores.contains(&name)
    });
    for (component, declaration) in backed_up {
        for image in built_images(*component, declaration) {
            // `L0404` reports images that are not pinned.
            let Some(pin) = view.site.inventory.image(image) else {
                continue;
            };
            let name = &component.meta().name;
            let (_, needed_by) = images.entry(image).or_insert_with(|| (pin, Vec::new()));
            needed_by.push((&name.value, &name.origin));
        }
    }
    let releases = images.values().map(|(pin, _)| backrest_release(&pin.image));
    let newest = releases
        .flatten()
        .max()
        .filter(|newest| *newest >= MIN_PGBACKREST);
    let good = newest.map_or_else(|| SUGGESTED_RELEASE.to_owned(), format_release);
    for (image, needed) in images {
        report.extend(missing_program(image, needed, newest, &good));
    }
}

fn mixed_redis_and_valkey(view: &View<'_>) -> Option<Diagnostic> {
    let pins = view.declared.iter().filter_map(|(store, declaration)| {
        declaration.image.filter(|image| *image == "redis")?;
        view.site.backed_up_by(&store.meta().name.value)?;
        with_programs(*store, &view.site)
    });
    let (valkey, redis): (Vec<_>, Vec<_>) = pins.partition(|pin| is_valkey(&pin.image));
    let (valkey, redis) = valkey.first().zip(redis.first())?;
    Some(
        BACKUP_PROGRAM
            .warning("the backup image cannot have the tools of both Redis and Valkey")
            .primary(valkey.origin.clone(), "a store with backups runs Valkey")
            .primary(redis.origin.clone(), "another one runs Redis")
            .note("it gets the higher version, so backups or restores of the other store may fail")
            .help("run one program in all stores with backups"),
    )
}

/// The findings about stores whose programs do not run on the base of the backup image.
fn old_base_findings(view: &View<'_>, backups: &Backups) -> Vec<Diagnostic> {
    let name = &backups.meta.name.value;
    let found = view.declared.iter().filter_map(|(store, _)| {
        let store_name = &store.meta().name.value;
        backups.of.iter().find(|store_setting| store_setting.value == *store_name)?;
        let (pin, base, debian) = needs_newer_base(*store, &view.site)?;
        let release = base.written.tag().split('-').next()?;
        let wanted = format!("{}:{release}-{debian}", base.written.repository());
        Some(
            BACKUP_PROGRAM
                .error(format!("`{name}` cannot run the backup tools of `{store_name}`"))
                .primary(pin.origin.clone(), format!("its tools need Debian {debian}"))
                .secondary(base.origin.clone(), "the backup image is built on this image")
                .note("another Debian release sorts text differently: if PostgreSQL has data, \
                     first follow \"Change the operating system release of the image\" in its runbook")
                .help(format!(
                    "write `{} = \"{wanted}\"`, or keep `{store_name}` on a release that has an image for the older Debian (Redis: up to 8.2)",
                    base.name
                )),
        )
    });
    found.collect()
}

/// The finding about backups whose image cannot be built. Where PostgreSQL runs, its own rules report that.
fn missing_base_finding(view: &View<'_>, backups: &Backups) -> Option<Diagnostic> {
    let Setting {
        value: name,
        origin,
    } = &backups.meta.name;
    let mut declared = view.declared.iter();
    let reported = declared.any(|(component, declaration)| {
        let image = declaration.image;
        component.kind() != Backups::KIND && (image == Some(IMAGE) || image == Some(POSTGRES.image))
    });
    if reported {
        return None;
    }
    let finding = match view.site.inventory.image(POSTGRES.image) {
        None => BACKUP_PROGRAM
            .error(format!(
                "the base image of `{name}` is not in the inventory"
            ))
            .primary(
                origin.clone(),
                format!("its image is built on the {} image", POSTGRES.server),
            ),
        Some(pin) if (POSTGRES.major)(&pin.image.version()).is_none() => BACKUP_PROGRAM
            .error(format!(
                "`{name}` needs {}, not {}",
                POSTGRES.supported_versions, pin.image
            ))
            .primary(pin.origin.clone(), "this version is not supported")
            .secondary(origin.clone(), "its image is built on this version"),
        Some(_) => return None,
    };
    Some(finding.help(format!(
        "write `{} = \"{}\"` into `[images]` in spec/images.toml",
        POSTGRES.image, POSTGRES.example
    )))
}

/// The finding about a store whose image does not say in which release its backups need its programs.
fn unversioned_image_finding(
    view: &View<'_>,
    backups: &Backups,
    store: &Setting<Name>,
) -> Option<Diagnostic> {
    let mut declared = view.declared.iter();
    let (component, _) = declared.find(|(other, _)| other.meta().name.value == store.value)?;
    let pin = with_programs(*component, &view.site)?;
    if !pin.image.version().is_empty() {
        return None;
    }
    let keeper = &backups.meta.name.value;
    Some(
        BACKUP_PROGRAM
            .error(format!(
                "`{keeper}` has no programs to back up `{}`",
                store.value
            ))
            .primary(pin.origin.clone(), "the tag does not begin with a version")
            .secondary(store.origin.clone(), "its backups need programs of the same release")
            .help(format!(
                "write the release that runs at the beginning of the tag, as in `{} = \"{}:7.2.17-alpine\"`",
                pin.name,
                pin.written.repository()
            )),
    )
}

/// The images of a component for which the compiler writes a recipe.
fn built_images(component: &dyn Component, declaration: &Declaration) -> Vec<&'static str> {
    if component.meta().image.is_some() {
        return Vec::new();
    }
    let of_groups = declaration.groups.iter().filter_map(|group| group.image);
    let mut images: Vec<&str> = declaration.image.into_iter().chain(of_groups).collect();
    images.retain(|image| [IMAGE, POSTGRES.built_image, CITUS.built_image].contains(image));
    images.sort_unstable();
    images.dedup();
    images
}

/// The finding about an image without the program, or with a release that does not suit.
fn missing_program(
    image: &str,
    (pin, needed_by): RequiredImage<'_>,
    newest: Option<[u64; 3]>,
    good: &str,
) -> Option<Diagnostic> {
    let (title, why) = match backrest_release(&pin.image) {
        None => (
            format!("image {} has no pgBackRest", pin.written),
            match mentions_backrest(&pin.image) {
                true => {
                    format!(
                        "its tag has an incomplete version: write three numbers, as in `{SUGGESTED_RELEASE}`"
                    )
                }
                false => "its tag names no pgBackRest version".to_owned(),
            },
        ),
        Some(release) if release < MIN_PGBACKREST => (
            format!("image {} has an old pgBackRest", pin.written),
            format!(
                "{} is older than {}",
                format_release(release),
                format_release(MIN_PGBACKREST)
            ),
        ),
        Some(release) if Some(release) != newest => (
            format!("image {} has a different pgBackRest version", pin.written),
            format!("{} cannot talk to {good}", format_release(release)),
        ),
        Some(_) => return None,
    };
    let (_, first) = needed_by.first()?;
    let names = backticked(needed_by.iter().map(|(name, _)| name));
    let (repository, tag) = (
        pin.written.repository(),
        tag_with_backrest(&pin.written, good),
    );
    Some(
        BACKUP_PROGRAM
            .error(title)
            .primary(pin.origin.clone(), why)
            .secondary((*first).clone(), format!("the backups of {names} need it"))
            .help(format!(
                "write `{image} = \"{repository}:{tag}\"`, and build the image before you start members with it"
            )),
    )
}

fn format_release(release: [u64; 3]) -> String {
    release.map(|part| part.to_string()).join(".")
}
