//! Services that are not members, and only help Compose to start a cluster. The readers of files and containers skip them.

use std::fmt::Display;

use super::DeployedMember;
use crate::plan::Text;
use crate::yaml::Node;

#[derive(Clone, Copy, Debug)]
pub(in crate::targets) enum Helper {
    /// Has no container, and only builds an image.
    Image,
    /// Runs the migration of a workload.
    Migration,
    /// Exits once a workload serves its clients.
    Ready,
    /// Runs the setup of a member.
    Setup,
    /// Has no container. `up --wait` fails when a container exits, even with 0, unless some service depends on its completion.
    Wait,
}

impl Helper {
    /// The name of its service. No name of a member has an underscore.
    pub(in crate::targets) fn of(self, owner: impl Display) -> String {
        format!("{owner}{}", self.suffix())
    }

    pub(super) fn is_one(service: &str) -> bool {
        let all = [
            Self::Image,
            Self::Migration,
            Self::Ready,
            Self::Setup,
            Self::Wait,
        ];
        all.iter().any(|helper| service.ends_with(helper.suffix()))
    }

    fn suffix(self) -> &'static str {
        match self {
            Self::Image => "_image",
            Self::Migration => "_migration",
            Self::Ready => "_ready",
            Self::Setup => "_setup",
            Self::Wait => "_wait",
        }
    }
}

impl DeployedMember<'_> {
    /// A service with the member's image, variables and files that runs once. It has no command yet, and none of the keys `without`.
    pub(in crate::targets) fn one_off(&self, network: Node, without: &[&str]) -> Node {
        const OF_MEMBERS: [&str; 7] = [
            "build",
            "command",
            "healthcheck",
            "depends_on",
            "restart",
            "scale",
            "labels",
        ];
        let mut service = self.definition(network);
        if let Node::Map(entries) = &mut service {
            entries.retain(|(key, _)| !OF_MEMBERS.iter().chain(without).any(|own| **own == **key));
        }
        service.map_strings(&|text| {
            Text::open(text).map_or_else(|| text.to_owned(), |open| self.filled(&open))
        })
    }
}
