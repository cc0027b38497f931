//! etcd's own list of its members.

use super::commands::{self, etcdctl};
use super::{CLIENT, Etcd, tls};
use crate::component::Lowering;
use crate::plan::member_list::{Entry, ListedMember, MemberList};
use crate::plan::{MemberCommand, Symbol};

pub(super) fn build_member_list(etcd: &Etcd, lowering: &Lowering<'_>) -> MemberList {
    let name = &etcd.meta.name.value;
    let state = lowering.site.encryption(name);
    let endpoint = commands::with_own_port(&Symbol::OwnAddress, CLIENT);
    let member = |args: &[&str]| etcdctl(state, &endpoint, &[&["member"], args].concat());
    let entries = lowering
        .peers(name, tls::peer_port(state))
        .into_iter()
        .map(|peer| {
            let url = format!("{}://{peer}", tls::scheme(state));
            let urls = format!("--peer-urls={url}");
            let entry = Entry {
                admit: member(&["add", peer.name.as_str(), "--learner", &urls]),
                update_address: member(&["update", MemberCommand::LOOKUP_PLACEHOLDER, &urls]),
                line: format!("([0-9a-f]+), [a-z]+, [^,]*, [a-z]+:..{peer}, [^ ]*, true(, .*)?"),
                peer: format!("{}={url}", peer.name),
            };
            (peer.name, entry)
        });
    let peers = "--initial-cluster=";
    let first_start = commands::command(etcd, lowering, commands::STATE_EXISTING, 0);
    let first_start = first_start.iter().map(|word| {
        word.tokens()
            .replace(peers, &format!("{peers}{}", MemberList::PEERS))
    });
    MemberList {
        list: member(&["list"]),
        parse: parse_member_list,
        remove: member(&["remove", MemberCommand::LOOKUP_PLACEHOLDER]),
        promote: member(&["promote", MemberCommand::LOOKUP_PLACEHOLDER]),
        first_start: first_start.collect(),
        joined_marker: "ready to serve client requests",
        entries: entries.collect(),
    }
}

fn parse_member_list(text: &str) -> Vec<ListedMember> {
    let members = text.lines().filter_map(|line| {
        let columns: Vec<&str> = line.trim().split(", ").collect();
        let [id, "started" | "unstarted", name, urls, _, is_learner, ..] = columns[..] else {
            return None;
        };
        let addresses = urls
            .split(',')
            .filter_map(|url| url.split(['/', ':']).nth(3));
        Some(ListedMember {
            id: id.to_owned(),
            name: name.to_owned(),
            addresses: addresses.map(str::to_owned).collect(),
            is_voter: is_learner == "false",
        })
    });
    members.collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_member_may_have_two_addresses_or_no_name() {
        let list = super::parse_member_list(
            "a1, started, etcd-1, http://10.0.0.1:2380,https://10.0.0.9:2382, https://10.0.0.1:2379, false\nb2, unstarted, , https://10.0.0.4:2382, , true, a later column\n",
        );
        let display = list.iter().map(|one| {
            format!(
                "{} {} {} {}",
                one.id,
                one.name,
                one.addresses.join("+"),
                one.is_voter
            )
        });
        assert_eq!(
            Vec::from_iter(display),
            ["a1 etcd-1 10.0.0.1+10.0.0.9 true", "b2  10.0.0.4 false"]
        );
    }
}
