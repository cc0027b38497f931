//! The runbook in English.

use super::{OrderStep, Phrases, loss_phrase};
use crate::localization::Language;
use crate::plan::ProcedureKind;

pub(in crate::runbook) const ENGLISH: Phrases = Phrases {
    language: Language::English,
    comma: ", ",
    semicolon: "; ",
    colon: ": ",
    none: "None.",
    language_name: "English",
    file_suffix: "",
    generated_note: "All files here are generated from the cluster description.",
    targets_intro: "The runbook has a section for each target (a place where the cluster can run), with the commands for that target:",
    chapter: "chapter",
    target: "target",
    layout_link: |layout| {
        format!(
            "[Hosts, connections, fault tolerance and backup coverage]({layout}) are the same on each target."
        )
    },
    picture_help: |cluster| {
        format!("`cargo xtask graph {cluster} --svg` draws the components and their hosts.")
    },
    diagram_intro: "Connections between components, without those of monitoring:",
    former_name: |name| {
        format!(
            "This cluster was renamed, but its hosts still use the former name `{name}` in the names of containers, volumes, namespaces and metrics."
        )
    },

    connect: "Connect",
    components: "Components",
    components_header: [
        "component",
        "kind",
        "runs",
        "hosts",
        "configuration",
        "page",
    ],
    start_files: "These files start the components; on `hosts`, each host has its own:",
    service: |count, summary| format!("{count} × {summary}"),
    task: |summary| format!("a task that {summary}"),

    front_page_title: |cluster, target| format!("{cluster} on {target}"),
    commands_intro: "Run all commands in the root of the repository. Replace words in capitals, such as `MEMBER_ID`, with your own values. `…` in an output stands for omitted text.",
    without_build: "**No time to build?** If a pipeline deploys this cluster, download `program.tar.gz` from its last deploy job into a clone, and run `tar -xzf program.tar.gz && export PATH=$PWD/target/program:$PATH`.",
    terms: "The *description* in `spec/` defines this cluster. A *component* is a named part of it, such as a database; a *member* is one instance of a component; a *store* is a component that holds data.",
    failures: "Troubleshooting",
    status_intro: "Start here. This command reports members that are down, and drift (anything that differs \
     from the description), with the commands that fix them:",
    lost_member_intro: "First see which members are down. Where a step asks a member about the others, ask one that runs:",
    find_page_help: "Then find your symptom or the name of the alert below. Each component's page begins with its health check. A member that crashes is restarted within seconds, and also after its host reboots; one that was stopped by hand stays stopped.",
    alert: "Alert",
    alerts: "Alerts",
    custom_alerts: "Alerts that are not in this list come from your own rules, in `spec/`.",
    certificate_expired: |rotate| {
        format!(
            "**Certificate expired** (TLS between members): run `{rotate} --certificates`. If the CA certificate has expired, use `--ca` instead. The `status` command above says which."
        )
    },

    daily_commands: |arguments| {
        format!(
            "`cargo xtask logs {arguments}` prints the logs of a component or a member. With the same arguments, `exec` opens its console, and `restart` does a rolling restart."
        )
    },
    planned: "Planned maintenance",
    start: "Start",
    platform_intro: |start, front| {
        format!(
            "[Set up the hosts and start the cluster]({start}), step by step. If something is wrong, see the [runbook's front page]({front})."
        )
    },
    steps_intro: "Steps:",
    platform_provided: "The platform replaces these components, so they are not deployed:",
    delegated_component: |component, does| format!("{component}: the platform {does}."),

    unsupported: "Settings that have no effect here",
    unmet_intro: "All targets share one description, but not every target supports all of it. These settings have no effect here, so a test here does not cover them.",
    omitted: |component| format!("{component} is not deployed: it does not support this target"),
    all_settings: "all settings",

    layout: "Layout",
    network_header: |network, range, gateway| format!("{network} ({range}, gateway {gateway})"),
    hosts: "Hosts",
    hosts_header: ["host", "zone", "size"],
    members_intro: "The members on each host:",

    encryption: "Encryption",
    encryption_header: ["store", "state", "meaning"],
    encryption_states: [
        "all traffic is plaintext",
        "it accepts TLS, but its members and clients still use plaintext",
        "its members and clients use TLS; it still accepts plaintext connections",
        "it rejects plaintext connections",
    ],
    no_plaintext: "All connections between hosts are encrypted.",
    plaintext_intro: "These connections between hosts are not encrypted. Anyone on their network can read them.",
    plaintext_header: ["network", "from", "to", "carries"],
    plaintext_kinds: [
        "passwords and data",
        "requests",
        "traffic between peers",
        "metrics",
    ],

    flows: "Allowed connections",
    flows_intro: "These are all connections inside the cluster. The firewall rules are generated from this table.",
    flows_header: ["from", "to"],
    peers: "its peers",
    anyone: "anyone outside",
    any_external_address: "any address outside",
    by_platform: |target| format!("on {target}: anyone outside, through the platform"),
    network: |network| format!("the network {network}"),

    survival: "Fault tolerance",
    claims: "The cluster is declared to survive the failures below. The compiler has checked every combination:",
    no_claim: "The description declares no fault tolerance. The table shows what the current layout survives.",
    claim: loss_phrase,
    failover_time: |time| format!(", with a failover within {time}"),
    clients_intro: "The time holds for these applications only if their drivers give up on a silent server in time, which few do by default:",
    client_setting: |server, setting| format!("For {server}, set {setting} in: "),
    survival_intro: "This covers only the placement of members, not replication lag, disk failures or software bugs.",
    survival_header: [
        "component",
        "needs",
        "hosts it can lose",
        "zones it can lose",
        "smallest failure that stops it",
    ],
    serves_with: |what, at_least, of| format!("{what}: {at_least} of {of}"),
    optional_dependencies: |names| format!("keeps running without {names}"),
    stopped_by: |hosts, cause, what, [left, of, at_least]| {
        let plural = if hosts.len() == 1 { "" } else { "s" };
        let stops = cause.map_or_default(|cause| format!(", which stops {cause}"));
        let left = match left {
            0 => "none".to_owned(),
            some => some.to_string(),
        };
        format!(
            "host{plural} {}{stops} ({what}: {left} of {of} left, {at_least} needed)",
            join_with_and(hosts)
        )
    },
    no_loss: "none",
    dependents_intro: "If a component is down, so are its dependents:",
    accepted_exceptions: |claim, components| {
        format!("{claim}; these components may stop: {components}")
    },

    no_backups: "The cluster has no backups: data that is deleted by mistake, or lost on all its members, cannot be restored.",
    recovery_title: "Backup coverage",
    no_recovery_claim: "The description declares no recovery objectives. The table shows what the current backups achieve.",
    recovery_intro: |[lost, took]| {
        format!(
            "The data of these components can be restored from backups. The RPO (recovery point objective) is how much recent data may be lost; the RTO (recovery time objective) is how long a restore may take. The estimates follow from the schedules and the size of the data. Restore tests run alongside the cluster and measure the real figures, in seconds: `{lost}` and `{took}`."
        )
    },
    recovery_header: [
        "component",
        "restored from",
        "RPO, declared",
        "RPO, estimated",
        "RTO, declared",
        "RTO, estimated",
    ],
    backups_on: |backups, hosts, beside| {
        let beside = beside.map_or_default(|names| {
            format!(" Members of {names} run there too, so they are lost at the same time.")
        });
        format!(
            "**{backups}** stores the backups on {hosts}. If they are lost, members on other hosts still have the current data, but no earlier state can be restored until there are new backups.{beside}"
        )
    },
    backups_offsite: |backups| {
        format!(
            "**{backups}** stores the backups outside the cluster, so they survive the loss of all its hosts."
        )
    },
    key_storage: |keys| {
        format!("Restored data also needs these keys, which no backup has: {keys}.")
    },
    passphrase_storage: |backups, place| match place {
        Some(place) => format!(
            "The backups in **{backups}** are encrypted. Their passphrase is also stored outside the cluster: {place}. Without it, nothing can be restored."
        ),
        None => format!(
            "The backups in **{backups}** are encrypted, but the description does not say where their passphrase is stored outside the cluster. If it is lost with the cluster, nothing can be restored."
        ),
    },
    may_be_lost: "This data has no backup and may be lost:",
    lost_component: |component, why| format!("**{component}**: {why}"),
    not_backed_up: |names| format!("The data of these components has no backup: {names}."),

    order: "Deployment order",
    order_intro: "Hosts may boot in any order: members retry until their dependencies are ready. For the first deployment, start the components in the order below. Start all members of a component together, because some become healthy only with their peers. Start a component when its dependencies are healthy and their checks pass; components that do not depend on each other may start together. Apply changes in the same order, but one host at a time. Remove components in the reverse order. The checks of Prometheus pass only when everything else runs. Before the first users arrive, run a load test with realistic traffic and make sure that no alert fires.",
    order_step: |step| {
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
        let needs = needs.map_or_default(|needs| format!(", after {needs}"));
        let tasks =
            tasks.map_or_default(|tasks| format!("; then {tasks} must finish without an error"));
        let check = check.map_or_default(|check| format!(" — [check]({check})"));
        format!("**{component}** {place}{needs}{tasks}{check}")
    },

    recovery: (
        "Restore from backup",
        "Restore a backup when data was deleted or changed by mistake, or was lost on all members at once. For PostgreSQL, point-in-time recovery (PITR) replays the archived write-ahead log (WAL) up to a time that you choose. If only one member has lost its data, do not restore: it resyncs from the others, as described under [troubleshooting](#failure). Before you begin, write down when the mistake happened. Keep all remaining data, even if it is damaged, until the restore is complete and verified.",
    ),
    host: super::HostPhrases {
        title: "Reboot a host, or take it out",
        reboot: "Reboot hosts, one at a time. Leaders move away and members stop first, and all checks pass before the next host. `--all` or `--needed` chooses the hosts, and `--plan` only shows the steps. If the command is interrupted, run it again. If the host is unhealthy, add `--anyway`:",
        drain: "Take a host out for maintenance. Its members stay stopped, also across reboots, and its scheduled runs are skipped. Alerts for them fire unless you silence them:",
        undrain: "Put it back. If you deployed `--without` it meanwhile, run `rollout` afterwards:",
        columns: ["While this host is out", "this is unavailable"],
        automatic: |host| {
            format!(
                "[Reboots and maintenance]({host}), `rollout` and `restart` switch over by themselves. You can also do it by hand."
            )
        },
    },
    switchover: (
        "Switchover",
        "Before maintenance on a host, switch its primaries and leaders over to other hosts. Then stop the members, do the work and start them again. Continue with the next host only after every check has passed for a minute.",
    ),
    fail_back: (
        "Failback",
        "After a failover, the cluster may be healthy again while some roles are still on the wrong members. The next failure would then do more damage than the first, so move the roles back.",
    ),
    resize: (
        "Add and remove members",
        "Change the description, and read `cargo xtask diff` before you apply it: it says what members need when they join or leave. Follow the steps here in addition to the [usual ones](#start).",
    ),
    moving: (
        "Change host addresses",
        "Configuration files refer to hosts by address. Some components also store the addresses of their peers in their own data, which configuration files cannot change. So change addresses host by host, not component by component, even if only one host changes.",
    ),
    procedure_kind: |kind| match kind {
        ProcedureKind::Check => "Check",
        ProcedureKind::Failure => "Failure",
        ProcedureKind::Recovery => "Restore",
        ProcedureKind::Switchover => "Maintenance",
        ProcedureKind::FailBack => "Failback",
        ProcedureKind::Resize => "Scaling",
        ProcedureKind::Move => "New address",
    },
    full_stop: ".",
    prints: [
        "Expected output:",
        "Expected output of each:",
        "The output includes:",
        "The output of each includes:",
    ],
    prints_inline: [
        |words| format!(" Expect {words}:"),
        |words| format!(" Expect {words} from each:"),
        |words| format!(" The output includes {words}:"),
        |words| format!(" The output of each includes {words}:"),
    ],
    choose_one: "Run the command that fits:",
    manual_steps: "Or by hand:",
    prints_nothing: " Expect no output:",
    repeated: |words, number| format!("{words} {number} times"),
    pages_at: |address| format!("Its web interface is at <{address}>."),
    dependents_link: |list| format!("If it is down, so are [its dependents]({list})."),

    secrets: "Secrets",
    secrets_intro: |cluster| {
        format!(
            "Generated files contain no secret values. `cargo xtask secrets {cluster}` creates missing secrets and never changes existing ones. The commands in this runbook need no secrets on the command line: members have them in their environment."
        )
    },
    secrets_header: ["variable", "purpose"],
    provided_intro: |cluster, file| {
        format!(
            "These secrets come from third parties and cannot be generated. Write each value into `generated/{cluster}/{file}`, after the `=` of its line, unchanged and without quotes. Then run `cargo xtask secrets {cluster}`. Programs do not start while a secret that they need is missing."
        )
    },
    provided_header: ["line", "where to get it"],

    change_secret: "Rotate a secret",
    change_secret_intro: |cluster, file| {
        format!(
            "`cargo xtask secrets rotate` generates a new value and deploys it to every member that uses the secret. It first prints the steps and their impact on clients, and asks for confirmation. The old value stays in `generated/{cluster}/{file}` until the last step has finished: if the command is interrupted, run it again to resume. If a third party issues the value, or you want to choose it, write it into that file first. Replace `NAME` with the secret's variable, or leave it out to rotate all secrets:"
        )
    },
    change_secret_default: "The members that use the secret get the new value in a rolling restart, beginning with the component that owns it. Until it is complete, members with the old value and members with the new one may reject each other.",
    change_secret_custom: "These secrets have their own rotation procedure:",
    rotation_summary: |variable, explains| format!("{variable}: {explains}"),
    change_step: |number, says, members| match members {
        "" => format!(" ({number}) {says}."),
        members => format!(" ({number}) {says}: {members}."),
    },
    change_clients: "Deploy it to everything else that uses it",
};

/// `a`, `a and b`, `a, b and c`
fn join_with_and(names: &[String]) -> String {
    match names.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} and {last}", rest.join(", ")),
        Some(_) | None => names.concat(),
    }
}
