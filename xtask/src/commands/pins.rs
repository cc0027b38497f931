//! `pins`: prints what is known about the images of `spec/images.toml` on a given day: faults, and whether the release line
//! still gets fixes. This is the only command whose output depends on the day.

use std::collections::BTreeMap;

use clap::Args;
use jiff::Timestamp;
use jiff::civil::Date;
use lurus_spec::check::version::first_fixed_image;
use lurus_spec::literal::Image;
use lurus_spec::versions::{Program, Version};
use serde_json::{Value, json};

use crate::repo::workspace::Workspace;
use crate::system::format::{Format, json_lines};
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::{ERROR, HEADING, SUCCESS, WARNING, WIDTH, pluralize, print, wrap};

/// Show the known bugs of each image's release, the first releases that fix them, and the end of support
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask pins                    all images of spec/images.toml, today
  cargo xtask pins --date 2027-06-30  the state on that day, to plan an upgrade

The exit code is 1 if a release has a bug that the compiler warns about, or gets no more fixes.
The data is part of Lurus: a newer release of Lurus knows more.")]
pub(crate) struct Arguments {
    /// Check the support on this day instead of today
    #[arg(long, value_name = "YYYY-MM-DD", value_parser = parse_day)]
    date: Option<String>,
    /// The format; `json` prints a line for each image
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    message_format: Format,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let day = match &arguments.date {
        Some(day) => day.clone(),
        None => Timestamp::now().strftime("%F").to_string(),
    };
    let clusters = (workspace.spec.clusters)();
    let pins = clusters.iter().flat_map(|one| one.inventory.images());
    let pins: BTreeMap<&str, &Image> = pins.map(|pin| (pin.name.as_str(), &pin.written)).collect();
    let known: Vec<ImageStatus> = pins
        .values()
        .map(|image| ImageStatus::of(image, &day))
        .collect();
    let to_do = known.iter().filter(|known| known.needs_change()).count();
    let rows = pins.keys().zip(&known);
    print(&match arguments.message_format {
        Format::Json => json_lines(rows.map(|(name, known)| known.json(name))),
        Format::Human => {
            let rows = rows.map(|(name, known)| {
                format!(
                    "{HEADING}{name}{HEADING:#}  {}\n{}",
                    known.image,
                    known.text()
                )
            });
            let all = pluralize(pins.len(), "image");
            let summary = match to_do {
                0 => format!("\n{SUCCESS}fine:{SUCCESS:#} {all}, none needs a change\n"),
                _ => format!("\n{WARNING}to change:{WARNING:#} {to_do} of {all}\n"),
            };
            rows.chain([summary]).collect()
        }
    })?;
    Ok(Verdict::ok_if(to_do == 0))
}

/// The known facts about an image on a given day.
struct ImageStatus<'a> {
    image: &'a Image,
    day: &'a str,
    /// Its release, or why nothing is known about it.
    release: Result<(&'static Program, Version), &'static str>,
}

impl<'a> ImageStatus<'a> {
    fn of(image: &'a Image, day: &'a str) -> Self {
        let release = match (Program::of(image), Version::of(image)) {
            (None, _) => Err("nothing is known about this program"),
            (_, None) => Err("its tag does not name a release"),
            (Some(program), Some(version)) => Ok((program, version)),
        };
        Self {
            image,
            day,
            release,
        }
    }

    /// Whether another release should replace it.
    fn needs_change(&self) -> bool {
        self.release.as_ref().is_ok_and(|(program, version)| {
            program.is_implausible(version)
                || program
                    .line_of(version)
                    .is_some_and(|line| line.has_ended(self.day))
                || program.bugs_of(version).any(|fault| fault.causes_warning)
        })
    }

    /// The image to write in its place.
    fn recommended_image(&self) -> Option<String> {
        let (program, version) = self.release.as_ref().ok().filter(|_| self.needs_change())?;
        match Version::parse(program.recommended)? > *version || program.is_implausible(version) {
            true => Some(format!(
                "{}:{}",
                self.image.repository(),
                program.recommended
            )),
            false => first_fixed_image(program, self.image),
        }
    }

    /// The lines below the name of the image.
    fn text(&self) -> String {
        let (program, version) = match &self.release {
            Ok(release) => release,
            Err(why) => return wrap(why, "    ", WIDTH),
        };
        let mut text = String::new();
        if program.is_implausible(version) {
            text += &format!("    {ERROR}{UNKNOWN_RELEASE_HINT}{ERROR:#}\n");
        }
        let (name, from) = (program.name, program.support_source);
        text += &match program.line_of(version) {
            Some(line) if line.has_ended(self.day) => format!(
                "    {ERROR}support of {name} {} has ended: {}{ERROR:#}\n",
                line.line, line.end_of_life
            ),
            Some(line) => format!(
                "    {SUCCESS}supported until {}{SUCCESS:#} ({from})\n",
                line.end_of_life
            ),
            None if from.is_empty() => String::new(),
            None => wrap(&format!("support: {from}"), "    ", WIDTH),
        };
        for fault in program.bugs_of(version) {
            let style = if fault.causes_warning { ERROR } else { WARNING };
            let fixed = match fault.fixed_for(version) {
                Some(release) => format!("fixed in {release}"),
                None => "not fixed".to_owned(),
            };
            let effect = format!("it {} [{}]", fault.effect, fault.source);
            let effect = wrap(&effect, "        ", WIDTH);
            text += &format!("    {style}{fixed}{style:#}\n{effect}");
        }
        if let Some(recommended) = self.recommended_image() {
            text += &wrap(&format!("write `{recommended}`"), "    ", WIDTH);
        }
        text
    }

    fn json(&self, name: &str) -> Value {
        let (mut ends, mut bugs, mut note) = (None, Vec::new(), None);
        match &self.release {
            Err(why) => note = Some(*why),
            Ok((program, version)) => {
                if program.is_implausible(version) {
                    note = Some(UNKNOWN_RELEASE_HINT);
                }
                ends = program.line_of(version).map(|line| line.end_of_life);
                bugs.extend(program.bugs_of(version).map(|fault| {
                    json!({
                        "description": format!("it {}", fault.effect),
                        "source": fault.source,
                        "fixed_in": fault.fixed_for(version),
                    })
                }));
            }
        }
        json!({
            "name": name,
            "image": self.image.to_string(),
            "needs_change": self.needs_change(),
            "advised": self.recommended_image(),
            "supported_until": ends,
            "bugs": bugs,
            "note": note,
        })
    }
}

const UNKNOWN_RELEASE_HINT: &str = "newer than any release that this Lurus knows: a typo?";

/// Parses a date of the form `YYYY-MM-DD`, which compares as text.
fn parse_day(text: &str) -> Result<String, String> {
    match text.parse::<Date>() {
        Ok(date) if date.to_string() == text => Ok(text.to_owned()),
        _ => Err("write a date such as 2027-06-30".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_is_written_in_one_way() {
        assert_eq!(parse_day("2027-06-30").as_deref(), Ok("2027-06-30"));
        for text in [
            "",
            "2027",
            "2027-6-30",
            "2027-13-01",
            "2027-06-32",
            "30.06.2027",
            "2027-06-30-1",
            "2027-06-+1",
        ] {
            assert!(parse_day(text).is_err(), "{text}");
        }
    }

    #[track_caller]
    fn known(image: &str, day: &str) -> (String, bool) {
        let image = image.parse().unwrap();
        let known = ImageStatus::of(&image, day);
        let (text, to_do) = (known.text(), known.needs_change());
        (anstream::adapter::strip_str(&text).to_string(), to_do)
    }

    #[test]
    fn a_line_is_supported_until_its_last_day() {
        let postgres = "postgres:16.16-bookworm";
        let (text, to_do) = known(postgres, "2028-11-09");
        assert!(
            !to_do && text.contains("supported until 2028-11-09"),
            "{text}"
        );
        let (text, to_do) = known(postgres, "2028-11-10");
        assert!(
            to_do && text.contains("support of PostgreSQL 16 has ended"),
            "{text}"
        );
    }

    #[test]
    fn json_has_the_facts_of_the_text() {
        let image = "nats:2.10.18-alpine".parse().unwrap();
        let row = ImageStatus::of(&image, "2025-01-01").json("nats");
        assert_eq!(row["needs_change"], true);
        assert!(row["advised"].as_str().unwrap().starts_with("nats:"));
        let mut bugs = row["bugs"].as_array().unwrap().iter();
        assert!(bugs.any(|bug| bug["fixed_in"] == "2.10.19"), "{row}");
    }

    #[test]
    fn no_downgrade_is_advised() {
        let (text, _) = known("quay.io/coreos/etcd:v3.6.4", "2026-12-18");
        assert!(text.contains("write `quay.io/coreos/etcd:v3.6."), "{text}");
    }

    #[test]
    fn a_fault_is_shown_with_its_fix_and_its_source() {
        let (text, to_do) = known("nats:2.10.18-alpine", "2025-01-01");
        assert!(to_do);
        let does = "delete its own streams";
        for part in ["fixed in 2.10.19", does, "[nats-server", "write `nats:"] {
            assert!(text.contains(part), "{part}: {text}");
        }
        let (text, to_do) = known("prom/prometheus:v3.135.5", "2026-12-18");
        assert!(to_do && text.contains("a typo?"), "{text}");
        let (text, to_do) = known("example/app:1.0", "2026-12-18");
        assert!(!to_do && text.contains("nothing is known"), "{text}");
    }
}
