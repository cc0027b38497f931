//! The book in English.

use super::{OrderStep, Phrases, lost};
use crate::plan::ProcedureKind;
use crate::words::Language;

pub(in crate::book) const ENGLISH: Phrases = Phrases {
    language: Language::English,
    comma: ", ",
    semicolon: "; ",
    colon: ": ",
    none: "None.",
    name: "English",
    suffix: "",
    size: |components, members, hosts| {
        format!(
            "{}, {} on {}. All files here are generated from the cluster description.",
            counted(components, "component"),
            counted(members, "member"),
            counted(hosts, "host")
        )
    },
    parts: "The book for operators has a part for each target, with the commands that work there:",
    chapter: "chapter",
    target: "target",
    layout_link: |layout| {
        format!(
            "[Hosts, connections, fault tolerance, and what comes back from backups]({layout}) are the same on each target."
        )
    },
    picture: |cluster| format!("The topology of {cluster}"),
    picture_says: "Top: connections between components. Each colour is one component; `→ n` marks a component that monitors n others. Bottom: the members on each host.",
    known_as: |name| {
        format!(
            "This cluster was renamed, but its hosts still use the former name `{name}` in the names of containers, volumes, namespaces and metrics."
        )
    },

    components: "Components",
    components_head: ["component", "kind", "runs", "hosts", "page"],
    service: |count, summary| format!("{count} × {summary}"),
    task: |summary| format!("a task that {summary}"),

    front: |cluster, target| format!("{cluster} on {target}"),
    typed: "Run all commands in the root of the repository. Replace words in capitals, such as `MEMBER_ID`, with your own values. `…` in an output stands for omitted text.",
    wrong: "Something is wrong",
    status: "This names members that do not run and everything else that is not as described, with the commands that put it right:",
    find: "Then look for what you see, or for the name of the alert. The page of each component begins with its check. A member whose process ends is restarted within seconds, also after a reboot of its host; one that was stopped by hand stays stopped.",
    own_alerts: "Alerts that are not in this list come from your own rules, in `spec/`.",

    planned: "Planned work",
    start: "Start",
    platform_says: |start, front| {
        format!(
            "[Set up the hosts and start the cluster]({start}), step by step. If something is wrong, see the [front page of the book]({front})."
        )
    },
    steps_of: |components| format!("Steps: {components}."),
    left_to_platform: "The platform replaces these components, so they are not deployed:",
    left_one: |component, does| format!("{component}: the platform {does}."),

    unsupported: "Settings without effect here",
    unmet_says: "All targets share one description, but not every target supports all of it. These settings have no effect here, so a test here does not cover them.",
    left_out: |component| format!("{component} is not deployed: it does not support this target"),
    whole: "all settings",
    setting_of: |option, of| format!("{option} of {of}"),

    layout: "Layout",
    network_head: |network, range, gateway| format!("{network} ({range}, gateway {gateway})"),
    hosts: "Hosts",
    hosts_head: ["host", "zone", "size", "members"],

    encryption: "Encryption",
    encryption_head: ["store", "state", "meaning"],
    encryption_means: [
        "everything is plain",
        "it serves TLS, but its members and clients still speak plain",
        "its members and clients speak TLS; it still serves plain connections",
        "it refuses plain connections",
    ],
    nothing_plain: "No connection between the hosts is plain.",
    plain_says: "These connections between hosts are plain. Everyone on their network can read them.",
    plain_head: ["network", "from", "to", "carries"],
    plain_kinds: [
        "passwords and data",
        "requests",
        "traffic between peers",
        "metrics",
    ],

    flows: "Allowed connections",
    flows_says: "These are all connections inside the cluster. The packet filters are generated from this table.",
    flows_head: ["from", "to"],
    peers: "its peers",
    anyone: "anyone outside",
    everywhere: "any address outside",
    by_platform: |target| format!("on {target}: anyone outside, by way of the platform"),
    network: |network| format!("the network {network}"),

    survival: "Fault tolerance",
    claims: "The cluster is declared to survive the failures below. The compiler has checked every combination:",
    no_claim: "The description declares no fault tolerance. The table shows what the current layout survives.",
    claim: lost,
    survival_says: "This covers only the placement of members, not replication lag, disk failures or software bugs.",
    survival_head: [
        "component",
        "needs",
        "hosts it can lose",
        "zones it can lose",
        "smallest loss that stops it",
        "components that stop with it",
    ],
    serves_with: |what, at_least, of| format!("{what}: {at_least} of {of}"),
    goes_on_without: |names| format!("goes on without {names}"),
    stopped_by: |hosts, cause, what, [left, of, at_least]| {
        let plural = if hosts.len() == 1 { "" } else { "s" };
        let stops = cause.map_or_else(String::new, |cause| format!(", which stops {cause}"));
        let left = match left {
            0 => "none".to_owned(),
            some => some.to_string(),
        };
        format!(
            "host{plural} {}{stops} ({what}: {left} of {of} left, {at_least} needed)",
            listed(hosts)
        )
    },
    no_loss: "none",
    nothing_else: "nothing else",
    accepted: |claim, components| format!("{claim}; these components may stop: {components}"),

    no_backups: "The cluster keeps no backups: data that is deleted by mistake, or lost on all its members, does not come back.",
    comes_back: "What comes back",
    no_recovery_claim: "The description claims nothing about lost data. The table shows what the current backups can do.",
    comes_back_says: |[lost, took]| {
        format!(
            "Backups bring back the data of these components. The computed figures follow from schedules and from the size of the data. Drills restore copies beside the running cluster and measure the real figures, in seconds: `{lost}` and `{took}`."
        )
    },
    comes_back_head: [
        "component",
        "comes back from",
        "loses at most, as claimed",
        "loses at most, as computed",
        "is back within, as claimed",
        "is back within, as computed",
    ],
    copies_on: |backups, hosts, beside| {
        let beside = beside.map_or_else(String::new, |names| {
            format!(" Members of {names} run there too, so they are lost at the same time.")
        });
        format!(
            "**{backups}** keeps the copies on {hosts}. Their loss costs the past, not the data: members on other hosts still have the newest state, but no earlier state comes back until there are new copies.{beside}"
        )
    },
    copies_outside: |backups| {
        format!(
            "**{backups}** keeps the copies outside the cluster, so they survive the loss of all its hosts."
        )
    },
    pass_kept: |backups, place| match place {
        Some(place) => format!(
            "The copies of **{backups}** are encrypted. Their pass is also kept outside the cluster: {place}. Without it, nothing comes back."
        ),
        None => format!(
            "The copies of **{backups}** are encrypted, but the description does not say where their pass is kept outside the cluster. If it is lost with the cluster, nothing comes back."
        ),
    },
    may_be_lost: "This data has no backup and may be lost:",
    lost_one: |component, why| format!("**{component}**: {why}"),
    not_copied: |names| format!("The data of these components has no backup: {names}."),

    order: "Deployment order",
    order_says: "Hosts may boot in any order: members retry until their dependencies are ready. For the first deployment, start the components in the order below. Start all members of a component together, because some become healthy only with their peers. Start a component when the components that it comes after are healthy and their checks pass; components that do not depend on each other may start together. Apply changes in the same order, but one host at a time. Remove components in the reverse order. Monitoring comes last, because its checks pass only when everything else runs. Before the first users arrive, run a load test with realistic traffic and make sure that no alert fires.",
    order_one: |step| {
        let OrderStep {
            component,
            hosts,
            needs,
            tasks,
            check,
        } = step;
        let place = hosts.map_or_else(
            || "outside the cluster".to_owned(),
            |hosts| format!("on {hosts}"),
        );
        let needs = needs.map_or_else(String::new, |needs| format!(", after {needs}"));
        let tasks = tasks.map_or_else(String::new, |tasks| {
            format!("; then {tasks} must finish without an error")
        });
        let check = check.map_or_else(String::new, |check| format!(" — [check]({check})"));
        format!("**{component}** {place}{needs}{tasks}{check}")
    },

    recovery: (
        "Get lost data back",
        "Backups bring back what was deleted or changed by mistake, and what was lost on all members at once. If a single member has lost its data, use no backup: it copies the data of the others, as [the failures](#failure) describe. Before you begin, write down the time of the mistake. Keep all data that is still there, even damaged data, until the lost data is back and somebody has checked it.",
    ),
    switchover: (
        "Switch over",
        "Before maintenance on a host, move the leader roles of its members to other hosts. Then stop the members, do the work and start them again. Continue with the next host only after every check has passed for a minute.",
    ),
    fail_back: (
        "Fail back",
        "After a failure, everything may work again while some roles are still on the wrong members. The next failure would then do more damage than the first, so move the roles back.",
    ),
    resize: (
        "Add and remove members",
        "Change the description, and read `cargo xtask diff` before you apply it: it says what members need when they join or leave. Take the steps here in addition to the [usual ones](#start).",
    ),
    moving: (
        "Change host addresses",
        "Configuration files refer to hosts by address. Some components also store the addresses of their peers in their own data, which configuration files cannot change. So change addresses host by host, not component by component, even if only one host changes.",
    ),
    kind: |kind| match kind {
        ProcedureKind::Check => "Check",
        ProcedureKind::Failure => "Failure",
        ProcedureKind::Recovery => "Lost data",
        ProcedureKind::Switchover => "Maintenance",
        ProcedureKind::FailBack => "After a failure",
        ProcedureKind::Resize => "Size",
        ProcedureKind::Move => "New address",
    },
    stop: ".",
    prints: [
        "It prints:",
        "Each prints:",
        "It prints, among other lines:",
        "Each prints, among other lines:",
    ],
    prints_words: [
        |words| format!(" It prints {words}:"),
        |words| format!(" Each prints {words}:"),
        |words| format!(" It prints {words}, among other lines:"),
        |words| format!(" Each prints {words}, among other lines:"),
    ],
    prints_nothing: " Expect no output:",
    times: |words, number| format!("{words} {number} times"),
    pages_at: |address| format!("Its pages are at <{address}>."),
    stops_too: |components| format!("If it stops, these stop too: {components}."),

    secrets: "Secrets",
    secrets_says: |cluster| {
        format!(
            "Generated files contain no secret values. `cargo xtask secrets {cluster}` creates missing secrets and never changes existing ones. The commands in this runbook need no secrets on the command line: members have them in their environment."
        )
    },
    secrets_head: ["variable", "purpose"],
    given_says: |cluster| {
        format!(
            "These secrets come from third parties and cannot be generated. Write each value into `generated/{cluster}/.env`, after the `=` of its line, unchanged and without quotes. Then run `cargo xtask secrets {cluster}`. Programs do not start while a secret that they need is missing."
        )
    },
    given_head: ["line", "where to get it"],

    change_secret: "Change a secret",
    change_secret_says: |cluster| {
        format!(
            "`cargo xtask secrets rotate` makes a new value and gives it to every member that reads the secret. First it prints the steps and what clients notice, and asks. The old value stays in `generated/{cluster}/.env` until the last step has ended: if the command is interrupted, run it again, and it goes on. If others issue the value, or if you want to choose it, write it into that file first. Replace `NAME` with the variable of the secret, or leave it out to change all of them:"
        )
    },
    change_secret_plainly: "The members that read the secret start again with the new value, one after the other, those of its owner first. Until all have started, members with the old value and members with the new one may refuse each other.",
    change_secret_otherwise: "These secrets change in steps of their own:",
    change_of: |variable, explains| format!("{variable}: {explains}"),
    change_step: |number, says, members| match members {
        "" => format!(" ({number}) {says}."),
        members => format!(" ({number}) {says}: {members}."),
    },
    change_clients: "Give it to everything else that uses it",
};

fn counted(number: usize, what: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{number} {what}{plural}")
}

/// `a`, `a and b`, `a, b and c`
fn listed(names: &[String]) -> String {
    match names.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} and {last}", rest.join(", ")),
        Some(_) | None => names.concat(),
    }
}
