//! Rules for every component whose members Patroni manages.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::component::{Check, Group, Rule, View, backticked};
use crate::literal::{Duration, Name};
use crate::model::{HostRef, Setting, Settings as _};
use crate::product::etcd::Etcd;
use crate::product::postgres::citus::Citus;
use crate::product::postgres::common::image::{Base, CITUS, POSTGRES};
use crate::product::postgres::common::python::release;
use crate::product::postgres::patroni::Patroni;
use crate::product::postgres::streaming::Streaming;
use crate::report::{Diagnostic, Report};

/// The oldest release of Patroni that the configuration supports, and the newest major version.
const MIN_PATRONI: [u64; 2] = [3, 2];
const MAX_PATRONI_MAJOR: u64 = 4;

pub(super) const MEMBERS: Rule = Rule {
    code: "L0205",
    ensures: "Ensure PostgreSQL members run on different hosts, with enough of them to replace a lost primary.",
    explain: r"When the primary is lost, a member on another host replaces it. A single member cannot be replaced, and
two members on one host are lost together. A cluster `.without_failover()` may have one member.

With `.synchronous_strict(true)`, the default from three members on, writes stop while no second member confirms them.
With two members, losing either one would stop all writes, so the database would be less available than with a single
member. Use three members, or leave `synchronous_strict` out.",
    source: "Patroni 3.2, replication modes",
    check: Check::Described(check_members),
};

pub(super) const ONE_DCS: Rule = Rule {
    code: "L0408",
    ensures: "Ensure Patroni has exactly one DCS (etcd) for leader election.",
    explain: r"PostgreSQL members do not vote among themselves. The primary is the member that holds the leader key in a
distributed configuration store (DCS), which needs a quorum. Without a DCS, Patroni does not start. Describe an etcd cluster,
and pass its reference to Patroni:

    let etcd = cluster.add(Etcd::new(…));
    cluster.add(Patroni::new(…).etcd(&etcd));

If you have an etcd cluster already, name its members with `.etcd_at(…)`. Two etcd clusters would elect one primary each, so
use one of them.

Patroni reaches an external etcd with TLS, and verifies it with `.etcd_ca(…)`. It presents a certificate from the cluster's CA, so add
that CA to etcd's `--trusted-ca-file`. For plaintext, write `http://` before every address.",
    source: "Patroni 3.2, patroni/dcs: a configuration without a store is refused",
    check: Check::Described(check_dcs),
};

pub(super) const TIMING: Rule = Rule {
    code: "L0601",
    ensures: "Ensure the leader lock lasts longer than its renewal can take.",
    explain: r"The primary holds the leader lock, which expires after `ttl`. Every `loop_wait` it checks the cluster and renews the
lock. When etcd does not respond, it retries for `retry_timeout`, up to twice per loop. If `loop_wait + 2 × retry_timeout`
is more than `ttl`, one slow response is enough for a healthy primary to lose its lock and stop accepting writes.

Patroni accepts whole seconds only, and at least 20 for `ttl`, 1 for `loop_wait` and 3 for `retry_timeout`. It silently
corrects other values. For a faster failover, claim a time with `survives_within(…)`, from which all three follow. If you set them
yourself, shorten `loop_wait` first: `retry_timeout` is how long a network stall may last.",
    source: "Patroni 3.2, dynamic configuration; patroni/config.py and patroni/validator.py of v3.2.0",
    check: Check::Described(check_timing),
};

pub(super) const DCS_TIMING: Rule = Rule {
    code: "L0603",
    ensures: "Ensure Patroni retries for longer than etcd takes to elect a leader.",
    explain: r"When etcd loses its leader, it accepts no writes until it elects another one, after about
`election_timeout`. If Patroni stops retrying sooner (`retry_timeout`), the primary stops accepting writes, although
etcd would have recovered automatically.

Raise `retry_timeout` (and `ttl` with it), or lower `election_timeout` of etcd.",
    source: "Patroni 3.2, dynamic configuration: retry_timeout; etcd, Tuning",
    check: Check::Described(check_dcs_timing),
};

pub(super) const VERSIONS: Rule = Rule {
    code: "L0801",
    ensures: "Ensure the Patroni image is built from versions that its configuration supports.",
    explain: r"No registry offers a Patroni image, so a Dockerfile is generated for it. It builds on the image
that the inventory calls `postgres`. The major version of that image decides where programs are and which settings exist.
PostgreSQL 15 to 18 are supported. Older versions lack `wal_compression: lz4`, and a server refuses the data directory of
another major version. The Citus Dockerfile builds on the image called `citus-base`, which must be Citus 12.1,
or 14.0 to 14.2.

The base must be a Debian variant, such as `16.16-bookworm`, because the Dockerfile installs Debian packages.

The tag of the image that the inventory calls `patroni` (or `citus`) must begin with a Patroni release, as `4.1.6-pg16`
does. The Dockerfile installs that release. The configuration supports Patroni 3.2 and later, up to 4.x. After you change the
tag, build the image and push it before you start members with it.

This rule does not check components that name their own image with `.image(…)`.",
    source: "PostgreSQL 15 release notes; Patroni release notes of 3.0 and 4.0",
    check: Check::Described(check_versions),
};

/// A component whose members Patroni manages.
pub(super) struct PatroniCluster<'v> {
    /// Its settings, as for a component with a single group.
    pub(super) patroni: Cow<'v, Patroni>,
    base: &'static Base,
    /// The groups that each elect a primary.
    groups: &'v [Group],
}

pub(super) fn patroni_clusters<'v>(view: &'v View<'_>) -> impl Iterator<Item = PatroniCluster<'v>> {
    let single_group = view
        .all::<Patroni>()
        .map(|(patroni, declaration)| PatroniCluster {
            patroni: Cow::Borrowed(patroni),
            base: &POSTGRES,
            groups: &declaration.groups[..1],
        });
    let shared = view
        .all::<Citus>()
        .map(|(citus, declaration)| PatroniCluster {
            patroni: Cow::Owned(citus.patroni()),
            base: &CITUS,
            groups: citus.server_groups(declaration),
        });
    single_group.chain(shared)
}

fn check_members(view: &View<'_>, report: &mut Report) {
    for elected in patroni_clusters(view) {
        for group in elected.groups {
            check_group_members(view, &elected.patroni, group, report);
        }
    }
}

fn check_group_members(view: &View<'_>, patroni: &Patroni, group: &Group, report: &mut Report) {
    let (name, placed) = (&group.name, &group.members);
    let Some(first) = placed.first() else {
        // Another rule reports components without hosts.
        return;
    };
    let mut hosts: BTreeMap<HostRef, Vec<String>> = BTreeMap::new();
    for member in placed {
        hosts
            .entry(member.host)
            .or_default()
            .push(member.name.to_string());
    }
    for (host, together) in hosts.iter().filter(|(_, together)| together.len() > 1) {
        report.push(
            MEMBERS
                .error(format!(
                    "members {} of `{name}` run on the same host, {host}",
                    backticked(together)
                ))
                .primary(
                    first.origin.clone(),
                    "losing one host loses several members",
                )
                .help("place every member on a different host"),
        );
    }
    if placed.len() == 1 && !view.cluster.allows_one_member() {
        report.push(
            MEMBERS
                .error(format!(
                    "`{name}` has only one member, so nothing can replace it"
                ))
                .primary(first.origin.clone(), "placed on one host")
                .help("place it on 2 or more hosts, or write `.without_failover()` on the cluster"),
        );
    }
    if let Some(strict) = patroni.synchronous_strict.as_ref().filter(|set| set.value)
        && placed.len() < 3
    {
        report.push(
            MEMBERS
                .error(format!(
                    "writes to `{name}` stop when any member is lost (members: {})",
                    placed.len()
                ))
                .primary(strict.origin.clone(), "writes stop without a second member")
                .secondary(first.origin.clone(), "its members are placed here")
                .help("place it on 3 hosts, or remove `.synchronous_strict(true)`"),
        );
    }
}

/// Patroni has one protocol for all members of etcd, and verifies none without a CA.
fn check_external_tls(patroni: &Patroni, view: &View<'_>) -> Option<Diagnostic> {
    let name = &patroni.meta.name.value;
    if view.has_refused(name, "etcd_at") || view.has_refused(name, "etcd_ca") {
        return None;
    }
    let [tls, plain] = [true, false].map(|is_encrypted| {
        let mut members = patroni.etcd_outside.iter();
        members.find(|set| set.value.is_encrypted() == is_encrypted)
    });
    match (tls, plain, &patroni.etcd_ca) {
        (Some(tls), Some(plain), _) => Some(
            ONE_DCS
                .error(format!("`{name}` cannot reach its etcd both with and without TLS"))
                .primary(tls.origin.clone(), "TLS")
                .primary(plain.origin.clone(), "plaintext")
                .help("write `http://` before every address, or before none"),
        ),
        (Some(tls), None, None) => Some(
            ONE_DCS
                .error(format!("`{name}` has no CA to verify its external etcd"))
                .primary(tls.origin.clone(), "Patroni connects with TLS and a client certificate")
                .help(format!(
                    "add `.etcd_ca(include_str!(\"etcd-ca.pem\"))`, and let that etcd trust the cluster's CA; or, for plaintext without a login, write `.etcd_at(\"http://{}\")`",
                    tls.value
                )),
        ),
        (None, _, Some(ca)) => Some(
            ONE_DCS
                .error(format!("`{name}` reaches no external etcd with TLS"))
                .primary(ca.origin.clone(), "this would verify nothing")
                .help("remove `.etcd_ca(…)`, or write `.etcd_at(…)` without `http://`"),
        ),
        (Some(_), None, Some(_)) | (None, _, None) => None,
    }
}

fn check_dcs(view: &View<'_>, report: &mut Report) {
    for PatroniCluster { patroni, .. } in patroni_clusters(view) {
        let name = &patroni.meta.name;
        if let (Some(internal_etcd), Some(external_etcd)) =
            (&patroni.etcd, patroni.etcd_outside.first())
        {
            report.push(
                ONE_DCS
                    .error(format!(
                        "`{}` has two etcd clusters to elect its primary",
                        name.value
                    ))
                    .primary(internal_etcd.origin.clone(), "an etcd of this cluster")
                    .primary(external_etcd.origin.clone(), "an etcd outside of it")
                    .help("remove `.etcd(…)` or `.etcd_at(…)`"),
            );
        }
        report.extend(check_external_tls(&patroni, view));
        let is_given = patroni.etcd.is_some() || !patroni.etcd_outside.is_empty();
        if !is_given && !view.has_refused(&name.value, "etcd_at") {
            report.push(
                ONE_DCS.error(format!("`{}` has no etcd cluster to elect its primary", name.value))
                .primary(name.origin.clone(), "needs an etcd cluster")
                .help(
                    "add `.etcd(&etcd)`, where `etcd` is the result of `cluster.add(Etcd::new(…))`; or name the members of an etcd that exists already, with `.etcd_at(…)`",
                ),
            );
        }
    }
}

fn check_timing(view: &View<'_>, report: &mut Report) {
    for PatroniCluster { patroni, .. } in patroni_clusters(view) {
        let name = &patroni.meta.name.value;
        let [ttl, wait, retry] = patroni.timer_values(&view.site).map(|set| set.value);
        let options: [(&str, Option<&Setting<Duration>>, Duration, u64); 3] = [
            ("ttl", patroni.ttl.as_ref(), ttl, 20),
            ("loop_wait", patroni.loop_wait.as_ref(), wait, 1),
            ("retry_timeout", patroni.retry_timeout.as_ref(), retry, 3),
        ];
        let mut fits = true;
        for (option, set, time, least) in options {
            let why = if !time.as_millis().is_multiple_of(1000) {
                "Patroni accepts whole seconds only".to_owned()
            } else if time < Duration::secs(least) {
                format!("must be at least {least}s")
            } else {
                continue;
            };
            fits = false;
            let suggested = time.as_millis().div_ceil(1000).max(least);
            report.push(
                TIMING
                    .error(format!("{option} of `{name}` cannot be {time}"))
                    .primary(patroni.meta.blame(set), why)
                    .help(format!("write `.{option}(\"{suggested}s\")`")),
            );
        }
        let [ttl, wait, retry] = [ttl, wait, retry].map(Duration::as_secs);
        let needed = wait.saturating_add(retry.saturating_mul(2));
        if fits && needed > ttl {
            let finding = TIMING.error(format!(
                "the primary of `{name}` may lose the leader lock before it can renew it"
            ));
            let explicit = options
                .iter()
                .filter_map(|(option, set, time, _)| Some((option, (*set)?, time)));
            let finding = explicit.fold(finding, |finding, (option, set, time)| {
                finding.primary(set.origin.clone(), format!("{option} is {time}"))
            });
            let finding = finding.note(format!(
                "loop_wait {wait}s + 2 × retry_timeout {retry}s = {needed}s, but ttl is {ttl}s"
            ));
            let mut help = format!("write `.ttl(\"{needed}s\")`");
            // A short `retry_timeout` would turn brief stalls into failovers.
            help += &match ttl.saturating_sub(retry.saturating_mul(2)) {
                0 => format!(
                    ", or `.loop_wait(\"2s\").retry_timeout(\"{}s\")`",
                    (ttl - 2) / 2
                ),
                left => format!(", or `.loop_wait(\"{left}s\")`"),
            };
            report.push(finding.help(help));
        }
    }
}

fn check_dcs_timing(view: &View<'_>, report: &mut Report) {
    let stores: BTreeMap<&Name, &Etcd> = view
        .all::<Etcd>()
        .map(|(etcd, _)| (&etcd.meta().name.value, etcd))
        .collect();
    for PatroniCluster { patroni, .. } in patroni_clusters(view) {
        let store = patroni.etcd.as_ref();
        // Another rule reports references to components that are not in the cluster.
        let Some(etcd) = store.and_then(|store| stores.get(store.value.name())) else {
            continue;
        };
        let (name, store) = (&patroni.meta.name.value, &etcd.meta().name.value);
        let [.., retry] = patroni.timer_values(&view.site);
        let (retry, retry_origin) = retry.into_parts();
        let (election, slow) = etcd.effective_election_timeout().into_parts();
        if retry > election {
            continue;
        }
        report.push(
            DCS_TIMING
                .error(format!(
                    "`{name}` stops retrying before `{store}` can elect a leader"
                ))
                .primary(retry_origin, format!("retries for {retry}"))
                .primary(slow, format!("elects a leader after {election}"))
                .help(format!(
                    "write `.retry_timeout(\"{}s\")` on `{name}`, or a shorter `election_timeout` on `{store}`",
                    (election.as_secs() + 1).max(3)
                )),
        );
    }
}

/// Servers on Alpine, whatever replicates them. The official image works there, except in pods, which run it as a user that Alpine does
/// not have.
fn check_alpine(view: &View<'_>, report: &mut Report) {
    let streaming = view.all::<Streaming>();
    let streaming = streaming.filter(|(streaming, _)| {
        let is_built = streaming.image_name(&view.site) == POSTGRES.built_image;
        is_built || !view.cluster.targets.is_empty()
    });
    let streaming = streaming.map(|(streaming, _)| (streaming.meta().clone(), &POSTGRES));
    let elected = patroni_clusters(view)
        .map(|patroni_store| (patroni_store.patroni.meta.clone(), patroni_store.base));
    for (meta, base) in elected.chain(streaming) {
        let pin = view.site.inventory.image(base.image);
        let Some(pin) = pin.filter(|_| meta.image.is_none()) else {
            continue;
        };
        let image = pin.image.without_digest().to_string();
        let Some((release, _)) = image.split_once("-alpine") else {
            continue;
        };
        report.push(
            VERSIONS
                .error(format!("`{}` needs a Debian-based image", meta.name.value))
                .primary(pin.origin.clone(), "has Alpine")
                .secondary(meta.name.origin, "runs on this image")
                .help(format!("write `{release}-trixie`")),
        );
    }
}

fn check_versions(view: &View<'_>, report: &mut Report) {
    check_alpine(view, report);
    for PatroniCluster { patroni, base, .. } in patroni_clusters(view) {
        let meta = &patroni.meta;
        if meta.image.is_some() {
            continue;
        }
        let (name, origin) = (&meta.name.value, &meta.name.origin);
        let Base {
            image: below,
            server,
            supported_versions,
            example,
            ..
        } = base;
        let inventory = view.site.inventory;
        match inventory.image(below) {
            None => report.push(
                VERSIONS
                    .error(format!(
                        "the base image of `{name}` is not in the inventory"
                    ))
                    .primary(
                        origin.clone(),
                        format!("its image is built on the {server} image"),
                    )
                    .help(format!(
                        "add `{below} = \"{example}\"` to `[images]` in spec/images.toml"
                    )),
            ),
            Some(pin) if (base.major)(&pin.image.version()).is_none() => report.push(
                VERSIONS
                    .error(format!(
                        "`{name}` needs {supported_versions}, not {}",
                        pin.image
                    ))
                    .primary(pin.origin.clone(), "this version is not supported")
                    .secondary(origin.clone(), "its image is built on this version")
                    .help(format!("write a supported image, such as `{example}`")),
            ),
            Some(_) => {}
        }
        let Some(pin) = inventory.image(base.built_image) else {
            continue;
        };
        let version = pin.image.version();
        let title = if release(&pin.image).is_none() {
            format!(
                "the tag of {} does not begin with a Patroni release",
                pin.image
            )
        } else if version[..] < MIN_PATRONI[..] || version[0] > MAX_PATRONI_MAJOR {
            let oldest_supported = format!("Patroni {}.{}", MIN_PATRONI[0], MIN_PATRONI[1]);
            format!(
                "`{name}` needs {oldest_supported} to {MAX_PATRONI_MAJOR}.x, not {}",
                pin.image
            )
        } else {
            continue;
        };
        report.push(
            VERSIONS
                .error(title)
                .primary(pin.origin.clone(), "the tag selects the Patroni release")
                .secondary(
                    origin.clone(),
                    "its image is built from a generated Dockerfile",
                )
                .help("write a tag that begins with a Patroni release, such as `4.1.6-pg16`"),
        );
    }
}
