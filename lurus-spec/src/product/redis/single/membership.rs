//! How servers with Sentinel are replaced, moved and removed. Their start script lets them join, and any of them may be the master.

use serde_json::json;

use crate::component::Lowering;
use crate::literal::Name;
use crate::plan::{Details, MembershipContract, Symbol, Transfer};
use crate::product::common::{inline_script, quorum_recovery, runbook_script};
use crate::product::redis::common::tls;
use crate::product::redis::single::{SENTINEL, replicas};

pub(super) fn membership_contract(name: &Name, lowering: &Lowering<'_>) -> MembershipContract {
    let state = lowering.site.encryption(name);
    let client = |port: &'static str| {
        let address = Symbol::OwnAddress.token();
        let port = Symbol::OwnPort(port.into()).token();
        let args = [&tls::cli_command(state)[..], &["-h", &address, "-p", &port]].concat();
        Vec::from_iter(args.into_iter().map(str::to_owned))
    };
    let forget = [name.to_string(), replicas::addresses(name, lowering)];
    let forget = forget.into_iter().chain(client(SENTINEL));
    let caught_up = inline_script(include_str!("caught-up.sh"), client(tls::port(state)));
    MembershipContract {
        transfer: Some(Transfer::Rebuilt),
        // Empty servers need only a master, and bring their own Sentinels.
        quorum_check: Some(caught_up.clone()),
        caught_up: Some(caught_up),
        forget: Some(inline_script(include_str!("forget.sh"), forget)),
        recover: Some(quorum_recovery()),
        ..MembershipContract::default()
    }
}

pub(super) fn automate(name: &Name, lowering: &Lowering<'_>, details: &mut Details) {
    if lowering.is_on_hosts() {
        let state = lowering.site.encryption(name);
        let servers = lowering.peers(name, tls::port(state));
        let data = json!({
            "cli": tls::cli_command(state).join(" "),
            "servers": servers,
            "losses": runbook_script(include_str!("losses.sh")),
            "promote": runbook_script(include_str!("promote.sh")),
        });
        details.automate(name, include_str!("commands.md.hbs"), &data);
    }
}
