//! A login to a private image registry.

use std::fmt;

use crate::literal::{Image, LiteralError, Registry, SecretName, literal};
use crate::model::leaves::{Leaves, Nested};

literal! {
    /// The account with which hosts log in to a registry.
    ///
    /// Good: `deploy-bot`, `AWS`, `_json_key`, `robot$shop+pull`, `tenant/ci@example.com`. Bad: `-p`, `bot:token`, `two words`.
    ///
    /// Exists because it is passed to commands, and because HTTP authentication ends it at the first colon.
    pub struct RegistryUser(check_user);
}

fn check_user(text: &str) -> Result<(), LiteralError> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._@+$|/-".contains(c);
    if text.is_empty() || text.starts_with('-') || !text.chars().all(is_allowed) {
        let why = "write only the account's name, with letters, digits and . _ @ + $ | / - (not first); its password belongs in the secret";
        return Err(LiteralError::not_a("a registry user", text, why));
    }
    Ok(())
}

/// A login to a private registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryLogin {
    /// The registry.
    pub registry: Registry,
    /// The account.
    pub user: RegistryUser,
    /// The secret with its password or token.
    pub password: SecretName,
}

impl RegistryLogin {
    /// Whether an image comes from its registry.
    pub fn covers(&self, image: &Image) -> bool {
        image.location().0 == self.registry.as_str()
    }
}

impl fmt::Display for RegistryLogin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} as {}", self.registry, self.user)
    }
}

impl Nested for RegistryLogin {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            registry,
            user,
            password,
        } = self;
        leaves.key(registry);
        leaves.value("user", user);
        leaves.value("secret", password);
    }
}
