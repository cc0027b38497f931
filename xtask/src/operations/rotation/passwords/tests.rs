//! A Docker that only answers, and writes down what it was told.

use std::sync::{LazyLock, Mutex};
use std::thread;
use std::time::Duration;

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::file_tree::digest;
use lurus_spec::prelude::{Cluster, Nats, Service, TargetFeature};
use lurus_spec::{Compiled, compile};
use sample::inventory::{images, minimal};

use super::super::Outage;
use super::*;
use crate::Spec;
use crate::backend::shell::{FUNCTIONS, Shell};
use crate::repo::workspace::Workspace;
use crate::secrets::rotation::Store;
use crate::secrets::store::parse;
use crate::secrets::{EditPolicy, MissingPolicy, Scope, unfinished_changes, update};

const APP: &str = "NATS_APP_PASSWORD";
/// The store of `local`.
const LOCAL_STORE: &str = "local/secrets/.env";

/// Programs that write down each line that changes something, with its input. A line that contains
/// `$fails` fails. With a file `conflict`, the next start of a container fails.
const MOCK_PROGRAMS: &str = r#"
did() {
    case $1 in
        *" ps "*) echo "${1##* }:running::0" ;;
        *)
            input=$(cat)
            printf '%s\t%s\n' "$1" "$(printf %s "$input" | tr '\n' ' ')" >>log
            case $1 in *"$fails"*) echo "no room left for $input" && return 1 ;; esac
            case $1 in *" up -d "*) rm conflict 2>/dev/null && echo "the name is already in use" && return 1 ;; esac
            return 0
            ;;
    esac
}
docker() { did "docker $*"; }
tar() { echo "$*"; }
ssh() { did "ssh $*"; }
kubectl() { did "kubectl $*"; }
sh() { did "sh $*"; }
sleep() { :; }
awaits() { echo check >>guards; }
soon() { :; }
serves() { :; }
lock() { echo "lock $2" >>guards; [ ! -e locked ] || { cat locked >&2; return 10; }; }
read_history() { :; }
unlock() { echo "unlock $2" >>guards; }
"#;

/// What Kubernetes has.
const PODS: &str = r#"{"items": [
    {"metadata": {"labels": {"app.kubernetes.io/name": "nats"}}, "status": {"availableReplicas": 3}},
    {"metadata": {"labels": {"app.kubernetes.io/name": "web"}}, "status": {"availableReplicas": 1}}
]}"#;

fn described() -> Vec<Cluster> {
    use minimal::hosts::{NODE_1, NODE_2, NODE_3};
    let mut cluster = Cluster::new("shop", minimal::inventory())
        .network(minimal::networks::DATA)
        .trusts(minimal::networks::DATA)
        .encryption(lurus_spec::model::Encryption::Off)
        .disposable()
        .may_be_lost("only tests write to it");
    let nats = cluster.add(Nats::new("nats").on([NODE_1, NODE_2, NODE_3]));
    cluster.add(
        Service::new("web", images::GATEWAY)
            .on([NODE_2])
            .env("NATS_URL", nats.url())
            .secret("SESSION", "session"),
    );
    vec![cluster]
}

fn in_pods() -> Vec<Cluster> {
    let clusters = described().into_iter();
    let clusters = clusters.map(|cluster| {
        let mut cluster = cluster.target("k3s");
        cluster.omit(TargetFeature::Networks, "k3s");
        cluster
    });
    clusters.collect()
}

struct Fixture {
    _directory: tempfile::TempDir,
    workspace: Workspace,
    compiled: &'static Compiled,
    /// A line that contains this fails.
    failing_pattern: &'static str,
    /// How a member is that is not well.
    unhealthy: Mutex<(&'static str, &'static str)>,
    /// What hosts have in the place of their secrets, if it is not what this machine has for them.
    secrets: Option<&'static str>,
    /// Where hosts have their files.
    folder: &'static str,
    /// How many hosts are asked at this moment, and how many were at most.
    concurrency: Mutex<(usize, usize)>,
    /// How many must have been asked at once before one answers.
    min_concurrency: usize,
}

impl Fixture {
    /// A cluster whose secrets were created, and which runs.
    fn new() -> Self {
        static COMPILED: LazyLock<Compiled> = LazyLock::new(|| compile(&described()[0]).unwrap());
        Self::of(described, &COMPILED)
    }

    fn in_pods() -> Self {
        static COMPILED: LazyLock<Compiled> = LazyLock::new(|| compile(&in_pods()[0]).unwrap());
        Self::of(in_pods, &COMPILED)
    }

    fn of(clusters: fn() -> Vec<Cluster>, compiled: &'static Compiled) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let spec = Spec {
            clusters,
            ..Spec::default()
        };
        let generated = Utf8PathBuf::try_from(directory.path().join("generated")).unwrap();
        let place = Self {
            _directory: directory,
            workspace: Workspace::new(spec, Some(generated)).unwrap(),
            compiled,
            failing_pattern: "nothing",
            unhealthy: Mutex::new(("nobody", "")),
            secrets: None,
            folder: "/opt/lurus/shop",
            concurrency: Mutex::default(),
            min_concurrency: 1,
        };
        place.update().unwrap();
        place
    }

    fn update(&self) -> Result<(), Failure> {
        let (workspace, compiled) = (&self.workspace, self.compiled);
        let mut scopes = Scope::all(compiled).into_iter();
        scopes.try_for_each(|scope| {
            update(
                workspace,
                compiled,
                scope,
                MissingPolicy::Report,
                EditPolicy::Refused,
            )
            .map(drop)
        })
    }

    fn rotate(&self, names: &[&str], on: On) -> Result<(), Failure> {
        self.rotate_if(names, on, &|| Ok(true))
    }

    /// `agree` runs between the plan and its start. If it says no, the plan is only shown.
    fn rotate_if(
        &self,
        names: &[&str],
        on: On,
        agree: &dyn Fn() -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        let _ = fs::remove_file(self.root().join("log"));
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let prelude = format!("{FUNCTIONS}fails='{}'{MOCK_PROGRAMS}", self.failing_pattern);
        let shell = Shell {
            advisor: Default::default(),
            folder: self.root(),
            prelude,
        };
        let rotation = Rotation {
            store: Store::open(&self.workspace, self.compiled, on)?,
            plan: &self.compiled.plans[on.name()],
            on,
            outage: Outage::default(),
            shell: &shell,
            run_query: &|line| self.answer(line),
            simulator: None,
        };
        let run = prepare(&rotation, &names)?;
        run.start(&Consent::new(!agree()?, true))
    }

    fn set_unhealthy(&self, member: &'static str, state: &'static str) {
        *self.unhealthy.lock().unwrap() = (member, state);
    }

    fn root(&self) -> &Utf8Path {
        self.workspace.generated.parent().unwrap()
    }

    /// The lines that were run, each with its input.
    fn executed_lines(&self) -> Vec<(String, String)> {
        let log = fs::read_to_string(self.root().join("log")).unwrap_or_default();
        let lines = log.lines().filter_map(|line| line.split_once('\t'));
        let lines = lines.map(|(line, input)| (line.to_owned(), input.to_owned()));
        lines.collect()
    }

    /// Waits for the others, however slowly threads start.
    fn wait(&self) {
        let mut asked = self.concurrency.lock().unwrap();
        asked.0 += 1;
        asked.1 = asked.1.max(asked.0);
        drop(asked);
        for _ in 0..2000 {
            if self.concurrency.lock().unwrap().1 >= self.min_concurrency {
                break;
            }
            thread::sleep(Duration::from_millis(5));
        }
        self.concurrency.lock().unwrap().0 -= 1;
    }

    fn answer(&self, line: &str) -> Result<String, String> {
        if line.contains("kubectl") {
            let asks = line.contains(" get ") && !line.contains("get secret");
            return Ok(if asks { PODS } else { "" }.to_owned());
        }
        let unhealthy = *self.unhealthy.lock().unwrap();
        let members = ["nats-1", "nats-2", "nats-3", "web-1"].map(|name| {
            let state = match unhealthy {
                (unhealthy, state) if unhealthy == name => state,
                _ => "running\tUp 5 minutes (healthy)",
            };
            format!("id\t{name}\t{state}\timage\tdigest\t\n")
        });
        if line.contains("ask containers ") || line.contains(" observe ") {
            self.wait();
            let files = self.compiled.tree.iter().filter_map(|(path, file)| {
                let path = path.as_str().strip_prefix("shop/hosts/")?;
                let (_, path) = path.split_once('/')?;
                // Hosts have files of one path and different texts: the line has the name of the host.
                let host = line.split(' ').nth(1)?;
                let own = self.compiled.tree.iter();
                let own =
                    own.filter(|(own, _)| own.as_str() == format!("shop/hosts/{host}/{path}"));
                let own = own.map(|(_, file)| file).next().unwrap_or(file);
                Some(format!("{}  ./{path}\n", own.digest()))
            });
            let files: String = files.collect();
            let own = line.split(' ').nth(1).unwrap_or_default();
            let own = self
                .workspace
                .generated
                .join(format!("shop/hosts/{own}/.env"));
            let secrets = fs::read_to_string(own).unwrap_or_default();
            let secrets = self.secrets.unwrap_or(&secrets);
            let files = format!("{files}{}  ./.env", digest(secrets.as_bytes()));
            return Ok(format!(
                "==> clock 0\n{}\n==> folder 0\n{}\n==> files 0\n{files}\n==> containers 0\n{}",
                crate::secrets::certificate::now(),
                self.folder,
                members.concat()
            ));
        }
        Ok(members.concat())
    }

    /// The last words of the lines that were run.
    fn line_endings(&self) -> Vec<String> {
        let lines = self.executed_lines().into_iter();
        let ends = lines.filter_map(|(line, _)| Some(line.rsplit_once(' ')?.1.to_owned()));
        ends.collect()
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.workspace.generated.join("shop").join(path)).unwrap()
    }

    fn value(&self, path: &str) -> String {
        parse(&self.read(path)).0[APP].0.clone()
    }
}

#[test]
fn members_change_in_the_order_of_the_product() {
    let place = Fixture::new();
    let (old, production) = (place.value(LOCAL_STORE), [".env", "hosts/node-1/.env"]);
    let before = production.map(|path| place.read(path));
    place.rotate(&["nats-app-password"], On::Local).unwrap();
    assert_eq!(
        place.line_endings(),
        ["nats-1", "web-1", "nats-2", "nats-3"]
    );
    let new = place.value(LOCAL_STORE);
    assert_ne!(new, old);
    assert_eq!(place.value("local/.env"), new);
    assert!(!place.read(LOCAL_STORE).contains(&old));
    assert_eq!(production.map(|path| place.read(path)), before);
    let local = [LOCAL_STORE, "local/.env"].map(|path| place.read(path));
    place.rotate(&[APP], On::Hosts).unwrap();
    assert_eq!(
        [LOCAL_STORE, "local/.env"].map(|path| place.read(path)),
        local
    );
}

#[test]
fn a_member_restarts_once_for_several_secrets() {
    let place = Fixture::new();
    let names = [APP, "NATS_ROUTE_PASSWORD", "NATS_SYS_PASSWORD"];
    place.rotate(&names, On::Local).unwrap();
    let told = "/etc/nats/route.sh";
    let expected = [told, told, told, "nats-1", "web-1", "nats-2", "nats-3"];
    assert_eq!(place.line_endings(), expected);
}

#[test]
fn an_interrupted_change_goes_on_with_the_same_value() {
    let mut place = Fixture::new();
    let old = place.value(LOCAL_STORE);
    place.failing_pattern = "nats-2";
    let Err(Failure::Machine(why)) = place.rotate(&[APP], On::Local) else {
        panic!("nats-2 has failed");
    };
    assert!(why.contains("for new secrets: no room left"), "{why}");
    let goes_on = "run `cargo xtask secrets rotate shop --on local` to resume";
    assert!(why.contains(goes_on), "{why}");
    let (store, new) = (place.read(LOCAL_STORE), place.value(LOCAL_STORE));
    assert!(store.contains(&format!(
        "`cargo xtask secrets rotate shop --on local` has ended: {APP}={old}"
    )));
    let named = unfinished_changes(&place.workspace, place.compiled, Scope::Local).unwrap();
    assert_eq!(named[APP], "cargo xtask secrets rotate shop --on local");
    // Nothing else starts in between.
    let Err(Failure::Machine(why)) = place.update() else {
        panic!("`up` would recreate all at once");
    };
    assert!(
        why.contains("`cargo xtask secrets rotate shop --on local`"),
        "{why}"
    );
    let production = unfinished_changes(&place.workspace, place.compiled, Scope::Deployed);
    assert!(production.unwrap().is_empty());

    place.failing_pattern = "nothing";
    place.rotate(&[], On::Local).unwrap();
    assert_eq!(place.line_endings(), ["nats-2", "nats-3"]);
    assert_eq!(place.value(LOCAL_STORE), new);
    assert!(!place.read(LOCAL_STORE).contains(&old));
}

/// The same steps lead back.
#[test]
fn exchanged_values_undo_a_change() {
    const ROUTE: &str = "NATS_ROUTE_PASSWORD";
    let mut place = Fixture::new();
    let value = |place: &Fixture, path: &str| parse(&place.read(path)).0[ROUTE].0.clone();
    let old = value(&place, LOCAL_STORE);
    place.failing_pattern = "--no-deps nats-2";
    assert!(place.rotate(&[ROUTE], On::Local).is_err());
    let new = value(&place, LOCAL_STORE);
    let text = place.read(LOCAL_STORE).replace(&old, "<old>");
    let text = text.replace(&new, &old).replace("<old>", &new);
    fs::write(
        place.workspace.generated.join("shop").join(LOCAL_STORE),
        text,
    )
    .unwrap();

    place.failing_pattern = "nothing";
    place.rotate(&[], On::Local).unwrap();
    assert_eq!(place.executed_lines()[0].1, format!("{old} {new}"));
    assert_eq!(value(&place, LOCAL_STORE), old);
    assert_eq!(value(&place, "local/.env"), old);
}

#[test]
fn a_third_value_is_refused_while_members_have_two() {
    let mut place = Fixture::new();
    place.failing_pattern = "nats-2";
    assert!(place.rotate(&[APP], On::Local).is_err());
    let (store, new) = (place.read(LOCAL_STORE), place.value(LOCAL_STORE));
    let path = place.workspace.generated.join("shop").join(LOCAL_STORE);
    fs::write(&path, store.replace(&new, "a-password-of-my-own")).unwrap();
    place.failing_pattern = "nothing";
    let Err(Failure::Machine(why)) = place.rotate(&[], On::Local) else {
        panic!("some members would know neither of the two that they are told");
    };
    assert!(why.contains("was edited during its rotation"), "{why}");
    assert!(place.line_endings().is_empty());
    fs::write(&path, store).unwrap();
    place.rotate(&[], On::Local).unwrap();
}

/// An interruption in the wrong moment leaves a member without a running container, and `up` waits for the end of the change.
#[test]
fn a_continued_change_starts_stopped_members() {
    let mut place = Fixture::new();
    place.failing_pattern = "up -d";
    assert!(place.rotate(&["NATS_ROUTE_PASSWORD"], On::Local).is_err());
    place.failing_pattern = "nothing";
    place.set_unhealthy("nats-1", "created\tCreated");
    place.rotate(&[], On::Local).unwrap();
    assert_eq!(place.line_endings()[..2], ["nats-1", "/etc/nats/route.sh"]);
}

/// Compose was interrupted while it recreated a container, which had both its names then.
#[test]
fn a_continued_change_recreates_what_was_half_recreated() {
    let mut place = Fixture::new();
    place.failing_pattern = "nats-2";
    assert!(place.rotate(&[APP], On::Local).is_err());
    place.failing_pattern = "nothing";
    fs::write(place.root().join("conflict"), "").unwrap();
    place.rotate(&[], On::Local).unwrap();
    assert_eq!(place.line_endings(), ["nats-2", "nats-2", "nats-3"]);
}

/// All values are in one object, and each that is given later makes it newer than the pods that have theirs.
#[test]
fn a_continued_change_leaves_pods_alone_that_have_their_values() {
    let mut place = Fixture::in_pods();
    let restarted = |place: &Fixture| {
        let ends = place.line_endings().into_iter();
        ends.filter(|end| end.starts_with("nats-") || end.starts_with("web-"))
            .collect::<Vec<_>>()
    };
    place.failing_pattern = "restart nats-3";
    assert!(place.rotate(&[], On::K3s).is_err());
    assert_eq!(restarted(&place), ["nats-1", "web-1", "nats-2", "nats-3"]);
    place.failing_pattern = "nothing";
    place.rotate(&[], On::K3s).unwrap();
    assert_eq!(restarted(&place), ["nats-3"]);
    assert!(!place.read(".env").contains("have the new value"));
}

#[test]
fn two_runs_do_not_work_at_the_same_time() {
    let place = Fixture::new();
    let folder = place.workspace.generated.join("shop");
    let previous = place.workspace.generated.join("former");
    let meanwhile = || -> Result<bool, Failure> {
        // As `gen` does when something in it changes.
        fs::rename(&folder, &previous)?;
        fs::create_dir(&folder)?;
        let Err(Failure::Machine(why)) = place.rotate(&[APP], On::Local) else {
            panic!("two members of one group could be down");
        };
        assert!(why.starts_with("another rotation is running"), "{why}");
        fs::remove_dir(&folder)?;
        fs::rename(&previous, &folder)?;
        Ok(true)
    };
    place.rotate_if(&[APP], On::Local, &meanwhile).unwrap();
}

#[test]
fn a_refused_question_fails_and_changes_no_more_than_a_plan() {
    let place = Fixture::new();
    let store = place.read(LOCAL_STORE);
    let declined = Failure::Machine("nothing was changed".to_owned());
    assert_eq!(
        place.rotate_if(&[APP], On::Local, &|| Err(declined.clone())),
        Err(declined)
    );
    place.rotate_if(&[APP], On::Local, &|| Ok(false)).unwrap();
    assert_eq!(
        (place.read(LOCAL_STORE), place.line_endings().len()),
        (store, 0)
    );
}

#[test]
fn hosts_are_asked_at_the_same_time() {
    let mut place = Fixture::new();
    place.min_concurrency = 2;
    place.rotate(&[APP], On::Hosts).unwrap();
    assert!(place.concurrency.lock().unwrap().1 > 1);
}

/// Its members join others that still have the former value.
#[test]
fn a_new_host_gets_the_value_that_its_target_has() {
    let place = Fixture::in_pods();
    let old = place.value(".env");
    place.rotate(&[APP], On::K3s).unwrap();
    let copy = "hosts/node-3/.env";
    fs::remove_file(place.workspace.generated.join("shop").join(copy)).unwrap();
    place.update().unwrap();
    assert_eq!(place.value(copy), old);
    assert_ne!(place.value("k3s/.env"), old);
}

#[test]
fn a_change_ends_when_its_secret_is_not_described_any_more() {
    let place = Fixture::new();
    let path = place.workspace.generated.join("shop/.env");
    // The second is on a target that the cluster does not have.
    for (on, name) in [(" --on hosts", "GONE"), (" --on k3s", APP)] {
        let begun = format!(
            "# Old value, needed until `cargo xtask secrets rotate shop{on}` has ended: {name}=old\n"
        );
        fs::write(&path, place.read(".env") + &begun).unwrap();
        let Err(Failure::Machine(why)) = place.rotate(&[], On::Hosts) else {
            panic!("nobody there has this secret");
        };
        assert!(
            why.contains(name) && place.line_endings().is_empty(),
            "{why}"
        );
        place.update().unwrap();
    }
}

#[test]
fn a_store_that_was_edited_during_the_question_is_left_alone() {
    let place = Fixture::new();
    let text = place.read(LOCAL_STORE) + "# mine\n";
    let edit = || -> Result<bool, Failure> {
        fs::write(
            place.workspace.generated.join("shop").join(LOCAL_STORE),
            &text,
        )?;
        Ok(true)
    };
    assert!(place.rotate_if(&[APP], On::Local, &edit).is_err());
    assert_eq!(
        (place.read(LOCAL_STORE), place.line_endings().len()),
        (text, 0)
    );
}

#[test]
fn a_host_with_other_secrets_is_brought_up_to_date_first() {
    let mut place = Fixture::new();
    place.secrets = Some("others");
    let Err(Failure::Machine(why)) = place.rotate(&[APP], On::Hosts) else {
        panic!("a member would get two new values");
    };
    let expected = "node-1 does not have the current files and secrets";
    assert!(why.contains(expected), "{why}");
}

#[test]
fn a_continued_change_starts_a_stopped_member_on_its_host_as_root() {
    let mut place = Fixture::new();
    place.failing_pattern = "nats-2 sh";
    let names = ["NATS_ROUTE_PASSWORD"];
    place.rotate(&names, On::Hosts).unwrap_err();
    place.failing_pattern = "nothing";
    place.set_unhealthy("nats-1", "created\tCreated");
    place.rotate(&names, On::Hosts).unwrap();
    let (started, _) = &place.executed_lines()[1];
    assert!(
        started.starts_with("ssh node-1 sudo docker ") && started.ends_with("--no-deps nats-1"),
        "{started}"
    );
}

#[test]
fn a_rotation_on_hosts_holds_their_lock_and_checks_between_two_members() {
    let place = Fixture::new();
    let store = place.read(".env");
    fs::write(place.root().join("locked"), "ada on laptop (process 1)").unwrap();
    let why = format!("{:?}", place.rotate(&[APP], On::Hosts).unwrap_err());
    assert!(why.contains("node-1 is locked by ada"), "{why}");
    assert_eq!((place.read(".env"), place.line_endings().len()), (store, 0));

    for file in ["locked", "guards"] {
        fs::remove_file(place.root().join(file)).unwrap();
    }
    place.rotate(&[APP], On::Hosts).unwrap();
    let guards = fs::read_to_string(place.root().join("guards")).unwrap();
    let words = guards.lines().filter_map(|line| line.split(' ').next());
    let words: Vec<&str> = words.collect();
    let runs = words
        .chunk_by(PartialEq::eq)
        .map(|same| (same[0], same.len()));
    // Before each server, and at the end.
    let gates = place.compiled.plans["hosts"]
        .gates(&"nats".parse().unwrap())
        .len();
    assert_eq!(
        runs.collect::<Vec<_>>(),
        [("lock", 3), ("check", 4 * gates), ("unlock", 3)]
    );
}

#[test]
fn files_in_a_home_folder_are_moved_by_a_rollout_first() {
    let mut place = Fixture::new();
    place.folder = "/home/admin/shop";
    let store = place.read(".env");
    let why = format!("{:?}", place.rotate(&[APP], On::Hosts).unwrap_err());
    assert!(why.contains("run `cargo xtask rollout shop`"), "{why}");
    assert_eq!((place.read(".env"), place.line_endings().len()), (store, 0));
}

/// The host would get every other value of this clone too.
#[test]
fn a_clone_without_copies_for_hosts_changes_nothing_there() {
    let place = Fixture::new();
    fs::remove_dir_all(place.workspace.generated.join("shop/hosts")).unwrap();
    let why = format!("{:?}", place.rotate(&[APP], On::Hosts).unwrap_err());
    assert!(why.contains("`cargo xtask secrets fetch shop`"), "{why}");
    assert_eq!(place.line_endings().len(), 0);
}

#[test]
fn values_are_in_the_input_and_in_no_line() {
    let place = Fixture::new();
    let route = |text: String| parse(&text).0["NATS_ROUTE_PASSWORD"].0.clone();
    let old = route(place.read(".env"));
    place.rotate(&["NATS_ROUTE_PASSWORD"], On::Hosts).unwrap();
    let new = route(place.read(".env"));
    let lines = place.executed_lines();
    let told: Vec<_> = lines
        .iter()
        .filter(|(line, input)| !input.is_empty() && !line.contains("-xf"))
        .collect();
    assert_eq!(told.len(), 3);
    assert!(
        told.iter()
            .all(|(_, input)| *input == format!("{new} {old}"))
    );
    let typed = lines.iter().map(|(line, _)| line.as_str());
    let typed: Vec<&str> = typed.collect();
    assert!(
        !typed
            .iter()
            .any(|line| line.contains(&new) || line.contains(&old))
    );
    let (put, sent) = &lines[3];
    assert!(
        put.starts_with("ssh node-1 ") && put.contains("/opt/lurus/shop/"),
        "{put}"
    );
    assert_eq!(sent.trim(), "-cf - -C generated/shop/hosts/node-1 .env");
    assert_eq!(
        [typed[2], typed[4]],
        [
            "ssh node-3 sudo docker compose -p lurus-shop exec -T nats-3 sh /etc/nats/route.sh",
            "ssh node-1 sudo docker compose -f /opt/lurus/shop/docker-compose.yml up -d --no-deps nats-1",
        ]
    );
}

#[test]
fn a_value_in_the_output_of_a_member_is_not_shown() {
    let mut place = Fixture::new();
    place.failing_pattern = "route.sh";
    let Err(Failure::Machine(why)) = place.rotate(&["NATS_ROUTE_PASSWORD"], On::Local) else {
        panic!("nats-1 has failed");
    };
    assert!(why.contains("nats-1: <secret>\n"), "{why}");
}

#[test]
fn a_value_written_by_hand_is_rolled_out() {
    let place = Fixture::new();
    let old = place.value(LOCAL_STORE);
    let text = place
        .read(LOCAL_STORE)
        .replace(&old, "a-password-of-my-own");
    fs::write(
        place.workspace.generated.join("shop").join(LOCAL_STORE),
        text,
    )
    .unwrap();
    assert!(place.update().is_err());
    place.rotate(&[APP], On::Local).unwrap();
    for path in [LOCAL_STORE, "local/.env"] {
        assert_eq!(place.value(path), "a-password-of-my-own");
    }
}

#[test]
fn a_member_that_is_down_is_a_refusal_before_anything_changes() {
    let place = Fixture::new();
    let store = place.read(LOCAL_STORE);
    place.set_unhealthy("nats-3", "exited\tExited (1) now");
    let Err(Failure::Machine(why)) = place.rotate(&[APP], On::Local) else {
        panic!("nats-3 is down");
    };
    assert!(why.contains("nats-3 is not ready: exited with 1"), "{why}");
    assert_eq!(
        (place.read(LOCAL_STORE), place.line_endings().len()),
        (store, 0)
    );
    // A secret that nats-3 does not read can change.
    place.rotate(&["web-session"], On::Local).unwrap();
    assert_eq!(place.line_endings(), ["web-1"]);
}

#[test]
fn a_name_that_is_not_known_is_compared_with_the_others() {
    let place = Fixture::new();
    let Err(Failure::Usage(why)) = place.rotate(&["NATS_AP_PASSWORD"], On::Local) else {
        panic!("there is no such secret");
    };
    assert!(why.ends_with("did you mean `NATS_APP_PASSWORD`?"), "{why}");
}

#[test]
fn a_local_rotation_that_an_earlier_release_began_is_resumed() {
    let place = Fixture::new();
    let folder = place.workspace.generated.join("shop");
    fs::remove_file(folder.join(LOCAL_STORE)).unwrap();
    let (old, new) = (place.value("local/.env"), "the-new-local-password");
    let begun = format!(
        "{new}\n# Old value, needed until \
         `cargo xtask secrets rotate shop --on local` has ended: {APP}={old}"
    );
    let text = place.read(".env").replace(&place.value(".env"), &begun);
    fs::write(folder.join(".env"), text).unwrap();
    place.rotate(&[], On::Local).unwrap();
    assert_eq!(
        place.line_endings(),
        ["nats-1", "web-1", "nats-2", "nats-3"]
    );
    assert_eq!(place.value("local/.env"), new);
    place.update().unwrap();
    assert_ne!(place.value("hosts/node-1/.env"), new);
}

/// The lines are those that 0.4.0 and 0.5.0 wrote. The former named no target for `local`.
#[test]
fn a_rotation_that_a_release_left_half_way_is_finished() {
    for (on, flag, store, copies) in [
        (On::Local, "", LOCAL_STORE, vec!["local"]),
        (On::Local, " --on local", LOCAL_STORE, vec!["local"]),
        (
            On::Hosts,
            " --on hosts",
            ".env",
            vec!["hosts/node-1", "hosts/node-2", "hosts/node-3"],
        ),
    ] {
        let place = Fixture::new();
        let folder = place.workspace.generated.join("shop");
        let (old, new) = (place.value(store), "the-new-password-of-app");
        let finished = place.read(store).replace(&old, new);
        let begun = format!(
            "{new}\n# Old value, needed until \
             `cargo xtask secrets rotate shop{flag}` has ended: {APP}={old}"
        );
        let members =
            format!("# Members that have the new value of {APP} (584cbf50): nats-1 web-1\n");
        fs::write(folder.join(store), finished.replace(new, &begun) + &members).unwrap();
        for copy in copies {
            let copy = format!("{copy}/.env");
            fs::write(folder.join(&copy), place.read(&copy).replace(&old, new)).unwrap();
        }
        place.rotate(&[], on).unwrap();
        let lines = place.executed_lines();
        let recreated = lines
            .iter()
            .filter_map(|(line, _)| Some(line.split_once("--no-deps ")?.1));
        assert_eq!(Vec::from_iter(recreated), ["nats-2", "nats-3"]);
        assert_eq!(place.read(store), finished);
        place.update().unwrap();
    }
}
