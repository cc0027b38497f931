//! Regular expressions in label conditions, with the syntax of Go's package `regexp`: no lookahead, lookbehind or
//! backreferences.
//!
//! In: a pattern. Out: whether it matches the empty text, which is the value of a missing label; or the first error for
//! which a server rejects it. Everything else about the pattern is left to the server.
//!
//! Not `regex-syntax`: it refuses patterns that Prometheus accepts, such as `{id}`, `\Qa*\E` and `[[]`.

use super::{ParseError, error};

/// The most repetitions that a pattern may ask for, those inside each other multiplied.
const MAX_REPETITIONS: u32 = 1000;

/// How deep groups may be nested: more than people write, and less than a thread's stack holds.
const MAX_DEPTH: usize = 200;

/// The categories of Unicode by which signs are chosen. Scripts, such as `Greek`, are longer words.
const UNICODE_CATEGORIES: &[&str] = &[
    "C", "Cc", "Cf", "Co", "Cs", "L", "Ll", "Lm", "Lo", "Lt", "Lu", "M", "Mc", "Me", "Mn", "N",
    "Nd", "Nl", "No", "P", "Pc", "Pd", "Pe", "Pf", "Pi", "Po", "Ps", "S", "Sc", "Sk", "Sm", "So",
    "Z", "Zl", "Zp", "Zs",
];

const CLASSES: &[&str] = &[
    "alnum", "alpha", "ascii", "blank", "cntrl", "digit", "graph", "lower", "print", "punct",
    "space", "upper", "word", "xdigit",
];

/// Reads a pattern; says whether it matches the empty text.
pub(super) fn parse_pattern(pattern: &str) -> Result<bool, ParseError> {
    let mut parser = PatternParser {
        text: pattern,
        position: 0,
        depth: 0,
    };
    let full_pattern = parser.parse_alternatives()?;
    match parser.peek() {
        None => Ok(full_pattern.matches_empty),
        Some(_) => {
            let why = "`)` closes nothing in this pattern; write `\\\\)`";
            Err(error(parser.position, why))
        }
    }
}

struct PatternParser<'p> {
    text: &'p str,
    position: usize,
    depth: usize,
}

#[derive(Clone, Copy)]
struct Part {
    /// Whether it matches the empty text.
    matches_empty: bool,
    /// How many repetitions stand inside each other in it, multiplied.
    repetitions: u32,
}

const SINGLE_CHAR: Part = Part {
    matches_empty: false,
    repetitions: 1,
};

const ZERO_WIDTH: Part = Part {
    matches_empty: true,
    repetitions: 1,
};

impl PatternParser<'_> {
    fn peek(&self) -> Option<char> {
        self.text[self.position..].chars().next()
    }

    /// Reads this when it is next.
    fn eat(&mut self, what: &str) -> bool {
        let is_next = self.text[self.position..].starts_with(what);
        self.position += if is_next { what.len() } else { 0 };
        is_next
    }

    /// Reads the alternatives between `|`, up to a closing bracket.
    fn parse_alternatives(&mut self) -> Result<Part, ParseError> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(error(self.position, "too many groups are nested here"));
        }
        let mut all = self.parse_sequence()?;
        while self.eat("|") {
            let next = self.parse_sequence()?;
            all.matches_empty |= next.matches_empty;
            all.repetitions = all.repetitions.max(next.repetitions);
        }
        self.depth -= 1;
        Ok(all)
    }

    fn parse_sequence(&mut self) -> Result<Part, ParseError> {
        let mut whole = ZERO_WIDTH;
        let mut last: Option<Part> = None;
        let mut is_repeated = false;
        while let Some(next) = self.peek().filter(|next| !matches!(next, '|' | ')')) {
            let at = self.position;
            if let Some((min, max)) = self.parse_repetition()? {
                let display = &self.text[at..self.position];
                let Some(of) = last.as_mut() else {
                    let why = format!(
                        "nothing stands before `{display}` that it repeats; write `.{display}`"
                    );
                    return Err(error(at, why));
                };
                if is_repeated {
                    let why = format!("`{display}` repeats a repetition");
                    return Err(error(at, why));
                }
                self.eat("?");
                is_repeated = true;
                of.matches_empty |= min == 0;
                of.repetitions *= max.unwrap_or(min).max(1);
                if of.repetitions > MAX_REPETITIONS {
                    let why = format!("more than {MAX_REPETITIONS} repetitions are asked for");
                    return Err(error(at, why));
                }
                continue;
            }
            let Some(part) = self.parse_atom(next)? else {
                continue;
            };
            whole.concat(last.replace(part));
            is_repeated = false;
        }
        whole.concat(last);
        Ok(whole)
    }

    /// How often the part before is repeated, where that is what comes next.
    fn parse_repetition(&mut self) -> Result<Option<(u32, Option<u32>)>, ParseError> {
        for (sign, min, max) in [("*", 0, None), ("+", 1, None), ("?", 0, Some(1))] {
            if self.eat(sign) {
                return Ok(Some((min, max)));
            }
        }
        let rest = &self.text[self.position..];
        let inside = rest.strip_prefix('{').and_then(|rest| rest.split_once('}'));
        let Some((inside, _)) = inside else {
            return Ok(None);
        };
        let number = |text: &str| {
            let digits = !text.is_empty() && text.bytes().all(|digit| digit.is_ascii_digit());
            let is_number = digits && (text.len() == 1 || !text.starts_with('0'));
            is_number.then(|| text.parse::<u32>().unwrap_or(u32::MAX))
        };
        let (min, max) = match inside.split_once(',') {
            None => (number(inside), number(inside)),
            Some((min, "")) => (number(min), None),
            // With a bound that is no number, the brace stands for itself.
            Some((min, max)) => (number(min).filter(|_| number(max).is_some()), number(max)),
        };
        let Some(min) = min else {
            return Ok(None);
        };
        if min.max(max.unwrap_or(0)) > MAX_REPETITIONS || max.is_some_and(|max| max < min) {
            let why = format!(
                "`{{{inside}}}` asks for more than {MAX_REPETITIONS} repetitions, or for less than none"
            );
            return Err(error(self.position, why));
        }
        self.position += inside.len() + 2;
        Ok(Some((min, max)))
    }

    /// A sign, a class or a group; none of a switch, which repeats nothing.
    fn parse_atom(&mut self, next: char) -> Result<Option<Part>, ParseError> {
        match next {
            '(' => return self.parse_group(),
            '[' => self.parse_class()?,
            '^' | '$' => {
                self.position += 1;
                return Ok(Some(ZERO_WIDTH));
            }
            '\\' => return self.parse_escape().map(Some),
            _ => self.position += next.len_utf8(),
        }
        Ok(Some(SINGLE_CHAR))
    }

    fn parse_group(&mut self) -> Result<Option<Part>, ParseError> {
        let open = self.position;
        self.position += 1;
        if self.eat("?P<") || self.eat("?<") {
            let rest = &self.text[self.position..];
            let name = rest.split_once('>').map(|(name, _)| name).filter(|name| {
                let is_part = |c: char| c.is_ascii_alphanumeric() || c == '_';
                !name.is_empty() && name.chars().all(is_part)
            });
            let Some(name) = name else {
                let why = "Prometheus looks at no text before or behind: `(?<` begins a name here";
                return Err(error(open, why));
            };
            self.position += name.len() + 1;
        } else if self.eat("?") {
            let rest = &self.text[self.position..];
            let length = rest.find([':', ')']).unwrap_or(rest.len());
            let (on, off) = match rest[..length].split_once('-') {
                Some((on, off)) => (on, Some(off)),
                None => (&rest[..length], None),
            };
            let known = |flags: &str| flags.chars().all(|flag| "imsU".contains(flag));
            if !known(on) || off.is_some_and(|off| off.is_empty() || !known(off)) {
                let why =
                    "Prometheus does not know this kind of group, and looks neither ahead nor back";
                return Err(error(open, why));
            }
            self.position += length;
            if self.eat(")") {
                return Ok(None);
            }
            self.eat(":");
        }
        let inner = self.parse_alternatives()?;
        match self.eat(")") {
            true => Ok(Some(inner)),
            false => Err(error(open, "this bracket is never closed in the pattern")),
        }
    }

    /// `[…]`
    fn parse_class(&mut self) -> Result<(), ParseError> {
        let open = self.position;
        let unclosed_error = || error(open, "this bracket is never closed in the pattern");
        self.position += 1;
        self.eat("^");
        let mut is_first = true;
        loop {
            let next = self.peek().ok_or_else(unclosed_error)?;
            let at = self.position;
            if next == ']' && !is_first {
                self.position += 1;
                return Ok(());
            }
            is_first = false;
            let rest = &self.text[at..];
            let class = rest.strip_prefix("[:");
            if let Some((name, _)) = class.and_then(|rest| rest.split_once(":]")) {
                if !CLASSES.contains(&name.trim_prefix('^')) {
                    let why = format!("there are no signs called `[:{name}:]`");
                    return Err(error(at, why));
                }
                self.position += name.len() + 4;
                continue;
            }
            let Some(from) = self.parse_class_char()? else {
                continue;
            };
            let rest = &self.text[self.position..];
            if rest.starts_with('-') && rest.len() > 1 && !rest.starts_with("-]") {
                self.position += 1;
                let to = self.parse_class_char()?;
                if to.is_none_or(|to| to < from) {
                    let why = format!("`{}` goes backwards", &self.text[at..self.position]);
                    return Err(error(at, why));
                }
            }
        }
    }

    /// A sign between square brackets; none of a class of signs.
    fn parse_class_char(&mut self) -> Result<Option<char>, ParseError> {
        match self.peek() {
            Some('\\') if self.is_class() => self.parse_escape().map(|_| None),
            Some('\\') => self.parse_escaped_char().map(Some),
            Some(sign) => {
                self.position += sign.len_utf8();
                Ok(Some(sign))
            }
            None => Ok(None),
        }
    }

    /// Whether the escape that is next stands for many signs.
    fn is_class(&self) -> bool {
        self.text[self.position + 1..].starts_with(['d', 'D', 's', 'S', 'w', 'W', 'p', 'P'])
    }

    fn parse_escape(&mut self) -> Result<Part, ParseError> {
        let at = self.position;
        let rest = &self.text[at + 1..];
        let Some(kind) = rest.chars().next() else {
            return Err(error(at, "nothing stands behind the last backslash"));
        };
        let is_category = matches!(kind, 'p' | 'P');
        if is_category {
            let name = match rest[1..].strip_prefix('{') {
                Some(rest) => rest.split_once('}').map_or("", |(name, _)| name),
                None => rest[1..].get(..1).unwrap_or_default(),
            };
            let braces = if rest[1..].starts_with('{') { 2 } else { 0 };
            let plain = name.trim_prefix('^');
            let is_script = plain.len() > 2 && plain.starts_with(|c: char| c.is_ascii_uppercase());
            if !UNICODE_CATEGORIES.contains(&plain) && !is_script {
                let why = format!("Unicode has no signs called `{plain}`");
                return Err(error(at, why));
            }
            self.position += 2 + name.len() + braces;
            return Ok(SINGLE_CHAR);
        }
        let part = match kind {
            'A' | 'z' | 'B' => ZERO_WIDTH,
            // Where no word is, none begins.
            'b' | 'd' | 'D' | 's' | 'S' | 'w' | 'W' => SINGLE_CHAR,
            'Q' => {
                let quoted = &rest[1..];
                let (length, end) = quoted.find("\\E").map_or((quoted.len(), 0), |at| (at, 2));
                self.position += 2 + length + end;
                return Ok(if length == 0 { ZERO_WIDTH } else { SINGLE_CHAR });
            }
            _ => return self.parse_escaped_char().map(|_| SINGLE_CHAR),
        };
        self.position += 2;
        Ok(part)
    }

    /// A single sign behind a backslash.
    fn parse_escaped_char(&mut self) -> Result<char, ParseError> {
        let at = self.position;
        let rest = &self.text[at + 1..];
        let refuse = || {
            let display: String = self.text[at..].chars().take(2).collect();
            let why = format!("`{display}` means nothing in a pattern of Prometheus");
            error(at, why)
        };
        let kind = rest.chars().next().ok_or_else(refuse)?;
        let octal = |max: usize| {
            let digits = rest.bytes().take(max);
            let digits = digits.take_while(|digit| matches!(digit, b'0'..=b'7'));
            digits.count()
        };
        let plain = match kind {
            'a' => Some('\u{7}'),
            't' => Some('\t'),
            'n' => Some('\n'),
            'v' => Some('\u{b}'),
            'f' => Some('\u{c}'),
            'r' => Some('\r'),
            _ => Some(kind).filter(char::is_ascii_punctuation),
        };
        if let Some(plain) = plain {
            self.position += 2;
            return Ok(plain);
        }
        let (skip, length, radix) = match kind {
            'x' if rest[1..].starts_with('{') => {
                let length = rest[2..].find('}').ok_or_else(refuse)?;
                (2, length, 16)
            }
            'x' => (1, 2, 16),
            '0' => (0, octal(3), 8),
            // One digit alone would look back at a group.
            '1'..='7' if octal(2) == 2 => (0, octal(3), 8),
            _ => return Err(refuse()),
        };
        let digits = rest.get(skip..skip + length).ok_or_else(refuse)?;
        let number = u32::from_str_radix(digits, radix).map_err(|_| refuse())?;
        let brace = usize::from(skip == 2);
        let sign = char::from_u32(number).ok_or_else(refuse)?;
        self.position += 1 + skip + length + brace;
        Ok(sign)
    }
}

impl Part {
    /// The same with what stands behind it.
    fn concat(&mut self, next: Option<Part>) {
        if let Some(next) = next {
            self.matches_empty &= next.matches_empty;
            self.repetitions = self.repetitions.max(next.repetitions);
        }
    }
}
