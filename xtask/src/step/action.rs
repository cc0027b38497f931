//! Everything that a step can do. Its ID, kind, title and effects follow from its action.

use super::StepKind::{self, Change, Check, Migration, Prepare, Removal, Restart, Wait};
use super::subject::{Outgoing, Subject, hosts, names, sorted_names};
use super::{Effect, EffectKind, Purpose, Reason};

/// The effects of an action that no running member notices, or that only changes what it has loaded.
const NONE: Vec<Effect> = Vec::new();

const RESTART: [EffectKind; 3] = [EffectKind::Drain, EffectKind::Stop, EffectKind::Start];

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
    Restart(members: Vec<Outgoing>, reason: Reason, orphans: Vec<Subject>) => Restart, ("restart/{}", names(members)),
        ("{} on {}{}", names(members), hosts(members), reason.suffix()), [each(orphans, &[EffectKind::Stop]), restarted(members)].concat();
    Resume(member: Subject) => Change, ("resume/{member}"), ("{}, which an earlier run has started", member.instance),
        member.effects([EffectKind::Start]);
    Stop(member: Subject) => Restart, ("stop/{member}"), ("stop {member}"), member.effects([EffectKind::Drain, EffectKind::Stop]);
    Start(member: Subject) => Restart, ("start/{member}"), ("start {member}"), member.effects([EffectKind::Start]);
    RollBack(member: Subject) => Restart, ("roll-back/{member}"), ("{} returns to its former version", member.instance),
        member.effects(RESTART);
    RollBackAll(component: String, members: Vec<Subject>) => Restart, ("roll-back/{component}"), ("{component} returns to its former version"),
        each(members, &RESTART);
    StepDown(primary: Subject) => Change, ("step-down/{primary}"), ("{primary} steps down"), primary.effects([EffectKind::SwitchOver]);
    FailBack(members: Vec<Subject>) => Change, ("fail-back/{}", names(members)), ("failback to {}", names(members)), NONE;
    Drain(members: Vec<Subject>) => Change, ("drain"), ("drain {}", sorted_names(members)), each(members, &[EffectKind::Drain]);
    EndDrain(members: Vec<String>) => Change, ("end-drain"), ("end the drain of {}", members.join(", ")), NONE;
    KeepOut(members: Vec<String>) => Change, ("keep-out"),
        ("the other load balancers keep {} out until a rollout has caught up", members.join(", ")), NONE;

    // Components.
    Healthy(component: String) => Wait, ("healthy/{component}"), ("{component} is healthy"), NONE;
    HasNotCrashed(member: String) => Check, ("has-not-crashed/{member}"), ("{member} has not crashed"), NONE;
    Validate(member: String) => Prepare, ("validate/{member}"), ("{member} validates its new configuration"), NONE;
    Reload(component: String) => Change, ("reload/{component}"), ("{component} reloads its configuration"), NONE;
    Configure(component: String) => Change, ("configure/{component}"), ("{component} gets its new settings"), NONE;
    HoldTimers(service: String) => Change, ("hold-timers/{service}"),
        ("scheduled tasks wait for the migration of {service}"), NONE;
    Migrate(service: String) => Migration, ("migrate/{service}"), ("the migration of {service}"), NONE;
    FirstRun(task: String, condition: String) => Change, ("first-run/{task}"), ("{task} runs, if {condition}"), NONE;
    NoPlaintext(store: String) => Wait, ("no-plaintext/{store}"), ("no client connects to {store} in plaintext"), NONE;
    PrepareEncryption(store: String, state: String) => Change, ("prepare-encryption/{store}/{state}"),
        ("the members of {store} prepare for `{state}` together"), NONE;

    // Procedures.
    /// A step that a component declares. What it prints is for its operation.
    Declared(id: String, kind: StepKind, title: String) => *kind, ("{id}"), ("{title}"), NONE;
    /// The same for one that stops or starts members.
    DeclaredRestart(step: Box<Action>, stops: Vec<Subject>, starts: Vec<Subject>) => step.kind(), ("{}", step.id()),
        ("{}", step.title()), [each(stops, &[EffectKind::Stop]), each(starts, &[EffectKind::Start])].concat();
    RestartClient(restart: Box<Action>) => restart.kind(), ("{}", restart.id()), ("restart {}", restart.title()), restart.effects();

    /// `guard` is the line that the hosts keep.
    AwaitRestore(store: String, guard: String) => Change, ("await-restore/{store}"),
        ("the hosts note that {store} waits for its restore"), NONE;
    StopClients(store: String, members: Vec<Subject>) => Change, ("stop-clients/{store}"),
        ("stop the services that use {store}"), each(members, &[EffectKind::Stop]);

    // Membership.
    Join(member: Subject) => Change, ("join/{member}"), ("{member} joins {}", member.group),
        member.effects([EffectKind::Stop, EffectKind::Start, EffectKind::Join]);
    /// They start in a later step.
    Admit(members: Vec<Subject>, component: String) => Change, ("join/{}", names(members)),
        ("{} joins {component}", names(members)), NONE;
    /// `entry` is what the store's list calls it.
    Leave(member: Subject, entry: String) => Removal, ("leave/{member}/{}", member.instance.host),
        ("{entry} leaves {}", member.group), member.effects([EffectKind::Leave]);
    Forget(member: Subject, component: String) => Removal, ("leave/{member}"), ("{member} leaves {component}"),
        member.effects([EffectKind::Forget]);
    HandOver(member: Subject) => Change, ("hand-over/{member}"), ("{} hands over its data", member.instance), NONE;
    SetAside(member: Subject) => Change, ("set-aside/{member}"), ("set the old volumes of {} aside", member.instance), NONE;
    Release(member: Subject) => Change, ("release/{member}"), ("{} releases the name {member}", member.group), NONE;
    /// It has started in an earlier step.
    Enlist(member: Subject) => Change, ("enlist/{member}"), ("{member} joins {}", member.group), NONE;
    CaughtUp(member: Subject) => Wait, ("caught-up/{member}"), ("{member} has caught up"), NONE;
    ForgetFormerMembers(group: String) => Change, ("forget-members/{group}"), ("{group} forgets its former members"), NONE;
    Readdress(member: String) => Change, ("readdress/{member}"), ("{member} notes its new address"), NONE;
    SwitchFromLeaving(group: String) => Change, ("switch-from-leaving/{group}"),
        ("switchover if a member that leaves {group} is the primary"), NONE;

    // Moves.
    RememberFormerHosts(host: String) => Prepare, ("remember-former/{host}"), ("{host} notes where members were"), NONE;
    RememberSuccessors(host: String) => Prepare, ("remember-successors/{host}"), ("{host} notes where its members go"), NONE;
    HasRoom(from: String, to: String) => Check, ("has-room/{from}/{to}"), ("{to} has room for the volumes of {from}"), NONE;
    GetRsync(host: String) => Prepare, ("get-rsync/{host}"), ("{host} installs rsync, if it lacks it"), NONE;
    CopyLive(from: String, to: String) => Prepare, ("copy-live/{from}/{to}"),
        ("copy the volumes of {from} to {to} through this machine, while their members run"), NONE;
    SwitchOver(member: Subject) => Change, ("switch-over/{member}"),
        ("switch over if {} is the primary", member.instance), member.effects([EffectKind::SwitchOver]);
    Vacate(host: String) => Change, ("vacate/{host}"), ("{host} stops its timers, and gives up any virtual IP"), NONE;
    Remove(members: Vec<Outgoing>) => Removal, ("remove/{}", sorted_names(members)),
        ("stop {} on {}", sorted_names(members), hosts(members)), removed(members);
    Carry(old: Outgoing, new: Subject) => Change, ("carry/{new}"),
        ("stop {}, and copy its last changes to {}", old.member.instance, new.instance.host), carried(old, new);
    HostLeaves(host: String, members: Vec<Outgoing>) => Removal, ("host-leaves/{host}"),
        ("stop the members on {host}, and remove its files and secrets; its volumes and its firewall stay"), removed(members);
    ForgetFormerHosts => Change, ("forget-former"), ("forget where members were"), NONE;

    // The files and systems of hosts.
    SendFiles(host: String) => Prepare, ("send-files/{host}"), ("{host} receives its new files"), NONE;
    InstallFiles(host: String) => Change, ("install-files/{host}"), ("{host} installs its files"), NONE;
    InstallAllFiles => Change, ("install-files"), ("the hosts install their new files"), NONE;
    OpenFirewall(host: String) => Change, ("open-firewall/{host}"), ("the firewall of {host} admits the new connections"), NONE;
    SetUp(host: String) => Change, ("set-up/{host}"), ("set up the system of {host}"), NONE;
    Finish(host: String, orphans: Vec<Subject>) => Change, ("finish/{host}"), ("{host} finishes the rollout"),
        each(orphans, &[EffectKind::Stop]);
    NoteSettings(host: String) => Prepare, ("note-settings/{host}"), ("{host} notes the deployed settings"), NONE;
    NoteCaughtUp => Change, ("note-caught-up"), ("note that the hosts have caught up with the last rotation"), NONE;
    SeedCertificates(host: String) => Change, ("seed-certificates/{host}"), ("{host} gets the certificates in use"), NONE;
    OrderCertificates(member: String) => Prepare, ("order-certificates/{member}"),
        ("{member} orders the certificates that it lacks"), NONE;
    ShareCertificates => Change, ("share-certificates"), ("edges without a certificate get that of a peer, if one has it"), NONE;

    // Images.
    LoadImages(host: String) => Prepare, ("load-images/{host}"), ("{host} gets the images that were saved"), NONE;
    PullImages(host: String) => Prepare, ("pull-images/{host}"), ("{host} gets the images that it lacks"), NONE;
    BuildImage(host: String, image: String) => Prepare, ("build/{host}/{image}"), ("{host} builds {image}"), NONE;
    EnsureImage(host: String, image: String) => Prepare, ("ensure/{host}/{image}"), ("{host} has {image}, or builds it"), NONE;
    BuildImageHere(image: String, architecture: String) => Prepare, ("build-here/{architecture}/{image}"),
        ("this machine builds {image} for {architecture}"), NONE;
    CopyImage(image: String, from: String, to: String) => Prepare, ("copy-image/{from}/{to}/{image}"),
        ("{to} gets {image} from {from}"), NONE;
    PinImages(host: String) => Prepare, ("pin-images/{host}"), ("{host} protects its images from garbage collection"), NONE;
    CheckImages(host: String) => Prepare, ("check-images/{host}"), ("{host} compares its images with the description"), NONE;

    // Maintenance.
    AllHealthy => Wait, ("all-healthy"), ("all checks pass"), NONE;
    CatchUp => Wait, ("catch-up"), ("members catch up"), NONE;
    DownloadUpdates(host: String) => Change, ("download-updates/{host}"), ("{host} downloads its updates"), NONE;
    InstallUpdates(host: String) => Change, ("install-updates/{host}"), ("{host} installs its updates"), NONE;
    MarkForReboot(host: String) => Change, ("mark/{host}"), ("{host} is marked for a reboot"), NONE;
    TakeOut(host: String, purpose: Purpose) => Change, ("take-out/{host}"), ("{host} is taken out of service"), NONE;
    MovePrimaries(host: String, component: String, members: Vec<Subject>) => Change,
        ("move-primaries/{host}/{component}"), ("move any primary of {component} away from {host}"),
        each(members, &[EffectKind::SwitchOver]);
    StopHost(host: String, members: Vec<Subject>) => Restart, ("stop-host/{host}"), ("the members on {host} stop"),
        each(members, &[EffectKind::Stop]);
    /// Its members have stopped before.
    Reboot(host: String) => Restart, ("reboot/{host}"), ("{host} reboots"), NONE;
    /// At the end of a maintenance, it also abandons a reboot.
    PutBack(host: String, members: Vec<Subject>, ends: Purpose) => Restart, ("put-back/{host}"),
        ("{host} is put back into service"), each(members, &[EffectKind::Start]);
    Unmark(host: String) => Change, ("unmark/{host}"), ("{host} is done"), NONE;

    // Kubernetes.
    NodeFirewall(host: String) => Change, ("node-firewall/{host}"), ("the firewall of {host}"), NONE;
    FetchToken => Change, ("fetch-token"), ("the token with which hosts join"), NONE;
    InstallK3s(host: String, release: String) => Change, ("install-k3s/{host}"),
        ("{host} installs K3S {release} from get.k3s.io"), NONE;
    /// `purpose` is what the host has said, after a space.
    RestartK3s(host: String, release: String, purpose: String) => Change, ("restart-k3s/{host}"),
        ("K3S {release} restarts on {host}{purpose}; its pods keep running"), NONE;
    ForgetNode(host: String) => Change, ("forget-node/{host}"),
        ("{host} is a new machine: Kubernetes forgets the old one"), NONE;
    /// It has no described member left.
    NodeLeaves(host: String) => Removal, ("node-leaves/{host}"), ("{host} leaves Kubernetes, and keeps its volumes"), NONE;
    SpreadDns => Change, ("spread-dns"), ("CoreDNS runs on every host"), NONE;
    MakeDirectories(host: String) => Change, ("directories/{host}"), ("{host} gets the directories of its volumes"), NONE;
    ApplyShared => Change, ("apply-shared"), ("namespaces, volumes, policies and secrets"), NONE;
    Apply(component: String) => Change, ("apply/{component}"), ("the manifests of {component}"), NONE;
    ApplyEdge => Change, ("apply-edge"), ("the edge"), NONE;
    /// Kubernetes replaces them one at a time, which interrupts only the `sole` members of their groups.
    AwaitPods(component: String, sole: Vec<Subject>) => Change, ("await-pods/{component}"),
        ("wait for the pods of {component}"), each(sole, &[EffectKind::Stop, EffectKind::Start]);
    AwaitTasks => Wait, ("await-tasks"), ("tasks have finished"), NONE;
    /// The checker follows only groups that are described.
    Prune => Removal, ("prune"), ("delete what is no longer described; volumes stay"), NONE;

    // The local Docker.
    CheckLocalImages => Prepare, ("check-images"), ("compare the images with the description"), NONE;
    StartForMigration(service: String) => Change, ("start-for/{service}"), ("what the migration of {service} needs"), NONE;
    KeepsRunning(member: String) => Wait, ("keeps-running/{member}"), ("{member} keeps running"), NONE;
    RunTask(task: String, cause: String) => Change, ("run-task/{task}"), ("{task}, because {cause}"), NONE;

    // Rotations.
    NoteMissed(hosts: Vec<String>) => Change, ("note-missed"), ("note that {} misses this rotation", hosts.join(", ")), NONE;
    /// Its last line reads the secrets of its phase, one in each line of its input.
    TellSecrets(member: String, secrets: String, purpose: &'static str) => Change, ("tell/{member}/{secrets}"),
        ("{secrets} for {member}{purpose}"), NONE;
    TryCertificate(member: Subject, restarts: bool) => Change, ("try-certificate/{member}"), ("{member} tries a new certificate first"),
        if *restarts { member.effects([EffectKind::Stop, EffectKind::Start]) } else { NONE };
    RestoreCertificate(member: Subject, restarts: bool) => Change, ("restore-certificate/{member}"),
        ("{member} gets its old certificate back"), if *restarts { member.effects([EffectKind::Stop, EffectKind::Start]) } else { NONE };
    SendCertificates(to: String) => Change, ("send-certificates/{to}"), ("{to} receives the new files"), NONE;
    ReloadCertificates(member: String) => Change, ("reload-certificates/{member}"), ("{member} reloads them"), NONE;
    AwaitReloads => Change, ("await-reloads"), ("wait for the reloads to take effect"), NONE;
    VerifyCertificates(members: String) => Change, ("verify-certificates/{members}"),
        ("verify the certificates served by {members}"), NONE;
}

impl Action {
    /// The serving members that it restarts in their turn of a rolling restart, and why.
    pub(crate) fn restarts(&self) -> Vec<(&Subject, Reason)> {
        if let Self::Restart(members, reason, _) = self {
            let running = members.iter().filter(|one| one.is_running);
            running.map(|one| (&one.member, *reason)).collect()
        } else if let Self::TryCertificate(member, true) = self {
            vec![(member, Reason::Certificates)]
        } else {
            Vec::new()
        }
    }
}

fn each(members: &[Subject], does: &[EffectKind]) -> Vec<Effect> {
    Vec::from_iter(members.iter().flat_map(|one| one.effects(does.to_vec())))
}

fn restarted(members: &[Outgoing]) -> Vec<Effect> {
    let effects = members.iter().flat_map(|one| match one.is_running {
        true => one.effects(RESTART),
        false => one.member.effects([EffectKind::Start]),
    });
    effects.collect()
}

fn removed(members: &[Outgoing]) -> Vec<Effect> {
    let effects = members
        .iter()
        .flat_map(|one| one.effects([EffectKind::Stop, EffectKind::Abandon]));
    effects.collect()
}

fn carried(old: &Outgoing, new: &Subject) -> Vec<Effect> {
    let copy = new.effects([EffectKind::CopyFrom(old.member.instance.clone())]);
    [
        old.effects([EffectKind::Stop]),
        copy,
        old.member.effects([EffectKind::Abandon]),
    ]
    .concat()
}
