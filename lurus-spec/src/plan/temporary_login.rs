//! How clients stay connected while a store that knows one password for each user gets a new one.

/// A second user with the same privileges, which clients use while the password of the first one changes. Members of the store
/// that are told a password keep it, and need no restart. The others keep this user over their restart.
#[derive(Clone, Debug)]
pub struct TemporaryLogin {
    /// The user whose password changes.
    pub user: String,
    /// The second one.
    pub temporary_user: String,
    /// Creates it with the new password. These commands run like that of a [`Exec`](super::RotationStep::Exec).
    pub create: Vec<String>,
    /// Waits until a member has it; empty if `create` does that.
    pub check: Vec<String>,
    /// Removes it.
    pub remove: Vec<String>,
}
