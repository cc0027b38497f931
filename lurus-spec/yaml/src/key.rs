//! The key of a map, with the comment that YAML shows above it.

use std::borrow::Cow;
use std::fmt;
use std::ops::Deref;

/// A key of a [`Node::Map`](crate::Node::Map). Keys with the same name are equal, whatever their comments.
#[derive(Clone, Debug)]
pub struct Key {
    /// Most are words of a format, which are compiled in.
    name: Cow<'static, str>,
    pub(crate) comment: Option<Box<str>>,
}

/// A key that has a comment above it in YAML. JSON has no comments.
///
/// ```
/// use lurus_yaml::{commented, map};
/// let node = map([("scope", "pg")]).with(commented("ttl", "Half of the failover time."), 20);
/// assert_eq!(node.to_yaml(), "scope: pg\n# Half of the failover time.\nttl: 20\n");
/// ```
pub fn commented(key: impl Into<Key>, comment: impl Into<Box<str>>) -> Key {
    Key {
        comment: Some(comment.into()),
        ..key.into()
    }
}

impl From<Cow<'static, str>> for Key {
    fn from(name: Cow<'static, str>) -> Self {
        Self {
            name,
            comment: None,
        }
    }
}

impl From<&'static str> for Key {
    fn from(name: &'static str) -> Self {
        Cow::Borrowed(name).into()
    }
}

impl From<String> for Key {
    fn from(name: String) -> Self {
        Cow::<str>::Owned(name).into()
    }
}

impl Deref for Key {
    type Target = str;

    fn deref(&self) -> &str {
        &self.name
    }
}

impl AsRef<str> for Key {
    fn as_ref(&self) -> &str {
        self
    }
}

impl<T: AsRef<str> + ?Sized> PartialEq<T> for Key {
    fn eq(&self, other: &T) -> bool {
        self.name == other.as_ref()
    }
}

impl Eq for Key {}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self)
    }
}
