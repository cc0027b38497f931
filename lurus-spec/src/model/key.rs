//! Generated keys whose form an application dictates.

use std::fmt;
use std::ops::RangeInclusive;

/// The form of a generated key. `secrets rotate` replaces a key only when it is named, and keeps the old value.
///
/// ```
/// use lurus_spec::prelude::Key;
///
/// assert_eq!(Key::hex(64).never_rotated().to_string(), "64 hex digits, never rotated");
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key {
    pub(crate) format: Option<KeyFormat>,
    pub(crate) is_rotated: bool,
}

/// The alphabet and length of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum KeyFormat {
    /// This many characters of `0-9a-f`.
    Hex(usize),
    /// This many characters of `A-Za-z0-9`.
    Alphanumeric(usize),
    /// This many bytes in base64, with padding.
    Base64(usize),
    /// This many bytes in base64 with `-` and `_`, with padding.
    Base64Url(usize),
}

#[lurus_macros::manual]
impl Key {
    /// A key of any form. Generated values are 43 letters and digits.
    pub fn any() -> Self {
        Self {
            format: None,
            is_rotated: true,
        }
    }

    /// This many hex digits: `Key::hex(64)` is what `openssl rand -hex 32` prints.
    pub fn hex(digits: usize) -> Self {
        Self::of(KeyFormat::Hex(digits))
    }

    /// This many letters and digits.
    pub fn alphanumeric(characters: usize) -> Self {
        Self::of(KeyFormat::Alphanumeric(characters))
    }

    /// This many random bytes in base64: `Key::base64(32)` is what `openssl rand -base64 32` prints.
    pub fn base64(bytes: usize) -> Self {
        Self::of(KeyFormat::Base64(bytes))
    }

    /// This many random bytes in URL-safe base64: `Key::base64_url(32)` is a Fernet key.
    pub fn base64_url(bytes: usize) -> Self {
        Self::of(KeyFormat::Base64Url(bytes))
    }

    /// For a key that the application cannot replace: `secrets rotate` refuses it even when it is named.
    #[must_use]
    pub fn never_rotated(mut self) -> Self {
        self.is_rotated = false;
        self
    }

    fn of(form: KeyFormat) -> Self {
        Self {
            format: Some(form),
            is_rotated: true,
        }
    }
}

impl KeyFormat {
    /// Why no key may have this form; `None` if one may.
    pub(crate) fn validation_error(self) -> Option<String> {
        // The shortest keys have about 96 bits.
        let (length, allowed): (usize, RangeInclusive<usize>) = match self {
            Self::Hex(digits) => (digits, 24..=1024),
            Self::Alphanumeric(characters) => (characters, 16..=1024),
            Self::Base64(bytes) | Self::Base64Url(bytes) => (bytes, 12..=1024),
        };
        let (least, max) = (allowed.start(), allowed.end());
        (!allowed.contains(&length)).then(|| format!("write a length from {least} to {max}"))
    }
}

impl fmt::Display for KeyFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Hex(digits) => write!(f, "{digits} hex digits"),
            Self::Alphanumeric(characters) => write!(f, "{characters} letters and digits"),
            Self::Base64(bytes) => write!(f, "{bytes} bytes in base64"),
            Self::Base64Url(bytes) => write!(f, "{bytes} bytes in URL-safe base64"),
        }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.format {
            Some(form) => write!(f, "{form}")?,
            None => f.write_str("any form")?,
        }
        match self.is_rotated {
            true => Ok(()),
            false => f.write_str(", never rotated"),
        }
    }
}
