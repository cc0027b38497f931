//! The value at the end of a fact, and its order.

use super::AddressRange;
use super::access::{Admission, Site};
use crate::literal::{Duration, Size};

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Bound<'t> {
    AtLeast(u64),
    AtMost(u64),
    Clients(&'t str),
    From(AddressRange),
    Under(&'t str),
    /// A value without an order; empty if the fact has none.
    Exactly(&'t str),
}

impl<'t> Bound<'t> {
    /// The topic of a text, and its value.
    pub(super) fn split(text: &'t str) -> (&'t str, Self) {
        if Admission::is_topic_of(text) {
            return ("clients", Self::Clients(text));
        }
        match text.split_once(" = ") {
            Some((topic, value)) => (topic, Self::Exactly(value)),
            None => Self::ordered(text).unwrap_or((text, Self::Exactly(""))),
        }
    }

    fn ordered(text: &'t str) -> Option<(&'t str, Self)> {
        let (rest, value) = text.rsplit_once(' ')?;
        let (topic, relation) = rest.rsplit_once(' ')?;
        let bound = match relation {
            ">=" => Self::AtLeast(quantity(value)?),
            "<=" => Self::AtMost(quantity(value)?),
            "from" => Self::From(AddressRange::parse(value)?),
            "under" if value.starts_with('/') => Self::Under(value),
            _ => return None,
        };
        Some((topic, bound))
    }

    pub(super) fn implies(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::AtLeast(own), Self::AtLeast(other)) => own >= other,
            (Self::AtMost(own), Self::AtMost(other)) => own <= other,
            (Self::From(own), Self::From(other)) => own.contains(*other),
            (Self::Clients(own), Self::Clients(other)) if own != other => {
                let earlier = Site {
                    admissions: Vec::from_iter(Admission::parse(own)),
                    denied_prefixes: Vec::new(),
                };
                Admission::parse(other)
                    .is_some_and(|other| !Site::default().widens(&other, "", &earlier))
            }
            (Self::Under(own), Self::Under(other)) => other.starts_with(own),
            _ => self == other,
        }
    }
}

fn quantity(text: &str) -> Option<u64> {
    if text == "unlimited" {
        return Some(u64::MAX);
    }
    let duration = || text.parse::<Duration>().ok().map(Duration::as_millis);
    let size = || text.parse::<Size>().ok().map(Size::bytes);
    // A date such as 2027-12-31 has the order of its digits.
    let number = text.replace('-', "").parse().ok();
    number.or_else(duration).or_else(size)
}
