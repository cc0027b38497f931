//! Rules about server parameters.

use std::collections::BTreeMap;

use crate::component::{Check, Rule, View};
use crate::model::Setting;
use crate::product::postgres::check::{options, servers};
use crate::product::postgres::common::image::CITUS;
use crate::product::postgres::common::parameters::Applicability;
use crate::product::postgres::common::{HaMode, Server, parameters, settings};
use crate::report::{Origin, Report};

pub(super) const KNOWN_PARAMETERS: Rule = Rule {
    code: "L1410",
    ensures: "Ensure server parameters exist in the pinned PostgreSQL version, and have valid values.",
    explain: r"A server with a misspelt parameter, or with a value out of range, does not start. Under Patroni it starts without the parameter,
which is worse: nobody notices.

The names and ranges are those of the server's own list (`pg_settings`) for the major version of the image. Extension parameters,
such as `pg_stat_statements.max`, are not in the list and not checked. The same is true for components with an image of their own.",
    source: "PostgreSQL 15 to 18, pg_settings",
    check: Check::Described(check_known_parameters),
};

pub(super) const MANAGED_PARAMETERS: Rule = Rule {
    code: "L1411",
    ensures: "Ensure server parameters do not override settings that are derived from the description.",
    explain: r"Some parameters are derived from the rest of the description, such as the port, the number of connections, and everything that
replication needs. With another value, members would not find each other, or could not fail over. For most of them there is an option,
which changes everything that depends on the parameter.",
    source: "Patroni, dynamic configuration: parameters that Patroni controls",
    check: Check::Described(check_managed_parameters),
};

pub(super) const RISKY_VALUES: Rule = Rule {
    code: "L1412",
    ensures: "Ensure no PostgreSQL parameter risks data loss, fills a disk, or prevents failover.",
    explain: r#"Many parameters accept a value that is tolerable on a single server, but costs a cluster its data, its disks or its
failover. 0, -1 and `off` often mean "never" or "without a limit". The finding says what to write instead.

PostgreSQL writes each change to the write-ahead log (WAL) first, on the same volume as the data. It retains as much WAL as `wal_keep_size`
says, and lets it grow to `max_wal_size` between two checkpoints. When the disk is full, the server stops, and does not start again until
space is freed. A member is planned with the volume of `.disk(…)`, 20 GiB by default, and WAL should take only a part of that.

With `fsync` or `full_page_writes` off, the server is not crash-safe. When a host loses
power, its data may be silently corrupted. On a test site, accept the warning: `.accept("L1412", "a test site")`. A
development cluster does not get it."#,
    source: "PostgreSQL 15 to 18, server configuration; tried on servers",
    check: Check::Described(check_risky_values),
};

pub(super) const FATAL_VALUES: Rule = Rule {
    code: "L1414",
    ensures: "Ensure PostgreSQL members start with their server parameters, elect a primary, and serve clients.",
    explain: r"PostgreSQL validates each value in isolation. It does not know that its host reserves no huge pages, that a container has a small stack, or
that standbys have to answer Patroni. With such a value, members do not start, or failover does not work. Some of these parameters
are reloaded while the servers run, and reverting the value then does not help until each member has been restarted.

Set such a value only for the role or transaction that needs it: `ALTER ROLE … SET …`, or `SET LOCAL …`.",
    source: "PostgreSQL 15 to 18, server configuration; tried on servers",
    check: Check::Described(check_fatal_values),
};

/// Parameters that let the log grow.
const LOG_GROWTH_PARAMETERS: [&str; 4] = [
    "max_slot_wal_keep_size",
    "max_wal_size",
    "min_wal_size",
    "wal_keep_size",
];

/// The major version of a server whose image Lurus knows.
fn major_version(view: &View<'_>, server: &Server<'_>) -> Option<u64> {
    let (base, _) = server
        .image
        .filter(|_| server.contents.meta.image.is_none())?;
    let pin = view.site.inventory.image(base.image)?;
    base.major_of(&pin.image)
}

fn check_known_parameters(view: &View<'_>, report: &mut Report) {
    for server in servers(view) {
        let component = &server.contents.meta.name.value;
        let mut seen: BTreeMap<String, &Origin> = BTreeMap::new();
        for Setting { value, origin } in server.parameters {
            let name = value.name.as_str();
            if let Some(first) = seen.insert(name.to_ascii_lowercase(), origin) {
                report.push(
                    KNOWN_PARAMETERS
                        .error(format!("parameter `{name}` of `{component}` is set twice"))
                        .primary(first.clone(), "here")
                        .primary(origin.clone(), "and here")
                        .help("remove one of them"),
                );
            }
            // Extensions have parameters of their own.
            let Some(major) = major_version(view, &server).filter(|_| !name.contains('.')) else {
                continue;
            };
            let (title, label, help) = match parameters::find(name, major) {
                None => (
                    format!("PostgreSQL {major} has no parameter `{name}`"),
                    "not known".to_owned(),
                    match parameters::suggest_parameter(name, major) {
                        Some(meant) => format!("did you mean `{meant}`?"),
                        None => "remove it".to_owned(),
                    },
                ),
                Some(found) => match found.check(value.value.as_str()) {
                    Ok(()) => continue,
                    Err(why) => (
                        format!("parameter `{name}` of `{component}` cannot have this value"),
                        value.to_string(),
                        why,
                    ),
                },
            };
            let finding = KNOWN_PARAMETERS.error(title).primary(origin.clone(), label);
            report.push(finding.help(help));
        }
    }
}

/// Reports values that hurt: those with which the servers cannot work, or the others.
fn check_harmful_values(view: &View<'_>, report: &mut Report, rule: Rule, errors: bool) {
    for server in servers(view) {
        let component = &server.contents.meta.name.value;
        let mut all = server.parameters.iter();
        let has_certificate = all.any(|set| set.value.has_name("ssl_cert_file"));
        let is = |place| match place {
            Applicability::Everywhere => true,
            Applicability::Elected => server.scheme == HaMode::Elected,
            Applicability::Declared => server.scheme == HaMode::Declared,
            Applicability::Synchronous => server.synchronous,
            Applicability::Citus => {
                matches!(server.image, Some((_, image)) if image == CITUS.built_image)
            }
            Applicability::KnownImage => server.contents.meta.image.is_none(),
            Applicability::WithoutCertificate => !has_certificate,
            Applicability::Encrypted => view.site.encryption(component).is_served(),
            Applicability::Production => !view.site.development,
        };
        for Setting { value, origin } in server.parameters {
            let found = parameters::find_risk(value.name.as_str(), value.value.as_str(), is);
            let Some(risk) = found.filter(|risk| risk.is_error == errors) else {
                continue;
            };
            let title = risk.title.replace("{}", &format!("`{component}`"));
            let finding = match errors {
                true => rule.error(title),
                false => rule.warning(title),
            };
            let finding = finding.primary(origin.clone(), value.to_string());
            report.push(finding.help(risk.help));
        }
    }
}

fn check_fatal_values(view: &View<'_>, report: &mut Report) {
    check_harmful_values(view, report, FATAL_VALUES, true);
}

fn check_risky_values(view: &View<'_>, report: &mut Report) {
    check_harmful_values(view, report, RISKY_VALUES, false);
    options::check_patroni_options(view, report, RISKY_VALUES);
    for server in servers(view).iter().filter_map(|server| server.sizes) {
        let (meta, volume) = (server.meta, server.production_sizes(&view.site).disk);
        let component = &meta.name.value;
        let hosts = meta.hosts().iter();
        let hosts = hosts.filter_map(|host| view.site.host(*host));
        let smallest = hosts.min_by_key(|host| host.disk);
        for Setting { value, origin } in server.parameters {
            let name = &value.name;
            let grows = LOG_GROWTH_PARAMETERS
                .iter()
                .any(|name| value.has_name(name));
            let size = value.size().filter(|_| grows);
            let Some(size) = size.filter(|size| *size > volume) else {
                continue;
            };
            let what = format!("{} of WAL, in a volume of {volume}", value.value);
            // The others are limits, which the log may never reach.
            let is_filled = value.has_name("wal_keep_size");
            let finding = match smallest.filter(|host| is_filled && size > host.disk) {
                Some(host) => RISKY_VALUES
                    .error(format!(
                        "`{name}` of `{component}` is larger than the disk of {}",
                        host.name
                    ))
                    .primary(origin.clone(), what)
                    .secondary(host.disk_origin.clone(), format!("a disk of {}", host.disk)),
                None => RISKY_VALUES
                    .warning(format!(
                        "`{name}` of `{component}` is larger than the volume of a member"
                    ))
                    .primary(origin.clone(), what),
            };
            report.push(finding.help(
                "write a size that leaves room for the data, such as `1GB`, or a larger `.disk(…)`",
            ));
        }
    }
}

fn check_managed_parameters(view: &View<'_>, report: &mut Report) {
    for server in servers(view) {
        let component = &server.contents.meta.name.value;
        let jobs_in = settings::cron_database(&server.contents.databases);
        for Setting { value, origin } in server.parameters {
            let help = if let Some(by) = value.managed_by() {
                by
            } else if value.has_name(settings::CRON_DATABASE_PARAMETER)
                && jobs_in.is_some_and(|name| name.as_str() != value.value.as_str())
            {
                "remove it: it is derived from the database that has `pg_cron`"
            } else {
                continue;
            };
            report.push(
                MANAGED_PARAMETERS
                    .error(format!(
                        "parameter `{}` of `{component}` cannot be set to {}",
                        value.name, value.value
                    ))
                    .primary(origin.clone(), "derived from the description")
                    .help(help),
            );
        }
    }
}
