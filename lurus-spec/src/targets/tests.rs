//! What all targets write of one description.

mod concurrency;
mod isolation;
mod rented;
mod services;
