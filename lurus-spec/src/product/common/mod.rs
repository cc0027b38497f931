//! What several products share, by subject. It knows none of them.

pub(super) mod address;
pub(super) mod http;
pub(super) mod probes;
pub mod secrets;
pub(super) mod sizing;

use crate::literal::Port;
use crate::model::{Upgrade, VersionStep};
use crate::plan::{Ask, Member, MemberCommand, Probe, Text};

/// Of one option of a component, and of one list of a cluster.
pub(super) const MAX_ENTRIES: usize = 2_000;

/// A network check: `GET` of this path at this port.
pub(super) fn probe(port: &'static str, path: &str) -> Probe {
    Probe {
        port: port.into(),
        check: Ask::Http(path.to_owned()),
    }
}

/// The command that runs a shell script, without its comments. The script is no file of the member, so it also works in members of
/// an earlier release, and changing it restarts nothing.
pub(super) fn inline_script<T: Into<Text>>(
    script: &str,
    arguments: impl IntoIterator<Item = T>,
) -> Vec<Text> {
    let script = without_comments(script);
    let shell = ["sh", "-c", script.as_str(), "sh"].map(Text::literal);
    let arguments = arguments.into_iter().map(Into::into);
    shell.into_iter().chain(arguments).collect()
}

/// The same for a block of a runbook, where the arguments follow it.
pub(super) fn runbook_script(script: &str) -> String {
    crate::plan::quote_for_runbook(["sh", "-c", &without_comments(script), "sh"])
}

fn without_comments(script: &str) -> String {
    let lines = script.lines().map(str::trim_start);
    let lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.collect::<Vec<_>>().join("\n")
}

/// The procedure with which a survivor goes on after a lost majority, as a membership contract names it.
pub(super) fn quorum_recovery() -> String {
    format!("quorum-recovery {}", crate::plan::Membership::NAME)
}

/// For the template of that procedure: the `name` of each member, and those of the `others`.
pub(super) fn members_with_peers(members: &[Member]) -> Vec<serde_json::Value> {
    let names = || members.iter().map(|member| &member.name);
    let each = names().map(|name| {
        let others = Vec::from_iter(names().filter(|other| *other != name));
        serde_json::json!({"name": name, "others": others})
    });
    each.collect()
}

/// Asks each member who is connected to these of its ports, for programs that serve TLS at others.
pub(super) fn client_listing_commands(members: &[Member], ports: &[Port]) -> Vec<MemberCommand> {
    let ask = |member: &Member| {
        let script = ["sh", "-c", include_str!("connected.sh"), "connected.sh"].map(str::to_owned);
        MemberCommand::new(
            &member.name,
            script.into_iter().chain(ports.iter().map(Port::to_string)),
        )
    };
    members.iter().map(ask).collect()
}

/// Servers whose earlier releases do not read the data of later ones.
pub(super) const fn no_downgrade(image: &'static str) -> Upgrade {
    Upgrade {
        image,
        version_prefix: "",
        max_step: VersionStep::NoDowngrade,
        instead: "an earlier release does not read the data of a later one: keep the newer image, or restore a backup into empty volumes",
    }
}
