//! The program behind `cargo xtask`: its help and completion, how it rebuilds itself, and what it passes to the end-to-end test.

pub(crate) mod completions;
pub(crate) mod guesses;
pub(crate) mod help;
pub(crate) mod reexec;
pub mod tool;
