//! Schedules of tasks.
//!
//! In: a schedule as an author writes it. Out: the minutes, hours and days of its runs, the time zone, and the longest
//! time between two runs. Each target converts this for its own scheduler. This module reads no clock and knows no
//! task.

use std::collections::BTreeSet;
use std::fmt;
use std::iter::successors;
use std::ops::RangeInclusive;
use std::str::FromStr;

use jiff::civil::{Date, Time, date};
use jiff::tz::TimeZoneDatabase;
use jiff::{SignedDuration, Timestamp};

use super::checked;
use crate::literal::{AbsPath, Duration, Literal, LiteralError};
use crate::model::Identity;
use crate::report::nearest;

/// When a task starts: at a time of day, on some days of the week, at a fixed interval, or by a `cron` line.
///
/// Good: `03:00`, `03:00 Asia/Shanghai`, `sunday 04:30`, `mon-fri 18:00 Europe/Berlin`, `every 15m`, `0 3 1 * *`.
/// Bad: `3am`, `every 7m` (does not divide an hour), `0 3 30 2 *` (never), `0 3 1 * 1` (`cron` takes either day).
///
/// Without a time zone, the time is UTC. In a zone with daylight saving time, one hour of the night is skipped on one
/// day of the year and repeated on another. A task in that hour is skipped, and may run twice: see [`Schedule::missed_run_gap`].
///
/// Exists because each target has its own schedule notation, and an invalid time would be noticed only when the task
/// does not run.
///
/// ```
/// use lurus_spec::plan::Schedule;
///
/// let nightly: Schedule = "03:00 Asia/Shanghai".parse()?;
/// assert_eq!((nightly.cron().as_str(), nightly.zone()), ("0 3 * * *", "Asia/Shanghai"));
/// assert_eq!(nightly.longest_pause().to_string(), "1d");
///
/// let error = "03:00 Asia/Shangai".parse::<Schedule>().unwrap_err();
/// assert!(error.message().ends_with("write `Asia/Shanghai`"));
/// # Ok::<(), lurus_spec::literal::LiteralError>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedule {
    text: String,
    /// Minutes of an hour.
    pub minutes: CronField,
    /// Hours of a day.
    pub hours: CronField,
    /// Days of a month.
    pub days: CronField,
    /// Months, from 1.
    pub months: CronField,
    /// Days of the week: 0 is Sunday.
    pub weekdays: CronField,
    zone: &'static str,
    shortest_pause: Duration,
    timeout: Duration,
    missed_run_gap: Option<Duration>,
}

/// The runs of a task that has a schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskRuns {
    /// When a run starts.
    pub schedule: Schedule,
    /// The time limit of a run; after that it is stopped.
    pub timeout: Duration,
    /// How long after the last successful run an operator must investigate.
    pub overdue_after: Duration,
}

/// The values allowed for one part of a time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CronField {
    /// Every one.
    Any,
    /// One of these.
    Of(BTreeSet<u8>),
}

/// The folder on a host where each task writes the result of its last run as metrics: `<task>.prom`, with
/// [`EXIT_STATUS_SERIES`]. The file's time is that of the last success, or of the host's setup if the task has never
/// succeeded.
pub(crate) fn task_metrics_dir(cluster: Identity<'_>) -> AbsPath {
    checked(&format!("/var/lib/{}", cluster.project()))
}

/// The series in [`task_metrics_dir`]: the exit status of the last run of the task in its label
/// `task`, 0 for success.
pub(crate) const EXIT_STATUS_SERIES: &str = "task_exit_status";

/// The default time zone.
pub(crate) const UTC: &str = "UTC";

/// The names that every host knows, one per line, sorted. The database of `jiff` also has former and very new ones.
const ZONES: &str = include_str!("time_zones.txt");

/// Time zones with the names that people write in their place: former ones, abbreviations, and cities of the same hour.
const ZONE_ALIASES: &str = include_str!("cities.tsv");

/// What an author can write.
const SYNTAX_HELP: &str = "write a time such as `03:00`, `sunday 03:00`, `every 15m` or the five fields \
                     of `cron`, followed by a time zone unless it is UTC";

/// The name of a part of a time, its range, and names for its values.
type CronFieldSpec = (&'static str, RangeInclusive<u8>, &'static [&'static str]);

const MINUTE: CronFieldSpec = ("minute", 0..=59, &[]);
const HOUR: CronFieldSpec = ("hour", 0..=23, &[]);
const DAY: CronFieldSpec = ("day of a month", 1..=31, &[]);
const MONTH: CronFieldSpec = (
    "month",
    1..=12,
    &[
        "january",
        "february",
        "march",
        "april",
        "may",
        "june",
        "july",
        "august",
        "september",
        "october",
        "november",
        "december",
    ],
);
/// Seven is Sunday too.
const WEEKDAY: CronFieldSpec = (
    "day of the week",
    0..=7,
    &[
        "sunday",
        "monday",
        "tuesday",
        "wednesday",
        "thursday",
        "friday",
        "saturday",
    ],
);

const MINUTES_PER_DAY: u64 = 24 * 60;

impl Schedule {
    /// Minute, hour, day of the month, month and day of the week, as `cron` reads them.
    pub fn cron(&self) -> String {
        let parts = [
            &self.minutes,
            &self.hours,
            &self.days,
            &self.months,
            &self.weekdays,
        ];
        parts.map(ToString::to_string).join(" ")
    }

    /// The time zone, by its name in the database of IANA.
    pub fn zone(&self) -> &'static str {
        self.zone
    }

    /// The shortest time between two starts.
    pub(crate) fn shortest_pause(&self) -> Duration {
        self.shortest_pause
    }

    /// The longest time between two starts.
    pub fn longest_pause(&self) -> Duration {
        self.timeout
    }

    /// The time between the starts before and after one that does not take place: the clocks of the time zone go forward, and
    /// that day lacks its time. `None` if no start is missing, or if others are near enough.
    pub(crate) fn missed_run_gap(&self) -> Option<Duration> {
        self.missed_run_gap
    }
}

impl TaskRuns {
    /// Runs that take at most `timeout`, and by default until the next one is due.
    pub fn new(schedule: Schedule, longest: Option<Duration>) -> Self {
        let pause = schedule.longest_pause();
        // Without a limit from the author, runs are expected to be short.
        let run = longest.unwrap_or_else(|| pause.min(Duration::minutes(120)));
        let hour_of_summer_time = 3600;
        Self {
            timeout: longest.unwrap_or_else(|| schedule.shortest_pause()),
            overdue_after: Duration::secs(pause.as_secs() + run.as_secs() + hour_of_summer_time),
            schedule,
        }
    }
}

impl FromStr for Schedule {
    type Err = LiteralError;

    fn from_str(text: &str) -> Result<Self, LiteralError> {
        parse_schedule(text).map_err(|why| LiteralError::not_a("a schedule", text, why))
    }
}

impl Literal for Schedule {}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text)
    }
}

/// As `cron` writes it: `*`, or numbers joined by commas.
impl fmt::Display for CronField {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Any => f.write_str("*"),
            Self::Of(numbers) => {
                let numbers: Vec<String> = numbers.iter().map(ToString::to_string).collect();
                f.write_str(&numbers.join(","))
            }
        }
    }
}

impl CronField {
    fn single(number: u8) -> Self {
        Self::Of(BTreeSet::from([number]))
    }

    fn contains(&self, number: u8) -> bool {
        match self {
            Self::Any => true,
            Self::Of(numbers) => numbers.contains(&number),
        }
    }

    fn values_in(&self, all: RangeInclusive<u8>) -> impl Iterator<Item = u8> + '_ {
        all.filter(|number| self.contains(*number))
    }
}

fn parse_schedule(text: &str) -> Result<Schedule, String> {
    let mut fields: Vec<&str> = text.split_whitespace().collect();
    let zone = match fields.last() {
        Some(word) if looks_like_zone(word) => zone(fields.pop().unwrap_or_default())?,
        Some(_) | None => UTC,
    };
    let any = || CronField::Any;
    let (minutes, hours, days, months, weekdays) = match fields[..] {
        [time] => {
            let (hour, minute) = parse_time_of_day(time)?;
            (minute, hour, any(), any(), any())
        }
        ["every", span] => {
            let (hour, minute) = interval_fields(span)?;
            (minute, hour, any(), any(), any())
        }
        [time, day]
            if parse_time_of_day(time).is_ok() && parse_cron_field(day, &WEEKDAY).is_ok() =>
        {
            return Err(format!("the day comes first; write `{day} {time}`"));
        }
        [time, word] if parse_time_of_day(time).is_ok() => return Err(unknown_zone_message(word)),
        [weekdays, time] => {
            let (hour, minute) = parse_time_of_day(time)?;
            (
                minute,
                hour,
                any(),
                any(),
                parse_cron_field(weekdays, &WEEKDAY)?,
            )
        }
        [minutes, hours, days, months, weekdays] => (
            parse_cron_field(minutes, &MINUTE)?,
            parse_cron_field(hours, &HOUR)?,
            parse_cron_field(days, &DAY)?,
            parse_cron_field(months, &MONTH)?,
            parse_cron_field(weekdays, &WEEKDAY)?,
        ),
        _ => return Err(SYNTAX_HELP.to_owned()),
    };
    if days != CronField::Any && weekdays != CronField::Any {
        return Err(
            "`cron` runs on days that match either field, not both; set the day of the month or the day of the week to `*`"
                .to_owned(),
        );
    }
    let mut schedule = Schedule {
        text: text.split_whitespace().collect::<Vec<_>>().join(" "),
        minutes,
        hours,
        days,
        months,
        weekdays,
        zone,
        shortest_pause: Duration::secs(0),
        timeout: Duration::secs(0),
        missed_run_gap: None,
    };
    (schedule.shortest_pause, schedule.timeout) =
        pause_range(&schedule).ok_or("no month has that day, so it would never run")?;
    schedule.missed_run_gap = compute_missed_run_gap(&schedule);
    Ok(schedule)
}

/// `Europe/Berlin`, and nothing that `cron` has: `*/5`.
fn looks_like_zone(word: &str) -> bool {
    word == UTC
        || (word.contains('/') && word.starts_with(|first: char| first.is_ascii_alphabetic()))
}

/// Every time zone that a schedule can name.
pub(crate) fn time_zones() -> impl Iterator<Item = &'static str> {
    ZONES.lines()
}

fn zone(word: &str) -> Result<&'static str, String> {
    let mut known = time_zones();
    known
        .find(|name| *name == word)
        .ok_or_else(|| unknown_zone_message(word))
}

/// The time zone that an unknown name certainly means: `Europe/Berlin` for `Berlin` and `Europe/Berln`, `Asia/Shanghai` for
/// `Asia/Beijing`. A wrong guess would let a job run at another hour.
pub(crate) fn similar_time_zone(word: &str) -> Option<&'static str> {
    let (region, city) = word.rsplit_once('/').unwrap_or(("", word));
    let city_of = |zone: &'static str| zone.rsplit('/').next().unwrap_or(zone);
    let is_same = |other: &str| other.eq_ignore_ascii_case(city);
    let of_city = || {
        let mut lines = ZONE_ALIASES
            .lines()
            .filter_map(|line| line.split_once('\t'));
        let found = lines.find(|(_, cities)| cities.split(' ').any(is_same));
        found.map(|(zone, _)| zone)
    };
    let misspelt = || {
        let in_region = |zone: &&str| region.is_empty() || zone.starts_with(region);
        let near = nearest(city, time_zones().filter(in_region).map(city_of))?;
        time_zones()
            .filter(in_region)
            .find(|zone| city_of(zone) == near)
    };
    let same = time_zones().find(|zone| is_same(city_of(zone)));
    same.or_else(of_city).or_else(misspelt)
}

fn unknown_zone_message(word: &str) -> String {
    let word = word.escape_debug().to_string();
    let help = match similar_time_zone(&word) {
        Some(meant) => format!("write `{meant}`"),
        None => "write one such as `Europe/Berlin`".to_owned(),
    };
    format!("`{word}` is not a time zone that every host knows; {help}")
}

/// `03:00` as its hour and its minute.
fn parse_time_of_day(text: &str) -> Result<(CronField, CronField), String> {
    let number = |digits: &str, max: u8| {
        let is_plain = digits.len() == 2 && digits.bytes().all(|byte| byte.is_ascii_digit());
        let number = digits.parse().ok().filter(|number| *number <= max);
        number.filter(|_| is_plain).map(CronField::single)
    };
    text.split_once(':')
        .and_then(|(hour, minute)| Some((number(hour, 23)?, number(minute, 59)?)))
        .ok_or_else(|| {
            let longer = format!("0{text}");
            if text.len() == 4 && parse_time_of_day(&longer).is_ok() {
                return format!("`{text}` is not a time of day; write `{longer}`");
            }
            let text = text.escape_debug();
            if !text.to_string().contains(|c: char| c.is_ascii_digit()) {
                return format!("`{text}` is not a time; {SYNTAX_HELP}");
            }
            format!(
                "`{text}` is not a time of day; write hours and minutes from `00:00` to `23:59`"
            )
        })
}

/// The hours and minutes at this interval, starting at midnight.
fn interval_fields(span: &str) -> Result<(CronField, CronField), String> {
    let span: Duration = span
        .parse()
        .map_err(|error: LiteralError| error.to_string())?;
    let minutes = span.as_millis() / 60_000;
    let steps = |max: u8, step: u64| {
        let numbers = (0..=max).filter(|number| u64::from(*number).is_multiple_of(step));
        CronField::Of(numbers.collect())
    };
    let divides = |step: u64, total: u64| step > 0 && total.is_multiple_of(step);
    if !span.as_millis().is_multiple_of(60_000) || !divides(minutes, MINUTES_PER_DAY) {
        Err(())
    } else if divides(minutes, 60) {
        let minutes = if minutes == 1 {
            CronField::Any
        } else {
            steps(59, minutes)
        };
        Ok((CronField::Any, minutes))
    } else if minutes.is_multiple_of(60) {
        Ok((steps(23, minutes / 60), CronField::single(0)))
    } else {
        Err(())
    }
    .map_err(|()| {
        format!(
            "{span} does not divide an hour or a day evenly; write minutes that divide an hour or \
             hours that divide a day, such as `every 15m` or `every 6h`"
        )
    })
}

/// One field of `cron`: `*`, `5`, `1-5`, `*/15`, `10-40/10`, several of them with commas between, and names of days and months.
///
/// Not `croner`: its errors do not say what to write, and it accepts `L`, `W` and `#`, which neither scheduler does.
fn parse_cron_field(text: &str, part: &CronFieldSpec) -> Result<CronField, String> {
    let (what, all, _) = part;
    if text == "*" {
        return Ok(CronField::Any);
    }
    let mut numbers = BTreeSet::new();
    for item in text.split(',') {
        let (span, step) = item.split_once('/').unwrap_or((item, "1"));
        let (first, last) = match span.split_once('-') {
            _ if span == "*" => (*all.start(), *all.end()),
            Some((first, last)) => (
                parse_cron_number(first, part)?,
                parse_cron_number(last, part)?,
            ),
            None if item.contains('/') => {
                return Err(format!(
                    "`{item}` has a step and no range; write `{span}-{}/{step}`",
                    all.end()
                ));
            }
            None => (
                parse_cron_number(span, part)?,
                parse_cron_number(span, part)?,
            ),
        };
        let step: usize = step
            .parse()
            .ok()
            .filter(|step| *step > 0)
            .ok_or_else(|| format!("`{}` needs a step of 1 or more", item.escape_debug()))?;
        if first > last {
            return Err(format!(
                "the range `{span}` starts after its end; write two ranges, separated by a comma"
            ));
        }
        numbers.extend((first..=last).step_by(step));
    }
    if *what == WEEKDAY.0 && numbers.remove(&7) {
        numbers.insert(0);
    }
    Ok(CronField::Of(numbers))
}

fn parse_cron_number(text: &str, (what, all, names): &CronFieldSpec) -> Result<u8, String> {
    let lowercase = text.to_ascii_lowercase();
    let by_name = (0_u8..)
        .zip(*names)
        .find(|(_, name)| **name == lowercase || name[..3] == lowercase);
    let by_name = by_name.map(|(at, _)| at + all.start());
    let parse_numeric = || text.parse().ok().filter(|number| all.contains(number));
    by_name.or_else(parse_numeric).ok_or_else(|| {
        let text = text.escape_debug();
        format!(
            "`{text}` is not a valid {what}; write a number from {} to {}",
            all.start(),
            all.end()
        )
    })
}

impl Schedule {
    /// The times of a day at which it starts.
    fn start_times(&self) -> Vec<Time> {
        let time =
            |hour: u8, minute: u8| Time::constant(hour.cast_signed(), minute.cast_signed(), 0, 0);
        let of_hour = |hour| {
            self.minutes
                .values_in(MINUTE.1)
                .map(move |minute| time(hour, minute))
        };
        self.hours.values_in(HOUR.1).flat_map(of_hour).collect()
    }

    fn starts_on(&self, day: &Date) -> bool {
        self.months.contains(day.month().cast_unsigned())
            && self.days.contains(day.day().cast_unsigned())
            && self
                .weekdays
                .contains(day.weekday().to_sunday_zero_offset().cast_unsigned())
    }
}

/// The shortest and the longest time between two starts; `None` where there is none.
fn pause_range(schedule: &Schedule) -> Option<(Duration, Duration)> {
    let times = schedule.start_times();
    let (first, last) = (*times.first()?, *times.last()?);
    let of_day = times
        .array_windows()
        .map(|[one, next]| one.duration_until(*next));
    let date_fields = [&schedule.days, &schedule.months, &schedule.weekdays];
    // Nine years have two leap years, and every kind of year. Where every day is the same, two days tell as much.
    let is_daily = date_fields
        .iter()
        .all(|date_fields| matches!(date_fields, CronField::Any));
    let days = successors(Some(date(2024, 1, 1)), |day| day.tomorrow().ok());
    let days = days.take(if is_daily { 2 } else { 9 * 365 });
    let days = Vec::from_iter(days.filter(|day| schedule.starts_on(day)));
    if days.is_empty() {
        return None;
    }
    let of_days = days.array_windows().map(|[one, next]| {
        one.to_datetime(last)
            .duration_until(next.to_datetime(first))
    });
    let pauses = Vec::from_iter(of_day.chain(of_days).map(duration));
    Some((*pauses.iter().min()?, *pauses.iter().max()?))
}

/// See [`Schedule::missed_run_gap`].
fn compute_missed_run_gap(schedule: &Schedule) -> Option<Duration> {
    // From 2027 to 2054: after 28 years, dates fall on the same days of the week again.
    const CYCLE_START: Timestamp = Timestamp::constant(1_798_761_600, 0);
    const CYCLE_END: Timestamp = Timestamp::constant(2_682_374_400, 0);
    let zone = TimeZoneDatabase::bundled().get(schedule.zone).ok()?;
    let times = schedule.start_times();
    let starts = |day: Date| times.iter().map(move |time| day.to_datetime(*time));
    let changes = zone.following(CYCLE_START).map(|change| change.timestamp());
    let pauses = changes.take_while(|at| *at < CYCLE_END).filter_map(|at| {
        // The local times that are skipped.
        let from = zone
            .to_offset(at - SignedDuration::from_secs(1))
            .to_datetime(at);
        let to = zone.to_datetime(at);
        if from >= to || !schedule.starts_on(&from.date()) {
            return None;
        }
        starts(from.date()).find(|start| (from..to).contains(start))?;
        let days = |step: fn(Date) -> Result<Date, jiff::Error>| {
            successors(Some(from.date()), move |day| step(*day).ok())
                .filter(|day| schedule.starts_on(day))
        };
        let before = days(Date::yesterday)
            .flat_map(|day| starts(day).rev())
            .find(|start| *start < from)?;
        let after = days(Date::tomorrow)
            .flat_map(starts)
            .find(|start| *start >= to)?;
        Some(duration(
            before.duration_until(after) - from.duration_until(to),
        ))
    });
    pauses.max().filter(|pause| *pause > schedule.timeout)
}

fn duration(span: SignedDuration) -> Duration {
    Duration::minutes(span.as_mins().unsigned_abs())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_is_read_as_people_write_it() {
        let cases = [
            ("03:00", "0 3 * * *", "UTC", "1d", "1d"),
            ("03:00 UTC", "0 3 * * *", "UTC", "1d", "1d"),
            (
                "23:59 Asia/Shanghai",
                "59 23 * * *",
                "Asia/Shanghai",
                "1d",
                "1d",
            ),
            ("sunday 04:30", "30 4 * * 0", "UTC", "7d", "7d"),
            ("Mon-Fri 18:00", "0 18 * * 1,2,3,4,5", "UTC", "1d", "3d"),
            ("every 1m", "* * * * *", "UTC", "1m", "1m"),
            ("every 15m", "0,15,30,45 * * * *", "UTC", "15m", "15m"),
            ("every 6h", "0 0,6,12,18 * * *", "UTC", "6h", "6h"),
            ("every 1d", "0 0 * * *", "UTC", "1d", "1d"),
            (
                "*/20 8-10 * * 5-7",
                "0,20,40 8,9,10 * * 0,5,6",
                "UTC",
                "20m",
                "7040m",
            ),
            ("0 3 1 * *", "0 3 1 * *", "UTC", "28d", "31d"),
            ("0 3 29 feb *", "0 3 29 2 *", "UTC", "1461d", "1461d"),
        ];
        for (text, cron, zone, shortest, longest) in cases {
            let read: Schedule = text.parse().unwrap_or_else(|error| panic!("{error}"));
            let declared = (
                read.cron(),
                read.zone(),
                read.shortest_pause(),
                read.longest_pause(),
            );
            let meant = (
                cron.to_owned(),
                zone,
                shortest.parse().unwrap(),
                longest.parse().unwrap(),
            );
            assert_eq!(declared, meant, "{text}");
            assert_eq!(read.to_string(), text);
        }
    }

    /// `systemd-analyze calendar --base-time="2027-03-27 12:00 UTC" --iterations=2 "*-*-* 02:30:00 Europe/Berlin"` shows the first.
    #[test]
    fn a_time_that_one_day_of_the_year_lacks_leaves_a_gap() {
        let cases = [
            ("02:30 Europe/Berlin", Some("47h")),
            ("02:00 Europe/Berlin", Some("47h")),
            ("0 2,14 * * * Europe/Berlin", Some("23h")),
            ("sunday 02:30 America/New_York", Some("335h")),
            ("23:30 America/Nuuk", Some("47h")),
            ("03:00 Europe/Berlin", None),
            ("02:30 Asia/Shanghai", None),
            ("02:30", None),
            // The clocks change on a Sunday in the last week of March.
            ("mon-fri 02:30 Europe/Berlin", None),
            ("30 2 1 * * Europe/Berlin", None),
            // No more time passes than on other days.
            ("every 15m Europe/Berlin", None),
            ("30 * * * * Europe/Berlin", None),
        ];
        for (text, gap) in cases {
            let read: Schedule = text.parse().unwrap_or_else(|error| panic!("{error}"));
            let gap = gap.map(|gap| gap.parse().unwrap());
            assert_eq!(read.missed_run_gap(), gap, "{text}");
        }
    }

    #[test]
    fn what_never_comes_or_means_two_things_is_refused() {
        let cases = [
            ("", "write a time such as"),
            ("3am", "`3am` is not a time of day"),
            ("24:00", "is not a time of day"),
            ("3:00", "write `03:00`"),
            ("sunday 5:30", "write `05:30`"),
            ("daily", "`daily` is not a time; write a time such as"),
            ("03:00 Berlin", "write `Europe/Berlin`"),
            ("03:00 CET", "write `Europe/Brussels`"),
            ("03:00 Asia/Beijing", "write `Asia/Shanghai`"),
            ("03:00 Asia/Nowhere", "write one such as"),
            ("03:00 sunday", "write `sunday 03:00`"),
            ("funday 03:00", "`funday` is not a valid day of the week"),
            ("every 7m", "7m does not divide an hour"),
            ("every 90m", "90m does not divide an hour"),
            ("every 30s", "30s does not divide an hour"),
            ("every 0m", "does not divide an hour"),
            ("every night", "does not begin with a digit"),
            ("03:00 Europe/Berln", "write `Europe/Berlin`"),
            (
                "60 3 * * *",
                "`60` is not a valid minute; write a number from 0 to 59",
            ),
            ("0 3 30 2 *", "it would never run"),
            ("0,30 3 30 2 *", "it would never run"),
            ("0 3 1 * 1", "days that match either field"),
            ("5/15 * * * *", "write `5-59/15`"),
            ("0 22-4 * * *", "starts after its end"),
            ("*/0 * * * *", "needs a step"),
            ("0 3 * *", "write a time such as"),
        ];
        for (text, why) in cases {
            let error = text.parse::<Schedule>().expect_err(text);
            assert!(error.message().contains(why), "{text}: {error}");
        }
    }
}
