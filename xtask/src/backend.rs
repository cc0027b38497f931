//! The shell commands that carry out an action on each target.

pub(crate) mod advice;
pub(crate) mod answer;
pub(crate) mod checks;
pub(crate) mod crashes;
pub(crate) mod docker;
pub(crate) mod drain;
pub(crate) mod host;
pub(crate) mod image_check;
pub(crate) mod members;
pub(crate) mod procedure;
pub(crate) mod registry;
pub(crate) mod runtime;
pub(crate) mod served_certificates;
pub(crate) mod shell;
