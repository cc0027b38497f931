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
