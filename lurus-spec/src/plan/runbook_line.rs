//! Reads the lines in a block of a runbook.

use std::mem::take;

use crate::literal::Name;
use crate::plan::{Act, Text};

pub(super) fn named(member: &str) -> Result<Name, String> {
    let name = member.parse();
    name.map_err(|_| format!("`{member}` is no member"))
}

/// What a line of a block says.
pub(crate) fn act(line: Vec<String>) -> Result<(Name, Act), String> {
    let shown = line.join(" ");
    let mut words = line.into_iter();
    let (Some(verb), Some(member)) = (words.next(), words.next()) else {
        return Err(format!("`{shown}` names no member"));
    };
    let member = named(&member)?;
    let rest: Vec<String> = words.collect();
    let act = match (verb.as_str(), rest.as_slice()) {
        ("run", [_, ..]) => Act::Run(rest),
        ("on-host", [_, ..]) => Act::OnHost(rest),
        ("instead", [_, ..]) => Act::Instead(rest.into_iter().map(Text::from).collect()),
        ("visit", [port]) => Act::Visit(port.clone().into()),
        ("logs", []) => Act::Logs,
        ("stop", []) => Act::Stop,
        ("start", []) => Act::Start,
        ("restart", []) => Act::Restart,
        ("repeat", []) => Act::Repeat,
        ("last-run", []) => Act::LastRun,
        ("pause", []) => Act::Pause,
        ("resume", []) => Act::Resume,
        ("give-up", []) => Act::GiveUp,
        ("erase", []) => Act::Erase,
        ("forget", []) => Act::Forget,
        _ => return Err(format!("`{shown}` is no act")),
    };
    Ok((member, act))
}

/// The words of each line. Quotes keep spaces, line breaks and the other kind of quotes.
pub(crate) fn lines_of_words(text: &str) -> Vec<Vec<String>> {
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
