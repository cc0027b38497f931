//! Everything that a step can do. Its ID, kind, title and effects follow from its action.

use super::StepKind::{self, Change, Check, Migration, Prepare, Removal, Restart, Wait};
use super::subject::{Outgoing, Subject, hosts, names, sorted_names};
use super::{Does, Effect, Purpose, Reason};

/// Defines [`Action`] from rows of the form `Variant(fields) => kind, (ID), (title);`. The last two are arguments of `format!`.
macro_rules! actions {
    ($(
        $(#[$doc:meta])*
        $name:ident $(($($field:ident: $type:ty),+))? => $kind:expr, $id:tt, $title:tt;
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
        }
    };
}

actions! {
    // Members.
    /// They are on one host. `orphans` are no longer described, and make room for them.
    Restart(members: Vec<Outgoing>, reason: Reason, orphans: Vec<Subject>) => Restart, ("restart/{}", names(members)),
        ("{} on {}{}", names(members), hosts(members), reason.suffix());
    Resume(member: Subject) => Change, ("resume/{member}"), ("{}, which an earlier run has started", member.instance);
    Stop(member: Subject) => Restart, ("stop/{member}"), ("stop {member}");
    Start(member: Subject) => Restart, ("start/{member}"), ("start {member}");
    RollBack(member: Subject) => Restart, ("roll-back/{member}"), ("{} returns to its former version", member.instance);
    RollBackAll(component: String) => Restart, ("roll-back/{component}"), ("{component} returns to its former version");
    StepDown(primary: Subject) => Change, ("step-down/{primary}"), ("{primary} steps down");
    FailBack(members: Vec<Subject>) => Change, ("fail-back/{}", names(members)), ("failback to {}", names(members));
    Drain(members: Vec<Subject>) => Change, ("drain"), ("drain {}", sorted_names(members));
    EndDrain(members: Vec<String>) => Change, ("end-drain"), ("end the drain of {}", members.join(", "));
    KeepOut(members: Vec<String>) => Change, ("keep-out"),
        ("the other load balancers keep {} out until a rollout has caught up", members.join(", "));

    // Components.
    Healthy(component: String) => Wait, ("healthy/{component}"), ("{component} is healthy");
    HasNotCrashed(member: String) => Check, ("has-not-crashed/{member}"), ("{member} has not crashed");
    Validate(member: String) => Prepare, ("validate/{member}"), ("{member} validates its new configuration");
    Reload(component: String) => Change, ("reload/{component}"), ("{component} reloads its configuration");
    Configure(component: String) => Change, ("configure/{component}"), ("{component} gets its new settings");
    HoldTimers(service: String) => Change, ("hold-timers/{service}"),
        ("scheduled tasks wait for the migration of {service}");
    Migrate(service: String) => Migration, ("migrate/{service}"), ("the migration of {service}");
    FirstRun(task: String, condition: String) => Change, ("first-run/{task}"), ("{task} runs, if {condition}");
    NoPlaintext(store: String) => Wait, ("no-plaintext/{store}"), ("no client connects to {store} in plaintext");
    PrepareEncryption(store: String, state: String) => Change, ("prepare-encryption/{store}/{state}"),
        ("the members of {store} prepare for `{state}` together");

    // Procedures.
    /// A step that a component declares. What it prints is for its operation.
    Declared(id: String, kind: StepKind, title: String) => *kind, ("{id}"), ("{title}");
    /// The same for one that stops or starts members.
    DeclaredRestart(step: Box<Action>, stops: Vec<Subject>, starts: Vec<Subject>) => step.kind(), ("{}", step.id()),
        ("{}", step.title());
    RestartClient(restart: Box<Action>) => restart.kind(), ("{}", restart.id()), ("restart {}", restart.title());

    // Membership.
    Join(member: Subject) => Change, ("join/{member}"), ("{member} joins {}", member.group);
    /// They start in a later step.
    Admit(members: Vec<Subject>, component: String) => Change, ("join/{}", names(members)),
        ("{} joins {component}", names(members));
    /// `entry` is what the store's list calls it.
    Leave(member: Subject, entry: String) => Removal, ("leave/{member}/{}", member.instance.host),
        ("{entry} leaves {}", member.group);
    Forget(member: String, component: String) => Removal, ("leave/{member}"), ("{member} leaves {component}");
    HandOver(member: Subject) => Change, ("hand-over/{member}"), ("{} hands over its data", member.instance);
    SetAside(member: Subject) => Change, ("set-aside/{member}"), ("set the old volumes of {} aside", member.instance);
    Release(member: Subject) => Change, ("release/{member}"), ("{} releases the name {member}", member.group);
    /// It has started in an earlier step.
    Enlist(member: Subject) => Change, ("enlist/{member}"), ("{member} joins {}", member.group);
    CaughtUp(member: Subject) => Wait, ("caught-up/{member}"), ("{member} has caught up");
    ForgetFormerMembers(group: String) => Change, ("forget-members/{group}"), ("{group} forgets its former members");
    Readdress(member: String) => Change, ("readdress/{member}"), ("{member} notes its new address");
    SwitchFromLeaving(group: String) => Change, ("switch-from-leaving/{group}"),
        ("switchover if a member that leaves {group} is the primary");

    // Moves.
    RememberFormerHosts(host: String) => Prepare, ("remember-former/{host}"), ("{host} notes where members were");
    RememberSuccessors(host: String) => Prepare, ("remember-successors/{host}"), ("{host} notes where its members go");
    HasRoom(from: String, to: String) => Check, ("has-room/{from}/{to}"), ("{to} has room for the volumes of {from}");
    GetRsync(host: String) => Prepare, ("get-rsync/{host}"), ("{host} installs rsync, if it lacks it");
    CopyLive(from: String, to: String) => Prepare, ("copy-live/{from}/{to}"),
        ("copy the volumes of {from} to {to} through this machine, while their members run");
    SwitchOver(member: Subject) => Change, ("switch-over/{member}"),
        ("switch over if {} is the primary", member.instance);
    Vacate(host: String) => Change, ("vacate/{host}"), ("{host} stops its timers, and gives up any virtual IP");
    Remove(members: Vec<Outgoing>) => Removal, ("remove/{}", sorted_names(members)),
        ("stop {} on {}", sorted_names(members), hosts(members));
    Carry(old: Outgoing, new: Subject) => Change, ("carry/{new}"),
        ("stop {}, and copy its last changes to {}", old.member.instance, new.instance.host);
    HostLeaves(host: String, members: Vec<Outgoing>) => Removal, ("host-leaves/{host}"),
        ("stop the members on {host}, and remove its files and secrets; its volumes and its firewall stay");
    ForgetFormerHosts => Change, ("forget-former"), ("forget where members were");

    // The files and systems of hosts.
    SendFiles(host: String) => Prepare, ("send-files/{host}"), ("{host} receives its new files");
    InstallFiles(host: String) => Change, ("install-files/{host}"), ("{host} installs its files");
    InstallAllFiles => Change, ("install-files"), ("the hosts install their new files");
    OpenFirewall(host: String) => Change, ("open-firewall/{host}"), ("the firewall of {host} admits the new connections");
    SetUp(host: String) => Change, ("set-up/{host}"), ("set up the system of {host}");
    Finish(host: String, orphans: Vec<Subject>) => Change, ("finish/{host}"), ("{host} finishes the rollout");
    NoteSettings(host: String) => Prepare, ("note-settings/{host}"), ("{host} notes the deployed settings");
    NoteCaughtUp => Change, ("note-caught-up"), ("note that the hosts have caught up with the last rotation");
    SeedCertificates(host: String) => Change, ("seed-certificates/{host}"), ("{host} gets the certificates in use");
    OrderCertificates(member: String) => Prepare, ("order-certificates/{member}"),
        ("{member} orders the certificates that it lacks");
    ShareCertificates => Change, ("share-certificates"), ("edges without a certificate get that of a peer, if one has it");

    // Images.
    LoadImages(host: String) => Prepare, ("load-images/{host}"), ("{host} gets the images that were saved");
    PullImages(host: String) => Prepare, ("pull-images/{host}"), ("{host} gets the images that it lacks");
    BuildImage(host: String, image: String) => Prepare, ("build/{host}/{image}"), ("{host} builds {image}");
    EnsureImage(host: String, image: String) => Prepare, ("ensure/{host}/{image}"), ("{host} has {image}, or builds it");
    BuildImageHere(image: String, architecture: String) => Prepare, ("build-here/{architecture}/{image}"),
        ("this machine builds {image} for {architecture}");
    CopyImage(image: String, from: String, to: String) => Prepare, ("copy-image/{from}/{to}/{image}"),
        ("{to} gets {image} from {from}");
    PinImages(host: String) => Prepare, ("pin-images/{host}"), ("{host} protects its images from garbage collection");
    CheckImages(host: String) => Prepare, ("check-images/{host}"), ("{host} compares its images with the description");

    // Maintenance.
    AllHealthy => Wait, ("all-healthy"), ("all checks pass");
    CatchUp => Wait, ("catch-up"), ("members catch up");
    DownloadUpdates(host: String) => Change, ("download-updates/{host}"), ("{host} downloads its updates");
    InstallUpdates(host: String) => Change, ("install-updates/{host}"), ("{host} installs its updates");
    MarkForReboot(host: String) => Change, ("mark/{host}"), ("{host} is marked for a reboot");
    TakeOut(host: String, purpose: Purpose) => Change, ("take-out/{host}"), ("{host} is taken out of service");
    MovePrimaries(host: String, component: String, members: Vec<Subject>) => Change,
        ("move-primaries/{host}/{component}"), ("move any primary of {component} away from {host}");
    StopHost(host: String, members: Vec<Subject>) => Restart, ("stop-host/{host}"), ("the members on {host} stop");
    Reboot(host: String) => Restart, ("reboot/{host}"), ("{host} reboots");
    /// At the end of a maintenance, it also abandons a reboot.
    PutBack(host: String, members: Vec<Subject>, ends: Purpose) => Restart, ("put-back/{host}"),
        ("{host} is put back into service");
    Unmark(host: String) => Change, ("unmark/{host}"), ("{host} is done");

    // Kubernetes.
    NodeFirewall(host: String) => Change, ("node-firewall/{host}"), ("the firewall of {host}");
    FetchToken => Change, ("fetch-token"), ("the token with which hosts join");
    InstallK3s(host: String, release: String) => Change, ("install-k3s/{host}"),
        ("{host} installs K3S {release} from get.k3s.io");
    /// `purpose` is what the host has said, after a space.
    RestartK3s(host: String, release: String, purpose: String) => Change, ("restart-k3s/{host}"),
        ("K3S {release} restarts on {host}{purpose}; its pods keep running");
    ForgetNode(host: String) => Change, ("forget-node/{host}"),
        ("{host} is a new machine: Kubernetes forgets the old one");
    NodeLeaves(host: String) => Removal, ("node-leaves/{host}"), ("{host} leaves Kubernetes, and keeps its volumes");
    SpreadDns => Change, ("spread-dns"), ("CoreDNS runs on every host");
    MakeDirectories(host: String) => Change, ("directories/{host}"), ("{host} gets the directories of its volumes");
    ApplyShared => Change, ("apply-shared"), ("namespaces, volumes, policies and secrets");
    Apply(component: String) => Change, ("apply/{component}"), ("the manifests of {component}");
    ApplyEdge => Change, ("apply-edge"), ("the edge");
    /// Kubernetes replaces them one at a time, which interrupts only the `sole` members of their groups.
    AwaitPods(component: String, sole: Vec<Subject>) => Change, ("await-pods/{component}"),
        ("wait for the pods of {component}");
    AwaitTasks => Wait, ("await-tasks"), ("tasks have finished");
    Prune => Removal, ("prune"), ("delete what is no longer described; volumes stay");

    // The local Docker.
    CheckLocalImages => Prepare, ("check-images"), ("compare the images with the description");
    StartForMigration(service: String) => Change, ("start-for/{service}"), ("what the migration of {service} needs");
    KeepsRunning(member: String) => Wait, ("keeps-running/{member}"), ("{member} keeps running");
    RunTask(task: String, cause: String) => Change, ("run-task/{task}"), ("{task}, because {cause}");

    // Rotations.
    NoteMissed(hosts: Vec<String>) => Change, ("note-missed"), ("note that {} misses this rotation", hosts.join(", "));
    /// Its last line reads the secrets of its phase, one in each line of its input.
    TellSecrets(member: String, secrets: String, purpose: &'static str) => Change, ("tell/{member}/{secrets}"),
        ("{secrets} for {member}{purpose}");
    TryCertificate(member: String) => Change, ("try-certificate/{member}"), ("{member} tries a new certificate first");
    RestoreCertificate(member: String) => Change, ("restore-certificate/{member}"),
        ("{member} gets its old certificate back");
    SendCertificates(to: String) => Change, ("send-certificates/{to}"), ("{to} receives the new files");
    ReloadCertificates(member: String) => Change, ("reload-certificates/{member}"), ("{member} reloads them");
    AwaitReloads => Change, ("await-reloads"), ("wait for the reloads to take effect");
    VerifyCertificates(members: String) => Change, ("verify-certificates/{members}"),
        ("verify the certificates served by {members}");
}

impl Action {
    /// What it does to members, in order. The [checker](crate::check) replays these.
    #[allow(clippy::wildcard_enum_match_arm)]
    pub(crate) fn effects(&self) -> Vec<Effect> {
        let each = |members: &[Subject], does: Does| {
            Vec::from_iter(members.iter().flat_map(|one| one.gets([does.clone()])))
        };
        match self {
            Self::Restart(members, _, orphans) => {
                let mut effects = each(orphans, Does::Stop);
                for one in members {
                    if one.is_running {
                        effects.extend(one.gets([Does::Drain, Does::Stop]));
                    }
                    effects.extend(one.member.gets([Does::Start]));
                }
                effects
            }
            Self::DeclaredRestart(_, stops, starts) => {
                [each(stops, Does::Stop), each(starts, Does::Start)].concat()
            }
            Self::RestartClient(restart) => restart.effects(),
            Self::Resume(member) | Self::Start(member) => member.gets([Does::Start]),
            Self::Stop(member) => member.gets([Does::Drain, Does::Stop]),
            Self::StepDown(member) | Self::SwitchOver(member) => member.gets([Does::SwitchOver]),
            Self::MovePrimaries(_, _, members) => each(members, Does::SwitchOver),
            Self::Drain(members) => each(members, Does::Drain),
            Self::Join(member) => member.gets([Does::Stop, Does::Start, Does::Join]),
            Self::Leave(member, _) => member.gets([Does::Leave]),
            Self::Remove(members) | Self::HostLeaves(_, members) => members
                .iter()
                .flat_map(|one| one.gets([Does::Stop, Does::Abandon]))
                .collect(),
            Self::Carry(old, new) => [
                old.gets([Does::Stop]),
                new.gets([Does::CopyFrom(old.member.instance.clone())]),
                old.member.gets([Does::Abandon]),
            ]
            .concat(),
            Self::Finish(_, members) | Self::StopHost(_, members) => each(members, Does::Stop),
            Self::AwaitPods(_, sole) => [each(sole, Does::Stop), each(sole, Does::Start)].concat(),
            Self::PutBack(_, members, _) => each(members, Does::Start),
            _ => Vec::new(),
        }
    }
}
