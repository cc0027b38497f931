use super::{Context, Kind, PARAMETERS, Parameter, find, suggest_parameter};
use crate::literal::Size;

fn known_parameter(name: &str, major: u64) -> &'static Parameter {
    find(name, major).unwrap_or_else(|| panic!("PostgreSQL {major} has {name}"))
}

/// A parameter of a major version, values that a server of it took with `ALTER SYSTEM`, and values that it refused.
const SAMPLES: &[(u64, &str, &str, &str)] = &[
    (
        17,
        "work_mem",
        "64|63.5|65535B|0100MB|16MB|16 MB| 16MB |+64MB",
        "63|63.4|64500B|16mb|16KB|16M|16MiB|16\u{a0}MB",
    ),
    (
        17,
        "work_mem",
        ".5GB|1.5GB|1e3MB|1TB|2147483647",
        "2TB|2147483648|99999999999999999999|1e400|nan",
    ),
    (
        17,
        "work_mem",
        "1GB",
        "| |default|16,5MB|1_000|10s|25%|'16MB'",
    ),
    (16, "maintenance_work_mem", "1MB", "64kB"),
    (17, "maintenance_work_mem", "64kB", "63kB"),
    (17, "shared_buffers", "128kB|127kB|1073741823", "15|8TB"),
    (17, "min_wal_size", "2MB|1.5MB", "1MB"),
    (
        17,
        "max_connections",
        "1|0.51|1e2",
        "0|0.5|-5|08|262144|100MB",
    ),
    (17, "log_file_mode", "0640|0777", "01000|640"),
    (
        17,
        "statement_timeout",
        "30s|1min|501us|24d",
        "30 sec|1m|25d|-1",
    ),
    (17, "checkpoint_timeout", "29500ms|1d", "29.4|25h"),
    (17, "max_slot_wal_keep_size", "-1", "-2"),
    (
        17,
        "random_page_cost",
        "1.1| 4 |1e308",
        "-0.1|1,1|1.1MB|inf",
    ),
    (17, "checkpoint_completion_target", "1", "1.0000001|90%"),
    (
        17,
        "autovacuum_vacuum_cost_delay",
        "0.1s|100000us|-1",
        "100001us|2kB",
    ),
    (17, "autovacuum", "on|OFF|yes|0", "|2|o|on |enabled"),
    (17, "wal_level", "Replica", "repl|true"),
    (17, "synchronous_commit", "remote_apply|TRUE", "t"),
    (17, "password_encryption", "scram-sha-256", "on"),
    (
        17,
        "default_transaction_isolation",
        "read committed",
        "read_committed",
    ),
    (17, "ssl_max_protocol_version", "|TLSv1.3", "TLSv1.4"),
    (17, "ssl_min_protocol_version", "tlsv1.2", "|1.2"),
    (
        17,
        "log_destination",
        "|STDERR, jsonlog",
        "json|stderr,,csvlog|stderr csvlog",
    ),
    (17, "log_connections", "on", "all"),
    (
        17,
        "TimeZone",
        "UTC|Europe/Berlin|europe/berlin|Etc/UTC|US/Pacific|CET|+2|EST5EDT",
        "MEZ|PST|Mars/Olympus||DEFAULT",
    ),
    (17, "log_timezone", "GMT", "Berlin"),
    (
        17,
        "DateStyle",
        "ISO|iso, dmy|SQL,MDY|ISO, European",
        "german,foo|iso dmy",
    ),
    (18, "log_connections", "on|receipt, authorization", "none"),
];

#[test]
fn values_are_judged_as_the_server_does() {
    for (major, name, accepted, refused) in SAMPLES {
        for value in accepted.split('|') {
            assert_eq!(known_parameter(name, *major).check(value), Ok(()), "{name}");
        }
        for value in refused.split('|') {
            let checked = known_parameter(name, *major).check(value);
            assert!(checked.is_err(), "{name} = {value:?}");
        }
    }
}

#[test]
fn a_refusal_says_what_to_write() {
    for line in [
        "work_mem = 16mb: the server has no unit `mb`: write `16MB`",
        "work_mem = 16 M: the server has no unit `M`: write `16MB`",
        "work_mem = 16: `16` is too small: write at least `64kB`; without a unit, 1 means `1kB`",
        "work_mem = 2TB: `2TB` is too large: write at most `2147483647kB`",
        "work_mem = much: `much` is not a number with a unit: write digits, then one of `TB`, `GB`, `MB`, `kB`, `B`",
        "shared_buffers = 15: `15` is too small: write at least `128kB`; without a unit, 1 means `8kB`",
        "statement_timeout = 30sec: the server has no unit `sec`: write `30s`",
        "statement_timeout = 5m: the server has no unit `m`: write `5min`",
        "checkpoint_timeout = 25h: `25h` is too large: write at most `1d`",
        "max_connections = 100MB: `100MB` is not a plain number: write digits alone, as in `10`",
        "max_slot_wal_keep_size = -2MB: `-2MB` is too small: write at least `-1`",
        "random_page_cost = 1,1: `1,1` is not a number: write `1.1`",
        "TimeZone = Europe/Berln: `Europe/Berln` is not a time zone: write `Europe/Berlin`",
        "TimeZone = London: `London` is not a time zone: write `Europe/London`",
        "TimeZone = Europe/Kiew: `Europe/Kiew` is not a time zone: write `Europe/Kyiv`",
        "TimeZone = Moon/Base: `Moon/Base` is not a time zone: write its name, as in `Europe/Berlin`",
        "autovacuum = t: `t` is not allowed here: write one of `on`, `off`",
        "wal_level = archive: `archive` is not allowed here: write one of `minimal`, `replica`, `logical`",
        "TimeZone = 'UTC': the quotes would be a part of the value: write `UTC`",
        "archive_command = a\nb: the value has more than one line: write it in one",
        "block_size = 8192: `block_size` is read-only: remove it",
    ] {
        let (name, rest) = line.split_once(" = ").unwrap();
        let (value, why) = rest.split_once(": ").unwrap();
        assert_eq!(known_parameter(name, 17).check(value), Err(why.to_owned()));
    }
}

#[test]
fn text_may_have_quotes_inside() {
    let command = "'/opt/my tools/archive' '%p'";
    assert_eq!(
        known_parameter("archive_command", 17).check(command),
        Ok(())
    );
    assert_eq!(
        known_parameter("search_path", 17).check("\"$user\", public"),
        Ok(())
    );
}

#[test]
fn each_major_version_has_its_own_parameters() {
    for (name, majors) in [
        ("work_mem", vec![15, 16, 17, 18]),
        ("WORK_MEM", vec![15, 16, 17, 18]),
        ("promote_trigger_file", vec![15]),
        ("old_snapshot_threshold", vec![15, 16]),
        ("reserved_connections", vec![16, 17, 18]),
        ("summarize_wal", vec![17, 18]),
        ("io_method", vec![18]),
        ("transaction_isolation", vec![]),
        ("pg_stat_statements.max", vec![]),
    ] {
        let found = (14..=19).filter(|major| find(name, *major).is_some());
        assert_eq!(found.collect::<Vec<u64>>(), majors, "{name}");
    }
}

#[test]
fn a_change_costs_a_restart_or_a_reload() {
    assert!(known_parameter("shared_buffers", 17).needs_restart());
    assert!(!known_parameter("work_mem", 17).needs_restart());
    assert!(known_parameter("autovacuum_max_workers", 17).needs_restart());
    assert!(!known_parameter("autovacuum_max_workers", 18).needs_restart());
}

#[test]
fn a_size_is_known_in_bytes() {
    for (name, value, size) in [
        ("work_mem", "64GB", Some(Size::gib(64))),
        ("work_mem", "1024", Some(Size::mib(1))),
        ("wal_keep_size", "200", Some(Size::mib(200))),
        ("temp_buffers", "1024", Some(Size::mib(8))),
        ("autovacuum_work_mem", "-1", None),
        ("max_connections", "100", None),
        ("checkpoint_timeout", "5min", None),
    ] {
        assert_eq!(
            known_parameter(name, 17).size(value),
            size,
            "{name} = {value}"
        );
    }
}

#[test]
fn a_misspelt_name_is_recognized() {
    for (name, major, suggestion) in [
        ("work_men", 17, Some("work_mem")),
        ("shared_bufers", 17, Some("shared_buffers")),
        ("sort_mem", 17, Some("work_mem")),
        ("ssl_ecdh_curve", 18, Some("ssl_groups")),
        ("ssl_groups", 17, Some("ssl_ecdh_curve")),
        (
            "transaction_isolation",
            17,
            Some("default_transaction_isolation"),
        ),
        ("nothing_like_any_of_them", 17, None),
    ] {
        assert_eq!(suggest_parameter(name, major), suggestion, "{name}");
    }
}

#[test]
fn every_row_is_read_and_is_there_once() {
    let lines = include_str!("../parameters.tsv").lines().count();
    assert_eq!(PARAMETERS.len(), lines - 1);
    for pair in PARAMETERS.windows(2) {
        let [before, after] = pair else { continue };
        assert!(
            (before.name, before.majors.end()) < (after.name, after.majors.start()),
            "{before:?} and {after:?}"
        );
    }
}

/// The bounds are what a refusal tells to write.
#[test]
fn the_bounds_of_every_number_fit() {
    for parameter in PARAMETERS.iter() {
        let is_number = matches!(parameter.kind, Kind::Integer | Kind::Real);
        if is_number && parameter.context != Context::Internal {
            for bound in [parameter.min, parameter.max] {
                let display = parameter.format_value(bound);
                assert_eq!(parameter.check(&display), Ok(()), "{parameter:?}");
            }
        }
    }
}
