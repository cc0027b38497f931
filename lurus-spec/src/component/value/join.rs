//! Joins text and values with `+`.

use std::ops::Add;

use crate::component::{EndpointRef, Own, Part, Value};
use crate::literal::{AbsPath, Cidr, Domain, DomainName, Ip, Port, SecretName, Url};

/// What a variable, a file or an argument can be: text, a whole number, a `bool`, a secret, or a value of another component.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be the value of a variable, a file or an argument",
    label = "neither text, nor a secret, nor a value of a component",
    note = "write a fraction, a size or a duration as the text that the program expects: \"0.5\"",
    note = "after `cluster.secret(\"mail-token\")`, refer to the secret as `secret!(\"mail-token\")`",
    note = "of a component, take a value such as `.url()`, `.host()` or `.dsn(\"app\")`: `cargo xtask options KIND` lists them"
)]
pub trait IntoValue {
    /// The value.
    fn into_value(self) -> Value;
}

#[diagnostic::do_not_recommend]
impl<T: Into<Value>> IntoValue for T {
    fn into_value(self) -> Value {
        self.into()
    }
}

/// The result is [optional](Value::optional) if either side is.
impl<T: IntoValue> Add<T> for Value {
    type Output = Self;

    fn add(mut self, other: T) -> Self {
        let other = other.into_value();
        for part in other.parts {
            // The checks read one text at a time, so a password must not hide in two.
            if let (Some(Part::Text(text)), Part::Text(more)) = (self.parts.last_mut(), &part) {
                text.push_str(more);
            } else {
                self.parts.push(part);
            }
        }
        self.refused.extend(other.refused);
        self.optional |= other.optional;
        self.omits_ca_file |= other.omits_ca_file;
        self
    }
}

impl<T: IntoValue> Add<T> for &Value {
    type Output = Value;

    fn add(self, other: T) -> Value {
        self.clone() + other
    }
}

impl<T: IntoValue> Add<T> for Own {
    type Output = Value;

    fn add(self, other: T) -> Value {
        Value::from(self) + other
    }
}

// Not for `String`: a second `Add` of `String` breaks `string + &other_string` in every crate that links this one.
macro_rules! after_text {
    ($($right:ty),*) => {$(
        impl Add<$right> for &str {
            type Output = Value;

            fn add(self, right: $right) -> Value {
                Value::from(self) + right
            }
        }
    )*};
}
after_text!(Value, &Value, EndpointRef, &EndpointRef, Own, &Own);

macro_rules! as_text {
    ($($plain:ty),*) => {$(
        impl From<$plain> for Value {
            fn from(plain: $plain) -> Self {
                plain.to_string().into()
            }
        }
    )*};
}
as_text!(bool, i32, i64, u8, u16, u32, u64, usize, &String);
as_text!(AbsPath, Cidr, Domain, DomainName, Ip, Port, Url);

// `&key` can be used any number of times.
macro_rules! by_reference {
    ($($owned:ty),*) => {$(
        impl From<&$owned> for Value {
            fn from(owned: &$owned) -> Self {
                Self::from(Clone::clone(owned))
            }
        }
    )*};
}
by_reference!(Value, EndpointRef, Own, SecretName);
by_reference!(&str, AbsPath, Cidr, Domain, DomainName, Ip, Port, Url);

/// The arguments of a command that mixes text and values, which an array cannot.
///
/// ```
/// use lurus_spec::prelude::*;
///
/// Service::new("web", ImageRef::new("web")).command(args!["serve", "--listen", Own::Bind + ":" + Own::port("http")]);
/// ```
#[macro_export]
macro_rules! args {
    ($($word:expr),+ $(,)?) => {
        [$($crate::component::IntoValue::into_value($word)),+]
    };
}
