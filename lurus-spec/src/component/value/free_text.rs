//! Text that an author typed and that no parser has checked.

use std::fmt;

use crate::component::{Part, Value};
use crate::literal::{AbsPath, EnvName};
use crate::report::Origin;

/// The text of a variable, a file or another option. All of it is committed in `generated/`.
pub(crate) struct FreeText {
    pub(crate) location: TextLocation,
    pub(crate) value: Value,
    pub(crate) origin: Origin,
}

pub(crate) enum TextLocation {
    Variable(EnvName),
    File(AbsPath),
    Option(&'static str),
}

impl FreeText {
    /// Stands for a part that a target fills in.
    pub(crate) const PLACEHOLDER: char = '\u{fffc}';

    pub(crate) fn new(location: TextLocation, value: impl Into<Value>, origin: &Origin) -> Self {
        Self {
            location,
            value: value.into(),
            origin: origin.clone(),
        }
    }

    /// What the author typed, with a [`Self::PLACEHOLDER`] for everything else. Alternatives, as in `.if_tls(…)`, follow their hole.
    pub(crate) fn text(&self) -> String {
        let mut all = String::new();
        for part in self.value.parts() {
            if let Part::Text(text) = part {
                all += text;
                continue;
            }
            all.push(Self::PLACEHOLDER);
            for alternative in Value::new([part.clone()]).texts() {
                all.extend([" ", alternative, " "]);
            }
        }
        all
    }

    /// The name of the variable, if this is the value of one.
    pub(crate) fn variable(&self) -> Option<&str> {
        match &self.location {
            TextLocation::Variable(name) => Some(name.as_str()),
            TextLocation::File(_) | TextLocation::Option(_) => None,
        }
    }
}

impl fmt::Display for TextLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Variable(name) => write!(f, "`{name}`"),
            Self::File(path) => write!(f, "the file `{path}`"),
            Self::Option(option) => write!(f, "`.{option}`"),
        }
    }
}
