//! Prints text, with colours only on a terminal and without `NO_COLOR`.

use std::io::{self, IsTerminal as _, Write as _};
use std::process::ExitCode;

use anstream::adapter::strip_str;
use anstyle::{AnsiColor, Style};
use tabwriter::TabWriter;
use textwrap::{Options, WordSplitter};

use crate::system::outcome::{Failure, Verdict};

/// For text about refusals, removals and dangers.
pub(crate) const ERROR: Style = AnsiColor::Red.on_default().bold();
/// For text that needs attention.
pub(crate) const WARNING: Style = AnsiColor::Yellow.on_default().bold();
/// For text about success and new things.
pub(crate) const SUCCESS: Style = AnsiColor::Green.on_default().bold();
/// A heading.
pub(crate) const HEADING: Style = Style::new().bold();

/// The width at which text is wrapped, in columns.
pub(crate) const WIDTH: usize = 88;

/// Prints the output of a command. A reader that stops reading (`| head`) is not a failure.
///
/// # Errors
/// Standard output refuses the text, for example because a disk is full.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    // The test harness captures only the macros, which panic once a terminal has closed.
    if cfg!(test) {
        print!("{}", strip_str(text));
        return Ok(());
    }
    let mut out = anstream::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(Failure::Machine(format!(
            "cannot write to standard output: {error}"
        ))),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Prints findings, progress and errors on standard error. If this fails, the error is ignored, because it cannot be
/// reported.
pub(crate) fn eprint(text: &str) {
    match cfg!(test) {
        true => eprint!("{}", strip_str(text)),
        false => drop(anstream::stderr().lock().write_all(text.as_bytes())),
    }
}

/// Asks the operator, who has read what will happen.
pub(crate) fn confirm(text: &str) -> Result<bool, Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::Usage(
            "nobody can answer here, so nothing was changed: add `--yes`".to_owned(),
        ));
    }
    eprint(&format!("{text} [y/N] "));
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    Ok(["y", "yes"].contains(&answer.trim().to_lowercase().as_str()))
}

/// Wraps the paragraphs of a text into lines of at most `width` columns, each after `indent`. Indented lines are code and
/// stay unchanged.
pub(crate) fn wrap(text: &str, indent: &str, width: usize) -> String {
    // Options and paths are copied from the text, so no word is split.
    let options = Options::new(width)
        .initial_indent(indent)
        .subsequent_indent(indent)
        .break_words(false)
        .word_splitter(WordSplitter::NoHyphenation);
    let is_prose = |line: &str| !line.trim().is_empty() && !line.starts_with([' ', '\t']);
    let is_item = |line: &str| line.starts_with("- ") || line.starts_with("* ");
    let lines = Vec::from_iter(text.trim().lines());
    let blocks = lines.chunk_by(|above, line| is_prose(above) && is_prose(line) && !is_item(line));
    let blocks = blocks.map(|block| match block {
        [line] if !is_prose(line) => textwrap::indent(&format!("{}\n", line.trim_end()), indent),
        _ => {
            let words = block.iter().flat_map(|line| line.split_whitespace());
            textwrap::fill(&Vec::from_iter(words).join(" "), &options) + "\n"
        }
    });
    blocks.collect()
}

/// Aligns the cells of consecutive lines, which tabs separate. Only the last cell of a line may have a style.
pub(crate) fn align_columns(text: &str) -> String {
    let mut table = TabWriter::new(Vec::new()).minwidth(0).padding(2);
    table
        .write_all(text.as_bytes())
        .expect("it writes to memory");
    String::from_utf8_lossy_owned(table.into_inner().expect("it writes to memory"))
}

/// A number with its noun: `1 file`, `2 files`.
pub(crate) fn pluralize(number: usize, noun: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{number} {noun}{plural}")
}

/// The exit code for the result of a command. Prints the error, if there is one.
pub(crate) fn exit_code(result: Result<Verdict, Failure>) -> ExitCode {
    let (code, text) = match result {
        Ok(Verdict::Success) => (0, None),
        Ok(Verdict::Findings) | Err(Failure::Refused) => (1, None),
        Err(Failure::Machine(text)) => (1, Some(text)),
        Err(Failure::Usage(text)) => (2, Some(text)),
    };
    if let Some(text) = text {
        eprint(&format!("{ERROR}error:{ERROR:#} {text}\n"));
    }
    ExitCode::from(code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prose_is_broken_and_code_is_kept() {
        let text =
            "one two three\nfour\n\n    code  stays as it is, however long\n- item\n- other item";
        assert_eq!(
            wrap(text, "  ", 12),
            "  one two\n  three four\n\n      code  stays as it is, however long\n  - item\n  - other\n  item\n"
        );
    }

    #[test]
    fn numbers_agree_with_their_noun() {
        assert_eq!(pluralize(1, "file"), "1 file");
        assert_eq!(pluralize(0, "file"), "0 files");
    }
}
