//! The domain of a site, as a description passes it around.

use alloc::string::String;
use core::fmt;
use core::ops::{Add, Deref};

use crate::{Input, Literal};

/// A domain that can be joined with text by `+`, which Rust does not allow for two `&str`.
///
/// It is plain text until an option takes it, and that option checks it.
///
/// ```
/// let domain = lurus_literal::Domain::new("shop.example.com");
/// assert_eq!("https://" + domain + "/login", "https://shop.example.com/login");
/// assert_eq!(domain + ":443", format!("{domain}:443"));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Domain(&'static str);

impl Domain {
    /// The domain with this name.
    #[must_use]
    pub const fn new(name: &'static str) -> Self {
        Self(name)
    }
}

impl Deref for Domain {
    type Target = str;

    fn deref(&self) -> &str {
        self.0
    }
}

impl fmt::Display for Domain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.0)
    }
}

// No `Add<Domain> for String`: a second `Add` of `String` breaks `string + &other_string` in every crate that links this one.
impl Add<Domain> for &str {
    type Output = String;

    fn add(self, domain: Domain) -> String {
        [self, domain.0].concat()
    }
}

impl Add<&str> for Domain {
    type Output = String;

    fn add(self, text: &str) -> String {
        [self.0, text].concat()
    }
}

impl From<Domain> for String {
    fn from(domain: Domain) -> Self {
        domain.0.into()
    }
}

impl<T: Literal> From<Domain> for Input<T> {
    fn from(domain: Domain) -> Self {
        Self::parse(domain.0)
    }
}
