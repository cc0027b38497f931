//! What has to run for a component to serve.

use crate::literal::Name;

/// What a component has declared for `survives(…)`: it serves while so many of these members run.
#[derive(Clone, Debug)]
pub struct Condition {
    /// The component.
    pub component: Name,
    /// What is counted: `a majority of etcd members`.
    pub what: String,
    /// The members that are counted.
    pub of: Vec<Name>,
    /// How many of them have to run.
    pub minimum: usize,
}
