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
    pub(in crate::targets) fn service_name(self, owner: impl Display) -> String {
        format!("{owner}{}", self.name_suffix())
    }

    pub(super) fn is_helper_service(service: &str) -> bool {
        let all = [
            Self::Image,
            Self::Migration,
            Self::Ready,
            Self::Setup,
            Self::Wait,
        ];
        all.iter()
            .any(|helper| service.ends_with(helper.name_suffix()))
    }

    fn name_suffix(self) -> &'static str {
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
    pub(in crate::targets) fn one_off_service(&self, network: Node, without: &[&str]) -> Node {
        const MEMBER_KEYS: [&str; 7] = [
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
            entries.retain(|(key, _)| !MEMBER_KEYS.iter().chain(without).any(|own| **own == **key));
        }
        service.map_strings(&|text| {
            Text::decode_if_templated(text)
                .map_or_else(|| text.to_owned(), |open| self.fill_open_symbols(&open))
        })
    }
}
