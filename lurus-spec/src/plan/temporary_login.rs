//! How clients stay connected while a store that knows one password for each user gets a new one.

/// A second user with the same privileges, which clients use while the password of the first one changes. The members of the store
/// keep a password that they were told, so they need no restart.
#[derive(Clone, Debug)]
pub struct TemporaryLogin {
    /// The user whose password changes.
    pub user: String,
    /// The second one.
    pub temporary: String,
    /// Creates it with the new password. These commands run like that of a [`Tell`](super::RotationStep::Tell).
    pub create: Vec<String>,
    /// Waits until a member has it.
    pub check: Vec<String>,
    /// Removes it.
    pub remove: Vec<String>,
}
