//! Valid but harmful parameter values: members do not start, failover does not work, data is lost, or
//! disks fill up.
//!
//! In: a parameter with its value, and what is true of its servers. Out: what happens, and what to type. The facts are in `risks.tsv`.

use std::sync::LazyLock;

use super::{Kind, Parameter, find_any};

static RISKS: LazyLock<Vec<Risk>> = LazyLock::new(|| {
    let rows = include_str!("risks.tsv").lines();
    rows.filter_map(Risk::parse_row).collect()
});

/// What some values of a parameter do.
#[derive(Debug)]
pub(in crate::product) struct Risk {
    /// Whether the cluster cannot work with it.
    pub(in crate::product) is_error: bool,
    /// The parameters, with commas between them.
    names: &'static str,
    /// The values, in the notation that [`matches_range`] reads.
    values: &'static str,
    /// Where they hurt.
    applies_to: Applicability,
    /// What happens, with `{}` for the name of the component.
    pub(in crate::product) title: &'static str,
    /// What to type.
    pub(in crate::product) help: &'static str,
}

/// What is true of servers for which some values hurt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::product) enum Applicability {
    Everywhere,
    /// They elect their primary.
    Elected,
    /// They confirm a commit after a second member has it.
    Synchronous,
    /// The description names their primary.
    Declared,
    /// They share a database.
    Citus,
    /// Their image is one that Lurus knows.
    KnownImage,
    /// They have no certificate.
    WithoutCertificate,
    /// They serve TLS with a certificate of the cluster.
    Encrypted,
    /// Their data matters.
    Production,
}

impl Risk {
    /// A row of the file. `None` for its first line.
    fn parse_row(row: &'static str) -> Option<Self> {
        let cells: Vec<&str> = row.split('\t').collect();
        let [level, names, values, place, title, help] = cells[..] else {
            return None;
        };
        Some(Self {
            is_error: level == "error",
            names,
            values,
            applies_to: match place {
                "-" => Applicability::Everywhere,
                "elected" => Applicability::Elected,
                "synchronous" => Applicability::Synchronous,
                "declared" => Applicability::Declared,
                "citus" => Applicability::Citus,
                "image" => Applicability::KnownImage,
                "uncertified" => Applicability::WithoutCertificate,
                "encrypted" => Applicability::Encrypted,
                "real" => Applicability::Production,
                _ => return None,
            },
            title,
            help,
        })
    }
}

/// What a value does to servers; `is` knows what is true of them.
pub(in crate::product) fn find_risk(
    name: &str,
    value: &str,
    is: impl Fn(Applicability) -> bool,
) -> Option<&'static Risk> {
    let known = find_any(name)?;
    RISKS.iter().find(|risk| {
        let mut names = risk.names.split(',');
        names.any(|name| name == known.name)
            && (risk.applies_to == Applicability::Everywhere || is(risk.applies_to))
            && matches_range(risk.values, known, value)
    })
}

/// Whether a value is one of these: `off|local`, `<32MB`, `>0`, or `1s..5min` without the last one. After `!`, it is any other text.
fn matches_range(values: &str, known: &Parameter, value: &str) -> bool {
    if let Some(safe_values) = values.strip_prefix('!') {
        let mut safe_values = safe_values.split('|');
        return !value.is_empty() && !safe_values.any(|word| word.eq_ignore_ascii_case(value));
    }
    if !matches!(known.kind, Kind::Integer | Kind::Real) {
        let mut words = values.split('|');
        return words.any(|word| word.eq_ignore_ascii_case(normalize_bool(known, value)));
    }
    let Some(number) = known.amount(value) else {
        return false;
    };
    let compared = |bound: &str, is: fn(&f64, &f64) -> bool| {
        known.amount(bound).is_some_and(|bound| is(&number, &bound))
    };
    if let Some(bound) = values.strip_prefix('<') {
        compared(bound, f64::lt)
    } else if let Some(bound) = values.strip_prefix('>') {
        compared(bound, f64::gt)
    } else if let Some((first, end)) = values.split_once("..") {
        compared(first, f64::ge) && compared(end, f64::lt)
    } else {
        compared(values, f64::eq)
    }
}

/// The usual spelling of `on` and `off`, if the parameter has them.
fn normalize_bool<'v>(known: &Parameter, value: &'v str) -> &'v str {
    let has_switch = match &known.kind {
        Kind::Bool => true,
        Kind::Enum(words) => words.contains(&"on"),
        Kind::Integer | Kind::Real | Kind::String | Kind::List(_) | Kind::Zone => false,
    };
    let is = |words: [&str; 3]| {
        let mut words = words.iter();
        has_switch && words.any(|word| word.eq_ignore_ascii_case(value))
    };
    if is(["true", "yes", "1"]) {
        "on"
    } else if is(["false", "no", "0"]) {
        "off"
    } else {
        value
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What is true of members of Patroni with their default options.
    fn applies_by_default(place: Applicability) -> bool {
        !matches!(place, Applicability::Citus | Applicability::Declared)
    }

    #[test]
    fn every_row_is_read_and_names_what_servers_take() {
        let lines = include_str!("risks.tsv").lines().count();
        assert_eq!(RISKS.len(), lines - 1);
        for risk in RISKS.iter() {
            for name in risk.names.split(',') {
                let known = find_any(name).unwrap_or_else(|| panic!("no parameter {name}"));
                let values = risk.values.trim_start_matches(['!', '<', '>']);
                let values = values.split("..").flat_map(|part| part.split('|'));
                for value in values.filter(|value| !value.is_empty()) {
                    assert_eq!(known.check(value), Ok(()), "{name} = {value}");
                }
            }
            let title = risk.title.replace("{}", "`pg`");
            assert!(title.len() <= 90 && title != risk.title, "{title}");
        }
    }

    #[test]
    fn values_are_compared_as_the_server_reads_them() {
        let is_risky = |name: &str, value: &str| {
            let risk = find_risk(name, value, applies_by_default);
            risk.map(|risk| if risk.is_error { "error" } else { "warning" })
        };
        for (name, error, warning, safe_values) in [
            ("huge_pages", "on|TRUE|1", "", "try|off"),
            (
                "default_transaction_isolation",
                "serializable|Serializable",
                "",
                "repeatable read",
            ),
            (
                "Synchronous_Commit",
                "",
                "off|local|0|remote_apply",
                "on|remote_write",
            ),
            (
                "statement_timeout",
                "30|199ms|1ms",
                "1s|1000|4min",
                "0|5min|1h",
            ),
            ("min_wal_size", "16MB|31MB|16", "", "32MB|80|1GB"),
            ("max_slot_wal_keep_size", "", "-1|0|100MB", "256MB|4GB"),
            ("max_stack_depth", "8MB", "", "7680kB|2MB"),
            ("unix_socket_permissions", "0000|0077", "", "0700|0777"),
            ("lc_monetary", "de_DE.UTF-8", "", "C|en_us.utf8|"),
            ("wal_consistency_checking", "", "all", ""),
            ("temp_file_limit", "", "0", "-1|1GB"),
            ("log_min_messages", "", "debug3|panic", "warning"),
            ("work_mem", "", "", "64MB"),
            ("cron.database_name", "", "", "on"),
        ] {
            for (values, wanted) in [
                (error, Some("error")),
                (warning, Some("warning")),
                (safe_values, None),
            ] {
                for value in values.split('|').filter(|value| !value.is_empty()) {
                    assert_eq!(is_risky(name, value), wanted, "{name} = {value}");
                }
            }
        }
    }
}
