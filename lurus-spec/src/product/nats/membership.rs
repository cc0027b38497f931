//! How servers are replaced, moved and removed. An empty server joins by its name, and any server may lead.

use serde_json::json;

use crate::component::Lowering;
use crate::plan::{
    Body, ConfigFile, Cost, Details, MemberCommand, Membership, MembershipContract, Symbol,
    Transfer, quote_for_runbook,
};
use crate::product::common::{inline_script, members_with_peers, quorum_recovery, runbook_script};
use crate::product::nats::{
    CLIENT, MONITOR, Nats, ROUTE, SETTINGS_SCRIPT, SHELL_FUNCTIONS, STORE_DIR,
};
use crate::template;

pub(super) fn contract(nats: &Nats, lowering: &Lowering<'_>) -> MembershipContract {
    let remove = removal_command(nats, lowering);
    if !nats.is_clustered() {
        return MembershipContract {
            remove,
            ..MembershipContract::default()
        };
    }
    let name = &nats.meta.name.value;
    let monitor = format!("{}:{}", Symbol::OwnAddress, Symbol::OwnPort(MONITOR.into()));
    let own_name = Symbol::OwnName.token();
    let (monitor, own_name) = (monitor.as_str(), own_name.as_str());
    let names = lowering.members(name).iter().map(|one| one.name.as_str());
    let hand_over = [
        SHELL_FUNCTIONS,
        SETTINGS_SCRIPT,
        include_str!("hand-over.sh"),
    ]
    .concat();
    let forget = [SHELL_FUNCTIONS, include_str!("forget.sh")].concat();
    let caught_up = [SHELL_FUNCTIONS, include_str!("caught-up.sh")].concat();
    let has_quorum = [SHELL_FUNCTIONS, include_str!("has-quorum.sh")].concat();
    MembershipContract {
        transfer: Some(Transfer::Rebuilt),
        hand_over: Some(inline_script(&hand_over, [monitor, own_name])),
        caught_up: Some(inline_script(&caught_up, [monitor, own_name, STORE_DIR])),
        forget: Some(inline_script(
            &forget,
            [monitor, STORE_DIR].into_iter().chain(names),
        )),
        quorum_check: Some(inline_script(&has_quorum, [monitor, STORE_DIR])),
        remove,
        recover: Some(quorum_recovery()),
        ..MembershipContract::default()
    }
}

/// New servers join by themselves. The first one takes out those that leave: it never does so itself.
fn removal_command(nats: &Nats, lowering: &Lowering<'_>) -> Option<MemberCommand> {
    let peers = lowering.peers(&nats.meta.name.value, CLIENT);
    // One line, as a plan shows it. It is no file of the member, which may still have those of an older release.
    let script = include_str!("leave.sh").lines().map(str::trim);
    let script: Vec<&str> = script.filter(|line| !line.starts_with('#')).collect();
    let script = match nats.is_clustered() {
        true => script.join(" "),
        // The cluster ends, so replicas have nowhere to move.
        false => "true".to_owned(),
    };
    let command = ["sh", "-c", &script, Membership::NAME];
    Some(MemberCommand::new(&peers.first()?.name, command))
}

pub(super) fn automate(nats: &Nats, lowering: &Lowering<'_>, details: &mut Details) {
    if !nats.is_clustered() || !lowering.is_on_hosts() {
        return;
    }
    let name = &nats.meta.name.value;
    let mut servers = members_with_peers(lowering.members(name));
    for (server, monitor) in servers.iter_mut().zip(lowering.peers(name, MONITOR)) {
        server["monitor"] = monitor.to_string().into();
    }
    let data = json!({
        "count": servers.len(),
        "servers": servers,
        "store": STORE_DIR,
        "streams": quote_for_runbook(nats.stream_names()),
        "losses": runbook_script(&[SHELL_FUNCTIONS, include_str!("losses.sh")].concat()),
    });
    details.automate(name, include_str!("commands.md.hbs"), &data);
}

/// The script that begins a cluster with the streams of one server. A standalone server has none.
pub(super) fn reseed_script(nats: &Nats, lowering: &Lowering<'_>) -> Option<ConfigFile> {
    let servers @ [first, second, ..] = lowering.members(&nats.meta.name.value) else {
        return None;
    };
    let values = json!({
        "store": STORE_DIR,
        "server_name": Symbol::OwnName.token(),
        "first": first.name,
        "second": second.name,
        "servers": servers.len(),
        "client_port": Symbol::OwnPort(CLIENT.into()).token(),
        "route_port": Symbol::OwnPort(ROUTE.into()).token(),
    });
    let text = template::render("reseed.sh", include_str!("reseed.sh.hbs"), &values);
    Some(ConfigFile::new(
        "reseed.sh",
        Body::Lines(text.into()),
        Cost::Nothing,
    ))
}
