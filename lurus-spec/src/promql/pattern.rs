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
const DEEPEST: usize = 200;

/// The categories of Unicode by which signs are chosen. Scripts, such as `Greek`, are longer words.
const CATEGORIES: &[&str] = &[
    "C", "Cc", "Cf", "Co", "Cs", "L", "Ll", "Lm", "Lo", "Lt", "Lu", "M", "Mc", "Me", "Mn", "N",
    "Nd", "Nl", "No", "P", "Pc", "Pd", "Pe", "Pf", "Pi", "Po", "Ps", "S", "Sc", "Sk", "Sm", "So",
    "Z", "Zl", "Zp", "Zs",
];

const CLASSES: &[&str] = &[
    "alnum", "alpha", "ascii", "blank", "cntrl", "digit", "graph", "lower", "print", "punct",
    "space", "upper", "word", "xdigit",
];

/// Reads a pattern; says whether it matches the empty text.
pub(super) fn read(pattern: &str) -> Result<bool, ParseError> {
    let mut reader = Pattern {
        text: pattern,
        at: 0,
        depth: 0,
    };
    let full_pattern = reader.alternatives()?;
    match reader.peek() {
        None => Ok(full_pattern.empty),
        Some(_) => {
            let why = "`)` closes nothing in this pattern; write `\\\\)`";
            Err(error(reader.at, why))
        }
    }
}

struct Pattern<'p> {
    text: &'p str,
    at: usize,
    depth: usize,
}

#[derive(Clone, Copy)]
struct Part {
    /// Whether it matches the empty text.
    empty: bool,
    /// How many repetitions stand inside each other in it, multiplied.
    times: u32,
}

const SIGN: Part = Part {
    empty: false,
    times: 1,
};

const PLACE: Part = Part {
    empty: true,
    times: 1,
};

impl Pattern<'_> {
    fn peek(&self) -> Option<char> {
        self.text[self.at..].chars().next()
    }

    /// Reads this when it is next.
    fn next_is(&mut self, what: &str) -> bool {
        let is_next = self.text[self.at..].starts_with(what);
        self.at += if is_next { what.len() } else { 0 };
        is_next
    }

    /// Reads the alternatives between `|`, up to a closing bracket.
    fn alternatives(&mut self) -> Result<Part, ParseError> {
        self.depth += 1;
        if self.depth > DEEPEST {
            return Err(error(self.at, "too many groups are nested here"));
        }
        let mut all = self.sequence()?;
        while self.next_is("|") {
            let next = self.sequence()?;
            all.empty |= next.empty;
            all.times = all.times.max(next.times);
        }
        self.depth -= 1;
        Ok(all)
    }

    fn sequence(&mut self) -> Result<Part, ParseError> {
        let mut whole = PLACE;
        let mut last: Option<Part> = None;
        let mut is_repeated = false;
        while let Some(next) = self.peek().filter(|next| !matches!(next, '|' | ')')) {
            let at = self.at;
            if let Some((min, max)) = self.repetition()? {
                let display = &self.text[at..self.at];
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
                self.next_is("?");
                is_repeated = true;
                of.empty |= min == 0;
                of.times *= max.unwrap_or(min).max(1);
                if of.times > MAX_REPETITIONS {
                    let why = format!("more than {MAX_REPETITIONS} repetitions are asked for");
                    return Err(error(at, why));
                }
                continue;
            }
            let Some(part) = self.part(next)? else {
                continue;
            };
            whole.add(last.replace(part));
            is_repeated = false;
        }
        whole.add(last);
        Ok(whole)
    }

    /// How often the part before is repeated, where that is what comes next.
    fn repetition(&mut self) -> Result<Option<(u32, Option<u32>)>, ParseError> {
        for (sign, min, max) in [("*", 0, None), ("+", 1, None), ("?", 0, Some(1))] {
            if self.next_is(sign) {
                return Ok(Some((min, max)));
            }
        }
        let rest = &self.text[self.at..];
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
            return Err(error(self.at, why));
        }
        self.at += inside.len() + 2;
        Ok(Some((min, max)))
    }

    /// A sign, a class or a group; none of a switch, which repeats nothing.
    fn part(&mut self, next: char) -> Result<Option<Part>, ParseError> {
        match next {
            '(' => return self.group(),
            '[' => self.class()?,
            '^' | '$' => {
                self.at += 1;
                return Ok(Some(PLACE));
            }
            '\\' => return self.escape().map(Some),
            _ => self.at += next.len_utf8(),
        }
        Ok(Some(SIGN))
    }

    fn group(&mut self) -> Result<Option<Part>, ParseError> {
        let open = self.at;
        self.at += 1;
        if self.next_is("?P<") || self.next_is("?<") {
            let rest = &self.text[self.at..];
            let name = rest.split_once('>').map(|(name, _)| name).filter(|name| {
                let is_part = |c: char| c.is_ascii_alphanumeric() || c == '_';
                !name.is_empty() && name.chars().all(is_part)
            });
            let Some(name) = name else {
                let why = "Prometheus looks at no text before or behind: `(?<` begins a name here";
                return Err(error(open, why));
            };
            self.at += name.len() + 1;
        } else if self.next_is("?") {
            let rest = &self.text[self.at..];
            let length = rest.find([':', ')']).unwrap_or(rest.len());
            let (on, off) = match rest[..length].split_once('-') {
                Some((on, off)) => (on, Some(off)),
                None => (&rest[..length], None),
            };
            let known = |switches: &str| switches.chars().all(|switch| "imsU".contains(switch));
            if !known(on) || off.is_some_and(|off| off.is_empty() || !known(off)) {
                let why =
                    "Prometheus does not know this kind of group, and looks neither ahead nor back";
                return Err(error(open, why));
            }
            self.at += length;
            if self.next_is(")") {
                return Ok(None);
            }
            self.next_is(":");
        }
        let inner = self.alternatives()?;
        match self.next_is(")") {
            true => Ok(Some(inner)),
            false => Err(error(open, "this bracket is never closed in the pattern")),
        }
    }

    /// `[…]`
    fn class(&mut self) -> Result<(), ParseError> {
        let open = self.at;
        let never = || error(open, "this bracket is never closed in the pattern");
        self.at += 1;
        self.next_is("^");
        let mut is_first = true;
        loop {
            let next = self.peek().ok_or_else(never)?;
            let at = self.at;
            if next == ']' && !is_first {
                self.at += 1;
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
                self.at += name.len() + 4;
                continue;
            }
            let Some(from) = self.sign_of_class()? else {
                continue;
            };
            let rest = &self.text[self.at..];
            if rest.starts_with('-') && rest.len() > 1 && !rest.starts_with("-]") {
                self.at += 1;
                let to = self.sign_of_class()?;
                if to.is_none_or(|to| to < from) {
                    let why = format!("`{}` goes backwards", &self.text[at..self.at]);
                    return Err(error(at, why));
                }
            }
        }
    }

    /// A sign between square brackets; none of a class of signs.
    fn sign_of_class(&mut self) -> Result<Option<char>, ParseError> {
        match self.peek() {
            Some('\\') if self.is_class() => self.escape().map(|_| None),
            Some('\\') => self.character().map(Some),
            Some(sign) => {
                self.at += sign.len_utf8();
                Ok(Some(sign))
            }
            None => Ok(None),
        }
    }

    /// Whether the escape that is next stands for many signs.
    fn is_class(&self) -> bool {
        self.text[self.at + 1..].starts_with(['d', 'D', 's', 'S', 'w', 'W', 'p', 'P'])
    }

    fn escape(&mut self) -> Result<Part, ParseError> {
        let at = self.at;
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
            if !CATEGORIES.contains(&plain) && !is_script {
                let why = format!("Unicode has no signs called `{plain}`");
                return Err(error(at, why));
            }
            self.at += 2 + name.len() + braces;
            return Ok(SIGN);
        }
        let part = match kind {
            'A' | 'z' | 'B' => PLACE,
            // Where no word is, none begins.
            'b' | 'd' | 'D' | 's' | 'S' | 'w' | 'W' => SIGN,
            'Q' => {
                let quoted = &rest[1..];
                let (length, end) = quoted.find("\\E").map_or((quoted.len(), 0), |at| (at, 2));
                self.at += 2 + length + end;
                return Ok(if length == 0 { PLACE } else { SIGN });
            }
            _ => return self.character().map(|_| SIGN),
        };
        self.at += 2;
        Ok(part)
    }

    /// A single sign behind a backslash.
    fn character(&mut self) -> Result<char, ParseError> {
        let at = self.at;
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
            self.at += 2;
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
        self.at += 1 + skip + length + brace;
        Ok(sign)
    }
}

impl Part {
    /// The same with what stands behind it.
    fn add(&mut self, next: Option<Part>) {
        if let Some(next) = next {
            self.empty &= next.empty;
            self.times = self.times.max(next.times);
        }
    }
}
