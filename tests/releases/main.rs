//! What any release has stored opens today, whole. `README.md` lists the fixtures.

mod acme;
mod backups;
mod command_lines;
mod consent;
mod descriptions;
mod generated;
mod hosts;
mod identities;
mod layout;
mod moves;
mod repository;
mod secrets;
mod timelines;
mod yaml;
