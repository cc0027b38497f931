//! Reads the lines in a block of a runbook.

use std::mem::take;

use crate::literal::Name;
use crate::plan::{MemberAction, Text};

pub(super) fn parse_name(member: &str) -> Result<Name, String> {
    let name = member.parse();
    name.map_err(|_| format!("`{member}` is no member"))
}

/// What a line of a block says.
pub(crate) fn parse_action(line: Vec<String>) -> Result<(Name, MemberAction), String> {
    let display = line.join(" ");
    let mut args = line.into_iter();
    let (Some(verb), Some(member)) = (args.next(), args.next()) else {
        return Err(format!("`{display}` names no member"));
    };
    let member = parse_name(&member)?;
    let rest: Vec<String> = args.collect();
    let action = match (verb.as_str(), rest.as_slice()) {
        ("run", [_, ..]) => MemberAction::Run(rest),
        ("on-host", [_, ..]) => MemberAction::OnHost(rest),
        ("instead", [_, ..]) => MemberAction::RunOneOff(rest.into_iter().map(Text::from).collect()),
        ("visit", [port]) => MemberAction::PortForward(port.clone().into()),
        ("logs", []) => MemberAction::Logs,
        ("stop", []) => MemberAction::Stop,
        ("start", []) => MemberAction::Start,
        ("restart", []) => MemberAction::Restart,
        ("repeat", []) => MemberAction::Rerun,
        ("last-run", []) => MemberAction::LastRun,
        ("pause", []) => MemberAction::Pause,
        ("resume", []) => MemberAction::Resume,
        ("give-up", []) => MemberAction::AbandonRuns,
        ("erase", []) => MemberAction::EraseVolumes,
        ("forget", []) => MemberAction::ClearElectionState,
        _ => return Err(format!("`{display}` is no act")),
    };
    Ok((member, action))
}

/// The words of each line. Quotes keep spaces, line breaks and the other kind of quotes.
pub(crate) fn tokenize(text: &str) -> Vec<Vec<String>> {
    let mut lines = Vec::new();
    let (mut line, mut word, mut quote) = (Vec::new(), None, None);
    for character in text.chars().chain(['\n']) {
        match (quote, character) {
            (Some(open), _) if open == character => quote = None,
            (None, '\'' | '"') => {
                quote = Some(character);
                word.get_or_insert_with(String::new);
            }
            (None, ' ' | '\n') => {
                line.extend(word.take());
                if character == '\n' && !line.is_empty() {
                    lines.push(take(&mut line));
                }
            }
            (Some(_) | None, _) => word.get_or_insert_with(String::new).push(character),
        }
    }
    lines
}
