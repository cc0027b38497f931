//! The source lines that findings refer to.
//!
//! In: a function that returns the text of a file. Out: its lines, with the byte position of each. A file is loaded and
//! split into lines only once, however many findings it has.

use std::collections::BTreeMap;
use std::fmt;

use super::lines::line_starts;

/// The source texts for the findings of a report.
pub struct Sources<'a> {
    load: &'a dyn Fn(&str) -> Option<String>,
    cache: BTreeMap<String, Option<Text>>,
}

struct Text {
    text: String,
    line_starts: Vec<usize>,
}

/// A line of a source text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Line<'s> {
    /// The text of the line, without its line ending.
    pub text: &'s str,
    /// The byte position of the line in the file.
    pub start_offset: usize,
}

impl<'a> Sources<'a> {
    /// Sources that are loaded with `load` when they are needed. It must return `None` for a file that cannot be read.
    pub fn new(ask: &'a dyn Fn(&str) -> Option<String>) -> Self {
        Self {
            load: ask,
            cache: BTreeMap::new(),
        }
    }

    /// The lines from `first` to `last`, both counted from 1 and inclusive. `None` if the file does not have these
    /// lines.
    pub fn lines(&mut self, file: &str, first: u32, last: u32) -> Option<Vec<Line<'_>>> {
        if !self.cache.contains_key(file) {
            let text = (self.load)(file).map(|text| Text {
                line_starts: line_starts(&text),
                text,
            });
            self.cache.insert(file.to_owned(), text);
        }
        let text = self.cache.get(file)?.as_ref()?;
        (first..=last).map(|number| text.line(number)).collect()
    }
}

impl fmt::Debug for Sources<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sources")
            .field("known", &self.cache.keys())
            .finish_non_exhaustive()
    }
}

impl Text {
    fn line(&self, number: u32) -> Option<Line<'_>> {
        let index = usize::try_from(number).ok()?.checked_sub(1)?;
        let start_offset = *self.line_starts.get(index)?;
        let next = self.line_starts.get(index + 1);
        let end = next.map_or(self.text.len(), |next| next - 1);
        let line = &self.text[start_offset..end];
        Some(Line {
            text: line.trim_suffix('\r'),
            start_offset,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::{Line, Sources};

    #[test]
    fn lines_know_where_they_begin() {
        let ask = |_: &str| Some("é\r\n\nlast".to_owned());
        let mut sources = Sources::new(&ask);
        let line = |text, start_offset| Line { text, start_offset };
        assert_eq!(
            sources.lines("a", 1, 3),
            Some(vec![line("é", 0), line("", 4), line("last", 5)])
        );
        assert_eq!(sources.lines("a", 3, 4), None);
        assert_eq!(sources.lines("a", 0, 1), None);
    }

    #[test]
    fn a_file_is_asked_for_once() {
        let calls = Cell::new(0);
        let ask = |file: &str| {
            calls.set(calls.get() + 1);
            (file == "there").then(String::new)
        };
        let mut sources = Sources::new(&ask);
        for _ in 0..3 {
            assert!(sources.lines("there", 1, 1).is_some());
            assert!(sources.lines("gone", 1, 1).is_none());
        }
        assert_eq!(calls.get(), 2);
    }
}
