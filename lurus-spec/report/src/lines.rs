//! Converts byte positions in a file to lines and columns.
//!
//! In: the path and the text of a file. Out: the place of any byte, as findings show it. This module does not parse the
//! text.

use super::Origin;

/// The text of a file, with the positions at which its lines begin.
#[derive(Clone, Debug)]
pub struct Lines<'a> {
    path: &'a str,
    text: &'a str,
    line_starts: Vec<usize>,
}

impl<'a> Lines<'a> {
    /// The lines of a file. Its path must start from the root of the workspace.
    pub fn of(path: &'a str, text: &'a str) -> Self {
        let begins = line_starts(text);
        Self {
            path,
            text,
            line_starts: begins,
        }
    }

    /// The path of the file.
    pub fn path(&self) -> &'a str {
        self.path
    }

    /// The whole text.
    pub fn text(&self) -> &'a str {
        self.text
    }

    /// The place of a byte. For a position after the end of the text, the place of the end.
    pub fn origin(&self, byte: usize) -> Origin {
        let byte = self.text.floor_char_boundary(byte);
        let line = self.line_starts.partition_point(|begin| *begin <= byte);
        let column = self.text[self.line_starts[line - 1]..byte].chars().count() + 1;
        let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        Origin {
            file: self.path.to_owned().into(),
            line: count(line),
            column: count(column),
        }
    }
}

/// The byte at which each line begins.
pub(crate) fn line_starts(text: &str) -> Vec<usize> {
    let ends = text.bytes().enumerate().filter(|(_, byte)| *byte == b'\n');
    let others = ends.map(|(index, _)| index + 1);
    std::iter::once(0).chain(others).collect()
}

#[cfg(test)]
mod tests {
    use super::Lines;

    #[test]
    fn columns_count_characters() {
        let lines = Lines::of("a", "é:\n\n  é b");
        let place = |byte| {
            let origin = lines.origin(byte);
            (origin.line, origin.column)
        };
        assert_eq!(place(0), (1, 1));
        assert_eq!(place(2), (1, 2));
        assert_eq!(place(4), (2, 1));
        assert_eq!(place(10), (3, 5));
        // In the middle of a character: where it begins. Behind the end: the end.
        assert_eq!(place(8), (3, 3));
        assert_eq!(place(99), (3, 6));
    }
}
