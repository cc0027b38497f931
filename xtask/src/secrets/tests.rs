//! A second clone of a cluster that runs: it invents nothing, and fetches what the hosts have.

use std::os::unix::fs::PermissionsExt as _;

use fs_err as fs;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::hosts::Hosts;

use super::guard::{MissingSecrets, ensure_never_deployed, missing_secrets};
use super::tls::tests::{Fixture, of_team};
use super::*;
use crate::observe::drift::servers::Servers;

const FETCH: &str = "`cargo xtask secrets fetch shop`";
const CURRENT: &str = "provided/tls.d/hosts/current";
const PASSWORD: &str = "PG_APP_PASSWORD";

/// The clone from which the cluster was deployed, and its hosts.
fn running() -> (Fixture, Servers) {
    deployed(Fixture::provided(&[&Hosts]))
}

fn deployed(first: Fixture) -> (Fixture, Servers) {
    create_in(&first).unwrap();
    let servers = Servers::deployed(&first.path(""));
    (first, servers)
}

fn create_in(place: &Fixture) -> Result<usize, Failure> {
    let (workspace, compiled) = (&place.workspace, &place.compiled);
    update(
        workspace,
        compiled,
        Scope::Deployed,
        MissingPolicy::Report,
        EditPolicy::Refused,
    )
    .map(|stored_secrets| stored_secrets.created.len())
}

fn guard(place: &Fixture, servers: &Servers, unreachable: Unreachable) -> Result<(), Failure> {
    let run_query = |line: &str| servers.query(line);
    ensure_never_deployed(&place.workspace, &place.compiled, unreachable, &run_query)
}

fn fetch(place: &Fixture, servers: &Servers, unreachable: Unreachable) -> Result<(), Failure> {
    let run_query = |line: &str| servers.query(line);
    fetch::fetch(&place.workspace, &place.compiled, unreachable, &run_query)
}

fn value(place: &Fixture, path: &str) -> String {
    store::parse(&place.read(path)).0[PASSWORD].0.clone()
}

#[track_caller]
fn refuses<T: std::fmt::Debug>(result: Result<T, Failure>, expected: &str) -> String {
    let why = format!("{:?}", result.unwrap_err());
    assert!(why.contains(expected), "{why}");
    why
}

/// Both clones would give the hosts the same files, also after what a rollout does first.
#[track_caller]
fn assert_same(first: &Fixture, second: &Fixture) {
    let (workspace, compiled) = (&second.workspace, &second.compiled);
    let diff = format!("diff -r . {}", first.path("hosts"));
    second.sh("hosts", &diff);
    assert_eq!(
        missing_secrets(workspace, compiled).unwrap(),
        MissingSecrets::default()
    );
    ensure_deployed(workspace, compiled).unwrap();
    reconcile(workspace, compiled, Scope::Deployed, MissingPolicy::Report).unwrap();
    second.sh("hosts", &diff);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_fresh_clone_invents_nothing_for_a_cluster_that_runs() {
    let ((first, servers), second) = (running(), Fixture::new());
    let lacks = missing_secrets(&second.workspace, &second.compiled).unwrap();
    assert!(lacks.ca && lacks.secrets.contains(PASSWORD));
    refuses(guard(&second, &servers, Unreachable::Ignored), FETCH);
    assert!(!second.workspace.generated.exists());
    // The passwords alone are not enough.
    second.sh("", &format!("cp {} .", first.path(".env")));
    refuses(guard(&second, &servers, Unreachable::Refused), FETCH);
    // They are for a cluster that has no CA yet.
    servers.sh("rm -r node-*/opt/lurus/shop/provided");
    guard(&second, &servers, Unreachable::Refused).unwrap();
    refuses(
        guard(&Fixture::new(), &servers, Unreachable::Refused),
        FETCH,
    );
}

#[test]
fn only_hosts_whose_keys_ssh_knows_are_asked() {
    let (place, servers) = (Fixture::new(), Servers::new());
    servers.sh("mkdir node-1 node-2; touch node-2/down");
    guard(&place, &servers, Unreachable::Refused).unwrap();
    assert_eq!(servers.sh("cat contacted"), "");
    let no_ssh = |line: &str| servers.query(&format!("PATH=/nowhere; {line}"));
    let refused = Unreachable::Refused;
    ensure_never_deployed(&place.workspace, &place.compiled, refused, &no_ssh).unwrap();

    servers.sh(r#"echo "node-1 $(cat key.pub)" >> known_hosts"#);
    guard(&place, &servers, Unreachable::Refused).unwrap();
    assert_eq!(servers.sh("cat contacted"), "node-1\n");
    servers.sh(
        r#"printf 'Host node-2\nHostName two.example\nPort 2222\n' >> config
        echo "[two.example]:2222 $(cat key.pub)" >> known_hosts; ssh-keygen -H -f known_hosts"#,
    );
    let why = refuses(guard(&place, &servers, refused), "--ignore-unreachable");
    assert!(why.contains("node-2: Connection timed out"), "{why}");
    guard(&place, &servers, Unreachable::Ignored).unwrap();
    // With a broken configuration, ssh cannot tell which hosts it knows.
    servers.sh("echo 'Misspelled yes' >> config");
    refuses(guard(&place, &servers, refused), "bad configuration");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn after_a_fetch_a_rollout_has_nothing_to_do() {
    let ((first, servers), mut second) = (running(), Fixture::new());
    servers.sh("cd node-2/opt/lurus/shop; mkdir provided/web; echo key > provided/web/tls.key");
    fetch(&second, &servers, Unreachable::Refused).unwrap();
    assert_eq!(second.read("provided/web/tls.key"), "key\n");
    let mode = |path| {
        fs::metadata(second.path(path))
            .unwrap()
            .permissions()
            .mode()
            & 0o777
    };
    assert_eq!((mode(".env"), mode("provided")), (0o600, 0o700));
    assert_same(&first, &second);
    assert!(!second.path("provided/backup.d").exists());
    // Nothing makes a new CA in place of the one whose key is missing.
    second.serve(&["db.example.com"]);
    refuses(create_in(&second), "ca.key from a colleague");
    let key = first.path(&format!("{CURRENT}/ca.key"));
    second.sh(CURRENT, &format!("cp {key} ."));
    assert_eq!(create_in(&second), Ok(0));
    let ca = "hosts/node-1/provided/tls.d/pg-1/ca.crt";
    assert_eq!(second.read(ca), first.read(ca));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn up_neither_hides_a_running_cluster_nor_loses_its_own_values() {
    let ((first, servers), second) = (running(), Fixture::new());
    let up = || {
        reconcile(
            &second.workspace,
            &second.compiled,
            Scope::Local,
            MissingPolicy::Report,
        )
        .unwrap()
    };
    let own = up().values[PASSWORD].clone();
    assert!(!second.path(".env").exists());
    assert!(!second.path("hosts").exists() && !second.path(CURRENT).exists());
    let lacks = missing_secrets(&second.workspace, &second.compiled).unwrap();
    assert!(lacks.ca && lacks.secrets.contains(PASSWORD));
    refuses(guard(&second, &servers, Unreachable::Refused), FETCH);
    fetch(&second, &servers, Unreachable::Refused).unwrap();
    assert_same(&first, &second);
    assert_eq!(up().values[PASSWORD], own);
    assert_eq!(value(&second, "local/.env"), own);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn invented_secrets_go_into_a_backup_and_the_true_key_stays() {
    let ((first, servers), second) = (running(), Fixture::new());
    create_in(&second).unwrap();
    let key = format!("{CURRENT}/ca.key");
    let invented = [".env", &key].map(|path| second.read(path));
    fetch(&second, &servers, Unreachable::Refused).unwrap();
    assert_same(&first, &second);
    let kept = [".env", &key].map(|path| second.read(&format!("provided/backup.d/1/{path}")));
    assert_eq!(kept, invented);
    assert!(!second.path(&key).exists());

    fetch(&first, &servers, Unreachable::Refused).unwrap();
    assert!(first.path(&key).exists() && !first.path("provided/backup.d").exists());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn the_intermediate_ca_of_a_team_is_fetched_too() {
    let (first, second) = (Fixture::new(), Fixture::new());
    first.sh(CURRENT, &of_team(100, ""));
    let (first, servers) = deployed(first);
    fetch(&second, &servers, Unreachable::Refused).unwrap();
    assert_same(&first, &second);
    let ca = format!("{CURRENT}/ca.crt");
    assert_eq!(second.read(&ca), first.read(&ca));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_fetch_that_cannot_be_sure_writes_nothing_and_shows_no_value() {
    let ((first, servers), second) = (running(), Fixture::new());
    let refused = || fetch(&second, &servers, Unreachable::Refused);
    servers.sh(r#"echo "X='it is 1'" >> node-1/opt/lurus/shop/.env; echo X=other >> node-2/opt/lurus/shop/.env"#);
    let why = refuses(refused(), "X: one on node-1; another on node-2");
    assert!(!why.contains("it is 1") && !why.contains("=other"), "{why}");
    servers.sh("touch node-2/drops");
    refuses(refused(), "node-2: ssh failed");
    servers.sh("mv node-2/drops node-1/down");
    refuses(refused(), "--ignore-unreachable");
    let without = fetch(&second, &servers, Unreachable::Ignored);
    refuses(without, "only node-1 has CACHE_");
    refuses(
        fetch(&second, &Servers::new(), Unreachable::Refused),
        "no host has secrets",
    );
    assert!(!second.workspace.generated.exists());

    servers.sh("mv node-1/down node-2/down");
    fetch(&first, &servers, Unreachable::Ignored).unwrap();
    assert!(first.read(".env").ends_with("\nX=it is 1\n"));
}

#[test]
fn looking_at_the_end_of_certificates_writes_nothing() {
    let place = Fixture::new();
    create_in(&place).unwrap();
    place.sh(CURRENT, "rm */examined.txt");
    let plan = &place.compiled.plans[Hosts.name()];
    assert_eq!(
        tls::expiry_warnings(&place.workspace, &Hosts, plan),
        Ok(None)
    );
    assert_eq!(place.sh(CURRENT, "find . -name examined.txt"), "");
}

#[test]
fn a_restore_needs_the_keys_of_the_application_and_no_password() {
    let description = crate::fixture::template::edited(|mut cluster| {
        let key = lurus_spec::prelude::Key::any();
        cluster.key("data-key", key.never_rotated());
        cluster.key("cookies", key);
        cluster
    });
    let compiled = &description.compiled[0];
    let listed = data_secrets(compiled);
    assert_eq!(
        Vec::from_iter(listed.all()),
        ["BACKUPS_PASS", "COOKIES", "DATA_KEY"]
    );

    let place = Fixture::new();
    let store = place.path(".env");
    fs::create_dir_all(place.path("")).unwrap();
    let create = |edited| {
        update(
            &place.workspace,
            compiled,
            Scope::Deployed,
            MissingPolicy::Report,
            edited,
        )
    };
    let by_hand = "BACKUPS_PASS=ThePassphraseOfTheLostSite123456\n";
    file::write_private(&store, by_hand).unwrap();
    for edited in [EditPolicy::Refused, EditPolicy::Pinned] {
        refuses(create(edited).map(drop), "COOKIES=…, DATA_KEY=…");
        assert_eq!(place.read(".env"), by_hand);
    }
    let message = create(EditPolicy::Copied).unwrap().storage_advice(compiled);
    assert!(message.contains("DATA_KEY is new"), "{message}");

    // A running cluster may get another key.
    file::write_private(&store, &place.read(".env").replace("DATA_KEY=", "#")).unwrap();
    assert_eq!(create(EditPolicy::Pinned).unwrap().created, ["DATA_KEY"]);
}
