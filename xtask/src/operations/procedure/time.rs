//! Times as people type them.

use jiff::civil::{Date, DateTime, Time};
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp, ZonedDateTime};

/// A time that is not after `now`, with a line about what was assumed.
pub(crate) fn parse_past_time(
    text: &str,
    now: &ZonedDateTime,
) -> Result<(Timestamp, Option<String>), String> {
    let (time, note) = read(text.trim(), now)?;
    match time > now.timestamp() {
        true => Err(format!(
            "{} is in the future; it is {} now",
            format_human(time, now),
            now.timestamp().strftime("%F %T UTC")
        )),
        false => Ok((time, note)),
    }
}

fn read(text: &str, now: &ZonedDateTime) -> Result<(Timestamp, Option<String>), String> {
    let error = || {
        let example = now.timestamp().strftime("\"%F %R UTC\", \"%FT%TZ\"");
        format!(
            "`{text}` is not a time: write it like \"10 minutes ago\", {example}, \"14:05 Europe/Berlin\" or \"yesterday 14:05 local\""
        )
    };
    let lower = text.to_lowercase();
    if lower == "now" {
        return Ok((now.timestamp(), None));
    }
    if lower.ends_with(" ago") {
        let one = lower.strip_prefix("an ").or(lower.strip_prefix("a "));
        let span = one
            .map_or(lower.clone(), |unit| format!("1 {unit}"))
            .parse::<Span>();
        let time = span
            .and_then(|span| now.checked_add(span))
            .map_err(|_| error())?;
        return Ok((time.timestamp(), None));
    }
    if let Some(reordered) = parse_date_output(text) {
        return read(&reordered, now);
    }
    // `date` and `git log` put a space before the offset.
    if let Ok(time) = text.replace(" +", "+").replace(" -", "-").parse() {
        return Ok((time, None));
    }
    let zulu = text.strip_suffix(['Z', 'z']).map(|clock| (clock, "z"));
    let zulu = zulu.filter(|(clock, _)| clock.ends_with(|last: char| last.is_ascii_digit()));
    let zoned = zulu.or(text.rsplit_once(' ')).and_then(|(clock, name)| {
        let zone = match name.to_lowercase().as_str() {
            "utc" | "gmt" | "z" => TimeZone::UTC,
            "local" => now.time_zone().clone(),
            // Abbreviations such as CST mean several zones, except for the one that this machine uses now.
            _ if name == now.strftime("%Z").to_string() => TimeZone::fixed(now.offset()),
            _ => TimeZone::get(name).ok().filter(|_| name.contains('/'))?,
        };
        Some((clock, zone))
    });
    let has_zone = zoned.is_some();
    let (clock, zone) = zoned.unwrap_or((text, now.time_zone().clone()));
    let clock = wall_clock(clock, &now.with_time_zone(zone.clone())).ok_or_else(error)?;
    let time = zone
        .to_ambiguous_timestamp(clock)
        .unambiguous()
        .map_err(|_| {
            format!("`{text}` is ambiguous, because the clocks changed then: write it in UTC")
        })?;
    match (has_zone, zone.to_offset(time).is_zero()) {
        (true, _) => Ok((time, None)),
        (false, true) => Ok((
            time,
            Some(format!(
                "`{text}` has no time zone, so it is read as UTC, which is this machine's time\n"
            )),
        )),
        (false, false) => Err(format!(
            "`{text}` has no time zone: write \"{text} UTC\", or \"{text} local\" for {}",
            time.strftime("%F %T UTC")
        )),
    }
}

/// What `date` prints, as `2026-12-20 14:05:00 UTC`.
fn parse_date_output(text: &str) -> Option<String> {
    let [_, month, day, clock, zone, year] = Vec::from_iter(text.split_whitespace())[..] else {
        return None;
    };
    let date = Date::strptime("%b %d %Y", format!("{month} {day} {year}")).ok()?;
    Some(format!("{date} {clock} {zone}"))
}

fn wall_clock(text: &str, now: &ZonedDateTime) -> Option<DateTime> {
    // A date alone is no point in time, and these parsers would ignore an offset.
    let (_, after_hour) = text.split_once(':')?;
    if after_hour.contains(['+', '-', '[']) {
        return None;
    }
    let lower = text.to_lowercase();
    let (date, time) = match lower
        .split_once([' ', 't'])
        .filter(|(date, _)| date.contains('-'))
    {
        Some((date, time)) => (date.parse().ok()?, time),
        None => match lower.strip_prefix("yesterday ") {
            Some(time) => (now.date().yesterday().ok()?, time),
            None => (now.date(), lower.trim_start_matches("today ")),
        },
    };
    if time.ends_with('m') {
        let time = time.replace(' ', "");
        let mut formats = ["%I:%M%p", "%I:%M:%S%p"].into_iter();
        let time = formats.find_map(|format| Time::strptime(format, &time).ok())?;
        return Some(DateTime::from_parts(date, time));
    }
    let zero = if time.find(':') == Some(1) { "0" } else { "" };
    Some(DateTime::from_parts(
        date,
        format!("{zero}{time}").parse::<Time>().ok()?,
    ))
}

pub(super) fn format_machine(time: Timestamp) -> String {
    let format = match time.subsec_microsecond() {
        0 => "%F %T+00",
        _ => "%F %T%.6f+00",
    };
    time.strftime(format).to_string()
}

pub(super) fn format_human(time: Timestamp, now: &ZonedDateTime) -> String {
    let local = time.to_zoned_datetime(now.time_zone().clone());
    format!(
        "{} ({} local time)",
        time.strftime("%F %T UTC"),
        local.strftime("%F %T %:z")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn now() -> ZonedDateTime {
        let berlin = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        "2026-12-20T14:15:00Z"
            .parse::<Timestamp>()
            .unwrap()
            .to_zoned_datetime(berlin)
    }

    #[test]
    fn times_are_read_as_people_type_them() {
        for text in [
            "10 minutes ago",
            "10m ago",
            "2026-12-20T14:05:00Z",
            "2026-12-20 14:05:00+00",
            "2026-12-20 15:05:00 +0100",
            "2026-12-20 09:05-05:00",
            "2026-12-20 14:05 UTC",
            "2026-12-20T15:05 local",
            "14:05 utc",
            "today 15:05 local",
            "14:05Z",
            "2:05 pm UTC",
            "2026-12-20 15:05:00 CET",
            "Sun Dec 20 15:05:00 CET 2026",
        ] {
            let (time, note) = parse_past_time(text, &now()).unwrap();
            assert_eq!(
                (format_machine(time).as_str(), note),
                ("2026-12-20 14:05:00+00", None),
                "{text}"
            );
            assert_eq!(
                format_human(time, &now()),
                "2026-12-20 14:05:00 UTC (2026-12-20 15:05:00 +01:00 local time)"
            );
        }
        let read = |text| format_machine(parse_past_time(text, &now()).unwrap().0);
        assert_eq!(read("an hour ago"), "2026-12-20 13:15:00+00");
        assert_eq!(
            read("yesterday 9:05:01.25 UTC"),
            "2026-12-19 09:05:01.250000+00"
        );
    }

    #[test]
    fn nothing_is_guessed_in_silence() {
        for (text, why) in [
            ("2026-12-20 14:05", "local\" for 2026-12-20 13:05:00 UTC"),
            ("2026-10-25 02:30 local", "ambiguous"),
            ("2026-12-20 14:16 UTC", "in the future"),
            ("2026-12-20", "not a time"),
            ("10 minutes", "not a time"),
            ("14:05 CST", "not a time"),
            ("14:05+03 UTC", "not a time"),
            ("99999 years ago", "not a time"),
        ] {
            let message = parse_past_time(text, &now()).unwrap_err();
            assert!(message.contains(why), "{message}");
        }
        let (_, note) =
            parse_past_time("2026-12-20 14:05", &now().with_time_zone(TimeZone::UTC)).unwrap();
        assert!(note.unwrap().contains("read as UTC"));
    }
}
