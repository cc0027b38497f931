//! Text that an author typed and that no parser has checked.

use std::fmt;

use crate::component::{Part, Value};
use crate::literal::{AbsPath, EnvName};
use crate::report::Origin;

/// The text of a variable, a file or another option. All of it is committed in `generated/`.
pub(crate) struct FreeText {
    pub(crate) place: TextPlace,
    pub(crate) value: Value,
    pub(crate) origin: Origin,
}

pub(crate) enum TextPlace {
    Variable(EnvName),
    File(AbsPath),
    Option(&'static str),
}

impl FreeText {
    /// Stands for a part that a target fills in.
    pub(crate) const HOLE: char = '\u{fffc}';

    pub(crate) fn new(place: TextPlace, value: impl Into<Value>, origin: &Origin) -> Self {
        Self {
            place,
            value: value.into(),
            origin: origin.clone(),
        }
    }

    /// What the author typed, with a [`Self::HOLE`] for everything else. Alternatives, as in `.if_tls(…)`, follow their hole.
    pub(crate) fn text(&self) -> String {
        let mut all = String::new();
        for part in self.value.parts() {
            if let Part::Text(text) = part {
                all += text;
                continue;
            }
            all.push(Self::HOLE);
            for alternative in Value::new([part.clone()]).texts() {
                all.extend([" ", alternative, " "]);
            }
        }
        all
    }

    /// The name of the variable, if this is the value of one.
    pub(crate) fn variable(&self) -> Option<&str> {
        match &self.place {
            TextPlace::Variable(name) => Some(name.as_str()),
            TextPlace::File(_) | TextPlace::Option(_) => None,
        }
    }
}

impl fmt::Display for TextPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Variable(name) => write!(f, "`{name}`"),
            Self::File(path) => write!(f, "the file `{path}`"),
            Self::Option(option) => write!(f, "`.{option}`"),
        }
    }
}
