use crate::fixture::{NODES, Web, cluster, plan, target};
use crate::plan::{Member, MemberAction};

/// What is typed to do something to members of a cluster that has two on each host.
fn commands_for(on: &str, members: &[&str], act: &MemberAction) -> Vec<String> {
    let mut cluster = cluster();
    cluster.add(Web::new("web").on(NODES).each(2));
    let plan = plan(&cluster, on);
    let all: Vec<(&Member, &MemberAction)> = members
        .iter()
        .map(|name| {
            let mut members = plan.members().map(|(_, member)| member);
            let member = members.find(|member| member.name.as_str() == *name);
            (member.expect("a member"), act)
        })
        .collect();
    target(on).commands(&plan, &all)
}

#[test]
fn members_of_one_engine_are_stopped_by_one_command() {
    let all = ["web-1", "web-2", "web-5", "web-3", "web-4"];
    let stop = |host, members| {
        format!(
            "ssh {host} sudo docker compose -f /opt/lurus/test/docker-compose.yml stop {members}"
        )
    };
    let expected = [
        stop("node-2", "web-2 web-5"),
        stop("node-3", "web-3"),
        stop("node-1", "web-1 web-4"),
    ];
    assert_eq!(commands_for("hosts", &all, &MemberAction::Stop), expected);
    let file = "generated/test/local/docker-compose.distributed.yml";
    let all_here = all.join(" ");
    let expected = format!("docker compose -f {file} up -d --no-deps {all_here}");
    assert_eq!(
        commands_for("local", &all, &MemberAction::Start),
        [expected]
    );
}

#[test]
fn hosts_are_asked_the_same_in_a_loop() {
    let ask = |members: &[&str]| {
        let args = ["sh", "-c", "echo \"it's\""].map(str::to_owned);
        commands_for("hosts", members, &MemberAction::OnHost(args.to_vec()))
    };
    let one = ask(&["web-1"]);
    let rest = one[0].strip_prefix("ssh node-1 ").expect("a host");
    let expected = format!("for host in node-1 node-2; do ssh $host {rest}; done");
    assert_eq!(ask(&["web-1", "web-2"]), [expected]);
}

#[test]
fn what_differs_has_a_command_for_each_member() {
    let logs = commands_for("hosts", &["web-1", "web-4"], &MemberAction::Logs);
    assert_eq!(logs.len(), 2, "{logs:?}");
}
