//! Gives rustc's error for `.memory(512)` its fix.
//!
//! Setters take `impl Into<Input<T>>`, and only a trait of our own can carry a message. So these conversions exist, but require
//! a trait that nothing implements. As they never apply, `Input::from(80)` is still inferred to be a port.

use crate::{Duration, Input, Size};

/// Nothing implements it.
#[diagnostic::on_unimplemented(
    message = "a size needs a unit",
    label = "write a whole number and its unit in quotes, such as \"512MiB\" or \"2GiB\"",
    note = "for a computed size, write `Size::mib(n)` or `Size::gib(n)`"
)]
pub trait SizeWithoutUnit {}

/// Nothing implements it.
#[diagnostic::on_unimplemented(
    message = "a duration needs a unit",
    label = "write a whole number and its unit in quotes, such as \"30s\", \"5m\" or \"14d\""
)]
pub trait DurationWithoutUnit {}

macro_rules! refuse {
    ($number:ty, $quantity:ty, $never:path) => {
        #[doc(hidden)]
        impl From<$number> for Input<$quantity>
        where
            // Without `for`, rustc would report the unmet bound here.
            for<'a> $quantity: $never,
        {
            fn from(number: $number) -> Self {
                Self::parse(&alloc::format!("{number}"))
            }
        }
    };
}

refuse!(i32, Size, SizeWithoutUnit);
refuse!(f64, Size, SizeWithoutUnit);
refuse!(i32, Duration, DurationWithoutUnit);
refuse!(f64, Duration, DurationWithoutUnit);
