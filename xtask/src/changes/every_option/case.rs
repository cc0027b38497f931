//! A case is one argument of one setter, in a small cluster.

use std::fmt::Debug;
use std::rc::Rc;
use std::str::FromStr;

use lurus_spec::component::Cluster;

pub(super) type Text = &'static str;

/// Describes the cluster after one call of the setter for each value.
type Describe = Box<dyn Fn(&[Text]) -> Cluster>;

pub(super) struct Case {
    /// `Stream::subject`
    pub(super) name: String,
    /// For a setter without an argument, the value that it is shown with.
    pub(super) values: Vec<Text>,
    pub(super) describe: Describe,
}

/// Adds the cases of one type.
pub(super) struct Cases<'c, T> {
    all: &'c mut Vec<Case>,
    ty: Text,
    new: fn() -> T,
    in_cluster: Rc<dyn Fn(T) -> Cluster>,
}

impl<'c, T: 'static> Cases<'c, T> {
    pub(super) fn new(
        all: &'c mut Vec<Case>,
        ty: Text,
        new: fn() -> T,
        in_cluster: impl Fn(T) -> Cluster + 'static,
    ) -> Self {
        Self {
            all,
            ty,
            new,
            in_cluster: Rc::new(in_cluster),
        }
    }

    /// `values` are separated by `|`.
    pub(super) fn add(&mut self, setter: &str, values: Text, set: fn(T, Text) -> T) {
        let (new, in_cluster) = (self.new, Rc::clone(&self.in_cluster));
        self.all.push(Case {
            name: format!("{}::{setter}", self.ty),
            values: values.split('|').collect(),
            describe: Box::new(move |values: &[Text]| {
                in_cluster(values.iter().copied().fold(new(), set))
            }),
        });
    }
}

/// Adds a case for each `VALUES => setter(ARGUMENTS)`, in which the given variable is one of the values. `&mut` is for setters that
/// change their value in place, and a type is for its constructors.
macro_rules! calls {
    ($cases:ident, $v:ident; $($values:expr => $setter:ident($($argument:expr),*),)*) => {
        $($cases.add(stringify!($setter), $values, |it, $v| {
            let _ = $v;
            it.$setter($($argument),*)
        });)*
    };
    ($cases:ident, $v:ident, &mut; $($values:expr => $setter:ident($($argument:expr),*),)*) => {
        $($cases.add(stringify!($setter), $values, |mut it, $v| {
            let _ = ($v, it.$setter($($argument),*));
            it
        });)*
    };
    ($cases:ident, $v:ident, $ty:ident; $($values:expr => $new:ident($($argument:expr),*),)*) => {
        $($cases.add(stringify!($new), $values, |_, $v| {
            let _ = $v;
            $ty::$new($($argument),*)
        });)*
    };
}

/// Adds a case for each setter that takes a number or a boolean.
macro_rules! plain {
    ($cases:ident, $values:expr; $($setter:ident)*) => {
        $($cases.add(stringify!($setter), $values, |it, value| it.$setter(parsed(value)));)*
    };
}

/// Adds a case for each setter without an argument.
macro_rules! flags {
    ($cases:ident; $($setter:ident)*) => {
        $($cases.add(stringify!($setter), "true", |it, _| it.$setter());)*
    };
}

pub(super) use {calls, flags, plain};

pub(super) fn parsed<T: FromStr<Err: Debug>>(text: &str) -> T {
    text.parse().unwrap()
}

pub(super) const NAMES: Text = "alpha|beta|gamma";
pub(super) const VARIABLES: Text = "ALPHA|BETA|GAMMA";
pub(super) const NUMBERS: Text = "2|4|5";
pub(super) const BOOLEANS: Text = "true|false";
pub(super) const PORTS: Text = "7101|7202|7303";
pub(super) const SIZES: Text = "300MiB|700MiB|3GiB";
pub(super) const TIMES: Text = "7s|40s|20d";
pub(super) const PATHS: Text = "/srv/alpha|/srv/beta|/srv/gamma";
pub(super) const HOSTS: Text = "node-2|node-3";
pub(super) const RANGES: Text = "10.8.0.0/24|10.9.0.0/24";
pub(super) const DOMAINS: Text = "alpha.example.com|beta.example.com";
pub(super) const URLS: Text = "https://alpha.example.com|https://beta.example.com";
pub(super) const DIRECTIVES: Text = "limit_rate 1m;|etag off;";
pub(super) const PEMS: Text = "-----BEGIN CERTIFICATE-----\nAA|-----BEGIN CERTIFICATE-----\nBB";
