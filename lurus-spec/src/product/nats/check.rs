//! Rules of NATS.

use std::collections::BTreeMap;

use crate::component::{Check, Rule, View};
use crate::literal::{Duration, Size};
use crate::model::Setting;
use crate::product::nats::asset::{Asset, Expiry};
use crate::product::nats::subject_tree::SubjectTree;
use crate::product::nats::{Discard, Nats, Stream};
use crate::report::{Diagnostic, Report};

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[
    UNIQUE_STREAMS,
    MEMORY_IS_ENOUGH,
    STREAMS_FIT,
    LAME_DUCK_IS_LONG_ENOUGH,
    TIMES_AGREE,
];

const UNIQUE_STREAMS: Rule = Rule {
    code: "L0110",
    ensures: "Ensure no two streams of one NATS cluster have the same name or store the same messages.",
    explain: "\
At most one stream can store a message. So the server rejects a stream whose subjects overlap with those of another \
stream of the account (error 10065). It treats a second stream of the same name as a change of the first. Without this \
rule, the task that creates the streams would fail on the running cluster, or two descriptions of one stream would \
overwrite each other at every run.

Give each stream its own subjects: `orders.>` and `usage.>` do not overlap, `orders.>` and `orders.new` do. A stream \
without `.subject(…)` captures all subjects below its name in lower case: `ORDERS` captures `orders.>`. The subjects of \
one stream may not overlap either (error 10052). `*` and `>` are wildcards only as whole tokens.

Clients keep the key-value bucket `NAME` in the stream `KV_NAME`, and an object store in `OBJ_NAME`. An ordinary stream of \
such a name is in their way.",
    source: "nats-server v2.10, server/stream.go, checkStreamCfg and SubjectsCollide",
    check: Check::Described(check_unique_streams),
};

const MEMORY_IS_ENOUGH: Rule = Rule {
    code: "L0504",
    ensures: "Ensure the memory limit of a NATS server is enough for its in-memory streams and the server itself.",
    explain: "\
`max_memory_store` is the memory that in-memory streams may use. Connections, routes, the metadata of file-based streams and \
garbage collection need at least 256 MiB more. A server with a lower limit is OOM-killed when its streams are full. It \
restarts, and is killed again while it catches up.

Raise `.memory(…)`, lower `.max_memory_store(…)`, or remove `.memory`: the limit is then 512 MiB above the store.",
    source: "nats-server v2.10: the limit counts stored bytes only; a server with JetStream and no streams uses 20 to 60 MiB, under load 256 MiB and more",
    check: Check::Described(check_memory),
};

const STREAMS_FIT: Rule = Rule {
    code: "L0505",
    ensures: "Ensure the streams of a NATS cluster fit on its servers, by replica count and by size.",
    explain: "\
A stream has 1 to 5 replicas, each on a different server. Every replica reserves the stream's `max_bytes` in the \
`max_file_store` of its server. The server rejects a stream that does not fit (error 10005 or 10047), and the task that \
creates the streams retries until it gives up.

A stream with two replicas needs both for a quorum, so it stops when either server fails: write `.replicas(3)`. A \
message that is larger than `max_bytes` is rejected.

All streams together may reserve at most `max_file_store` times the number of servers. A single stream may reserve at most \
the `max_file_store` of one server. \
Raise `.max_file_store(…)` or lower `.max_bytes(…)` of a stream. A message may have up to `.max_payload(…)`, which is \
between 64 KiB and 8 MiB.

A key-value bucket counts as a stream, and keeps 1 to 64 values of each key. A full work queue or interest stream with \
`Discard::Old` deletes messages that have not been read.",
    source: "nats-server v2.10, server/stream.go StreamMaxReplicas = 5; server/jetstream_cluster.go selectPeerGroup",
    check: Check::Described(check_streams_fit),
};

const LAME_DUCK_IS_LONG_ENOUGH: Rule = Rule {
    code: "L0608",
    ensures: "Ensure a NATS server has at least 30 seconds to move its clients to other servers before it stops.",
    explain: "\
`lame_duck_duration` is the time over which a stopping server closes its client connections gradually, so that \
the clients do not all reconnect to other servers at once. With less than 30 seconds, the server rejects its configuration \
and does not start. A server without clients stops at once, however long this time is.",
    source: "observed: `nats-server -t` of 2.10: invalid lame_duck_duration of 20s, minimum is 30 seconds",
    check: Check::Described(check_lame_duck),
};

const TIMES_AGREE: Rule = Rule {
    code: "L0609",
    ensures: "Ensure a stream's duplicate window is no longer than its maximum message age.",
    explain: "\
`duplicate_window` is how long a stream remembers message IDs for deduplication. The server rejects a \
stream whose window is longer than its `max_age`. It also rejects a stream where either is shorter than 100 ms. The window \
is 2 minutes unless set, or the `max_age` if that is shorter. All IDs in the window are kept in memory: with \
more than a day, a busy stream can exhaust it.",
    source: "nats-server v2.10, server/stream.go, checkStreamCfg",
    check: Check::Described(check_durations),
};

/// Memory that a server needs in addition to its in-memory streams.
const SERVER_MEMORY: Size = Size::mib(256);

/// The most copies of a stream (`StreamMaxReplicas`).
pub(super) const MAX_REPLICAS: u32 = 5;

/// The most values of a key that clients support.
const MAX_HISTORY: u32 = 64;

/// The range of `max_payload`. With less, the server's own API messages do not fit; above it, the server warns of poor performance.
const PAYLOAD_RANGE: [Size; 2] = [Size::of_bytes(64 * 1024), Size::mib(8)];

/// The longest time whose message ids fit into the memory of a busy server.
const MAX_DUPLICATE_WINDOW: Duration = Duration::secs(24 * 60 * 60);

/// The shortest lame duck time that a server accepts.
const MIN_LAME_DUCK: Duration = Duration::secs(30);

/// The shortest time that a stream may keep messages or remember their ids.
const MIN_RETENTION: Duration = Duration::millis(100);

fn check_unique_streams(view: &View<'_>, report: &mut Report) {
    for (nats, _) in view.all::<Nats>() {
        let assets = nats.assets();
        let (mut names, mut subjects) = (BTreeMap::new(), SubjectTree::new());
        for (at, second) in assets.iter().enumerate() {
            let namesake = *names.entry(&second.value.stream).or_insert(at);
            let own_subjects = second.value.subjects.iter();
            let overlap = own_subjects
                .filter_map(|one| subjects.first_overlap(one))
                .min();
            let first = if namesake < at {
                Some(namesake)
            } else {
                overlap
            };
            report.extend(first.and_then(|first| overlap_finding(&assets[first], second)));
            for subject in &second.value.subjects {
                subjects.insert(subject, at);
            }
            check_own_subjects(second, report);
        }
        report.extend(nats.streams.iter().filter_map(reserved_name));
    }
}

fn check_own_subjects(Setting { value, origin }: &Setting<Asset>, report: &mut Report) {
    let mut earlier = SubjectTree::new();
    for (at, second) in value.subjects.iter().enumerate() {
        let overlap = earlier.first_overlap(second);
        earlier.insert(second, at);
        if let Some(first) = overlap.map(|first| &value.subjects[first]) {
            let help = if first.covers(second) {
                format!("remove `.subject({:?})`", second.as_str())
            } else if second.covers(first) {
                format!("remove `.subject({:?})`", first.as_str())
            } else {
                "write one subject that covers both".to_owned()
            };
            report.push(
                UNIQUE_STREAMS
                    .error(format!("{value} has overlapping subjects"))
                    .primary(
                        origin.clone(),
                        format!("`{first}` overlaps with `{second}`"),
                    )
                    .help(help),
            );
        }
        if second.has_false_wildcard() {
            report.push(
                UNIQUE_STREAMS
                    .warning(format!(
                        "a subject of {value} has `*` or `>` inside a token"
                    ))
                    .primary(
                        origin.clone(),
                        format!("in `{second}`, that is no wildcard"),
                    )
                    .help("write the wildcard as a token of its own, as in `orders.*`"),
            );
        }
    }
}

fn reserved_name(Setting { value, origin }: &Setting<Stream>) -> Option<Diagnostic> {
    let name = &value.name;
    let (what, help) = match name.as_str().split_once('_')? {
        ("KV", bucket) => (
            "a key-value bucket",
            format!("write `.bucket(KeyValue::new(\"{bucket}\"))` instead"),
        ),
        ("OBJ", _) => (
            "an object store",
            "remove the stream, and let the application create the object store".to_owned(),
        ),
        _ => return None,
    };
    let finding = UNIQUE_STREAMS
        .warning(format!("stream `{name}` has the name of {what}"))
        .primary(origin.clone(), "clients can neither open nor create that");
    Some(finding.help(help))
}

fn overlap_finding(first: &Setting<Asset>, second: &Setting<Asset>) -> Option<Diagnostic> {
    let (one, other) = (&first.value, &second.value);
    if one.stream == other.stream && other.kind == "bucket" {
        return Some(
            UNIQUE_STREAMS
                .error(format!("{other} is described twice"))
                .primary(second.origin.clone(), "the second time")
                .primary(first.origin.clone(), "the first time")
                .help("remove or rename one of them"),
        );
    }
    if one.stream == other.stream {
        let name = &one.name;
        return Some(
            UNIQUE_STREAMS
                .error(format!("two streams are named `{name}`"))
                .primary(second.origin.clone(), "the second stream")
                .primary(first.origin.clone(), "the first stream")
                .help("rename one of them, or write one stream with the subjects of both"),
        );
    }
    let (own_subject, other_subject) = one.subjects.iter().find_map(|own_subject| {
        let other_subject = other
            .subjects
            .iter()
            .find(|other_subject| own_subject.overlaps(other_subject))?;
        Some((own_subject, other_subject))
    })?;
    Some(
        UNIQUE_STREAMS
            .error(format!(
                "streams `{}` and `{}` have overlapping subjects",
                one.stream, other.stream
            ))
            .primary(
                second.origin.clone(),
                format!("`{}` captures `{other_subject}`", other.name),
            )
            .primary(
                first.origin.clone(),
                format!("`{}` captures `{own_subject}`", one.name),
            )
            .help("write `.subject(\"…\")` with subjects that no other stream uses"),
    )
}

fn check_memory(view: &View<'_>, report: &mut Report) {
    for (nats, _) in view.all::<Nats>() {
        let name = &nats.meta.name.value;
        let limit = nats.meta.memory_or(nats.default_memory());
        let store = nats.max_memory_store_or_default().value;
        let needed = store.saturating_add(SERVER_MEMORY);
        if limit >= needed {
            continue;
        }
        let finding = MEMORY_IS_ENOUGH
            .error(format!(
                "`{name}` has too little memory for its in-memory streams"
            ))
            .primary(
                nats.meta.blame(nats.meta.memory.as_ref()),
                format!("each server may use {limit} of memory"),
            )
            .help(format!(
                "write `.memory(\"{needed}\")` or more, or lower `.max_memory_store`"
            ));
        let finding = match &nats.max_memory_store {
            Some(set) => finding.primary(
                set.origin.clone(),
                format!("in-memory streams may use {store} of it"),
            ),
            None => finding.note(format!(
                "in-memory streams may use {store} of it, unless `.max_memory_store` is lower"
            )),
        };
        report.push(finding.note(format!("the server itself needs another {SERVER_MEMORY}")));
    }
}

fn check_streams_fit(view: &View<'_>, report: &mut Report) {
    for (nats, declaration) in view.all::<Nats>() {
        let name = &nats.meta.name.value;
        let servers = declaration
            .group(name)
            .map_or(0, |group| group.members.len());
        let store = nats.max_file_store_or_default().value;
        let (largest, set_at) = nats.max_payload_or_default().into_parts();
        let [least, most] = PAYLOAD_RANGE;
        if !(least..=most).contains(&largest) {
            report.push(
                STREAMS_FIT
                    .error(format!("`max_payload` cannot be {largest}"))
                    .primary(set_at, format!("must be from {least} to {most}"))
                    .help(
                        "write `.max_payload(\"8MiB\")`, and put larger data into an object store",
                    ),
            );
        }
        check_limits(nats, report);
        let (mut reserved, mut each_fits) = (Size::of_bytes(0), true);
        for Setting { value, origin } in &nats.assets() {
            let (kind, copies, size) = (value.kind, value.replicas, value.size());
            reserved = reserved.saturating_add(size.saturating_mul(copies.into()));
            if size.bytes() == 0 {
                report.push(
                    STREAMS_FIT
                        .error(format!("{value} would grow until the disk is full"))
                        .primary(origin.clone(), "the servers read a size of 0 as no limit")
                        .help("write `.max_bytes(\"1GiB\")`"),
                );
            }
            if (1..largest.bytes()).contains(&size.bytes()) {
                report.push(
                    STREAMS_FIT
                        .warning(format!("{value} rejects messages of {size} and more"))
                        .primary(origin.clone(), format!("a message may be up to {largest}"))
                        .help("write `.max_bytes(\"1GiB\")`"),
                );
            }
            let fits = usize::try_from(copies).is_ok_and(|copies| copies <= servers);
            // If the cluster claims to survive a loss, `L0204` checks this, and knows the exceptions.
            if copies == 2 && fits && view.cluster.survives.is_empty() {
                report.push(
                    STREAMS_FIT
                        .warning(format!("{value} stops when one of two servers fails"))
                        .primary(
                            origin.clone(),
                            "both replicas are needed to store a message",
                        )
                        .help("write `.replicas(3)`"),
                );
            }
            if !(1..=MAX_REPLICAS).contains(&copies) {
                report.push(
                    STREAMS_FIT
                        .error(format!("{value} cannot have {copies} replicas"))
                        .primary(origin.clone(), format!("a {kind} can have 1 to 5 replicas"))
                        .help("write `.replicas(3)`"),
                );
            } else if !fits && servers > 0 {
                let placement_origin = nats.meta.blame(nats.meta.on.as_ref());
                report.push(
                    STREAMS_FIT
                        .error(format!(
                            "{value} has more replicas than `{name}` has servers"
                        ))
                        .primary(
                            origin.clone(),
                            format!("{copies} replicas need {copies} servers"),
                        )
                        .primary(placement_origin, format!("{servers} servers"))
                        .help(format!(
                            "name {copies} hosts in `.on(…)`, or write `.replicas(1)` on the {kind}"
                        )),
                );
            }
            if size > store {
                each_fits = false;
                report.push(
                    STREAMS_FIT.error(format!("{value} does not fit on a server of `{name}`"))
                        .primary(origin.clone(), format!("each replica may use {size}"))
                        .note(format!("each server has room for {store} (`max_file_store`)"))
                        .help(format!("raise `.max_file_store` of the servers, or lower `.max_bytes` of the {kind}")),
                );
            }
        }
        let capacity = store.saturating_mul(u64::try_from(servers).unwrap_or(u64::MAX));
        if reserved > capacity && each_fits && servers > 0 {
            let finding =
                STREAMS_FIT.error(format!("the streams of `{name}` do not fit on its servers"));
            let all = nats.assets().iter().rev().fold(finding, |finding, stream| {
                let (copies, size) = (stream.value.replicas, stream.value.size());
                finding.primary(
                    stream.origin.clone(),
                    format!("{copies} replicas of {size}"),
                )
            });
            report.push(
                all.note(format!("together they reserve {reserved}; {servers} servers have room for {store} each (`max_file_store`)"))
                    .help("raise `.max_file_store` of the servers, or lower `.max_bytes` of a stream"),
            );
        }
    }
}

fn check_limits(nats: &Nats, report: &mut Report) {
    for Setting { value, origin } in &nats.streams {
        if value.is_queue() && value.discard == Some(Discard::Old) {
            let name = &value.name;
            report.push(
                STREAMS_FIT
                    .warning(format!(
                        "stream `{name}` deletes unread messages when it is full"
                    ))
                    .primary(origin.clone(), "a queue holds only unacknowledged messages")
                    .help("remove `.discard(Discard::Old)`, so that publishers get an error"),
            );
        }
    }
    for Setting { value, origin } in &nats.buckets {
        if let Some(history) = value.history
            && !(1..=MAX_HISTORY).contains(&history)
        {
            let name = &value.name;
            report.push(
                STREAMS_FIT
                    .error(format!(
                        "bucket `{name}` cannot keep {history} values of a key"
                    ))
                    .primary(origin.clone(), format!("must be from 1 to {MAX_HISTORY}"))
                    .help(format!(
                        "write `.history({})`",
                        history.clamp(1, MAX_HISTORY)
                    )),
            );
        }
    }
}

fn check_lame_duck(view: &View<'_>, report: &mut Report) {
    for (nats, _) in view.all::<Nats>() {
        if let Some(set) = &nats.lame_duck
            && set.value < MIN_LAME_DUCK
        {
            let name = &nats.meta.name.value;
            report.push(
                LAME_DUCK_IS_LONG_ENOUGH
                    .error(format!(
                        "`{name}` cannot start, because its lame duck time is only {}",
                        set.value
                    ))
                    .primary(
                        set.origin.clone(),
                        format!("the server requires at least {MIN_LAME_DUCK}"),
                    )
                    .help("write `.lame_duck(\"30s\")`, or remove it"),
            );
        }
    }
}

fn check_durations(view: &View<'_>, report: &mut Report) {
    for (nats, _) in view.all::<Nats>() {
        for Setting { value, origin } in &nats.buckets {
            let ttl = value.expiry.and_then(Expiry::limit);
            if ttl.is_some_and(|ttl| ttl < MIN_RETENTION) {
                report.push(
                    TIMES_AGREE
                        .error(format!("the TTL of bucket `{}` is too short", value.name))
                        .primary(
                            origin.clone(),
                            format!("the server requires at least {MIN_RETENTION}"),
                        )
                        .help("write `.ttl(\"1s\")`, or leave it out"),
                );
            }
        }
        for Setting { value, origin } in &nats.streams {
            let window = value.window();
            let age = value.expiry.and_then(Expiry::limit);
            let refusal = if window < MIN_RETENTION && value.duplicate_window.is_some() {
                format!(
                    "its duplicate window is {window}; the server requires at least {MIN_RETENTION}"
                )
            } else if let Some(age) = age.filter(|age| *age < MIN_RETENTION) {
                format!("it keeps messages for {age}; the server requires at least {MIN_RETENTION}")
            } else if let Some(age) = age.filter(|age| *age < window) {
                format!("it keeps messages for {age}, but its duplicate window is {window}")
            } else {
                if window > MAX_DUPLICATE_WINDOW {
                    let title = format!(
                        "stream `{}` may exhaust the memory of its servers",
                        value.name
                    );
                    let why = format!("they keep {window} of message IDs in memory");
                    let finding = TIMES_AGREE.warning(title).primary(origin.clone(), why);
                    report.push(finding.help("write `.duplicate_window(\"2m\")`, or leave it out"));
                }
                continue;
            };
            report.push(
                TIMES_AGREE
                    .error(format!(
                        "the server rejects `.max_age` or `.duplicate_window` of stream `{}`",
                        value.name
                    ))
                    .primary(origin.clone(), refusal)
                    .help(
                        "set `.duplicate_window` to at most `.max_age`, and both to at least 100ms",
                    ),
            );
        }
    }
}
