//! Values of options that pass their types, and that do not do what they seem to say.
//!
//! In: the settings of a component. Out: what its program makes of them, and what to type. The facts are in `values.tsv`.

use std::sync::LazyLock;

use crate::component::{Check, Rule, View, name_of};
use crate::literal::{Duration, Size};
use crate::report::Report;

/// The rules about values, by code.
pub(super) const RULES: &[Rule] = &[LOAD, PLAUSIBLE];

const PLAUSIBLE: Rule = Rule {
    code: "L0613",
    ensures: "Ensure the value of an option does what it seems to say.",
    explain: r"Many programs read 0 as no limit, as their own default, or as an error that keeps them from starting.
Others refuse a value that is too large, or take it and then compute a date in the past. Some values are too small for
the program itself: a memory limit that gets it OOM-killed on startup, or a timeout that nothing can meet.

The finding says how the program interprets the value, and what to write. If you leave the option out, its default
works.",
    source: "the manuals and sources of the programs; `values.tsv` beside this rule has each value",
    check: Check::Described(check_plausible),
};

const LOAD: Rule = Rule {
    code: "L0515",
    ensures: "Warn of programs that accept more connections than they have memory for.",
    explain: r"Each connection takes some memory: buffers for both directions, and its TLS state. A program that accepts
more connections than its memory limit has room for is OOM-killed at peak load, and all of its clients lose their
connections at once. They all reconnect at once, and it is killed again.

Raise `.memory(…)`, or let one instance accept fewer connections.",
    source: "HAProxy, management guide: memory limits; PgBouncer, features: 2 kB for each connection; nginx, ssl_buffer_size",
    check: Check::Described(check_load),
};

static VALUES: LazyLock<Vec<Value>> = LazyLock::new(|| {
    let rows = include_str!("values.tsv").lines();
    rows.filter_map(Value::parse_row).collect()
});

/// What a program makes of some values of an option.
#[derive(Debug)]
struct Value {
    /// Whether the cluster cannot work with it.
    is_error: bool,
    /// The kinds of components, with commas between them.
    kinds: &'static str,
    option: &'static str,
    /// The values, in the notation that [`matches_range`] reads.
    values: &'static str,
    /// What happens, with `{}` for the name of the component.
    title: &'static str,
    reason: &'static str,
    /// What to type.
    help: &'static str,
}

impl Value {
    /// A row of the file. `None` for its first line.
    fn parse_row(row: &'static str) -> Option<Self> {
        let cells: Vec<&str> = row.split('\t').collect();
        let [level, kinds, option, values, title, reason, help] = cells[..] else {
            return None;
        };
        Some(Self {
            is_error: level == "error",
            kinds,
            option,
            values,
            title,
            reason,
            help,
        })
    }
}

/// What a program makes of a value; `None` if it is what one expects.
fn find_risk(kind: &str, option: &str, value: &str) -> Option<&'static Value> {
    VALUES.iter().find(|known| {
        let mut kinds = known.kinds.split(',');
        known.option == option && kinds.any(|of| of == kind) && matches_range(known.values, value)
    })
}

/// Whether a value is one of these: `0B`, `<1s`, `>65535`, or `1s..1m` without the last one.
fn matches_range(values: &str, value: &str) -> bool {
    let Some(value) = parse_amount(value) else {
        return false;
    };
    let is = |bound: &str, holds: fn(&u64, &u64) -> bool| {
        parse_amount(bound).is_some_and(|bound| holds(&value, &bound))
    };
    if let Some(bound) = values.strip_prefix('<') {
        is(bound, u64::lt)
    } else if let Some(bound) = values.strip_prefix('>') {
        is(bound, u64::gt)
    } else if let Some((first, end)) = values.split_once("..") {
        is(first, u64::ge) && is(end, u64::lt)
    } else {
        is(values, u64::eq)
    }
}

/// A number, the milliseconds of a time, or the bytes of a size.
fn parse_amount(text: &str) -> Option<u64> {
    let time = || text.parse().ok().map(Duration::as_millis);
    let size = || text.parse().ok().map(Size::bytes);
    text.parse().ok().or_else(time).or_else(size)
}

fn check_plausible(view: &View<'_>, report: &mut Report) {
    for (component, _) in &view.declared {
        for set in component.settings() {
            let Some(known) = find_risk(component.kind(), set.option, &set.value) else {
                continue;
            };
            let name = format!("`{}`", name_of(*component));
            let title = known.title.replace("{}", &name);
            let finding = match known.is_error {
                true => PLAUSIBLE.error(title),
                false => PLAUSIBLE.warning(title),
            };
            report.push(finding.primary(set.origin, known.reason).help(known.help));
        }
    }
}

/// Options that say how many connections a program accepts, by the kind of component, with what one takes.
const CONNECTION_OPTIONS: [(&str, &str, Size); 3] = [
    ("haproxy", "max_connections", Size::of_bytes(32 << 10)),
    ("nginx", "connections", Size::of_bytes(16 << 10)),
    ("pgbouncer", "max_clients", Size::of_bytes(4 << 10)),
];

fn check_load(view: &View<'_>, report: &mut Report) {
    for (component, declaration) in &view.declared {
        let mut known = CONNECTION_OPTIONS.iter();
        let Some((_, option, each)) = known.find(|(kind, ..)| *kind == component.kind()) else {
            continue;
        };
        let name = name_of(*component);
        let settings = component.settings();
        let declared = settings.iter().find(|set| set.option == *option);
        let group = declaration.group(name);
        let member = group.and_then(|group| group.members.first());
        let (Some(declared), Some(member)) = (declared, member) else {
            continue;
        };
        let needed = each.saturating_mul(declared.value.parse().unwrap_or_default());
        if needed <= member.memory {
            continue;
        }
        let needed = needed.rounded();
        report.push(
            LOAD.warning(format!(
                "`{name}` accepts more connections than it has memory for"
            ))
            .primary(
                declared.origin.clone(),
                format!("{} connections may take {needed}", declared.value),
            )
            .note(format!("the memory limit of `{name}` is {}", member.memory))
            .help(format!(
                "write `.memory(\"{needed}\")` or more, or a lower `.{option}`"
            )),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::COMMON_OPTIONS;
    use crate::product::BUILT_IN;

    #[test]
    fn every_row_is_read_and_names_an_option() {
        let lines = include_str!("values.tsv").lines().count();
        assert_eq!(VALUES.len(), lines - 1);
        for known in VALUES.iter() {
            for kind in known.kinds.split(',') {
                let mut products = BUILT_IN.iter().map(|product| product.manual);
                let manual = products.find(|manual| manual.kind == kind).expect(kind);
                let mut options = manual.options.iter().chain(&COMMON_OPTIONS);
                assert!(
                    options.any(|option| option.name == known.option),
                    "{known:?}"
                );
            }
            let bounds = known.values.trim_start_matches(['<', '>']).split("..");
            for bound in bounds {
                assert!(parse_amount(bound).is_some(), "{known:?}");
            }
            let title = known.title.replace("{}", "`nginx`");
            assert!(title.len() <= 90 && title != known.title, "{title}");
        }
    }

    /// Each row of the file finds a value, and leaves the next one that works alone.
    #[test]
    fn values_are_read_as_programs_read_them() {
        for (kind, option, error, warning, safe_values) in [
            ("alertmanager", "repeat_interval", "0ms", "", "1m|4h"),
            ("alertmanager", "group_wait", "", "16m|1d", "0ms|15m"),
            ("prometheus", "retention", "999999d", "0ms|5h", "6h|100000d"),
            ("prometheus", "disk", "0B|200MiB", "", "256MiB"),
            ("prometheus", "scrape_interval", "0ms|999ms", "", "1s"),
            ("prometheus", "scrape_timeout", "", "1ms|500ms", "0ms|1s"),
            ("backups", "data", "", "0B", "1MiB"),
            ("caddy", "drain", "", "0ms", "1s"),
            ("caddy", "timeout", "", "0ms", "1s"),
            ("clickhouse", "retention", "36500d", "", "3650d"),
            ("clickhouse", "disk", "", "0B|512MiB", "1GiB"),
            ("etcd", "compaction_retention", "", "8d", "1h|7d"),
            ("etcd", "quota", "", "9GiB", "8GiB"),
            ("haproxy", "max_connections", "0", "", "1"),
            ("haproxy", "write_connections", "", "0", "1"),
            ("haproxy", "read_connections", "", "0", "1"),
            (
                "haproxy",
                "session_timeout",
                "0ms|999ms|25d",
                "1s|59s",
                "1m|24d",
            ),
            ("nats", "lame_duck", "", "61m", "30s|1h"),
            ("nginx", "timeout", "0ms", "", "1s"),
            ("nginx", "drain", "", "0ms", "1s"),
            ("nginx", "tries", "", "0", "1"),
            ("nginx", "connections", "0|31", "", "32"),
            ("nginx", "client_requests", "0|65536", "", "1|65535"),
            ("pgbouncer", "wait_timeout", "", "11m", "10m"),
            ("pgbouncer", "max_prepared_statements", "", "10001", "0|200"),
            ("service", "timeout", "0ms", "", "1s"),
            ("service", "user", "2147483648|4294967295", "", "0|10001"),
            ("service", "open_files", "0|63|1048577", "", "64|1048576"),
            ("service", "start_timeout", "0ms|4s", "", "5s|1h"),
            ("service", "memory", "1MiB", "", "6MiB"),
            ("haproxy", "memory", "16MiB", "", "32MiB"),
            ("clickhouse", "memory", "256MiB", "", "512MiB"),
        ] {
            for (values, wanted) in [
                (error, Some(true)),
                (warning, Some(false)),
                (safe_values, None),
            ] {
                for value in values.split('|').filter(|value| !value.is_empty()) {
                    let found = find_risk(kind, option, value).map(|known| known.is_error);
                    assert_eq!(found, wanted, "{option} of {kind} = {value}");
                }
            }
        }
    }
}
