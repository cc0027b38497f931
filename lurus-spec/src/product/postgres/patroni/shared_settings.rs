//! Members that apply their shared settings themselves, because a platform replaces them without running any command.

use crate::component::Lowering;
use crate::file_tree::digest;
use crate::plan::{Body, ConfigFile, Cost, Text, Workload};
use crate::yaml::Node;

/// Where the configuration is mounted.
pub(super) const MOUNT: &str = "/etc/patroni";

/// Adds the tag by which members see that all of them describe the same settings.
pub(super) fn tags(
    others: Option<Node>,
    bootstrap: &Node,
    lowering: &Lowering<'_>,
) -> Option<Node> {
    let (Some(_), Some(settings)) = (lowering.elections(), bootstrap.get("dcs")) else {
        return others;
    };
    let digest = digest(settings.without_comments().to_yaml().as_bytes());
    Some(
        others
            .unwrap_or_else(Node::empty_map)
            .with("settings", &digest[..8]),
    )
}

pub(super) fn with_scripts(mut members: Workload, lowering: &Lowering<'_>) -> Workload {
    if lowering.elections().is_none() {
        return members;
    }
    let files = [
        ("shared-settings.sh", include_str!("shared-settings.sh")),
        ("shared_settings.py", include_str!("shared_settings.py")),
    ];
    let files =
        files.map(|(name, text)| ConfigFile::new(name, Body::Lines(text.into()), Cost::Restart));
    members.config[0].files.extend(files);
    let (script, count) = (
        format!("{MOUNT}/shared-settings.sh"),
        members.members.len().to_string(),
    );
    members
        .command
        .splice(..0, ["sh", &script, &count].map(Text::literal));
    members
}
