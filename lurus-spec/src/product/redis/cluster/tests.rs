//! Tests of Redis Cluster.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use crate::component::{Cluster, Component as _, Data, View};
use crate::fixture::{
    DATA, NODES, SIX_NODES, cluster_of_six, codes, errors, file, on_single_host, plan,
    six_host_inventory, with_images,
};
use crate::literal::{Name, Size};
use crate::model::{Encryption, HostRef, Inventory};
use crate::plan::{RotationStep, checked};
use crate::product::redis::cluster::RedisCluster;
use crate::product::redis::cluster::lower::{FormScriptValues, Shard, configuration};
use crate::product::redis::cluster::placement::{PlacementRequest, ShardReplica, layout};
use crate::product::redis::common::Eviction;
use crate::template::check_against;

fn three_host_cluster() -> RedisCluster {
    RedisCluster::new("redis").on(NODES)
}

fn with(redis: RedisCluster) -> Cluster {
    let mut cluster = cluster_of_six();
    cluster.add(redis);
    cluster
}

fn placed(request: PlacementRequest<'_>, inventory: Inventory) -> Vec<ShardReplica> {
    let cluster = Cluster::new("test", inventory);
    layout(request, &View::new(&cluster).site)
}

/// `host:shard` of each member, the master's with a star.
fn placement_map(redis: &RedisCluster) -> String {
    let copies = placed(redis.placement_request(), six_host_inventory());
    let words = copies.iter().map(|copy| {
        let star = if copy.number == 0 { "*" } else { "" };
        format!("{}:{}{star}", copy.host, copy.shard)
    });
    words.collect::<Vec<_>>().join(" ")
}

#[test]
fn copies_are_on_different_hosts_or_where_their_author_put_them() {
    let by_hand = three_host_cluster()
        .place(2, [NODES[0], NODES[2]])
        .place(1, [NODES[1]]);
    let map = "node-1:1* node-2:2* node-3:3* node-3:1 node-1:2 node-2:3";
    assert_eq!(placement_map(&three_host_cluster()), map);
    // The replicas are in other zones than their masters: node-1 and node-4 are in one.
    let map = "node-1:1* node-2:2* node-3:3* node-6:1 node-4:2 node-5:3";
    assert_eq!(
        placement_map(&RedisCluster::new("redis").on(SIX_NODES)),
        map
    );
    let map = "node-2:1* node-1:2* node-3:3* node-1:1 node-3:2 node-2:3";
    assert_eq!(placement_map(&by_hand), map);
    assert_eq!(codes(&with(by_hand)), [""; 0]);
}

#[test]
fn members_keep_their_place_when_shards_are_added() {
    let more = three_host_cluster().further_shards([SIX_NODES[3], SIX_NODES[4], SIX_NODES[5]]);
    let before = placement_map(&three_host_cluster());
    // The new replicas are in other zones than their masters too.
    let new = "node-4:4* node-5:5* node-6:6* node-6:4 node-4:5 node-5:6";
    assert_eq!(placement_map(&more), format!("{before} {new}"));
    let cluster = with(more);
    assert_eq!(codes(&cluster), [""; 0]);
    let view = View::new(&cluster);
    let members = &view.declared[0].1.groups[0].members;
    let copy = &members[9];
    let master = copy.replica_of.as_ref().map(Name::as_str);
    assert_eq!((copy.name.as_str(), master), ("redis-10", Some("redis-7")));
}

#[test]
fn an_emptied_shard_has_no_slots_and_no_vote() {
    let more = three_host_cluster()
        .further_shards([SIX_NODES[3], SIX_NODES[4]])
        .emptied(2);
    let cluster = with(more);
    let form = file(&cluster, "local/config/redis-form/redis/form.sh");
    let shards = form.lines().skip_while(|line| *line != "SHARDS='");
    let slots = shards
        .skip(1)
        .take(5)
        .filter_map(|line| line.split(' ').next());
    let slots: Vec<&str> = slots.collect();
    assert_eq!(slots, ["0-5460", "5461-10922", "10923-16383", "-", "-"]);
    let view = View::new(&cluster);
    let votes = view.declared[0].1.survival.last();
    assert_eq!(votes.map(|votes| votes.of.len()), Some(3));
    // A comparison misses no slots there. Before the mark are the words that run it, and three shards.
    let plan = plan(&cluster, "hosts");
    let comparison = &plan.drift_checks[&checked::<Name>("redis")][0];
    let mark = comparison.command.iter().position(|word| word == "-");
    assert_eq!((mark, comparison.command.len()), (Some(7), 10));
}

#[test]
fn members_know_whose_copy_they_are() {
    let cluster = with(three_host_cluster());
    let view = View::new(&cluster);
    let (_, declared) = &view.declared[0];
    let members = declared.groups[0].members.iter();
    let masters: Vec<&str> = members
        .map(|member| member.replica_of.as_ref().map_or("", Name::as_str))
        .collect();
    assert_eq!(masters, ["", "", "", "redis-1", "redis-2", "redis-3"]);
    let survival: Vec<String> = declared
        .survival
        .iter()
        .map(|survival| format!("{} of {}", survival.minimum, survival.of.len()))
        .collect();
    assert_eq!(survival, ["1 of 2", "1 of 2", "1 of 2", "2 of 3"]);
}

proptest! {
    #[test]
    fn no_host_takes_two_copies_of_a_shard_with_it(
        shards in 1_u32..40,
        replicas in 0_u32..6,
        order in Just(SIX_NODES.to_vec()).prop_shuffle(),
        count in 1_usize..=6,
        zoned in any::<bool>(),
    ) {
        let hosts = &order[..count];
        let inventory = if zoned { six_host_inventory() } else { Inventory::default() };
        let copies = placed(PlacementRequest { shards, replicas, added_masters: &[], hosts, manual: &[] }, inventory);
        prop_assert_eq!(copies.len(), usize::try_from(shards * (replicas + 1)).unwrap());

        let mut of_shard: BTreeMap<u32, BTreeSet<HostRef>> = BTreeMap::new();
        let mut load: BTreeMap<HostRef, usize> = hosts.iter().map(|host| (*host, 0)).collect();
        for copy in &copies {
            of_shard.entry(copy.shard).or_default().insert(copy.host);
            *load.get_mut(&copy.host).unwrap() += 1;
        }
        let expected = usize::try_from(replicas + 1).unwrap().min(count);
        for (shard, hosts) in of_shard {
            prop_assert_eq!(hosts.len(), expected, "shard {} is on {:?}", shard, hosts);
        }
        // Zones come before an even load; without them no host carries much more than another.
        if !zoned && count > expected {
            let (least, most) = (load.values().min().unwrap(), load.values().max().unwrap());
            prop_assert!(most - least <= 2, "{:?}", load);
        }
    }

    #[test]
    fn members_keep_their_place_when_replicas_are_added(shards in 1_u32..20, replicas in 0_u32..4) {
        let wish = PlacementRequest { shards, replicas, added_masters: &[], hosts: &SIX_NODES, manual: &[] };
        let more = placed(PlacementRequest { replicas: replicas + 1, ..wish }, six_host_inventory());
        let before = placed(wish, six_host_inventory());
        prop_assert_eq!(&more[..before.len()], &before[..]);
    }
}

#[test]
fn the_templates_read_what_they_are_given() {
    let redis = three_host_cluster().directive("hz 20");
    let example = configuration(
        &redis,
        String::new(),
        Encryption::Accepted,
        crate::product::redis::AppendSync::Always,
    );
    let mut errors = check_against(include_str!("redis.conf.hbs"), &example);
    let shard = Shard {
        members: vec![String::new()],
        ..Shard::default()
    };
    let task = FormScriptValues {
        shards: vec![shard],
        ..FormScriptValues::default()
    };
    errors.extend(check_against(include_str!("form.sh.hbs"), &task));
    assert!(errors.is_empty(), "{errors:?}");
}

#[test]
fn a_member_announces_the_address_that_it_listens_on() {
    let cluster = with(three_host_cluster());
    let local = file(&cluster, "local/config/redis-4/redis/redis.conf");
    let mut lines = local.lines();
    let announced = lines.find_map(|line| line.strip_prefix("cluster-announce-ip "));
    let announced = announced.unwrap();
    assert!(announced.starts_with("10.0.1."));
    assert!(local.contains(&format!("\nbind {announced} 127.0.0.1\n")));
}

#[test]
fn the_task_forms_the_layout() {
    let head = |text: &str| -> String {
        let lines = text.lines().skip_while(|line| *line != "SHARDS='");
        lines.take(5).collect::<Vec<_>>().join("\n")
    };
    let cluster = with(three_host_cluster());
    let form = |path: &str| head(&file(&cluster, path));
    assert_eq!(
        form("local/config/redis-form/redis/form.sh"),
        "SHARDS='\n0-5460 redis-1:7001 redis-4:7004\n5461-10922 redis-2:7002 redis-5:7005\n10923-16383 redis-3:7003 redis-6:7006\n'"
    );
    assert_eq!(
        form("hosts/node-1/config/redis-form/redis/form.sh"),
        "SHARDS='\n0-5460 10.0.1.11:7001 10.0.1.13:7004\n5461-10922 10.0.1.12:7002 10.0.1.11:7005\n10923-16383 10.0.1.13:7003 10.0.1.12:7006\n'"
    );
}

#[test]
fn every_slot_belongs_to_one_shard() {
    for shards in [3, 4, 5, 6] {
        let redis = RedisCluster::new("redis").on(SIX_NODES).shards(shards);
        let form = file(&with(redis), "local/config/redis-form/redis/form.sh");
        let ranges = form.lines().filter_map(|line| {
            let (first, last) = line.split_once(' ')?.0.split_once('-')?;
            Some((first.parse::<u32>().ok()?, last.parse::<u32>().ok()?))
        });
        let next = ranges.fold(0, |next, (first, last)| {
            assert_eq!(first, next);
            assert!(last >= first);
            last + 1
        });
        assert_eq!(next, 16_384);
    }
}

#[test]
fn the_password_is_in_variables_only() {
    let compiled = crate::compile(&with(three_host_cluster())).unwrap();
    for (path, file) in compiled.tree.iter() {
        if path.as_str().ends_with("redis.conf") {
            assert!(!file.text.contains("requirepass"), "{path}");
        }
    }
}

/// The smallest bad cluster of each rule, one for each way to break it.
#[test]
fn each_rule_refuses_its_bad_cluster_alone() {
    let on_six = || RedisCluster::new("redis").on(SIX_NODES);
    let max = on_six().shards(u32::MAX).replicas(u32::MAX);
    let mut refused = BTreeSet::from(["L0802"]);
    for (code, redis) in [
        ("L0208", three_host_cluster().shards(2)),
        ("L0208", three_host_cluster().replicas(0)),
        ("L0208", three_host_cluster().replicas(3)),
        ("L0208", three_host_cluster().shards(4)),
        ("L0208", on_six().shards(400).replicas(2)),
        ("L0208", max),
        ("L0208", three_host_cluster().place(2, [NODES[1], NODES[1]])),
        ("L0208", three_host_cluster().place(2, [NODES[0], NODES[1]])),
        ("L0208", three_host_cluster().place(4, [NODES[0], NODES[1]])),
        ("L0208", three_host_cluster().place(0, [NODES[0], NODES[1]])),
        (
            "L0208",
            three_host_cluster().place(1, [NODES[0], NODES[1], NODES[2]]),
        ),
        (
            "L0208",
            three_host_cluster()
                .place(1, [NODES[0]])
                .place(1, [NODES[0]]),
        ),
        ("L0208", RedisCluster::new("redis").on([NODES[0]])),
        ("L0302", three_host_cluster().port(55_531)),
        ("L0611", three_host_cluster().node_timeout("0s")),
        ("L0611", three_host_cluster().node_timeout("601s")),
        (
            "L0502",
            three_host_cluster().memory("1GiB").max_memory("1GiB"),
        ),
        ("L0502", three_host_cluster().max_memory("0B")),
        ("L0502", three_host_cluster().max_memory("19MiB")),
        ("L0208", three_host_cluster().further_shards([NODES[0]])),
        ("L1420", three_host_cluster().emptied(1)),
        ("L1420", on_six().shards(6).emptied(u32::MAX)),
    ] {
        let settings = format!("{redis:?}");
        let expected = BTreeSet::from([format!("error {code}")]);
        assert_eq!(redis_findings(codes(&with(redis))), expected, "{settings}");
        refused.insert(code);
    }
    let rules: BTreeSet<&str> = super::RULES.iter().map(|rule| rule.code).collect();
    assert_eq!(rules, refused);
}

#[test]
fn an_old_release_is_refused() {
    let on = |image: &str, state| {
        let inventory = with_images(&[("redis", image)]);
        let mut cluster =
            on_single_host(Cluster::new("test", inventory).network(DATA).trusts(DATA));
        cluster.add(three_host_cluster());
        errors(&cluster.encryption(state))
    };
    assert_eq!(on("redis:6.2.14-alpine", Encryption::Off), ["error L0802"]);
    assert_eq!(on("redis:7.0.15-alpine", Encryption::Off), [""; 0]);
    assert_eq!(
        on("redis:7.0.15-alpine", Encryption::Offered),
        ["error L0802"]
    );
    assert_eq!(on("redis:7.2.5-alpine", Encryption::Required), [""; 0]);
}

#[test]
fn ports_and_links_follow_the_state_of_encryption() {
    for (state, lines, ports, turns) in [
        (Encryption::Off, "port 7001", "client", [None, None]),
        (
            Encryption::Offered,
            "port 7001,tls-port 7501",
            "client tls",
            [None, Some("no")],
        ),
        (
            Encryption::Accepted,
            "port 7001,tls-port 7501,tls-cluster yes",
            "client tls",
            [Some("yes"), None],
        ),
        (
            Encryption::Required,
            "port 0,tls-port 7501,tls-cluster yes",
            "tls",
            [None, None],
        ),
    ] {
        let cluster = with(three_host_cluster()).encryption(state);
        let own = |name: &str| {
            file(
                &cluster,
                &format!("hosts/node-1/config/redis-1/redis/{name}"),
            )
        };
        let configuration = own("redis.conf");
        let config_lines = configuration.lines().filter(|line| {
            ["port ", "tls-port ", "tls-cluster "]
                .iter()
                .any(|key| line.starts_with(key))
        });
        assert_eq!(config_lines.collect::<Vec<_>>().join(","), lines);
        for script in ["start.sh", "password.sh"].map(own) {
            let dials =
                ["redis-cli --tls --cacert", "s/^tls-port //p"].map(|text| script.contains(text));
            assert_eq!(dials, [state.clients_use_tls(); 2], "{state}");
        }
        assert_eq!(own("compare.sh").contains("tls-port"), state.is_served());
        // Clients of the neighbouring state pass the packet filter too.
        let plan = plan(&cluster, "hosts");
        let flows = plan
            .flows
            .iter()
            .filter(|flow| flow.from.as_str() == "redis-form");
        assert_eq!(
            flows
                .map(|flow| flow.port.to_string())
                .collect::<Vec<_>>()
                .join(" "),
            ports
        );
        let steps = &plan.encryption_states[&checked::<Name>("redis")];
        let to = [&steps.before_raising, &steps.before_lowering]
            .map(|orders| Some(orders.first()?.command[4].as_str()));
        assert_eq!(to, turns);
        assert_eq!(
            steps.plaintext_clients.len(),
            if state.allows_plain() { 0 } else { 6 }
        );
    }
}

#[test]
fn the_edge_of_each_rule_is_fine() {
    for redis in [
        three_host_cluster().port(55_530),
        three_host_cluster().memory("1792MiB").max_memory("1GiB"),
        three_host_cluster().max_memory("20MiB").node_timeout("1m"),
        three_host_cluster()
            .replicas(2)
            .policy(Eviction::AllKeysLru),
        RedisCluster::new("redis")
            .on(SIX_NODES)
            .shards(6)
            .replicas(5),
        RedisCluster::new("redis")
            .on(SIX_NODES)
            .shards(6)
            .emptied(3),
    ] {
        let settings = format!("{redis:?}");
        assert_eq!(
            redis_findings(codes(&with(redis))),
            BTreeSet::new(),
            "{settings}"
        );
    }
}

/// Only what the product's own rules say: a thousand nodes are too many for the hosts' memory as well, and the highest
/// port that has a bus is one that the system gives away.
fn redis_findings(codes: Vec<String>) -> BTreeSet<String> {
    let is_own = |code: &String| super::RULES.iter().any(|rule| code.ends_with(rule.code));
    codes.into_iter().filter(is_own).collect()
}

#[test]
fn a_replica_beside_its_master_is_told_at_its_place() {
    let line = line!() + 1;
    let redis = three_host_cluster().place(2, [NODES[1], NODES[1]]);
    let report = crate::check::check(&with(redis)).unwrap_err();
    let finding = report.iter().next().unwrap();
    assert_eq!(finding.title, "2 nodes of shard 2 of `redis` are on node-2");
    assert_eq!(
        finding.labels[0].text,
        "`redis-2`, master of shard 2, and its replica `redis-5` are both on node-2"
    );
    assert_eq!(finding.labels[0].origin.line, line);
}

#[test]
fn a_copy_has_room_for_all_shards_once() {
    let mut cluster = cluster_of_six();
    cluster.add(three_host_cluster().replicas(2).max_memory("2GiB"));
    let view = View::new(&cluster);
    let (redis, _) = view.all::<RedisCluster>().next().expect("it is there");
    let Some(Data::Copied(copied)) = redis.data(&view.site) else {
        panic!("keys are of value");
    };
    assert_eq!(copied.size, Size::gib(6));
}

#[test]
fn the_password_changes_with_both_accepted() {
    let plan = plan(&with(three_host_cluster()), "hosts");
    let rotation_steps = plan
        .rotations
        .values()
        .next()
        .map(|rotation| &rotation.steps[..]);
    let Some(
        [
            RotationStep::Exec { members, .. },
            RotationStep::Recreate { .. },
            RotationStep::RecreateClients,
            last,
        ],
    ) = rotation_steps
    else {
        panic!("{rotation_steps:?}");
    };
    assert_eq!(members.len(), 6);
    let RotationStep::Exec { command, .. } = last else {
        panic!("{last:?}");
    };
    assert_eq!(command.join(" "), "sh /etc/redis/password.sh new");
}

#[test]
fn a_comparison_lists_the_members_of_each_shard() {
    let plan = plan(&with(three_host_cluster()), "hosts");
    let compared = plan.drift_checks.values().flatten().next();
    let command = compared.map(|compared| compared.command.join(" "));
    assert_eq!(
        command.as_deref(),
        Some(
            "env HOSTS=node-1 node-3 node-2 node-1 node-3 node-2 \
             sh /etc/redis/compare.sh redis-1=10.0.1.11:7001,redis-4=10.0.1.13:7004 \
             redis-2=10.0.1.12:7002,redis-5=10.0.1.11:7005 redis-3=10.0.1.13:7003,redis-6=10.0.1.12:7006"
        )
    );
}

#[test]
fn the_reference_names_every_node() {
    let mut cluster = cluster_of_six();
    let redis = cluster.add(three_host_cluster());
    let addresses = redis.addresses();
    assert_eq!(addresses.component.as_str(), "redis");
    assert_eq!(addresses.endpoint, "client");
}

#[test]
fn a_limit_that_follows_from_the_data_is_blamed_on_what_was_said_of_the_data() {
    let redis = three_host_cluster().max_memory("4GiB");
    let declared = redis.max_memory.as_ref().unwrap().origin.clone();
    assert_eq!(redis.memory_limit().origin, declared);
    let limited = redis.memory("8GiB");
    assert_eq!(Some(limited.memory_limit()), limited.meta.memory);
}

#[test]
fn a_replica_of_a_large_master_has_room_to_finish_its_copy() {
    let room = |redis: RedisCluster| {
        let data = redis.max_memory_or_default().value.bytes();
        let limit = redis.memory_limit().value.bytes();
        let text = file(&with(redis), "hosts/node-1/config/redis-1/redis/redis.conf");
        let mut lines = text.lines();
        let buffers =
            lines.find_map(|line| line.strip_prefix("client-output-buffer-limit replica "));
        // Beside the hard limit, no time ends a copy.
        let buffers = buffers
            .and_then(|words| words.strip_suffix(" 0 0"))
            .expect("a limit");
        let buffers: u64 = buffers.parse().expect("bytes");
        assert!(
            data + data / 4 + buffers <= limit,
            "{data} {buffers} {limit}"
        );
        Size::of_bytes(buffers)
    };
    assert_eq!(
        room(three_host_cluster().max_memory("1GiB")),
        Size::mib(256)
    );
    assert_eq!(
        room(three_host_cluster().max_memory("4GiB")),
        Size::mib(512)
    );
}
