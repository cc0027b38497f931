//! Runs the task that forms a Redis Cluster in a shell. Its members are doubles.

use std::fs;

use lurus_spec::prelude::*;
use tempfile::TempDir;

use crate::compiled::{compiled, read};
use crate::doubles::{folder, shell};
use crate::rules::site::{NODES, empty};

/// A client that answers for each member. A member knows the others at addresses in 10.5.1.0/24 until it gets `CLUSTER MEET`, and
/// a replica looks for its master there until it gets `CLUSTER REPLICATE`. One that is `blank` is alone until another one gets
/// `CLUSTER MEET` with its port. When slots move, the members are those in `later`.
const MOCK_CLIENT: &str = r#"#!/bin/sh
if [ "$1" = --cluster ]; then
  echo "$*" >>told
  cp later members
  exit
fi
port=$4
shift 4
case "$*" in
*DUMP)
  echo "those of $port"
  exit
  ;;
-x*) set -- "$@" "$(cat)" ;;
esac
if [ $# -gt 0 ]; then
  echo "$port $*" >>told
  echo OK
  exit
fi
alone() { [ "$1" = blank ] && ! grep -q " CLUSTER MEET .* $2 " told; }
net=5 state=fail link=down keys=3 assigned=16384
if alone "$(sed -n "s/^$port .* //p" members)" "$port"; then assigned=0; fi
if grep -q "^$port CLUSTER MEET" told; then net=0 state=ok; fi
if grep -q "^$port CLUSTER REPLICATE" told; then link=up; fi
printf 'cluster_state:%s\ncluster_slots_assigned:%s\ncluster_my_epoch:1\n' $state $assigned
while read -r other host role what; do
  if [ "$other" != "$port" ] && { [ $assigned = 0 ] || alone "$what" "$other"; }; then continue; fi
  if [ "$what" = blank ]; then what=none; fi
  at=10.$net.1.$host master=- slots=$what
  if [ "$what" = none ]; then slots=''; fi
  if [ "$role" = slave ]; then slots='' master=$(printf %040d "$what"); fi
  if [ "$other" = "$port" ]; then
    at=10.0.1.$host
    printf 'role:%s\nmaster_host:10.5.1.1\nmaster_port:%s\nmaster_link_status:%s\n' $role "$what" $link
    role=myself,$role
    if [ "$what" = none ]; then keys=0; fi
  fi
  echo "$(printf %040d "$other") $at:$other@1$other $role $master 0 0 1 connected $slots"
done <members
printf '%s\nOK\ndefault\n' $keys
case $(grep "^$port FUNCTION" told | tail -n 1) in *LOAD*) echo unfilled ;; esac
"#;

/// Port and host, followed by the slots of a master, `none` or `blank`, or the master of a replica.
const MEMBERS: &str = "\
7001 11 master 0-5460
7002 12 master 5461-10922
7003 13 master 10923-16383
7004 13 slave 7001
7005 11 slave 7002
7006 12 slave 7003
";

/// The script of a cluster of three shards, in a folder with these members.
fn task(members: &str, later: &str, commands: &str) -> (TempDir, String) {
    let mut cluster = empty();
    cluster.omit(TargetFeature::Hosts, "local");
    cluster.add(RedisCluster::new("redis").on(NODES));
    let script = "test/hosts/node-1/config/redis-form/redis/form.sh";
    let folder = folder(&[
        ("redis-cli", MOCK_CLIENT),
        ("sleep", "#!/bin/sh\n"),
        // On a busy machine, even a double can miss the script's timeout.
        ("timeout", "#!/bin/sh\nshift\nexec \"$@\"\n"),
        ("members", members),
        ("later", later),
        ("told", commands),
    ]);
    (folder, read(&compiled(&cluster), script).to_owned())
}

/// Runs the script, and returns what the members were told.
fn received_commands(folder: &TempDir, script: &str) -> String {
    fs::write(folder.path().join("form.sh"), script).expect("a file");
    let output = shell(folder, "form.sh").output().expect("a shell");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{stdout}");
    fs::read_to_string(folder.path().join("told")).expect("a file")
}

#[test]
fn members_that_all_moved_find_each_other_again() {
    let (folder, script) = task(MEMBERS, "", "");
    let commands = received_commands(&folder, &script);
    for expected in [
        "7001 CLUSTER MEET 10.0.1.12 7002 17002",
        "7006 CLUSTER MEET 10.0.1.11 7001 17001",
        "7005 CLUSTER REPLICATE 0000000000000000000000000000000000007002",
    ] {
        assert!(
            commands.lines().any(|line| line == expected),
            "{expected}\n{commands}"
        );
    }
    let only = |line: &str| line.contains(" MEET ") || line.contains(" REPLICATE ");
    assert!(
        commands.lines().all(only),
        "no slot moves, and no role:\n{commands}"
    );
}

/// What the master of a new shard is told before the others meet it.
const JOIN_COMMANDS: &str = "\
7007 -x FUNCTION RESTORE those of 7001
7007 FUNCTION LOAD #!lua name=unfilled
redis.register_function(\"unfilled\", function() end)
";

/// What the members are told when a fourth shard is to have the slots of its line in the script. Its master was told `earlier`, and the
/// shards have `before`.
fn commands_for_fourth_shard(
    line: &str,
    earlier: &str,
    before: [&str; 4],
    later: [&str; 4],
) -> String {
    let members = |slots: [&str; 4]| {
        let [first, second, third, fourth] = slots;
        format!(
            "7001 11 master {first}\n7002 12 master {second}\n7003 13 master {third}\n7004 13 slave 7001\n7005 11 slave 7002\n\
             7006 12 slave 7003\n7007 14 master {fourth}\n7008 11 slave 7007\n"
        )
    };
    // Everybody is where the others look for it.
    let ports = 7001..=7008;
    let met = ports.map(|port| format!("{port} CLUSTER MEET\n{port} CLUSTER REPLICATE\n"));
    let met: String = met.chain([earlier.to_owned()]).collect();
    let (folder, script) = task(&members(before), &members(later), &met);
    let last = "10923-16383 10.0.1.13:7003 10.0.1.12:7006\n";
    assert!(script.contains(last), "{script}");
    let fourth = format!("{last}{line} 10.0.1.14:7007 10.0.1.11:7008\n");
    let commands = received_commands(&folder, &script.replace(last, &fourth));
    commands
        .strip_prefix(&met)
        .expect("it was there")
        .to_owned()
}

#[test]
fn only_a_new_or_an_emptied_shard_moves_slots() {
    let three = ["0-5460", "5461-10922", "10923-16383", "none"];
    let four = ["0-4095", "4096-8191", "8192-12287", "12288-16383"];
    let moved = |weight: &str| {
        let weights = ["7001=1", "7002=1", "7003=1", weight];
        let weights = weights.map(|weight| format!(" {weight:0>42}"));
        format!(
            "--cluster rebalance 10.0.1.11:7001 --cluster-use-empty-masters --cluster-threshold 1 --cluster-weight{}\n",
            weights.concat()
        )
    };
    let ends = "7007 FUNCTION DELETE unfilled\n";
    assert_eq!(
        commands_for_fourth_shard("12288-16383", JOIN_COMMANDS, three, four),
        moved("7007=1") + ends
    );
    // It is marked before it belongs to the cluster: whatever is interrupted then, it gets its share.
    let blank = ["0-5460", "5461-10922", "10923-16383", "blank"];
    let met = "7001 CLUSTER MEET 10.0.1.14 7007 17007\n";
    assert_eq!(
        commands_for_fourth_shard("12288-16383", "", blank, four),
        [JOIN_COMMANDS, met, &moved("7007=1"), ends].concat()
    );
    assert_eq!(
        commands_for_fourth_shard("-", "", four, three),
        moved("7007=0")
    );
    assert_eq!(commands_for_fourth_shard("-", "", three, four), "");
    // Somebody gave the first shard less, or emptied the last one, and it stays so.
    let uneven = ["0-99", "100-8191", "8192-12287", "12288-16383"];
    for by_hand in [uneven, three] {
        assert_eq!(
            commands_for_fourth_shard("12288-16383", "", by_hand, four),
            ""
        );
    }
}

/// Each `CLUSTER MEET` would list a node at that port, at which `redis-cli --tls --cluster check` hangs.
#[test]
fn a_member_that_still_names_its_plaintext_port_is_not_met_again() {
    let ports = 7001..=7006;
    let met = ports.map(|port| format!("{port} CLUSTER MEET\n{port} CLUSTER REPLICATE\n"));
    let met: String = met.collect();
    let (folder, script) = task(MEMBERS, "", &met);
    let own_port = MOCK_CLIENT.replace("$at:$other@", "$at:$((other - 500 * (other == port)))@");
    fs::write(folder.path().join("redis-cli"), own_port).expect("a file");
    assert_eq!(received_commands(&folder, &script), met);
}
