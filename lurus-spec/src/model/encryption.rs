//! The encryption state of traffic between members.

use std::fmt;

/// The encryption state of traffic to a store and between its members.
///
/// The states are steps: members and clients of two neighbouring states work together, so a running cluster takes one step at a time,
/// up or down. `cargo xtask rollout` takes all steps between what runs and what is described.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[lurus_macros::manual]
pub enum Encryption {
    /// All traffic is plaintext.
    Off,
    /// Servers have certificates and accept both TLS and plaintext, but no client uses TLS yet.
    /// Write it only if you deploy without `rollout`.
    Offered,
    /// Members and their clients use TLS and verify host names. Servers still accept plaintext
    /// clients.
    Accepted,
    /// Servers reject plaintext connections.
    #[default]
    Required,
}

impl Encryption {
    /// Every state, from the lowest.
    pub const ALL: [Self; 4] = [Self::Off, Self::Offered, Self::Accepted, Self::Required];

    /// As `settings.txt` and labels have it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Offered => "offered",
            Self::Accepted => "accepted",
            Self::Required => "required",
        }
    }

    /// The state that [`Encryption::as_str`] gives this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.as_str() == name)
    }

    /// Whether servers have a certificate and serve TLS.
    pub fn is_served(self) -> bool {
        self >= Self::Offered
    }

    /// Whether clients and peers use TLS.
    pub fn clients_use_tls(self) -> bool {
        self >= Self::Accepted
    }

    /// Whether servers accept plaintext connections.
    pub fn allows_plain(self) -> bool {
        self < Self::Required
    }

    /// The next state on the way to `goal`.
    #[must_use]
    pub fn step_towards(self, goal: Self) -> Self {
        let (at, goal) = (self as usize, goal as usize);
        Self::ALL[goal.clamp(at.saturating_sub(1), at + 1)]
    }
}

impl fmt::Display for Encryption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::Encryption::{Accepted, Off, Offered, Required};

    #[test]
    fn no_state_is_skipped() {
        assert_eq!(Off.step_towards(Required), Offered);
        assert_eq!(Accepted.step_towards(Required), Required);
        assert_eq!(Required.step_towards(Off), Accepted);
        assert_eq!(Offered.step_towards(Offered), Offered);
    }
}
