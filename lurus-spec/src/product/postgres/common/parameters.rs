//! The server parameters of PostgreSQL 15 to 18: which there are, what they take, and what a change costs.
//!
//! In: a name, a major version and the value that an author typed. Out: whether the server takes the value, or what to
//! write instead. The facts are in `parameters.tsv`, whose first line says where they are from.

mod risks;

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use crate::literal::{Duration, Size};
use crate::plan::{similar_time_zone, time_zones};
use crate::report::nearest;

pub(in crate::product) use risks::{Applicability, find_risk};

/// Sorted by name. A parameter has several rows if the major versions differ in it.
static PARAMETERS: LazyLock<Vec<Parameter>> = LazyLock::new(|| {
    let rows = include_str!("parameters.tsv").lines();
    rows.filter_map(Parameter::parse_row).collect()
});

/// Names of time zones that the server knows beside those of schedules, from `pg_timezone_names`.
const OLDER_ZONES: &str = include_str!("parameters/time_zones.txt");

/// Pairs of names that are not alike, but where one is often meant by the other: old and new names, and those that only
/// a transaction has.
const COMMON_MIXUPS: [(&str, &str); 8] = [
    ("force_parallel_mode", "debug_parallel_query"),
    ("sort_mem", "work_mem"),
    ("ssl_ecdh_curve", "ssl_groups"),
    ("transaction_deferrable", "default_transaction_deferrable"),
    ("transaction_isolation", "default_transaction_isolation"),
    ("transaction_read_only", "default_transaction_read_only"),
    ("vacuum_mem", "maintenance_work_mem"),
    ("wal_keep_segments", "wal_keep_size"),
];

/// A unit as the server spells it, its size in the smallest unit, and other spellings, which the server refuses.
type Unit = (&'static str, f64, &'static [&'static str]);

const MEMORY_UNITS: &[Unit] = &[
    ("TB", 1_099_511_627_776.0, &["t", "tib"]),
    ("GB", 1_073_741_824.0, &["g", "gib"]),
    ("MB", 1_048_576.0, &["m", "mib"]),
    ("kB", 1024.0, &["k", "kib"]),
    ("B", 1.0, &["byte", "bytes"]),
];

const TIME_UNITS: &[Unit] = &[
    ("d", 86_400_000_000.0, &["day", "days"]),
    ("h", 3_600_000_000.0, &["hour", "hours"]),
    ("min", 60_000_000.0, &["m", "minute", "minutes"]),
    ("s", 1_000_000.0, &["sec", "second", "seconds"]),
    ("ms", 1000.0, &["msec"]),
    ("us", 1.0, &["usec", "µs"]),
];

/// The parameter of this name in a major version from 15 to 18; other versions have none here.
///
/// A name with a dot, such as `pg_stat_statements.max`, belongs to an extension and is never found. The server takes any
/// value for it until it loads the library of the extension. So callers let such names pass, and check at most that the
/// extension is described.
///
/// Two parameters came with minor versions of 2026, and older ones do not start with them: `output_plugin_libraries` with
/// 15.19, 16.15, 17.11 and 18.6, and `composite_type_mismatch` with 15.20, 16.16, 17.12 and 18.7.
pub(in crate::product) fn find(name: &str, major: u64) -> Option<&'static Parameter> {
    all(major).find(|known| known.name.eq_ignore_ascii_case(name))
}

/// The parameter in the oldest major version that has it. Where versions differ, an older one needs a restart, which does no harm in
/// a later one.
pub(in crate::product) fn find_any(name: &str) -> Option<&'static Parameter> {
    (15..=18).find_map(|major| find(name, major))
}

/// The names of those that some version reads only when it starts. A name may repeat.
pub(in crate::product) fn restart_parameter_names() -> impl Iterator<Item = &'static str> {
    let at_start = PARAMETERS.iter().filter(|known| known.needs_restart());
    at_start.map(|known| known.name)
}

/// The parameter that an unknown name may have meant.
pub(in crate::product) fn suggest_parameter(name: &str, major: u64) -> Option<&'static str> {
    let pairs = COMMON_MIXUPS
        .into_iter()
        .flat_map(|(a, b)| [(a, b), (b, a)]);
    let mut pairs = pairs.filter(|(typed, _)| typed.eq_ignore_ascii_case(name));
    if let Some(suggestion) = pairs.find_map(|(_, suggestion)| find(suggestion, major)) {
        return Some(suggestion.name);
    }
    let settable = all(major).filter(|known| known.context != Context::Internal);
    nearest(name, settable.map(|known| known.name))
}

fn all(major: u64) -> impl Iterator<Item = &'static Parameter> {
    let rows = PARAMETERS.iter();
    rows.filter(move |known| known.majors.contains(&major))
}

/// A server parameter, in the major versions that treat it alike.
#[derive(Debug)]
pub(in crate::product) struct Parameter {
    /// As the server spells it. It reads names in upper and lower case.
    pub(in crate::product) name: &'static str,
    pub(in crate::product) majors: RangeInclusive<u64>,
    pub(in crate::product) context: Context,
    pub(in crate::product) kind: Kind,
    /// What 1 means when it has no unit, as in `8kB`. Empty if the server takes no unit.
    pub(in crate::product) unit: &'static str,
    /// The smallest number, in `unit`.
    pub(in crate::product) min: f64,
    /// The largest number, in `unit`.
    pub(in crate::product) max: f64,
}

/// What a parameter takes.
#[derive(Debug)]
pub(in crate::product) enum Kind {
    Bool,
    /// A whole number. The server rounds fractions after it has applied the unit.
    Integer,
    Real,
    /// Any text, as far as this list knows. The server may still refuse it.
    String,
    /// One of these words.
    Enum(Vec<&'static str>),
    /// Any of these words, with commas between them.
    List(Vec<&'static str>),
    /// A time zone.
    Zone,
}

/// When a new value counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::product) enum Context {
    /// Never: it tells how the server was built or started.
    Internal,
    /// After a restart.
    Postmaster,
    /// After a reload.
    Sighup,
    /// After a reload, for new connections. Superusers may choose it when they connect.
    SuperuserBackend,
    /// After a reload, for new connections. Everyone may choose it when they connect.
    Backend,
    /// After a reload. Superusers may change it for a session, a role or a database.
    Superuser,
    /// After a reload. Everyone may change it for a session.
    User,
}

impl Parameter {
    /// A row of the file. `None` for its first line.
    fn parse_row(row: &'static str) -> Option<Self> {
        let mut cells = row.split('\t');
        let name = cells.next()?;
        let majors = cells.next()?;
        let (first, last) = majors.split_once('-').unwrap_or((majors, majors));
        let context = Context::parse(cells.next()?)?;
        let mut parameter = Self {
            name,
            majors: first.parse().ok()?..=last.parse().ok()?,
            context,
            kind: Kind::String,
            unit: "",
            min: 0.0,
            max: 0.0,
        };
        parameter.kind = match cells.next()? {
            "string" => Kind::String,
            "zone" => Kind::Zone,
            "bool" => Kind::Bool,
            "enum" => Kind::Enum(cells.collect()),
            "list" => Kind::List(cells.collect()),
            number => {
                parameter.unit = cells.next()?;
                parameter.min = cells.next()?.parse().ok()?;
                parameter.max = cells.next()?.parse().ok()?;
                match number {
                    "integer" => Kind::Integer,
                    "real" => Kind::Real,
                    _ => return None,
                }
            }
        };
        Some(parameter)
    }

    /// Whether a new value needs a restart of the server. Otherwise a reload is enough.
    pub(in crate::product) fn needs_restart(&self) -> bool {
        self.context == Context::Postmaster
    }

    /// Whether the server takes this value, typed without the quotes of `postgresql.conf`. If not: why, and what to write.
    ///
    /// Some spellings that the server reads are refused too: hexadecimal numbers, and those that Patroni silently drops,
    /// such as `t` for `true`, `1.` for `1` and `debug` for `debug2`. How parameters limit each other, and what the
    /// machine allows, is not known here.
    pub(in crate::product) fn check(&self, value: &str) -> Result<(), String> {
        if self.context == Context::Internal {
            let why = "is read-only: remove it";
            return Err(format!("`{}` {why}", self.name));
        }
        if value.contains(['\n', '\r', '\0']) {
            return Err("the value has more than one line: write it in one".to_owned());
        }
        let quoted = value.strip_circumfix('\'', '\'');
        if let Some(bare) = quoted.filter(|bare| !bare.contains('\'')) {
            return Err(format!(
                "the quotes would be a part of the value: write `{bare}`"
            ));
        }
        match &self.kind {
            Kind::String => Ok(()),
            Kind::Bool => is_one_of(&["on", "off"], value),
            Kind::Enum(words) => is_one_of(words, value),
            Kind::List(_) if value.is_empty() => Ok(()),
            Kind::List(words) => {
                let mut typed = value.split(',').map(str::trim_ascii);
                typed.try_for_each(|word| is_one_of(words, word))
            }
            Kind::Zone => is_known_time_zone(value),
            Kind::Integer => self.check_number(value, f64::round_ties_even),
            Kind::Real => self.check_number(value, |number| number),
        }
    }

    /// The size that a value means; `None` if this parameter takes none, or if the number means something else, as -1 does.
    pub(in crate::product) fn size(&self, value: &str) -> Option<Size> {
        let amount = self.amount(value)?;
        let is_size = self.unit.ends_with('B') && amount >= 0.0;
        is_size.then(|| Size::of_bytes(amount as u64))
    }

    /// The time that a value means; `None` if this parameter takes none, or if the number switches it off.
    pub(in crate::product) fn time(&self, value: &str) -> Option<Duration> {
        let millis = self.amount(value)? / 1000.0;
        let is_time = matches!(self.unit, "ms" | "s" | "min") && millis >= 1.0;
        is_time.then(|| Duration::millis(millis as u64))
    }

    /// The number that a value means: in bytes, in microseconds, or as it is where the server takes no unit.
    fn amount(&self, value: &str) -> Option<f64> {
        let (number, unit) = split_number(value)?;
        let mut units = self.units().iter();
        let step = match units.find(|(name, ..)| *name == unit) {
            Some((_, size, _)) => *size,
            None if unit.is_empty() => self.unit_size(),
            None => return None,
        };
        Some(number * step)
    }

    fn check_number(&self, value: &str, rounded: fn(f64) -> f64) -> Result<(), String> {
        let Some((number, unit)) = split_number(value) else {
            return Err(self.invalid_number_help(value, ""));
        };
        let known = self.units().iter().find(|(name, ..)| *name == unit);
        let number = match known {
            Some((_, size, _)) => rounded(number * size / self.unit_size()),
            None if unit.is_empty() => rounded(number),
            None => return Err(self.invalid_number_help(value, unit)),
        };
        let (why, bound) = if number < self.min {
            ("too small: write at least", self.min)
        } else if number > self.max {
            ("too large: write at most", self.max)
        } else {
            return Ok(());
        };
        let mut why = format!("`{value}` is {why} `{}`", self.format_value(bound));
        if unit.is_empty() && !self.unit.is_empty() {
            why += &format!("; without a unit, 1 means `{}`", self.format_value(1.0));
        }
        Err(why)
    }

    /// What to write instead of a value that is not a number, or whose unit is unknown.
    fn invalid_number_help(&self, value: &str, unit: &str) -> String {
        let units = self.units();
        if units.is_empty() {
            if matches!(self.kind, Kind::Real) && value.contains(',') {
                let corrected = value.replace(',', ".");
                return format!("`{value}` is not a number: write `{corrected}`");
            }
            return format!("`{value}` is not a plain number: write digits alone, as in `10`");
        }
        let suggestion = units.iter().find(|(name, _, others)| {
            let mut spellings = others.iter().chain([name]);
            spellings.any(|known| known.eq_ignore_ascii_case(unit))
        });
        if let Some((name, ..)) = suggestion {
            let digits = value.trim_ascii().trim_end_matches(unit).trim_ascii();
            return format!("the server has no unit `{unit}`: write `{digits}{name}`");
        }
        let names: Vec<String> = units.iter().map(|(name, ..)| format!("`{name}`")).collect();
        let names = names.join(", ");
        format!("`{value}` is not a number with a unit: write digits, then one of {names}")
    }

    /// The units that the server takes.
    fn units(&self) -> &'static [Unit] {
        match self.unit {
            "" => &[],
            unit if unit.ends_with('B') => MEMORY_UNITS,
            _ => TIME_UNITS,
        }
    }

    /// The size of `unit` in the smallest unit.
    fn unit_size(&self) -> f64 {
        let (count, unit) = match self.unit.strip_prefix('8') {
            Some(unit) => (8.0, unit),
            None => (1.0, self.unit),
        };
        let known = self.units().iter().find(|(name, ..)| *name == unit);
        known.map_or(1.0, |(_, size, _)| count * size)
    }

    /// A number of `unit` as an author would write it: in the largest unit that needs no fraction.
    fn format_value(&self, number: f64) -> String {
        let total = number * self.unit_size();
        let mut units = self.units().iter();
        match units.find(|(_, size, _)| total > 0.0 && total % size == 0.0) {
            Some((name, size, _)) => format!("{}{name}", total / size),
            None => number.to_string(),
        }
    }
}

impl Context {
    fn parse(text: &str) -> Option<Self> {
        Some(match text {
            "internal" => Self::Internal,
            "postmaster" => Self::Postmaster,
            "sighup" => Self::Sighup,
            "superuser-backend" => Self::SuperuserBackend,
            "backend" => Self::Backend,
            "superuser" => Self::Superuser,
            "user" => Self::User,
            _ => return None,
        })
    }
}

/// Whether the server knows this time zone. If not, a running server keeps the old one after a reload, but does not start again once
/// it has stopped.
fn is_known_time_zone(value: &str) -> Result<(), String> {
    // With a digit, it is an offset, or a rule of POSIX such as `EST5EDT`.
    let is_rule = value.contains(|c: char| c.is_ascii_digit());
    let mut known = time_zones().chain(OLDER_ZONES.lines());
    if is_rule || known.any(|zone| zone.eq_ignore_ascii_case(value)) {
        return Ok(());
    }
    let help = match similar_time_zone(value) {
        Some(suggestion) => format!("write `{suggestion}`"),
        None => "write its name, as in `Europe/Berlin`".to_owned(),
    };
    Err(format!("`{value}` is not a time zone: {help}"))
}

/// Whether a word is one of these. Where `on` and `off` are, their other spellings are known too.
fn is_one_of(words: &[&str], word: &str) -> Result<(), String> {
    let is_switch = ["true", "false", "yes", "no", "1", "0"]
        .iter()
        .any(|known| known.eq_ignore_ascii_case(word));
    let is_known = words.iter().any(|known| known.eq_ignore_ascii_case(word));
    if is_known || is_switch && words.contains(&"on") {
        return Ok(());
    }
    let words = words.iter().filter(|known| !known.is_empty());
    let words: Vec<String> = words.map(|known| format!("`{known}`")).collect();
    let words = words.join(", ");
    Err(format!(
        "`{word}` is not allowed here: write one of {words}"
    ))
}

/// The number at the start of a value, and the unit after it. Digits that begin with a zero are octal, as in `0640`.
fn split_number(value: &str) -> Option<(f64, &str)> {
    let value = value.trim_ascii();
    let end = value.find(|c: char| !(c.is_ascii_digit() || "+-.eE".contains(c)));
    let (digits, unit) = value.split_at(end.unwrap_or(value.len()));
    let is_octal = digits.len() > 1 && digits.starts_with('0');
    let number = if is_octal && digits.bytes().all(|byte| byte.is_ascii_digit()) {
        f64::from(u32::from_str_radix(digits, 8).ok()?)
    } else {
        digits.parse().ok()?
    };
    (number.is_finite() && !digits.ends_with('.')).then_some((number, unit.trim_ascii()))
}

#[cfg(test)]
mod tests;
