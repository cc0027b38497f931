//! One module for each command: it takes the arguments, prints the text and returns the result.

pub(crate) mod check;
pub(crate) mod diff;
pub(crate) mod e2e;
pub(crate) mod exec;
pub(crate) mod explain;
pub(crate) mod r#gen;
pub(crate) mod graph;
pub(crate) mod history;
pub(crate) mod images;
pub(crate) mod local;
pub(crate) mod logs;
pub(crate) mod options;
pub(crate) mod pins;
pub(crate) mod reboot;
pub(crate) mod restart;
pub(crate) mod rollout;
pub(crate) mod secrets;
pub(crate) mod set_image;
pub(crate) mod status;
pub(crate) mod verify;
