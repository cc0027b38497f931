//! Secrets that an author has typed as plain text.

pub(in crate::product) mod detection;
pub(in crate::product) mod digest;
pub mod redaction;
