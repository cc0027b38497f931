//! Reads the state of the cluster from the answers of one node. In: its answers. Out: whether the cluster is complete. This
//! module does not connect to anything.

use std::net::SocketAddr;

use anyhow::{Context, Result, bail, ensure};

/// One line of `CLUSTER NODES`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Node {
    pub(super) id: String,
    /// The ID of its master, if it is a replica.
    pub(super) master_id: Option<String>,
    pub(super) address: SocketAddr,
    pub(super) is_master: bool,
    /// Flags that mean trouble, such as `fail?` or `handshake`.
    pub(super) failure_flags: Vec<String>,
    pub(super) is_connected: bool,
    /// First and last slot of each range.
    pub(super) slots: Vec<(u16, u16)>,
}

/// The number of slots in a cluster.
pub(super) const SLOTS: u16 = 16384;

/// Checks that a node reports a complete cluster of `members` nodes and has joined it, by its answers to `CLUSTER INFO`,
/// `CLUSTER NODES` and `INFO replication`.
pub(super) fn check_healthy(
    [info, nodes, replication]: [&str; 3],
    members: usize,
    replicas: u32,
) -> Result<()> {
    let state = field(info, "cluster_state");
    ensure!(state == Some("ok"), "cluster_state is not ok");
    let covered = field(info, "cluster_slots_ok").unwrap_or("0");
    ensure!(
        covered == SLOTS.to_string(),
        "{covered} of {SLOTS} slots are served"
    );
    let nodes = parse_nodes(nodes)?;
    let known = nodes.len();
    ensure!(known == members, "{known} of {members} nodes are known");
    for node in &nodes {
        let (address, failure_flags) = (node.address, node.failure_flags.join(", "));
        ensure!(failure_flags.is_empty(), "{address} is {failure_flags}");
        ensure!(node.is_connected, "no link to {address}");
        let is_idle = node.is_master && node.slots.is_empty();
        ensure!(!is_idle, "{address} is a master without slots");
    }
    match field(replication, "role") {
        Some("master") => {
            let connected = field(replication, "connected_slaves").unwrap_or("0");
            ensure!(
                connected == replicas.to_string(),
                "{connected} of {replicas} replicas are connected"
            );
            let online = replication.matches("state=online").count();
            ensure!(
                online.to_string() == connected,
                "{online} of {connected} connected replicas are online"
            );
        }
        Some("slave") => {
            let link = field(replication, "master_link_status").unwrap_or("unknown");
            ensure!(link == "up", "the link to its master is {link}");
        }
        role => bail!("its role is {}", role.unwrap_or("unknown")),
    }
    Ok(())
}

/// The value of a line `name:value`.
fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
        .map(str::trim)
}

/// Reads `CLUSTER NODES`.
pub(super) fn parse_nodes(text: &str) -> Result<Vec<Node>> {
    text.lines()
        .filter(|line| !line.is_empty())
        .map(parse_node)
        .collect()
}

/// Reads `<id> <ip:port@bus[,hostname]> <flags> <master> <ping> <pong> <epoch> <link> <slot>…`.
fn parse_node(line: &str) -> Result<Node> {
    let fields: Vec<&str> = line.split(' ').collect();
    let [id, address, flags, master_id, _, _, _, link, slots @ ..] = fields.as_slice() else {
        bail!("CLUSTER NODES has an unknown line: {line}");
    };
    let (address, _) = address.split_once('@').unwrap_or((address, ""));
    let flags: Vec<&str> = flags.split(',').collect();
    let failure_flags = ["fail", "fail?", "handshake", "noaddr"];
    let failure_flags = flags.iter().filter(|flag| failure_flags.contains(flag));
    let range = |word: &&str| -> Result<(u16, u16)> {
        let (first, last) = word.split_once('-').unwrap_or((word, word));
        Ok((first.parse()?, last.parse()?))
    };
    Ok(Node {
        id: (*id).to_owned(),
        master_id: (*master_id != "-").then(|| (*master_id).to_owned()),
        address: address
            .parse()
            .with_context(|| format!("`{address}` is not a valid address"))?,
        is_master: flags.contains(&"master"),
        failure_flags: failure_flags.map(|&flag| flag.to_owned()).collect(),
        is_connected: *link == "connected",
        // A slot that is moving to another node is in brackets.
        slots: slots
            .iter()
            .filter(|word| !word.starts_with('['))
            .map(range)
            .collect::<Result<_>>()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODES: &str = "\
07c3 10.0.1.31:7001@17001 myself,master - 0 1700000000000 1 connected 0-5460 7000
67ed 10.0.1.32:7002@17002,host-2 master - 0 1700000000000 2 connected 5461-6999 7001-16383
292f 10.0.1.33:7003@17003 slave 07c3 0 1700000000000 1 connected
6ec2 10.0.1.34:7004@17004 slave 67ed 0 1700000000000 2 connected
";
    const INFO: &str =
        "cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\n";
    const MASTER: &str = "# Replication\r\nrole:master\r\nconnected_slaves:1\r\nslave0:ip=10.0.1.33,port=7003,state=online,offset=5,lag=0\r\n";
    const REPLICA: &str = "role:slave\r\nmaster_host:10.0.1.31\r\nmaster_link_status:up\r\n";

    #[test]
    fn the_lines_of_cluster_nodes_are_read() {
        let nodes = parse_nodes(NODES).unwrap();
        assert_eq!(nodes[0].slots, [(0, 5460), (7000, 7000)]);
        assert_eq!(nodes[1].address.to_string(), "10.0.1.32:7002");
        assert_eq!(nodes[1].master_id, None);
        assert_eq!(nodes[2].master_id.as_ref(), Some(&nodes[0].id));
        assert!(nodes[1].is_master && !nodes[2].is_master && nodes[2].slots.is_empty());
        assert!(parse_nodes("07c3 :7001@17001 myself,master").is_err());
        let unknown = parse_nodes("a b,c d e f g h connected\n").unwrap_err();
        assert!(unknown.to_string().contains("`b,c`"));
    }

    #[test]
    fn a_whole_cluster_is_whole_from_master_and_replica() {
        check_healthy([INFO, NODES, MASTER], 4, 1).unwrap();
        check_healthy([INFO, NODES, REPLICA], 4, 1).unwrap();
    }

    #[test]
    fn each_shortfall_is_named() {
        let idle = "10.0.1.31:7001 is a master without slots";
        for (answer, from, to, shortfall) in [
            (0, "state:ok", "state:fail", "cluster_state is not ok"),
            (0, "ok:16384", "ok:10923", "10923 of 16384 slots are served"),
            (1, "slave 07", "fail? 07", "10.0.1.33:7003 is fail?"),
            (1, "2 connected\n", "2 no\n", "no link to 10.0.1.34:7004"),
            (1, " 0-5460 7000", "", idle),
            (2, "slaves:1", "slaves:0", "0 of 1 replicas are connected"),
            (2, "=online", "=x", "0 of 1 connected replicas are online"),
        ] {
            let mut answers = [INFO, NODES, MASTER].map(str::to_owned);
            answers[answer] = answers[answer].replace(from, to);
            let [info, nodes, replication] = &answers;
            let why = check_healthy([info, nodes, replication], 4, 1).unwrap_err();
            assert_eq!(why.to_string(), shortfall);
        }
        let few = check_healthy([INFO, NODES, MASTER], 5, 1).unwrap_err();
        assert_eq!(few.to_string(), "4 of 5 nodes are known");
        let cut_off = REPLICA.replace("up", "down");
        let cut_off = check_healthy([INFO, NODES, &cut_off], 4, 1).unwrap_err();
        assert_eq!(cut_off.to_string(), "the link to its master is down");
    }
}
