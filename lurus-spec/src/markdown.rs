//! Markdown: pages as blocks, with text escaped so that no value from a description can break a table, start a link or
//! be hidden.
//!
//! In: blocks. Out: one document. It does not depend on the language or the content.

use std::fmt;
use std::fmt::Write as _;

/// A part of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Block {
    /// A remark that only the source shows.
    Comment(String),
    /// A heading: 1 is the page's own.
    Heading(usize, Markdown),
    /// A place that links lead to: letters, digits and hyphens.
    Anchor(String),
    /// Sentences.
    Paragraph(Markdown),
    /// A picture beside the page.
    Image {
        /// The alternative text.
        alt: Markdown,
        /// Its file.
        file: &'static str,
    },
    /// A table with a head.
    Table(Vec<Markdown>, Vec<Vec<Markdown>>),
    /// Lines to type.
    Commands(String),
    /// What a program prints.
    Output(String),
    /// Lines of a unified diff.
    Diff(String),
    /// Points.
    List(Vec<Markdown>),
    /// Points to tick off, in order.
    Checklist(Vec<Markdown>),
    /// Steps, in order. What belongs to one of them stands below it.
    Steps(Vec<Vec<Block>>),
    /// Blocks that belong together, such as a sentence with the lines to type: no empty line is between them.
    Group(Vec<Block>),
    /// A part that is shown to those who open it, below a line of plain text.
    Collapsible(String, Vec<Block>),
}

/// Prints a page.
pub fn print(blocks: &[Block]) -> String {
    let mut out = String::new();
    for (index, block) in blocks.iter().enumerate() {
        if index > 0 {
            out.push('\n');
        }
        print_block(&mut out, block);
    }
    out
}

/// Prints a page for people who also read its source, such as in a terminal: an empty line stands before each heading, and
/// elsewhere only where Markdown needs one.
pub(crate) fn print_compact(blocks: &[Block]) -> String {
    let mut out = String::new();
    for (index, block) in blocks.iter().enumerate() {
        if index > 0 && needs_blank_line(&blocks[index - 1], block) {
            out.push('\n');
        }
        print_block(&mut out, block);
    }
    out
}

/// Whether two blocks need an empty line between them.
fn needs_blank_line(before: &Block, after: &Block) -> bool {
    match before {
        Block::Comment(_) => false,
        Block::Heading(..) => matches!(after, Block::Heading(..)),
        Block::Anchor(_) | Block::Paragraph(_) | Block::Image { .. } => !matches!(
            after,
            Block::Commands(_)
                | Block::Output(_)
                | Block::Diff(_)
                | Block::List(_)
                | Block::Checklist(_)
                | Block::Steps(_)
        ),
        Block::Table(..)
        | Block::Commands(_)
        | Block::Output(_)
        | Block::Diff(_)
        | Block::List(_)
        | Block::Checklist(_)
        | Block::Steps(_)
        | Block::Group(_)
        | Block::Collapsible(..) => true,
    }
}

fn print_block(out: &mut String, block: &Block) {
    // Writing to a string cannot fail.
    let _ = match block {
        Block::Comment(text) => writeln!(out, "<!-- {} -->", text.replace("--", "- -")),
        Block::Heading(level, text) => writeln!(out, "{} {text}", "#".repeat(*level)),
        Block::Anchor(name) => writeln!(out, "<a id=\"{name}\"></a>"),
        Block::Paragraph(text) => writeln!(out, "{text}"),
        Block::Image { alt, file } => writeln!(out, "![{alt}]({file})"),
        Block::Table(head, rows) => {
            print_row(out, head);
            print_row(out, &vec![Markdown("---".to_owned()); head.len()]);
            for row in rows {
                print_row(out, row);
            }
            Ok(())
        }
        Block::Commands(text) => print_code(out, "sh", text),
        Block::Output(text) => print_code(out, "text", text),
        Block::Diff(text) => print_code(out, "diff", text),
        Block::List(items) => print_items(out, "-", items),
        Block::Checklist(items) => print_items(out, "- [ ]", items),
        Block::Steps(steps) => {
            for (number, step) in (1..).zip(steps) {
                print_step(out, &format!("{number}. "), step);
            }
            Ok(())
        }
        Block::Group(blocks) => {
            blocks.iter().for_each(|block| print_block(out, block));
            Ok(())
        }
        Block::Collapsible(line, blocks) => {
            // Between tags of HTML, characters are escaped as HTML has it.
            let line = line.replace('&', "&amp;").replace('<', "&lt;");
            let inside = print(blocks);
            writeln!(
                out,
                "<details><summary>{line}</summary>\n\n{inside}\n</details>"
            )
        }
    };
}

fn print_row(out: &mut String, cells: &[Markdown]) {
    out.push('|');
    for cell in cells {
        let _ = write!(out, " {cell} |");
    }
    out.push('\n');
}

fn print_items(out: &mut String, bullet: &str, items: &[Markdown]) -> fmt::Result {
    items
        .iter()
        .try_for_each(|item| writeln!(out, "{bullet} {item}"))
}

/// What follows the first line is as far to the right as its text, or it would end the list.
fn print_step(out: &mut String, mark: &str, blocks: &[Block]) {
    let mut text = String::new();
    blocks
        .iter()
        .for_each(|block| print_block(&mut text, block));
    for (index, line) in text.lines().enumerate() {
        let before = if index == 0 { mark } else { "" };
        let _ = match line {
            "" => writeln!(out),
            line => writeln!(out, "{before:0$}{line}", mark.len()),
        };
    }
}

fn print_code(out: &mut String, language: &str, text: &str) -> fmt::Result {
    let fence = fence(text, 3);
    writeln!(out, "{fence}{language}\n{text}\n{fence}")
}

/// The fence around code: more backticks than any run of them inside the code.
fn fence(code: &str, min: usize) -> String {
    let mut fence = "`".repeat(min);
    while code.contains(&fence) {
        fence.push('`');
    }
    fence
}

/// A text that Markdown shows as it is, in a sentence or in a cell of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Markdown(String);

impl Markdown {
    /// Plain text: every character that could mean something is escaped, and lines are joined.
    pub fn text(text: impl fmt::Display) -> Self {
        let mut escaped = Escaped(String::new());
        write!(escaped, "{text}").expect("writing to a String cannot fail");
        Self(escaped.0)
    }

    /// Text that is Markdown already: a phrase of this book, or a procedure of a component.
    pub fn raw(text: impl fmt::Display) -> Self {
        Self(text.to_string())
    }

    /// Text in the font of code, which a table may hold: `kill -HUP 1`.
    pub fn code(text: impl fmt::Display) -> Self {
        // In a span nothing is escaped; only what began it ends it.
        let text = text.to_string().replace(char::is_control, " ");
        let fence = fence(&text, 1);
        // A space at each end is dropped when it is read, and keeps a backtick at the end of the text from the fence.
        let space = if text.starts_with(['`', ' ']) || text.ends_with(['`', ' ']) || text.is_empty()
        {
            " "
        } else {
            ""
        };
        // The one exception: tables are cut into cells before spans are read.
        let text = text.replace('|', "\\|");
        Self(format!("{fence}{space}{text}{space}{fence}"))
    }

    /// A place that links lead to, beside a text: letters, digits and hyphens.
    pub(crate) fn anchor(name: impl fmt::Display) -> Self {
        Self(format!("<a id=\"{name}\"></a>"))
    }

    /// A link to another page, or to a place.
    pub fn link(&self, to: impl fmt::Display) -> Self {
        Self(format!("[{self}]({to})"))
    }

    /// Several, with something between them.
    pub fn joined(items: impl IntoIterator<Item = Self>, between: &str) -> Self {
        let items: Vec<String> = items.into_iter().map(|item| item.0).collect();
        Self(items.join(between))
    }
}

/// Plain text in which no character means anything.
struct Escaped(String);

impl fmt::Write for Escaped {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for c in text.chars() {
            match c {
                '\\' | '`' | '*' | '_' | '[' | ']' | '<' | '>' | '&' | '|' | '~' | '#' | '!'
                | '$' => self.0.extend(['\\', c]),
                c if c.is_control() => self.0.push(' '),
                c => self.0.push(c),
            }
        }
        Ok(())
    }
}

impl fmt::Display for Markdown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_shows_what_it_says() {
        let check = |text: &str, expected: &str| assert_eq!(Markdown::text(text).0, expected);
        check("2GiB", "2GiB");
        check("a | b", "a \\| b");
        check("<script>", "\\<script\\>");
        check("[x](http://y)", "\\[x\\](http://y)");
        check("one\ntwo", "one two");
        check("*&amp;_`", "\\*\\&amp;\\_\\`");
        check("größer 🐘", "größer 🐘");
    }

    #[test]
    fn blocks_are_what_they_are() {
        let cell = |text: &str| Markdown::text(text);
        let page = [
            Block::Comment("a -- b".to_owned()),
            Block::Heading(2, cell("Title")),
            Block::Anchor("here".to_owned()),
            Block::Paragraph(Markdown::raw("See `it`.")),
            Block::Image {
                alt: cell("all"),
                file: "topology.svg",
            },
            Block::Table(
                vec![cell("a"), cell("b")],
                vec![vec![cell("1"), cell("2|3")]],
            ),
            Block::Commands("echo '```'".to_owned()),
            Block::Output("ok".to_owned()),
            Block::List(vec![cell("one"), cell("two")]),
            Block::Collapsible("a < b".to_owned(), vec![Block::Output("more".to_owned())]),
            Block::Checklist(vec![cell("first")]),
            Block::Group(vec![
                Block::Paragraph(cell("Type:")),
                Block::Commands("true".to_owned()),
            ]),
            Block::Steps(vec![
                vec![
                    Block::Paragraph(cell("Type:")),
                    Block::Commands("cat <<END\n\nEND".to_owned()),
                ],
                vec![Block::Paragraph(cell("Wait."))],
            ]),
        ];
        insta::assert_snapshot!(print(&page), @r#"
        <!-- a - - b -->

        ## Title

        <a id="here"></a>

        See `it`.

        ![all](topology.svg)

        | a | b |
        | --- | --- |
        | 1 | 2\|3 |

        ````sh
        echo '```'
        ````

        ```text
        ok
        ```

        - one
        - two

        <details><summary>a &lt; b</summary>

        ```text
        more
        ```

        </details>

        - [ ] first

        Type:
        ```sh
        true
        ```

        1. Type:
           ```sh
           cat <<END

           END
           ```
        2. Wait.
        "#);
    }

    #[test]
    fn a_dense_page_means_the_same() {
        let cell = |text: &str| Markdown::text(text);
        let page = [
            Block::Comment("a".to_owned()),
            Block::Heading(1, cell("Title")),
            Block::Paragraph(cell("One.")),
            Block::Paragraph(cell("Two.")),
            Block::List(vec![cell("a")]),
            Block::Paragraph(cell("Three.")),
            Block::Table(vec![cell("a")], vec![vec![cell("1")]]),
            Block::Heading(2, cell("More")),
            Block::Steps(vec![vec![Block::Paragraph(cell("Wait."))]]),
        ];
        insta::assert_snapshot!(print_compact(&page), @"
        <!-- a -->
        # Title
        One.

        Two.
        - a

        Three.

        | a |
        | --- |
        | 1 |

        ## More
        1. Wait.
        ");
    }

    #[test]
    fn code_ends_where_it_should() {
        let check = |text: &str, expected: &str| assert_eq!(Markdown::code(text).0, expected);
        check("kill -HUP 1", "`kill -HUP 1`");
        check("a`b", "``a`b``");
        check("`", "`` ` ``");
        check("a|b", "`a\\|b`");
        check("", "`  `");
        check("one\ntwo", "`one two`");
    }
}
