//! In: a text. Out: a path inside a container or on a host. This module does not check whether the path exists.

use alloc::format;

use crate::error::check_max_length;
use crate::{LiteralError, literal};

/// Linux's `PATH_MAX` without the final zero byte, in characters.
const PATH_MAX: usize = 4095;
/// Linux's `NAME_MAX`, in characters.
const SEGMENT_MAX: usize = 255;

literal! {
    /// An absolute path in canonical form: no `.`, no `..`, no empty segment, no `/` at the end, and not `/` itself.
    ///
    /// Its segments consist of letters, digits and `.`, `_`, `+`, `-`, `@`. Each has at most 255 characters, and the path at
    /// most 4095.
    /// Good: `/etc/nats/nats.conf`, `/var/lib/postgresql/data`.
    /// Bad: `etc/nats`, `/`, `/etc//nats`, `/etc/../root`, `/data/`, `/my data`, `/a:b`.
    ///
    /// Exists because a path is a word in configuration files and one of three parts of a compose volume
    /// `source:target:mode`, where a space or a colon would have another meaning. The canonical form makes equal mounts
    /// comparable.
    pub struct AbsPath(check_path);
}

impl AbsPath {
    /// The folder that contains it; `None` if that is `/`.
    #[must_use]
    pub fn parent(&self) -> Option<Self> {
        match self.as_str().rsplit_once('/') {
            Some(("", _)) | None => None,
            Some((parent, _)) => Some(Self(parent.into())),
        }
    }

    /// The last segment: `nats.conf` for `/etc/nats/nats.conf`.
    #[must_use]
    pub fn file_name(&self) -> &str {
        self.as_str().rsplit('/').next().unwrap_or_default()
    }

    /// The path of something inside this folder: `/etc/nats` and `tls/ca.pem` give `/etc/nats/tls/ca.pem`.
    ///
    /// # Errors
    /// When `below` is absolute, or the result is not a valid path.
    pub fn join(&self, below: &str) -> Result<Self, LiteralError> {
        if below.starts_with('/') {
            let why = "it begins with `/`; leave that out";
            return Err(LiteralError::not_a("a relative path", below, why));
        }
        format!("{self}/{below}").parse()
    }
}

fn check_path(text: &str) -> Result<(), LiteralError> {
    let refuse = |why: &str| Err(LiteralError::not_a("an absolute path", text, why));
    let Some(relative) = text.strip_prefix('/') else {
        return refuse("it does not begin with `/`; write one such as `/etc/nats/nats.conf`");
    };
    if relative.is_empty() {
        return refuse(
            "the root directory cannot be written to or mounted; name a folder, as in `/data`",
        );
    }
    let is_allowed =
        |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '/' | '+' | '-' | '@');
    if let Some(bad) = text.chars().find(|&c| !is_allowed(c)) {
        return refuse(&format!(
            "`{}` is not allowed; write letters, digits and `.`, `_`, `+`, `-`, `@` between the slashes",
            bad.escape_debug(),
        ));
    }
    for segment in relative.split('/') {
        if segment.is_empty() {
            return refuse(
                "it has an empty segment; write one `/` between two segments, and none at the end",
            );
        }
        if segment == "." || segment == ".." {
            return refuse(&format!(
                "`{segment}` is not allowed in it; write the path that is meant"
            ));
        }
        check_max_length(SEGMENT_MAX, "a segment", segment).or_else(|why| refuse(&why))?;
    }
    check_max_length(PATH_MAX, "it", text).or_else(|why| refuse(&why))
}
