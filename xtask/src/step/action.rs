//! Everything that a step can do. Its ID, kind, title and effects follow from its action.

use super::StepKind::{self, Change, Check, Migration, Prepare, Removal, Restart, Wait};
use super::subject::{OutgoingMember, Subject, hosts, names, sorted_names};
use super::{DowntimePurpose, Effect, EffectKind, RestartReason};

/// The effects of an action that no running member notices, or that only changes what it has loaded.
const NO_EFFECTS: Vec<Effect> = Vec::new();

const RESTART_EFFECTS: [EffectKind; 3] = [EffectKind::Drain, EffectKind::Stop, EffectKind::Start];

/// Defines [`Action`] from rows of the form `Variant(fields) => kind, (ID), (title), effects;`. ID and title are arguments of `format!`.
macro_rules! actions {
    ($(
        $(#[$doc:meta])*
        $name:ident $(($($field:ident: $type:ty),+))? => $kind:expr, $id:tt, $title:tt, $effects:expr;
    )+) => {
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub(crate) enum Action {
            $($(#[$doc])* $name $(($($type),+))?,)+
        }

        #[allow(unused_variables, clippy::useless_format)]
        impl Action {
            pub(crate) fn kind(&self) -> StepKind {
                match self { $(Self::$name $(($($field),+))? => $kind,)+ }
            }

            /// What programs know it by. It stays the same from one release to the next.
            pub(crate) fn id(&self) -> String {
                match self { $(Self::$name $(($($field),+))? => format! $id,)+ }
            }

            /// Only for people: nothing is decided by it.
            pub(crate) fn title(&self) -> String {
                match self { $(Self::$name $(($($field),+))? => format! $title,)+ }
            }

            /// What it does to members, in order. The [checker](crate::safety) replays these.
            pub(crate) fn effects(&self) -> Vec<Effect> {
                match self { $(Self::$name $(($($field),+))? => $effects,)+ }
            }
        }
    };
}

actions! {
    // Members.
    /// They are on one host. `orphans` are no longer described, and make room for them.
    Restart(members: Vec<OutgoingMember>, reason: RestartReason, orphans: Vec<Subject>) => Restart, ("restart/{}", names(members)),
        ("{} on {}{}", names(members), hosts(members), reason.title_suffix()), [effects_for_each(orphans, &[EffectKind::Stop]), restart_effects(members)].concat();
    Resume(member: Subject) => Change, ("resume/{member}"), ("{}, which an earlier run has started", member.instance),
        member.effects([EffectKind::Start]);
    Stop(member: Subject) => Restart, ("stop/{member}"), ("stop {member}"), member.effects([EffectKind::Drain, EffectKind::Stop]);
    Start(member: Subject) => Restart, ("start/{member}"), ("start {member}"), member.effects([EffectKind::Start]);
    RollBack(member: Subject) => Restart, ("roll-back/{member}"), ("{} returns to its former version", member.instance),
        member.effects(RESTART_EFFECTS);
    RollBackAll(component: String, members: Vec<Subject>) => Restart, ("roll-back/{component}"), ("{component} returns to its former version"),
        effects_for_each(members, &RESTART_EFFECTS);
    StepDown(primary: Subject) => Change, ("step-down/{primary}"), ("{primary} steps down"), primary.effects([EffectKind::SwitchOver]);
    FailBack(members: Vec<Subject>) => Change, ("fail-back/{}", names(members)), ("failback to {}", names(members)), NO_EFFECTS;
    Drain(members: Vec<Subject>) => Change, ("drain"), ("drain {}", sorted_names(members)), effects_for_each(members, &[EffectKind::Drain]);
    EndDrain(members: Vec<String>) => Change, ("end-drain"), ("end the drain of {}", members.join(", ")), NO_EFFECTS;
    KeepOut(members: Vec<String>) => Change, ("keep-out"),
        ("the other load balancers keep {} out until a rollout has caught up", members.join(", ")), NO_EFFECTS;

    // Components.
    Healthy(component: String) => Wait, ("healthy/{component}"), ("{component} is healthy"), NO_EFFECTS;
    HasNotCrashed(member: String) => Check, ("has-not-crashed/{member}"), ("{member} has not crashed"), NO_EFFECTS;
    Validate(member: String) => Prepare, ("validate/{member}"), ("{member} validates its new configuration"), NO_EFFECTS;
    Reload(component: String) => Change, ("reload/{component}"), ("{component} reloads its configuration"), NO_EFFECTS;
    Configure(component: String) => Change, ("configure/{component}"), ("{component} gets its new settings"), NO_EFFECTS;
    HoldTimers(service: String) => Change, ("hold-timers/{service}"),
        ("scheduled tasks wait for the migration of {service}"), NO_EFFECTS;
    Migrate(service: String) => Migration, ("migrate/{service}"), ("the migration of {service}"), NO_EFFECTS;
    FirstRun(task: String, condition: String) => Change, ("first-run/{task}"), ("{task} runs, if {condition}"), NO_EFFECTS;
    NoPlaintext(store: String) => Wait, ("no-plaintext/{store}"), ("no client connects to {store} in plaintext"), NO_EFFECTS;
    PrepareEncryption(store: String, state: String) => Change, ("prepare-encryption/{store}/{state}"),
        ("the members of {store} prepare for `{state}` together"), NO_EFFECTS;

    // Procedures.
    /// A step that a component declares. What it prints is for its operation.
    Declared(id: String, kind: StepKind, title: String) => *kind, ("{id}"), ("{title}"), NO_EFFECTS;
    /// The same for one that stops or starts members.
    DeclaredRestart(step: Box<Action>, stops: Vec<Subject>, starts: Vec<Subject>) => step.kind(), ("{}", step.id()),
        ("{}", step.title()), [effects_for_each(stops, &[EffectKind::Stop]), effects_for_each(starts, &[EffectKind::Start])].concat();
    RestartClient(restart: Box<Action>) => restart.kind(), ("{}", restart.id()), ("restart {}", restart.title()), restart.effects();

    /// `guard` is the line that the hosts keep.
    AwaitRestore(store: String, guard: String) => Change, ("await-restore/{store}"),
        ("the hosts note that {store} waits for its restore"), NO_EFFECTS;
    StopClients(store: String, members: Vec<Subject>) => Change, ("stop-clients/{store}"),
        ("stop the services that use {store}"), effects_for_each(members, &[EffectKind::Stop]);

    // Membership.
    Join(member: Subject) => Change, ("join/{member}"), ("{member} joins {}", member.group),
        member.effects([EffectKind::Stop, EffectKind::Start, EffectKind::Join]);
    /// They start in a later step.
    Admit(members: Vec<Subject>, component: String) => Change, ("join/{}", names(members)),
        ("{} joins {component}", names(members)), NO_EFFECTS;
    /// `entry` is what the store's list calls it.
    Leave(member: Subject, entry: String) => Removal, ("leave/{member}/{}", member.instance.host),
        ("{entry} leaves {}", member.group), member.effects([EffectKind::Leave]);
    Forget(member: Subject, component: String) => Removal, ("leave/{member}"), ("{member} leaves {component}"),
        member.effects([EffectKind::Forget]);
    HandOver(member: Subject) => Change, ("hand-over/{member}"), ("{} hands over its data", member.instance), NO_EFFECTS;
    SetAside(member: Subject) => Change, ("set-aside/{member}"), ("set the old volumes of {} aside", member.instance), NO_EFFECTS;
    Release(member: Subject) => Change, ("release/{member}"), ("{} releases the name {member}", member.group), NO_EFFECTS;
    /// It has started in an earlier step.
    Enlist(member: Subject) => Change, ("enlist/{member}"), ("{member} joins {}", member.group), NO_EFFECTS;
    CaughtUp(member: Subject) => Wait, ("caught-up/{member}"), ("{member} has caught up"), NO_EFFECTS;
    ForgetFormerMembers(group: String) => Change, ("forget-members/{group}"), ("{group} forgets its former members"), NO_EFFECTS;
    Readdress(member: String) => Change, ("readdress/{member}"), ("{member} notes its new address"), NO_EFFECTS;
    SwitchFromLeaving(group: String) => Change, ("switch-from-leaving/{group}"),
        ("switchover if a member that leaves {group} is the primary"), NO_EFFECTS;

    // Moves.
    RememberFormerHosts(host: String) => Prepare, ("remember-former/{host}"), ("{host} notes where members were"), NO_EFFECTS;
    RememberSuccessors(host: String) => Prepare, ("remember-successors/{host}"), ("{host} notes where its members go"), NO_EFFECTS;
    HasRoom(from: String, to: String) => Check, ("has-room/{from}/{to}"), ("{to} has room for the volumes of {from}"), NO_EFFECTS;
    GetRsync(host: String) => Prepare, ("get-rsync/{host}"), ("{host} installs rsync, if it lacks it"), NO_EFFECTS;
    CopyLive(from: String, to: String) => Prepare, ("copy-live/{from}/{to}"),
        ("copy the volumes of {from} to {to} through this machine, while their members run"), NO_EFFECTS;
    SwitchOver(member: Subject) => Change, ("switch-over/{member}"),
        ("switch over if {} is the primary", member.instance), member.effects([EffectKind::SwitchOver]);
    Vacate(host: String) => Change, ("vacate/{host}"), ("{host} stops its timers, and gives up any virtual IP"), NO_EFFECTS;
    Remove(members: Vec<OutgoingMember>) => Removal, ("remove/{}", sorted_names(members)),
        ("stop {} on {}", sorted_names(members), hosts(members)), removal_effects(members);
    Carry(old: OutgoingMember, new: Subject) => Change, ("carry/{new}"),
        ("stop {}, and copy its last changes to {}", old.member.instance, new.instance.host), transfer_effects(old, new);
    HostLeaves(host: String, members: Vec<OutgoingMember>) => Removal, ("host-leaves/{host}"),
        ("stop the members on {host}, and remove its files and secrets; its volumes and its firewall stay"), removal_effects(members);
    ForgetFormerHosts => Change, ("forget-former"), ("forget where members were"), NO_EFFECTS;

    // The files and systems of hosts.
    SendFiles(host: String) => Prepare, ("send-files/{host}"), ("{host} receives its new files"), NO_EFFECTS;
    InstallFiles(host: String) => Change, ("install-files/{host}"), ("{host} installs its files"), NO_EFFECTS;
    InstallAllFiles => Change, ("install-files"), ("the hosts install their new files"), NO_EFFECTS;
    OpenFirewall(host: String) => Change, ("open-firewall/{host}"), ("the firewall of {host} admits the new connections"), NO_EFFECTS;
    SetUp(host: String) => Change, ("set-up/{host}"), ("set up the system of {host}"), NO_EFFECTS;
    Finish(host: String, orphans: Vec<Subject>) => Change, ("finish/{host}"), ("{host} finishes the rollout"),
        effects_for_each(orphans, &[EffectKind::Stop]);
    NoteSettings(host: String) => Prepare, ("note-settings/{host}"), ("{host} notes the deployed settings"), NO_EFFECTS;
    NoteCaughtUp => Change, ("note-caught-up"), ("note that the hosts have caught up with the last rotation"), NO_EFFECTS;
    SeedCertificates(host: String) => Change, ("seed-certificates/{host}"), ("{host} gets the certificates in use"), NO_EFFECTS;
    OrderCertificates(member: String) => Prepare, ("order-certificates/{member}"),
        ("{member} orders the certificates that it lacks"), NO_EFFECTS;
    ShareCertificates => Change, ("share-certificates"), ("edges without a certificate get that of a peer, if one has it"), NO_EFFECTS;

    // Images.
    LoadImages(host: String) => Prepare, ("load-images/{host}"), ("{host} gets the images that were saved"), NO_EFFECTS;
    PullImages(host: String) => Prepare, ("pull-images/{host}"), ("{host} gets the images that it lacks"), NO_EFFECTS;
    BuildImage(host: String, image: String) => Prepare, ("build/{host}/{image}"), ("{host} builds {image}"), NO_EFFECTS;
    EnsureImage(host: String, image: String) => Prepare, ("ensure/{host}/{image}"), ("{host} has {image}, or builds it"), NO_EFFECTS;
    BuildImageHere(image: String, architecture: String) => Prepare, ("build-here/{architecture}/{image}"),
        ("this machine builds {image} for {architecture}"), NO_EFFECTS;
    CopyImage(image: String, from: String, to: String) => Prepare, ("copy-image/{from}/{to}/{image}"),
        ("{to} gets {image} from {from}"), NO_EFFECTS;
    PinImages(host: String) => Prepare, ("pin-images/{host}"), ("{host} protects its images from garbage collection"), NO_EFFECTS;
    CheckImages(host: String) => Prepare, ("check-images/{host}"), ("{host} compares its images with the description"), NO_EFFECTS;

    // Maintenance.
    AllHealthy => Wait, ("all-healthy"), ("all checks pass"), NO_EFFECTS;
    CatchUp => Wait, ("catch-up"), ("members catch up"), NO_EFFECTS;
    DownloadUpdates(host: String) => Change, ("download-updates/{host}"), ("{host} downloads its updates"), NO_EFFECTS;
    InstallUpdates(host: String) => Change, ("install-updates/{host}"), ("{host} installs its updates"), NO_EFFECTS;
    MarkForReboot(host: String) => Change, ("mark/{host}"), ("{host} is marked for a reboot"), NO_EFFECTS;
    TakeOut(host: String, purpose: DowntimePurpose) => Change, ("take-out/{host}"), ("{host} is taken out of service"), NO_EFFECTS;
    MovePrimaries(host: String, component: String, members: Vec<Subject>) => Change,
        ("move-primaries/{host}/{component}"), ("move any primary of {component} away from {host}"),
        effects_for_each(members, &[EffectKind::SwitchOver]);
    StopHost(host: String, members: Vec<Subject>) => Restart, ("stop-host/{host}"), ("the members on {host} stop"),
        effects_for_each(members, &[EffectKind::Stop]);
    /// Its members have stopped before.
    Reboot(host: String) => Restart, ("reboot/{host}"), ("{host} reboots"), NO_EFFECTS;
    /// At the end of a maintenance, it also abandons a reboot.
    PutBack(host: String, members: Vec<Subject>, ends: DowntimePurpose) => Restart, ("put-back/{host}"),
        ("{host} is put back into service"), effects_for_each(members, &[EffectKind::Start]);
    Unmark(host: String) => Change, ("unmark/{host}"), ("{host} is done"), NO_EFFECTS;

    // Kubernetes.
    NodeFirewall(host: String) => Change, ("node-firewall/{host}"), ("the firewall of {host}"), NO_EFFECTS;
    FetchToken => Change, ("fetch-token"), ("the token with which hosts join"), NO_EFFECTS;
    InstallK3s(host: String, release: String) => Change, ("install-k3s/{host}"),
        ("{host} installs K3S {release} from get.k3s.io"), NO_EFFECTS;
    /// `purpose` is what the host has said, after a space.
    RestartK3s(host: String, release: String, purpose: String) => Change, ("restart-k3s/{host}"),
        ("K3S {release} restarts on {host}{purpose}; its pods keep running"), NO_EFFECTS;
    ForgetNode(host: String) => Change, ("forget-node/{host}"),
        ("{host} is a new machine: Kubernetes forgets the old one"), NO_EFFECTS;
    /// It has no described member left.
    NodeLeaves(host: String) => Removal, ("node-leaves/{host}"), ("{host} leaves Kubernetes, and keeps its volumes"), NO_EFFECTS;
    SpreadDns => Change, ("spread-dns"), ("CoreDNS runs on every host"), NO_EFFECTS;
    MakeDirectories(host: String) => Change, ("directories/{host}"), ("{host} gets the directories of its volumes"), NO_EFFECTS;
    ApplyShared => Change, ("apply-shared"), ("namespaces, volumes, policies and secrets"), NO_EFFECTS;
    Apply(component: String) => Change, ("apply/{component}"), ("the manifests of {component}"), NO_EFFECTS;
    ApplyEdge => Change, ("apply-edge"), ("the edge"), NO_EFFECTS;
    /// Kubernetes replaces them one at a time, which interrupts only the `sole` members of their groups.
    AwaitPods(component: String, sole: Vec<Subject>) => Change, ("await-pods/{component}"),
        ("wait for the pods of {component}"), effects_for_each(sole, &[EffectKind::Stop, EffectKind::Start]);
    AwaitTasks => Wait, ("await-tasks"), ("tasks have finished"), NO_EFFECTS;
    /// The checker follows only groups that are described.
    Prune => Removal, ("prune"), ("delete what is no longer described; volumes stay"), NO_EFFECTS;

    // The local Docker.
    CheckLocalImages => Prepare, ("check-images"), ("compare the images with the description"), NO_EFFECTS;
    StartForMigration(service: String) => Change, ("start-for/{service}"), ("what the migration of {service} needs"), NO_EFFECTS;
    KeepsRunning(member: String) => Wait, ("keeps-running/{member}"), ("{member} keeps running"), NO_EFFECTS;
    RunTask(task: String, cause: String) => Change, ("run-task/{task}"), ("{task}, because {cause}"), NO_EFFECTS;

    // Rotations.
    NoteMissed(hosts: Vec<String>) => Change, ("note-missed"), ("note that {} misses this rotation", hosts.join(", ")), NO_EFFECTS;
    /// Its last line reads the secrets of its phase, one in each line of its input.
    TellSecrets(member: String, secrets: String, purpose: &'static str) => Change, ("tell/{member}/{secrets}"),
        ("{secrets} for {member}{purpose}"), NO_EFFECTS;
    TryCertificate(member: Subject, restarts: bool) => Change, ("try-certificate/{member}"), ("{member} tries a new certificate first"),
        if *restarts { member.effects([EffectKind::Stop, EffectKind::Start]) } else { NO_EFFECTS };
    RestoreCertificate(member: Subject, restarts: bool) => Change, ("restore-certificate/{member}"),
        ("{member} gets its old certificate back"), if *restarts { member.effects([EffectKind::Stop, EffectKind::Start]) } else { NO_EFFECTS };
    SendCertificates(to: String) => Change, ("send-certificates/{to}"), ("{to} receives the new files"), NO_EFFECTS;
    ReloadCertificates(member: String) => Change, ("reload-certificates/{member}"), ("{member} reloads them"), NO_EFFECTS;
    AwaitReloads => Change, ("await-reloads"), ("wait for the reloads to take effect"), NO_EFFECTS;
    VerifyCertificates(members: String) => Change, ("verify-certificates/{members}"),
        ("verify the certificates served by {members}"), NO_EFFECTS;
}

impl Action {
    /// The serving members that it restarts in their turn of a rolling restart, and why.
    pub(crate) fn restarts(&self) -> Vec<(&Subject, RestartReason)> {
        if let Self::Restart(members, reason, _) = self {
            let running = members.iter().filter(|one| one.is_running);
            running.map(|one| (&one.member, *reason)).collect()
        } else if let Self::TryCertificate(member, true) = self {
            vec![(member, RestartReason::Certificates)]
        } else {
            Vec::new()
        }
    }
}

fn effects_for_each(members: &[Subject], kinds: &[EffectKind]) -> Vec<Effect> {
    Vec::from_iter(members.iter().flat_map(|one| one.effects(kinds.to_vec())))
}

fn restart_effects(members: &[OutgoingMember]) -> Vec<Effect> {
    let effects = members.iter().flat_map(|one| match one.is_running {
        true => one.effects(RESTART_EFFECTS),
        false => one.member.effects([EffectKind::Start]),
    });
    effects.collect()
}

fn removal_effects(members: &[OutgoingMember]) -> Vec<Effect> {
    let effects = members
        .iter()
        .flat_map(|one| one.effects([EffectKind::Stop, EffectKind::Abandon]));
    effects.collect()
}

fn transfer_effects(old: &OutgoingMember, new: &Subject) -> Vec<Effect> {
    let copy = new.effects([EffectKind::CopyFrom(old.member.instance.clone())]);
    [
        old.effects([EffectKind::Stop]),
        copy,
        old.member.effects([EffectKind::Abandon]),
    ]
    .concat()
}
