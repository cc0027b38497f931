//! What people read: the README, the reference, the runbooks and their wording.

mod readme;
mod reference;
mod repository;
mod runbook;
mod template;
mod wording;
