//! Lets `#[description]` ask rustc whether a discarded value is a component or a cluster, which a macro cannot see.
//!
//! For these, `Discarded(value).check()` resolves to an inherent method whose bound is never met, and whose error has the fix.
//! For any other type, it resolves to [`Harmless::check`].

use super::Cluster;
use crate::model::Described;

/// A value that a description computes and never uses.
pub struct Discarded<T>(pub T);

impl<T: Described> Discarded<T> {
    /// Does not compile.
    pub fn check(self)
    where
        T: Added,
    {
    }
}

impl Discarded<Cluster> {
    /// Does not compile.
    pub fn check(self)
    where
        for<'a> Cluster: Assigned,
    {
    }
}

/// The fallback for values that may be discarded.
pub trait Harmless: Sized {
    /// Does nothing.
    fn check(self) {}
}

impl<T> Harmless for Discarded<T> {}

/// Nothing implements it.
#[diagnostic::on_unimplemented(
    message = "this component is never added to the cluster",
    label = "put it, with all its options, inside `cluster.add(…)`"
)]
pub trait Added {}

/// Nothing implements it.
#[diagnostic::on_unimplemented(
    message = "this call returns the changed cluster, which is never used",
    label = "begin the statement with `cluster = `"
)]
pub trait Assigned {}
