//! With `--cfg later`, this has one break of each kind, which `sample.txt` lists, and additions that break nothing.

#[cfg(not(later))]
pub fn removed() {}

pub fn retyped(#[cfg(not(later))] _a: Vec<u8>, #[cfg(later)] _a: Vec<u16>) {}

pub fn renamed_parameter(#[cfg(not(later))] _a: u8, #[cfg(later)] _b: u8) {}

pub struct Literal {
    #[cfg(later)]
    pub added: u8,
}

pub struct GetsPrivateField {
    #[cfg(later)]
    added: u8,
}

#[non_exhaustive]
#[cfg_attr(not(later), derive(Clone))]
pub struct Open {
    #[cfg(later)]
    pub added: u8,
}

pub enum Exhaustive {
    #[cfg(later)]
    Added,
}

pub trait Requires {
    #[cfg(later)]
    fn added(&self);
}

pub trait Provides {
    #[cfg(later)]
    fn added(&self) {}
}

/// Hidden, and called unstable: its types may grow, but nothing else may change.
#[doc(hidden)]
pub mod unstable {
    pub enum Grows {
        Variant {
            #[cfg(later)]
            added: u8,
        },
        #[cfg(later)]
        Added,
        #[cfg(not(later))]
        Removed,
    }

    pub struct GetsField {
        #[cfg(later)]
        pub added: u8,
    }

    pub trait Requires {
        #[cfg(later)]
        fn added(&self);
    }

    pub fn retyped(#[cfg(not(later))] _a: u8, #[cfg(later)] _a: u16) {}

    #[cfg(later)]
    pub enum New {}
}

#[doc(hidden)]
pub enum OnlyHidden {
    #[cfg(later)]
    Added,
}

#[doc(hidden)]
pub mod __private {
    #[cfg(not(later))]
    pub fn removed() {}

    #[cfg(later)]
    pub enum New {}
}

pub struct Unchanged;

#[cfg(later)]
pub mod new {
    pub use crate::Unchanged as SecondName;

    pub enum Exhaustive {}

    pub struct Literal(pub u8);

    pub struct WithPrivateField(u8);

    #[non_exhaustive]
    pub enum Open {
        Variant(u8),
    }

    pub trait Trait {}

    #[doc(hidden)]
    pub fn internal() {}

    #[doc(hidden)]
    #[deprecated]
    pub fn former_name() {}
}
