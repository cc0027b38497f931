//! The stages of a rollout on K3S: first those of [`nodes`], then those of [`pods`].

pub(crate) mod images;
pub(crate) mod nodes;
pub(crate) mod pods;
#[cfg(test)]
mod tests;
