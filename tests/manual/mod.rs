//! What people read: the README, the reference, the runbooks and their wording.

mod book;
mod readme;
mod reference;
mod repository;
mod template;
mod wording;
