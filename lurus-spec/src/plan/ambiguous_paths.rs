//! The requests that an edge refuses because a service may read their path differently.
//!
//! An edge chooses a route by one reading of the path, and passes on what the client sent. A router may decode that once, twice or not
//! at all, ignore case, drop `;parameters`, merge slashes, take `\` for `/`, `//x` for a host, or `.json` for a format. Rewriting the
//! path would break the services that need `%2F` or `;`. So dot segments are refused everywhere, and the other spellings only where
//! some reading leads to a guarded path.
//!
//! The patterns match the request target from its beginning, ignoring case. They use only what PCRE and RE2 have in common, and no
//! repetition in them is ambiguous, so a long target costs PCRE no more than linear time.

use serde::Serialize;

use super::DeniedPath;

/// A `%`, encoded any number of times.
const PERCENT: &str = "%(?:25)*";
/// What only some routers take for a slash.
const AMBIGUOUS_SLASH: &str = r"(?:\x5c|%(?:25)*(?:2f|5c))";
const SLASH: &str = r"(?:[/\x5c]|%(?:25)*(?:2f|5c))";
/// What some routers trim from a segment.
const SPACE: &str = r"(?:[\x00-\x20\x85\xa0\xc2]|%(?:25)*(?:[01][0-9a-f]|20|85|a0|c2))";
/// What may stand between two segments: a slash, a space, or a parameter up to its slash.
const SEGMENT_SEPARATOR: &str = r"(?:[/\x5c\x00-\x20\x85\xa0\xc2]|%(?:25)*(?:[01][0-9a-f]|2[0f]|5c|85|a0|c2)|(?:;|%(?:25)*3b)[^/?]*/)";
/// A parameter with an odd slash, which may end there or later. It is refused whatever follows: trying both takes exponential time.
const AMBIGUOUS_PARAMETER: &str = r"(?:;|%(?:25)*3b)[^/?]*(?:\x5c|%(?:25)*(?:2f|5c))";
/// What ends a segment, apart from a slash.
const SEGMENT_END: &str = "$|[;?#]|%(?:25)*(?:00|23|3b|3f)";
const DOT: &str = "(?:[.]|%(?:25)*2e)";
/// Nginx reads no word of more than 4,096 bytes.
const MAX_PATTERN_LENGTH: usize = 4000;

/// Requests that an edge refuses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct RejectedRequests {
    /// A sentence for the readers of the configuration.
    pub(crate) what: String,
    pub(crate) pattern: String,
    /// The pattern of the exceptions; empty if there are none.
    pub(crate) except: String,
}

/// The pattern of a path with the segment `.` or `..` in any encoding, or with hexadecimal digits that are themselves encoded.
pub(crate) fn dot_segment_pattern() -> String {
    let nested = format!("%(?:25)+[0-9a-f]?{PERCENT}(?:3[0-9]|[46][1-6])");
    format!(
        "[^?]*(?:{SLASH}{SPACE}*{DOT}{SPACE}*(?:{DOT}{SPACE}*)?(?:{SLASH}|{SEGMENT_END})|{nested})"
    )
}

/// The pattern of a path whose first segment a router may read as a host.
pub(crate) fn double_slash_pattern() -> String {
    format!("/{SLASH}")
}

/// The rest of the refusals of a site, from its guarded and denied paths.
#[derive(Debug)]
pub(crate) struct AmbiguousPaths<'a> {
    /// The paths of its routes.
    routes: Vec<&'a str>,
    refusals: Vec<RejectedRequests>,
    has_guards: bool,
}

impl<'a> AmbiguousPaths<'a> {
    pub(crate) fn of(routes: impl IntoIterator<Item = &'a str>) -> Self {
        Self {
            routes: routes.into_iter().collect(),
            refusals: Vec::new(),
            has_guards: false,
        }
    }

    /// A route that admits fewer clients than the one around it. No reading may lead there unless the edge's does.
    pub(crate) fn add_guarded_route(&mut self, route: &str) {
        self.protect_path(route, false, literal_pattern(route));
    }

    /// A path that the edge refuses in its plain spelling.
    pub(crate) fn add_denied_path(&mut self, denied: &DeniedPath) {
        match denied {
            DeniedPath::Exact(path) => {
                self.protect_path(path, true, escape_path(path) + "/?(?:[?]|$)")
            }
            DeniedPath::Prefix(path) => self.protect_path(path, false, escape_path(path)),
        }
    }

    /// A route that admits more clients than the one around it. The edge's reading may lead there only if every other does.
    pub(crate) fn add_open_route(&mut self, route: &str) {
        if route == "/" {
            return;
        }
        let except = literal_pattern(route);
        let pattern = truncated_pattern(route, &except, |path| {
            let segments =
                segments(path).map(|segment| format!("{SLASH}+{}", segment_pattern(segment)));
            let end = path.ends_with('/').then(|| format!("(?:{SLASH}|[?#]|$)"));
            segments.chain(end).collect()
        });
        self.push(RejectedRequests {
            what: format!("Other spellings of {route}, which a service may read as another path."),
            pattern,
            except,
        });
    }

    /// A route whose service does not get the paths around it. After two slashes, its first segment may be read as a host.
    pub(crate) fn add_nested_service(&mut self, route: &str) {
        let Some(first) = segments(route).next() else {
            return;
        };
        let end = match route.len() > first.len() + 1 {
            true => SLASH,
            false => "",
        };
        self.push(RejectedRequests {
            what: format!("A service may read //{first} as a host, and what follows as the path."),
            pattern: truncated_pattern(first, "", |part| match part == first {
                true => format!("/{SLASH}+{}{end}", segment_pattern(part)),
                false => format!("/{SLASH}+{}", segment_pattern(part)),
            }),
            except: String::new(),
        });
    }

    pub(crate) fn refusals(mut self) -> Vec<RejectedRequests> {
        if self.has_guards {
            let tab = r"[^?]*(?:%0[9ad]|[\x09\x0a\x0d])";
            self.refusals.push(RejectedRequests {
                what: "Routers disagree on where the segments of these paths begin.".to_owned(),
                pattern: format!("(?:/(?:/+[^/?]*)?{AMBIGUOUS_SLASH}|{SEGMENT_SEPARATOR}*{AMBIGUOUS_PARAMETER}|{tab})"),
                except: String::new(),
            });
        }
        self.refusals
    }

    fn protect_path(&mut self, path: &str, is_exact: bool, plain: String) {
        if segments(path).next().is_none() {
            return;
        }
        let mut intended_spellings = vec![plain];
        for route in ambiguous_routes(path, is_exact, &self.routes) {
            intended_spellings.push(match path.strip_suffix('/') == Some(route) {
                true => escape_path(route) + "(?:[?]|$)",
                false => literal_pattern(route),
            });
        }
        let except = format!("(?-i:{})", intended_spellings.join("|"));
        self.has_guards = true;
        self.push(RejectedRequests {
            what: format!("Other spellings of {path}."),
            pattern: truncated_pattern(path, &except, |part| {
                any_spelling_pattern(part, is_exact && part == path)
            }),
            except,
        });
    }

    fn push(&mut self, refusal: RejectedRequests) {
        if !self.refusals.contains(&refusal) {
            self.refusals.push(refusal);
        }
    }
}

/// The routes whose own path is another spelling of this one, such as `/admin.css` beside `/admin/`. They are meant as they are written.
pub(crate) fn ambiguous_routes<'r>(path: &str, is_exact: bool, routes: &[&'r str]) -> Vec<&'r str> {
    let bare = path.trim_end_matches('/').to_ascii_lowercase();
    let is_spelling = |route: &&str| {
        let lower = route.to_ascii_lowercase();
        let rest = lower.strip_prefix(&bare);
        rest.is_some_and(|rest| match is_exact {
            true => rest.starts_with('.'),
            false if route.starts_with(path) => false,
            false => !path.ends_with('/') || rest.is_empty() || rest.starts_with(['/', '.']),
        })
    };
    routes.iter().copied().filter(is_spelling).collect()
}

/// The pattern of all targets that some router reads as this path, or, unless it is exact, as one that begins so.
fn any_spelling_pattern(path: &str, is_exact: bool) -> String {
    let mut rest = match (is_exact, path.ends_with('/')) {
        (true, _) => format!("{SEGMENT_SEPARATOR}*(?:{DOT}|{SEGMENT_END})"),
        (false, true) => format!("{SPACE}*(?:{SLASH}|{DOT}|{SEGMENT_END})"),
        (false, false) => String::new(),
    };
    let segments = Vec::from_iter(segments(path));
    for word in segments
        .iter()
        .skip(1)
        .rev()
        .map(|segment| segment_pattern(segment))
    {
        rest = format!(
            "(?:{AMBIGUOUS_PARAMETER}|{SEGMENT_SEPARATOR}+(?:{AMBIGUOUS_PARAMETER}|{word}{rest}))"
        );
    }
    let first = segments.first().copied().map_or_default(segment_pattern);
    format!("(?://+[^/?]+)?/{SEGMENT_SEPARATOR}*{first}{rest}")
}

/// The pattern of a path, or of as much of its beginning as fits beside the exceptions. That refuses more, from about 80 characters on.
fn truncated_pattern(mut path: &str, except: &str, pattern: impl Fn(&str) -> String) -> String {
    loop {
        let full_pattern = pattern(path);
        if full_pattern.len() + except.len() <= MAX_PATTERN_LENGTH || path.len() <= 2 {
            return full_pattern;
        }
        path = &path[..path.floor_char_boundary(path.len() - 1)];
    }
}

fn segments(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter(|segment| !segment.is_empty())
}

/// A segment in which each character may be encoded.
fn segment_pattern(segment: &str) -> String {
    let each = segment.bytes().map(|byte| {
        let lower = byte.to_ascii_lowercase();
        let code = match lower.is_ascii_lowercase() {
            true => format!("[{}{}]{:x}", (lower >> 4) - 2, lower >> 4, lower & 15),
            false => format!("{lower:02x}"),
        };
        // Unicode has further letters whose other case is in ASCII.
        let folded = match lower {
            b'i' => r"|\xc4[\xb0\xb1]|%c4%b[01]",
            b'k' => r"|\xe2\x84\xaa|%e2%84%aa",
            b's' => r"|\xc5\xbf|%c5%bf",
            _ => "",
        };
        format!("(?:{}|{PERCENT}{code}{folded})", escape_byte(lower))
    });
    each.collect()
}

/// The targets that spell a route as the description does. `/api/` also takes `/api`.
fn literal_pattern(route: &str) -> String {
    match route.strip_suffix('/') {
        Some(bare) => escape_path(bare) + "(?:[/?]|$)",
        None => escape_path(route),
    }
}

fn escape_path(path: &str) -> String {
    path.bytes().map(escape_byte).collect()
}

/// Without the backslash escapes that configuration files read themselves.
fn escape_byte(byte: u8) -> String {
    match byte {
        b'.' => "[.]".to_owned(),
        _ if byte.is_ascii_alphanumeric() || b"/_~-@".contains(&byte) => char::from(byte).into(),
        _ => format!(r"\x{byte:02x}"),
    }
}
