//! What came back for a question.

use std::collections::BTreeMap;

use lurus_spec::targets::compose::queries::parse_exit_codes_and_outputs;

use crate::backend::answer::is_inconclusive;
use crate::system::remote::last_line;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    Output(String),
    /// The command has run, and printed this before it failed.
    Failed(String),
    /// It has not ended in time, or could not run.
    Unknown(String),
}

impl Reply {
    /// What a command has printed before it ended with this code; `None` if it was given up.
    pub(crate) fn new(code: Option<i32>, printed: String) -> Self {
        match code {
            Some(0) => Self::Output(printed),
            _ if is_inconclusive(code, &printed) => Self::Unknown(printed),
            _ => Self::Failed(printed),
        }
    }

    /// The output, or else the reason in one line.
    pub(crate) fn result(&self) -> Result<&str, &str> {
        match self {
            Self::Output(text) => Ok(text),
            Self::Failed(text) | Self::Unknown(text) => Err(last_line(text).unwrap_or("no answer")),
        }
    }
}

/// The exit codes and the outputs of one host, by the names of the questions.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replies(BTreeMap<String, (i32, String)>);

impl Replies {
    pub(crate) fn read(text: &str) -> Self {
        let all = parse_exit_codes_and_outputs(text).into_iter();
        let all = all.map(|(name, code, output)| {
            (
                name.to_owned(),
                (code, output.trim_end_matches('\n').to_owned()),
            )
        });
        Self(all.collect())
    }

    /// The output, as an error if the command has failed; `None` if it was not asked.
    pub(crate) fn get(&self, name: &str) -> Option<Result<&str, &str>> {
        let (code, text) = self.0.get(name)?;
        Some(if *code == 0 { Ok(text) } else { Err(text) })
    }

    /// The output of a command that has to succeed. It is empty only if the command was not asked, or has printed nothing.
    pub(crate) fn output(&self, name: &str) -> Result<&str, String> {
        self.get(name).unwrap_or(Ok("")).map_err(|why| {
            let why = last_line(why).unwrap_or("no answer");
            format!("{why}, when asked for `{name}`")
        })
    }

    /// `None` if it was not asked.
    pub(crate) fn reply(&self, name: &str) -> Option<Reply> {
        let (code, text) = self.0.get(name)?;
        Some(Reply::new(Some(*code), text.clone()))
    }

    /// Whatever was printed, also by a command that could do only a part of its work.
    pub(crate) fn raw_output(&self, name: &str) -> &str {
        self.0.get(name).map_or("", |(_, text)| text)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// The questions that have reached their time limits, or were killed.
    pub(super) fn timed_out(&self) -> impl Iterator<Item = &str> {
        let all = self
            .0
            .iter()
            .filter(|(_, (code, _))| *code == 124 || *code == 137);
        all.map(|(name, _)| name.as_str())
    }

    pub(super) fn take(&mut self, name: &str) -> Reply {
        let (code, text) = self.0.remove(name).unzip();
        Reply::new(code, text.unwrap_or_default())
    }

    /// These replies, and those of an earlier round where these have timed out.
    pub(super) fn with_fallback(mut self, mut earlier: Self) -> Self {
        let missing = Vec::from_iter(self.timed_out().map(str::to_owned));
        let found = missing
            .iter()
            .filter_map(|name| earlier.0.remove_entry(name));
        self.0.extend(found);
        self
    }

    pub(super) fn insert(&mut self, name: &str, output: String) {
        self.0.insert(name.to_owned(), (0, output));
    }

    pub(super) fn extend(&mut self, more: Self) {
        self.0.extend(more.0);
    }
}
