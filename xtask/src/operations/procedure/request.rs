//! What an operator has asked for: finds the procedure that fits the options, and checks their values against its types.

use jiff::ZonedDateTime;
use lurus_spec::plan::Plan;
use lurus_spec::plan::automation::{Automation, ParameterKind, Values};
use lurus_spec::targets::hosts::shell_line;

use super::time;
use crate::operations::members::{RunningCluster, members_named};
use crate::system::outcome::Failure;

#[derive(Clone)]
pub(crate) struct Request {
    /// The command of `cargo xtask`, for the history.
    pub(super) command: &'static str,
    verb: String,
    /// What messages call it: `restore test`.
    pub(crate) label: String,
    /// `None` for the only one that fits.
    pub(crate) subject: Option<String>,
    arguments: Values,
    /// The command line that asks for the same again.
    pub(crate) command_line: String,
}

impl Request {
    pub(crate) fn new(
        command: &'static str,
        verb: &str,
        cluster: &RunningCluster,
        subject: Option<&str>,
    ) -> Self {
        let args = ["cargo", "xtask", command, cluster.plan.folder.as_str()].into_iter();
        let args = args
            .chain((command == "run").then_some(verb))
            .chain(subject);
        Self {
            command,
            verb: verb.to_owned(),
            label: if command == "run" { verb } else { command }.to_owned(),
            subject: subject.map(str::to_owned),
            arguments: Values::new(),
            command_line: shell_line(&Vec::from_iter(args.chain(["--on", cluster.target.name()]))),
        }
    }

    pub(crate) fn option(mut self, name: &str, value: Option<&str>) -> Self {
        if let Some(value) = value {
            self.arguments.insert(name.to_owned(), value.to_owned());
            self.command_line += &match self.command {
                "run" => format!(" --set {name}={}", shell_line(&[value])),
                _ if value.starts_with('-') => format!(" --{name}={}", shell_line(&[value])),
                _ => format!(" --{name} {}", shell_line(&[value])),
            };
        }
        self
    }

    /// An option that may be repeated. Steps get one value, with a line for each.
    pub(crate) fn options(mut self, name: &str, values: &[String]) -> Self {
        for value in values {
            self = self.option(name, Some(value));
        }
        // An empty one has to stay visible, so that it is refused.
        if values.len() > 1 {
            let has_empty = values.iter().any(String::is_empty);
            let lines = (!has_empty).then(|| values.join("\n"));
            self.arguments
                .insert(name.to_owned(), lines.unwrap_or_default());
        }
        self
    }

    pub(crate) fn flag(mut self, name: &str, is_set: bool) -> Self {
        if is_set {
            self.arguments.insert(name.to_owned(), "yes".to_owned());
            self.command_line += &format!(" --{name}");
        }
        self
    }

    /// What it does to which data, for its journal: `restore pg table=orders`.
    pub(super) fn id(&self, subject: &str) -> String {
        let mut id = format!("{} {subject}", self.verb);
        for part in ["database", "table"] {
            id.extend(
                self.arguments
                    .get(part)
                    .map(|name| format!(" {part}={name}")),
            );
        }
        id
    }

    /// The values that were given as a time such as `10 minutes ago`, which moves on. `now` is meant to.
    pub(super) fn relative_times(&self, values: &Values) -> Values {
        let relative = values.iter().filter(|(name, value)| {
            let provided = self
                .arguments
                .get(*name)
                .filter(|provided| provided != value);
            provided.is_some_and(|text| text.trim().to_lowercase().ends_with(" ago"))
        });
        relative
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect()
    }

    /// The procedures with its verb and its subject; never none.
    pub(crate) fn candidates<'p>(&self, plan: &'p Plan) -> Result<Vec<&'p Automation>, Failure> {
        let all = plan.automations().map(|(_, automation)| automation);
        let mut found = Vec::from_iter(all.filter(|automation| automation.verb == self.verb));
        let (cluster, noun, subjects) = (&plan.folder, &self.label, subjects(&found));
        found.retain(|automation| {
            self.subject
                .as_ref()
                .is_none_or(|name| *name == automation.subject)
        });
        if !found.is_empty() {
            return Ok(found);
        }
        Err(Failure::Usage(match (&self.subject, self.command) {
            (Some(name), _) if !subjects.is_empty() => {
                format!("{cluster} has no {noun} for `{name}`: name {subjects}")
            }
            (_, "move") => format!(
                "no database of {cluster} has a source: add `.source(…)` to its `SqlDatabase`, and roll out"
            ),
            (_, "backup" | "restore") => format!(
                "{cluster} has no backups: `cargo xtask options backups` says how to add them"
            ),
            _ => format!(
                "no component of {cluster} has a procedure `{noun}`: `cargo xtask run {cluster}` lists those that exist"
            ),
        }))
    }

    pub(super) fn choose<'p>(&self, plan: &'p Plan) -> Result<&'p Automation, Failure> {
        let candidates = self.candidates(plan)?;
        let matching = Vec::from_iter(
            candidates
                .iter()
                .copied()
                .filter(|automation| self.matches(automation)),
        );
        match matching[..] {
            [] => {
                let usages = candidates
                    .iter()
                    .filter_map(|automation| automation.usage(plan.folder.as_str()));
                Err(Failure::Usage(format!(
                    "no {} takes just these options; use one of:\n  {}",
                    self.label,
                    Vec::from_iter(usages).join("\n  ")
                )))
            }
            [first, ..]
                if matching
                    .iter()
                    .all(|automation| automation.subject == first.subject) =>
            {
                Ok(first)
            }
            _ => Err(Failure::Usage(format!(
                "{} has several stores: name {}",
                plan.folder,
                subjects(&matching)
            ))),
        }
    }

    fn matches(&self, automation: &Automation) -> bool {
        let options = || {
            automation
                .parameters
                .iter()
                .filter(|parameter| parameter.kind != ParameterKind::CheckOutput)
        };
        options()
            .all(|parameter| !parameter.is_required || self.arguments.contains_key(&parameter.name))
            && self
                .arguments
                .keys()
                .all(|name| options().any(|parameter| parameter.name == *name))
    }

    /// The value of each parameter, and lines that say how times were understood.
    pub(super) fn values(
        &self,
        plan: &Plan,
        automation: &Automation,
    ) -> Result<(Values, String), Failure> {
        let (mut values, mut notes) = (Values::new(), String::new());
        for parameter in &automation.parameters {
            let name = &parameter.name;
            let error = |why: &str| Failure::Usage(format!("nothing was changed: --{name}: {why}"));
            let value = match (self.arguments.get(name), parameter.kind) {
                (None, _) => String::new(),
                // It would mean the same as no option, and often comes from a variable that is not set.
                (Some(text), _) if text.is_empty() => return Err(error("its value is empty")),
                (Some(text), _) if text.contains('\0') => {
                    return Err(error("its value is not text"));
                }
                (Some(text), ParameterKind::Position) if is_position(text) => text.clone(),
                (Some(text), ParameterKind::Time | ParameterKind::Position) => {
                    let (time, note) = time::parse_past_time(text, &ZonedDateTime::now())
                        .map_err(|why| error(&why))?;
                    notes.extend(note);
                    time::format_machine(time)
                }
                (Some(text), ParameterKind::Member) => {
                    let members = members_named(plan, &automation.subject)?;
                    let names = Vec::from_iter(members.iter().map(|(_, one)| one.name.as_str()));
                    if !names.contains(&text.as_str()) {
                        return Err(error(&format!("name {}", names.join(" or "))));
                    }
                    text.clone()
                }
                (Some(text), ParameterKind::Flag) if text != "yes" => {
                    return Err(error("write `yes`, or leave it out"));
                }
                (
                    Some(text),
                    ParameterKind::Text | ParameterKind::Flag | ParameterKind::CheckOutput,
                ) => text.clone(),
            };
            values.insert(name.clone(), value);
        }
        notes += &describe_times(automation, &values);
        Ok((values, notes))
    }
}

/// A line for each time among the values, in UTC and in this machine's zone.
pub(super) fn describe_times(automation: &Automation, values: &Values) -> String {
    let times = automation.parameters.iter().filter(|parameter| {
        matches!(
            parameter.kind,
            ParameterKind::Time | ParameterKind::Position
        )
    });
    let lines = times.filter_map(|parameter| {
        let time = time::format_human(
            values.get(&parameter.name)?.parse().ok()?,
            &ZonedDateTime::now(),
        );
        Some(format!("{}: {time}\n", parameter.name))
    });
    lines.collect()
}

fn subjects(automations: &[&Automation]) -> String {
    let mut names = Vec::from_iter(
        automations
            .iter()
            .map(|automation| automation.subject.as_str()),
    );
    names.sort_unstable();
    names.dedup();
    names.join(" or ")
}

/// `12/28` is a date.
fn is_position(text: &str) -> bool {
    let is_hex = |part: &str| u32::from_str_radix(part, 16).is_ok();
    text.split_once('/')
        .is_some_and(|(high, low)| is_hex(high) && is_hex(low) && low.len() > 4)
}
