//! In: a checked value, or a text that an author computed. Out: the value, or a rejected text that a check reports.
//! This module knows neither the setters that use it nor the findings.

use alloc::string::{String, ToString};
use core::str::FromStr;

use crate::LiteralError;

/// The longest text that a setter parses.
pub const MAX_TEXT_BYTES: usize = 4 << 20;

/// The argument of a setter: a valid value, or a text that its parser rejected.
///
/// Exists so that a setter neither panics nor returns an error when code in the description computes an invalid text.
/// The model keeps the rejected text, and the checks report it together with all other findings, at the line of the
/// setter call.
///
/// ```
/// use lurus_literal::{Input, Name, Port};
///
/// fn setter(name: impl Into<Input<Name>>) -> Input<Name> {
///     name.into()
/// }
///
/// let redis: Name = "redis".parse()?;
/// assert_eq!(setter(&redis), Input::Valid(redis.clone()));
/// assert_eq!(setter("redis"), Input::Valid(redis));
/// assert_eq!(setter("Redis").refusal().unwrap().text, "Redis");
///
/// let port: Input<Port> = 0.into();
/// assert_eq!(port.refusal().unwrap().why, "`0` is not a port: a port is a number from 1 to 65535");
/// # Ok::<(), lurus_literal::LiteralError>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Input<T> {
    /// A valid value.
    Valid(T),
    /// A text that is not valid for this type.
    Refused(Refusal),
}

impl<T> Input<T> {
    /// Parses a text.
    pub fn parse(text: &str) -> Self
    where
        T: FromStr<Err = LiteralError>,
    {
        if text.len() > MAX_TEXT_BYTES {
            return Self::Refused(Refusal {
                text: text.chars().take(1000).collect(),
                why: "it is larger than 4 MiB; check that this is the intended text".to_string(),
            });
        }
        Self::from_result(text, text.parse())
    }

    /// The value of a result. If it is an error, the rejected `text` with the error's message.
    pub fn from_result(text: &str, result: Result<T, LiteralError>) -> Self {
        match result {
            Ok(value) => Self::Valid(value),
            Err(error) => Self::Refused(Refusal {
                text: text.to_string(),
                why: error.to_string(),
            }),
        }
    }

    /// The value, or the rejected text with the reason.
    pub fn as_result(&self) -> Result<&T, &Refusal> {
        match self {
            Self::Valid(value) => Ok(value),
            Self::Refused(refusal) => Err(refusal),
        }
    }

    /// The value, if it is valid.
    pub fn valid(&self) -> Option<&T> {
        self.as_result().ok()
    }

    /// The rejected text with the reason, if the value is not valid.
    pub fn refusal(&self) -> Option<&Refusal> {
        self.as_result().err()
    }
}

/// A rejected text, and the reason.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Refusal {
    /// The original text.
    pub text: String,
    /// The message of the [`LiteralError`].
    pub why: String,
}

impl Refusal {
    /// The value that the author probably meant: the text without the characters that the type refuses. Whatever refers to the value
    /// then finds it, so that one wrong character is one finding.
    ///
    /// ```
    /// use lurus_literal::{Input, Name, Size};
    ///
    /// let meant = |text: &str| Input::<Name>::parse(text).refusal().unwrap().meant::<Name>();
    /// assert_eq!(meant("Shop_API").unwrap().as_str(), "shop-api");
    /// assert_eq!(meant("!"), None);
    /// // Nobody knows which number is meant.
    /// let size = Input::<Size>::parse("1.5GiB");
    /// assert_eq!(size.refusal().unwrap().meant::<Size>(), None);
    /// ```
    pub fn meant<T: FromStr>(&self) -> Option<T> {
        // No name or path is longer.
        if self.text.len() > 4096 {
            return None;
        }
        let is_blank = |c: char| c.is_control() || c.is_whitespace();
        let dense = self.text.replace(is_blank, "");
        if !dense.contains(char::is_alphabetic) {
            return None;
        }
        let low = dense.to_lowercase();
        let but = |kept: &str| {
            let is_other = |c: char| !c.is_ascii_alphanumeric() && !kept.contains(c);
            let text = low.replace(is_other, "-");
            text.trim_matches('-').to_string()
        };
        let nearest = [but("./@_"), but("."), but("")];
        let mut texts = [dense, low].into_iter().chain(nearest);
        texts.find_map(|text| text.parse().ok())
    }
}

/// A newtype that is created only by parsing, so that [`Input`] can accept both its values and texts.
///
/// Every newtype of this crate implements it. For text newtypes in other crates, [`literal!`](crate::literal!)
/// implements it.
pub trait Literal: Clone + FromStr<Err = LiteralError> {}

impl<T: Literal> From<T> for Input<T> {
    fn from(value: T) -> Self {
        Self::Valid(value)
    }
}

impl<T: Literal> From<&T> for Input<T> {
    fn from(value: &T) -> Self {
        Self::Valid(value.clone())
    }
}

impl<T: Literal> From<&str> for Input<T> {
    fn from(text: &str) -> Self {
        Self::parse(text)
    }
}

impl<T: Literal> From<String> for Input<T> {
    fn from(text: String) -> Self {
        Self::parse(&text)
    }
}

impl<T: Literal> From<&String> for Input<T> {
    fn from(text: &String) -> Self {
        Self::parse(text)
    }
}

/// Declares a newtype for a text that is created only by parsing.
///
/// The function checks a text: `fn(&str) -> Result<(), LiteralError>`. The newtype gets `FromStr`, `TryFrom<&str>`,
/// `Display`, `AsRef<str>`, `as_str` and [`Literal`], and therefore every `From` of [`Input`]. With the feature `serde`
/// it also gets `Serialize`, which writes the canonical text. A second function, `fn(&str) -> String`, may rewrite the
/// text before it is checked.
///
/// ```
/// use lurus_literal::LiteralError;
///
/// lurus_literal::literal! {
///     /// A colour of a dashboard.
///     pub struct Colour(check_colour);
/// }
///
/// fn check_colour(text: &str) -> Result<(), LiteralError> {
///     match text {
///         "red" | "green" => Ok(()),
///         other => Err(LiteralError::not_a("a colour", other, "write `red` or `green`")),
///     }
/// }
///
/// assert_eq!("red".parse::<Colour>()?.as_str(), "red");
/// assert!("mauve".parse::<Colour>().is_err());
/// # Ok::<(), LiteralError>(())
/// ```
#[macro_export]
macro_rules! literal {
    ($(#[$meta:meta])* $visibility:vis struct $newtype:ident($check:path $(, $canonical:path)?);) => {
        $(#[$meta])*
        #[derive(
            ::core::clone::Clone,
            ::core::fmt::Debug,
            ::core::cmp::PartialEq,
            ::core::cmp::Eq,
            ::core::cmp::PartialOrd,
            ::core::cmp::Ord,
            ::core::hash::Hash,
        )]
        $visibility struct $newtype($crate::__private::String);

        impl $newtype {
            /// The canonical text.
            #[must_use]
            $visibility fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl ::core::str::FromStr for $newtype {
            type Err = $crate::LiteralError;

            fn from_str(text: &str) -> ::core::result::Result<Self, Self::Err> {
                $(let text = &*$canonical(text);)?
                $check(text)?;
                ::core::result::Result::Ok(Self(<$crate::__private::String as ::core::convert::From<&str>>::from(text)))
            }
        }

        impl ::core::convert::TryFrom<&str> for $newtype {
            type Error = $crate::LiteralError;

            fn try_from(text: &str) -> ::core::result::Result<Self, Self::Error> {
                text.parse()
            }
        }

        impl ::core::convert::AsRef<str> for $newtype {
            fn as_ref(&self) -> &str {
                &self.0
            }
        }

        impl ::core::fmt::Display for $newtype {
            fn fmt(&self, f: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
                f.pad(&self.0)
            }
        }

        impl $crate::Literal for $newtype {}

        $crate::__serialize_as_text!($newtype);
    };
}
