//! Turns a description and an observation into steps. Nothing here does I/O.

pub(crate) mod canary;
pub(crate) mod encryption;
pub(crate) mod fail_back;
pub(crate) mod in_place;
pub(crate) mod kubernetes;
pub(crate) mod local;
pub(crate) mod maintenance;
pub(crate) mod migration;
pub(crate) mod placement;
pub(crate) mod procedure;
pub(crate) mod restart;
pub(crate) mod rollout;
pub(crate) mod rotation;
