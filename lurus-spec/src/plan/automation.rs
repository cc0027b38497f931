//! The procedures of a runbook that a command runs. [`Details::automate`](super::Details::automate) describes their blocks.
//!
//! It is not part of the stable API: authors write the blocks.

use std::collections::BTreeMap;

use super::runbook_line::{parse_action, tokenize};
use super::{MemberAction, Text};
use crate::literal::{Name, SecretName};
use crate::model::leaves::short_digest;

/// The values of parameters, by name.
pub type Values = BTreeMap<String, String>;

/// A procedure as a command runs it: steps in a fixed order.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Automation {
    /// The ID of its [`Procedure`](super::Procedure).
    pub procedure: String,
    /// What it does: `restore`.
    pub verb: String,
    /// What it does that to: `pg`.
    pub subject: String,
    /// The values that its steps use.
    pub parameters: Vec<Parameter>,
    /// Its steps.
    pub steps: Vec<AutomatedStep>,
    /// What is checked before it sets up hosts.
    pub preflight: Option<Preflight>,
}

/// A check on the operator's machine, for a procedure that has no members yet.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Preflight {
    /// For `sh`. It refuses with the exit code 1, and cannot tell with any other. Each parameter is a variable, in capitals.
    pub script: &'static str,
    /// Its other variables, with their values.
    pub settings: Vec<(&'static str, String)>,
    /// Its variables that get the value of a secret.
    pub secrets: Vec<(&'static str, SecretName)>,
}

/// A value that steps name as `<name>`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Parameter {
    /// Also the name of its option.
    pub name: String,
    /// What it accepts.
    pub kind: ParameterKind,
    /// Whether the operator has to give it. Otherwise it may be empty.
    pub is_required: bool,
}

/// The type of a parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParameterKind {
    /// A time in the past: `2026-12-20 14:05:00+00`.
    Time,
    /// A time, or a position in a log: `0/16B3748`.
    Position,
    /// Any text.
    Text,
    /// `yes`.
    Flag,
    /// A member of the subject.
    Member,
    /// What a check has printed as `set NAME=VALUE`.
    CheckOutput,
}

/// A step that is safe to repeat until it has succeeded once.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AutomatedStep {
    /// Its name in journals. Unless it declares one, a digest of its effect and its acts.
    pub id: String,
    /// How it is run.
    pub effect: Effect,
    /// What it does; for a check or a wait, the condition.
    pub title: String,
    /// Whether it is a check whose commands all have to fail.
    pub must_fail: bool,
    /// The text after which the program of an `instead` is stopped.
    pub stop_marker: Option<String>,
    /// Whether its programs are told that the command still runs, so that they can end with it.
    pub is_attached: bool,
    /// What the operator is asked before it, because only the earlier steps can show what it will do.
    pub prompt: Option<&'static str>,
    /// Its title in the journals of an earlier release.
    pub legacy_title: Option<String>,
    pub(crate) lines: Vec<Vec<String>>,
}

/// What a step does to the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Nothing. Those at the beginning run before the operator is asked.
    Check,
    /// Something that loses no data.
    Change,
    /// It overwrites or deletes data.
    Destroy,
    /// A precaution, without which the operator may go on.
    Precaution,
    /// It is repeated until it succeeds.
    Wait,
    /// A rolling restart of those of its members that run.
    Restart,
    /// It stops the clients of a store, and pauses their schedules. Those on hosts that are down are left out.
    StopClients,
    /// The reverse, except for instances that were stopped before the procedure began.
    StartClients,
    /// It waits for the gates of its members' components.
    Healthy,
    /// One end of a pipe between two clusters.
    Stream,
    /// It gives empty hosts their system, files and images, and starts nothing.
    SetUp,
    /// A rollout.
    Deploy,
    /// It changes only data that no client uses. Those at the beginning run without the lock.
    Scratch,
}

/// Which member of a group an act is for, when its step runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberSelector {
    /// The one that it names.
    Named,
    /// The primary.
    Primary,
    /// The primary, or else one that runs, or else a container in place of the named one.
    Any,
    /// The named one, or a container in its place if it does not run.
    NamedOrStandIn,
    /// The named one if it runs and its host answers, and else nobody.
    Running,
    /// The one with the group's recovered server, or else the best place for that.
    RecoveryServer,
    /// The named one if its host answers and has its container, which does not run; else nobody.
    Stopped,
}

impl MemberSelector {
    const PREFIXES: [(&str, Self); 6] = [
        ("primary:", Self::Primary),
        ("any:", Self::Any),
        ("at:", Self::NamedOrStandIn),
        ("running:", Self::Running),
        ("past:", Self::RecoveryServer),
        ("stopped:", Self::Stopped),
    ];

    /// As an act names it: `primary:pg-1`.
    pub(crate) fn qualify(self, member: &Name) -> String {
        let found = Self::PREFIXES
            .iter()
            .find(|(_, selector)| *selector == self);
        format!("{}{member}", found.map_or("", |(prefix, _)| prefix))
    }
}

impl Automation {
    /// The command line that runs it, without the target.
    pub fn usage(&self, cluster: &str) -> Option<String> {
        let (verb, subject) = (self.verb.as_str(), &self.subject);
        let head = match verb {
            "backup" | "restore" | "switchover" => format!("{verb} {cluster} {subject}"),
            "backup-list" => format!("backup {cluster} {subject} --list"),
            "backup-test" => format!("backup {cluster} {subject} --test"),
            "restore-site" => format!("restore {cluster} --site"),
            "copy-out" => format!("copy {cluster} DESTINATION --store {subject} --scrub FILE"),
            "copy-in" => return None,
            _ => match verb.strip_prefix("move-") {
                Some(step) => format!("move {cluster} {step} --store {subject}"),
                None => format!("run {cluster} {verb} {subject}"),
            },
        };
        let options = self.parameters.iter().filter_map(|parameter| {
            let name = &parameter.name;
            let value = match parameter.kind {
                ParameterKind::CheckOutput => return None,
                ParameterKind::Time | ParameterKind::Position => "TIME".to_owned(),
                ParameterKind::Member => "MEMBER".to_owned(),
                ParameterKind::Flag => "yes".to_owned(),
                ParameterKind::Text => placeholder(name),
            };
            let option = match (head.starts_with("run "), parameter.kind) {
                (true, _) => format!("--set {name}={value}"),
                (false, ParameterKind::Flag) => format!("--{name}"),
                (false, _) => format!("--{name} {value}"),
            };
            Some(match parameter.is_required {
                true => format!(" {option}"),
                false => format!(" [{option}]"),
            })
        });
        Some(format!("cargo xtask {head}{}", options.collect::<String>()))
    }

    /// Reads the line of a `command` block.
    pub(crate) fn parse_declaration(procedure: &str, line: &str) -> Result<Self, String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [verb, subject, parameters @ ..] = &words[..] else {
            return Err(format!("the command `{line}` needs a verb and a subject"));
        };
        let parameters = parameters.iter().map(|word| {
            let (name, kind) = word.split_once(':').unwrap_or((word, ""));
            let kind = match kind.trim_end_matches('?') {
                "time" => ParameterKind::Time,
                "position" => ParameterKind::Position,
                "text" => ParameterKind::Text,
                "flag" => ParameterKind::Flag,
                "member" => ParameterKind::Member,
                "found" => ParameterKind::CheckOutput,
                _ => return Err(format!("`{word}` needs a type, as in `{name}:text`")),
            };
            Ok(Parameter {
                name: name.to_owned(),
                kind,
                is_required: !word.ends_with('?') && kind != ParameterKind::CheckOutput,
            })
        });
        Ok(Self {
            procedure: procedure.to_owned(),
            verb: (*verb).to_owned(),
            subject: (*subject).to_owned(),
            parameters: parameters.collect::<Result<_, _>>()?,
            steps: Vec::new(),
            preflight: None,
        })
    }

    /// What the manual steps show for the parameters.
    pub(super) fn placeholders(&self) -> Values {
        let display = self.parameters.iter().map(|parameter| {
            let display = match parameter.kind == ParameterKind::Time {
                true => "DATE TIME+00".to_owned(),
                false => placeholder(&parameter.name),
            };
            (parameter.name.clone(), display)
        });
        display.collect()
    }
}

fn placeholder(name: &str) -> String {
    match name {
        "only" => "PATTERN".to_owned(),
        "monthly" => "MONTH".to_owned(),
        "dump" => "FILE".to_owned(),
        "message-format" => "json".to_owned(),
        "ignore" => "ROLE".to_owned(),
        "without-rows" => "TABLE".to_owned(),
        _ => name.trim_start_matches("without-").to_uppercase(),
    }
}

impl AutomatedStep {
    /// A step without acts.
    pub(crate) fn new(id: impl Into<String>, effect: Effect, title: impl Into<String>) -> Self {
        Self {
            id: id.into(),
            effect,
            title: title.into(),
            must_fail: false,
            stop_marker: None,
            is_attached: false,
            prompt: None,
            legacy_title: None,
            lines: Vec::new(),
        }
    }

    /// Adds acts, each as its words.
    pub(crate) fn with_actions(mut self, lines: impl IntoIterator<Item = Vec<String>>) -> Self {
        self.lines.extend(lines);
        self
    }

    pub(crate) fn attached(mut self) -> Self {
        self.is_attached = true;
        self
    }

    /// Reads a block; `None` if its head names no effect.
    pub(super) fn parse_block(head: &str, text: &str) -> Option<Self> {
        let (effect, title) = head.split_once(": ")?;
        let attached = effect.strip_prefix("attached ");
        let effect = attached.unwrap_or(effect);
        let id = format!("{effect}-{:.12}", short_digest(text));
        let must_fail = effect == "check-fails";
        let effect = match effect {
            "check" | "check-fails" => Effect::Check,
            "change" => Effect::Change,
            "destroy" => Effect::Destroy,
            "try" => Effect::Precaution,
            "wait" => Effect::Wait,
            "restart" => Effect::Restart,
            "stop-clients" => Effect::StopClients,
            "start-clients" => Effect::StartClients,
            "healthy" => Effect::Healthy,
            "stream" => Effect::Stream,
            "set-up" => Effect::SetUp,
            "deploy" => Effect::Deploy,
            "scratch" => Effect::Scratch,
            _ => return None,
        };
        Some(Self {
            must_fail,
            is_attached: attached.is_some(),
            lines: tokenize(text),
            ..Self::new(id, effect, title)
        })
    }

    /// Its acts with these values, each of which stays inside its word.
    ///
    /// # Errors
    /// A line is no act.
    pub fn actions(
        &self,
        values: &Values,
    ) -> Result<Vec<(MemberSelector, Name, MemberAction)>, String> {
        let actions = self.lines.iter().map(|line| {
            let mut args: Vec<String> = line
                .iter()
                .map(|word| substitute_parameters(word, values))
                .collect();
            let mut selector = MemberSelector::Named;
            for (prefix, prefix_selector) in MemberSelector::PREFIXES {
                if let Some(member) = args.get(1).and_then(|word| word.strip_prefix(prefix)) {
                    (selector, args[1]) = (prefix_selector, member.to_owned());
                }
            }
            let (member, mut action) = parse_action(args.clone())?;
            if let MemberAction::RunOneOff(texts) = &mut action {
                // A value is never a symbol of the plan.
                for (text, (word, template_word)) in
                    texts.iter_mut().zip(args.iter().zip(line).skip(2))
                {
                    if word != template_word {
                        *text = Text::literal(word);
                    }
                }
            }
            Ok((selector, member, action))
        });
        actions.collect()
    }
}

/// In one pass, because a value may itself look like `<name>`.
fn substitute_parameters(word: &str, values: &Values) -> String {
    let mut parts = word.split('<');
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let named = part.split_once('>');
        match named.and_then(|(name, rest)| Some([values.get(name)?, rest])) {
            Some(both) => out.extend(both),
            None => out.extend(["<", part]),
        }
    }
    out
}
