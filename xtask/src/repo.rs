//! The user's repository: its description, its generated files and its commits.

pub(crate) mod alias;
pub(crate) mod cargo;
pub mod change;
pub(crate) mod commit;
pub(crate) mod description;
pub mod description_tests;
mod edits;
pub mod manifest;
pub(crate) mod pin_file;
pub mod sync;
mod variable_names;
pub(crate) mod workspace;
