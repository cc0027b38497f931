//! Tests of what is known of releases.

use super::*;

fn version(text: &str) -> Version {
    Version::parse(text).unwrap_or_else(|| panic!("{text} is no version"))
}

#[test]
fn a_version_is_read_from_a_tag() {
    let read = |tag| Version::parse(tag).map(|version| version.to_string());
    assert_eq!(read("v1.0.0-rc.51").as_deref(), Some("1.0.0-rc.51"));
    assert_eq!(read("v1.36.8-k3s1").as_deref(), Some("1.36.8"));
    assert_eq!(read("16.16-bookworm").as_deref(), Some("16.16"));
    assert_eq!(read("7").as_deref(), Some("7"));
    for tag in [
        "latest",
        "",
        "v",
        "alpine-3.20",
        "1..2",
        "99999999999999999999",
    ] {
        assert_eq!(read(tag), None, "{tag}");
    }
    assert!(version("1.0.0-rc.7") < version("1.0.0-rc.18"));
    assert!(version("1.0.0-rc.51") < version("1.0.0"));
    assert!(version("2.8.9") < version("2.8.10"));
}

#[test]
fn a_program_is_known_by_the_end_of_its_repository() {
    let name = |image: &str| Program::of(&image.parse().unwrap()).map(|program| program.name);
    assert_eq!(name("redis:7.2.5-alpine"), Some("Redis"));
    assert_eq!(name("registry.lan/mirror/library/redis:7"), Some("Redis"));
    assert_eq!(name("citusdata/citus:12.1"), Some("Citus"));
    assert_eq!(name("ghcr.io/team/citus:3.2.0"), Some("Patroni with Citus"));
    assert_eq!(name("ghcr.io/team/my-redis:7.2.5"), None);
    assert_eq!(name("ghcr.io/team/shop:1.0.0"), None);
}

#[test]
fn a_fault_is_in_the_releases_before_the_fix_of_their_line() {
    let fault = KnownBug {
        effect: "stops",
        since: Some("1.9.5"),
        fixed_in: &["1.30.7", "1.31.9"],
        causes_warning: true,
        source: "here",
    };
    for (release, is_in, fixed) in [
        ("1.9.4", false, Some("1.30.7")),
        ("1.26.2", true, Some("1.30.7")),
        ("1.30.6", true, Some("1.30.7")),
        ("1.30.7", false, Some("1.31.9")),
        ("1.31.0", true, Some("1.31.9")),
        ("1.31.9", false, None),
        ("1.32.0", false, None),
        // A tag that floats has the newest.
        ("1.30", false, Some("1.30.7")),
        ("1.26", true, Some("1.30.7")),
    ] {
        let release = version(release);
        assert_eq!(fault.affects(&release), is_in, "{release}");
        assert_eq!(fault.fixed_for(&release), fixed, "{release}");
    }
    let not_fixed = KnownBug {
        since: None,
        fixed_in: &[],
        ..fault
    };
    assert!(not_fixed.affects(&version("99")));
}

#[test]
fn the_table_can_be_read_and_proposes_what_is_good() {
    for program in PROGRAMS {
        let name = program.name;
        let lines = program.lines.iter().map(|line| line.line);
        let needs = program.requirements.iter().map(|need| need.since);
        let faults = program.known_bugs.iter();
        let fixed = faults.flat_map(|fault| fault.fixed_in.iter().copied().chain(fault.since));
        for text in lines.chain(needs).chain(fixed) {
            assert_eq!(version(text).to_string(), text, "{name}");
        }
        for fault in program.known_bugs {
            let fixed: Vec<Version> = fault.fixed_in.iter().map(|fixed| version(fixed)).collect();
            assert!(fixed.is_sorted(), "{name}: {}", fault.effect);
        }
        for line in program.lines {
            let is_day = line.end_of_life.len() == "2027-04-30".len();
            assert!(
                is_day || line.end_of_life.len() == "2027-04".len(),
                "{name}"
            );
        }
        if program.recommended.is_empty() {
            continue;
        }
        let good = version(program.recommended);
        assert!(
            program.requirements.iter().all(|need| need.is_met(&good)),
            "{name}"
        );
        let mut left = program.bugs_of(&good).filter(|fault| fault.causes_warning);
        assert_eq!(left.next().map(|fault| fault.effect), None, "{name} {good}");
    }
}

#[test]
fn the_first_good_release_is_the_nearest_one_without_a_fault() {
    let first = |image: &str| {
        let image: Image = image.parse().unwrap();
        let program = Program::of(&image).unwrap();
        let first = program.first_fixed(&Version::of(&image).unwrap());
        first.map(|first| first.to_string())
    };
    assert_eq!(first("nats:2.10.18-alpine").as_deref(), Some("2.10.23"));
    assert_eq!(first("nginx:1.26.2-alpine").as_deref(), Some("1.30.9"));
    assert_eq!(first("postgres:15.4").as_deref(), Some("15.20"));
    assert_eq!(first("postgres:16.9").as_deref(), Some("16.16"));
}

#[test]
fn a_release_that_a_slip_makes_is_doubted_and_one_of_tomorrow_is_not() {
    let doubted = |image: &str| {
        let image: Image = image.parse().unwrap();
        Program::of(&image)
            .unwrap()
            .is_implausible(&Version::of(&image).unwrap())
    };
    for error in [
        "nginx:1.309-alpine",
        "prom/prometheus:v3.135.5",
        "postgres:1616",
        "redis:72.17",
        "haproxy:2.828",
        "clickhouse/clickhouse-server:2026.8",
    ] {
        assert!(doubted(error), "{error}");
    }
    for tomorrow in [
        "nginx:1.41.0",
        "prom/prometheus:v3.30.1",
        "prom/prometheus:v4.0.0",
        "postgres:20.1",
        "redis:9.2.0",
        "caddy:2.12.0",
        "clickhouse/clickhouse-server:28.3.50.1",
        "citusdata/citus:14.0",
        "postgres:9.6.24",
    ] {
        assert!(!doubted(tomorrow), "{tomorrow}");
    }
}
