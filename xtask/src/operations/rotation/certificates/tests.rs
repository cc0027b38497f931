//! Programs that only write down what they are told, and what members would see at that moment.

use fs_err as fs;
use lurus_spec::plan::Handshake;
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::targets::local::Local;

use super::super::Outage;
use super::*;
use crate::backend::shell::{FUNCTIONS, Shell};
use crate::secrets::certificate::SECONDS_PER_DAY;
use crate::secrets::tls::expiry_warnings;
use crate::secrets::tls::tests::{Fixture, of_team, serving, with_tls};
use crate::secrets::{Scope, rotation, unfinished_changes};
use crate::system::target::On;

/// A line that contains `$fails` fails. After each restart and reload, all members must accept each other's files.
const MOCK_PROGRAMS: &str = r#"
did() {
    case $1 in *"$fails"*) return 1 ;; esac
    echo "$1" >>log
    folder=generated/shop/local/provided/tls.d
    sums=$(cksum $folder/pg-*/tls.crt) || return
    cksum $folder/*/ca.crt | while read -r one _ ca; do
        echo "$sums" | while read -r other _ chain; do
            [ -e accepted.$one.$other ] || openssl verify -CAfile $ca -untrusted $chain $chain || exit
            : >accepted.$one.$other
        done || exit
    done
}
docker() { did "$*"; }; tar() { echo "$*"; }; ssh() { case $* in *tar*) did "$1 gets $(cat)" ;; *) did "$*" ;; esac; }
serves_certificate() { did "verify $2 $4"; }
awaits() { :; }; ready() { :; }; sleep() { :; }; lock() { :; }; unlock() { :; }; read_history() { :; }
"#;

/// The canary pg-2 reloads twice.
const RENEWED: [&str; 3] = ["pg-1 reload", "pg-2 reload", "pg-2 reload"];
const OWN: &str = "local/provided/tls.d/pg-1";

fn place() -> Fixture {
    Fixture::provided(&[&Local])
}

/// Runs the command on members that are well, and returns what they were told: `restart cache-1`.
fn rotate(
    place: &Fixture,
    on: On,
    first: Phase,
    fails: &str,
) -> (Result<(), Failure>, Vec<String>) {
    let root = place.workspace.generated.parent().unwrap();
    fs::write(root.join("log"), "").unwrap();
    let shell = Shell {
        advisor: Default::default(),
        folder: root,
        prelude: format!("{FUNCTIONS}fails='{fails}'{MOCK_PROGRAMS}"),
    };
    let running =
        ["cache-1", "pg-1", "pg-2"].map(|name| format!("1\t{name}\trunning\tUp\ti\td\tf\n"));
    let ask = |line: &str| {
        let (mut clock, mut folder, mut state) = (now(), "/opt/lurus/shop", "Up");
        match fails {
            "clock" if line.starts_with("ssh node-2") => clock -= SECONDS_PER_DAY,
            "health" => state = "Up (unhealthy)",
            "home" => folder = "/home/admin/shop",
            _ => {}
        }
        let containers = running.concat().replace("Up", state);
        Ok(format!(
            "==> clock 0\n{clock}\n==> folder 0\n{folder}\n==> containers 0\n{containers}"
        ))
    };
    let rotation = Rotation {
        store: rotation::Store::open(&place.workspace, &place.compiled, on).unwrap(),
        plan: &place.compiled.plans[on.name()],
        on,
        outage: Outage::default(),
        shell: &shell,
        run_query: &ask,
        simulator: None,
    };
    let result = super::rotate(&rotation, first, &Consent::GIVEN);
    let log = fs::read_to_string(root.join("log")).unwrap();
    let commands = log.lines().map(|line| {
        let words: Vec<&str> = line.split(' ').collect();
        words[words.len() - 2..].join(" ")
    });
    let mut commands: Vec<String> = commands.collect();
    // Reloads are done at the same time.
    commands
        .chunk_by_mut(|one, other| one.ends_with("reload") && other.ends_with("reload"))
        .for_each(<[String]>::sort);
    (result, commands)
}

fn error_text(result: Result<(), Failure>) -> String {
    format!("{:?}", result.unwrap_err())
}

#[test]
fn a_renewal_reloads_servers_and_leaves_clients_alone() {
    let place = Fixture::provided(&[&Local, &Hosts]);
    let files =
        || ["ca.crt", "tls.crt", "tls.key"].map(|file| place.read(&format!("{OWN}/{file}")));
    let (before, hosts) = (
        files(),
        place.read("hosts/node-1/provided/tls.d/pg-1/tls.crt"),
    );
    let (result, commands) = rotate(&place, On::Local, Phase::Renew, "nothing");
    result.unwrap();
    assert_eq!(commands, RENEWED);
    let after = files();
    assert!(before[0] == after[0] && before[1] != after[1] && before[2] != after[2]);
    assert_eq!(
        hosts,
        place.read("hosts/node-1/provided/tls.d/pg-1/tls.crt")
    );
}

#[test]
fn an_interrupted_change_of_the_authority_is_named_and_goes_on_where_it_ended() {
    let place = place();
    let trusted = || place.read(&format!("{OWN}/ca.crt"));
    let old = trusted();
    let (result, first) = rotate(&place, On::Local, Phase::TrustBoth, "restart pg-2");
    assert!(error_text(result).contains("rotate shop --ca --on local` to resume"));
    let begun = unfinished_changes(&place.workspace, &place.compiled, Scope::Local).unwrap();
    assert_eq!(
        begun.into_values().collect::<Vec<_>>(),
        ["cargo xtask secrets rotate shop --ca --on local"]
    );
    assert!(error_text(rotate(&place, On::Local, Phase::Renew, "nothing").0).contains("first run"));
    place.store(&Local).provide(now()).unwrap();
    assert!(trusted().contains(&old) && trusted() != old);

    let (result, second) = rotate(&place, On::Local, Phase::TrustBoth, "nothing");
    result.unwrap();
    let all = [first, second].concat();
    let mut restarts = all[..3].to_vec();
    assert_eq!(all[3..6], RENEWED);
    assert_eq!(all[6..], restarts);
    restarts.sort();
    assert_eq!(
        restarts,
        ["restart cache-1", "restart pg-1", "restart pg-2"]
    );
    assert!(!trusted().contains(&old));
    assert!(
        unfinished_changes(&place.workspace, &place.compiled, Scope::Local)
            .unwrap()
            .is_empty()
    );
    assert!(place.store(&Local).provide(now()).unwrap().is_empty());
}

#[test]
fn without_its_key_a_ca_renews_nothing_and_can_be_replaced() {
    let place = place();
    place.sh("provided/tls.d/local/current", "rm ca.key");
    let old = place.read(&format!("{OWN}/ca.crt"));
    let (result, commands) = rotate(&place, On::Local, Phase::Renew, "nothing");
    assert!(error_text(result).contains("ca.key from a colleague") && commands.is_empty());
    rotate(&place, On::Local, Phase::TrustBoth, "nothing")
        .0
        .unwrap();
    assert!(!place.read(&format!("{OWN}/ca.crt")).contains(&old));
    assert!(place.path("provided/tls.d/local/current/ca.key").exists());
}

#[test]
fn a_team_brings_its_next_authority_and_the_same_root_costs_no_restart() {
    let (place, store) = (place(), "provided/tls.d/local");
    let run = || rotate(&place, On::Local, Phase::TrustBoth, "nothing");
    place.sh(&format!("{store}/next"), &of_team(10, ""));
    let (result, commands) = run();
    assert!(
        error_text(result).contains("provide one that is valid for longer") && commands.is_empty()
    );
    place.sh(&format!("{store}/next"), &of_team(99, ""));
    run().0.unwrap();
    assert_eq!(
        place.read(&format!("{OWN}/ca.crt")),
        place.read(&format!("{store}/current/root.crt"))
    );

    assert!(error_text(run().0).contains("put the new one into"));
    let again = of_team(200, "").replace("certify root", "cp ../current/root.* . #");
    place.sh(&format!("{store}/next"), &again);
    let (result, commands) = run();
    result.unwrap();
    assert_eq!(commands, RENEWED);
}

#[test]
fn an_authority_that_has_ended_is_replaced_in_one_step() {
    let place = Fixture::new();
    place
        .store(&Local)
        .provide(now() - 4000 * SECONDS_PER_DAY)
        .unwrap();
    let (result, commands) = rotate(&place, On::Local, Phase::Renew, "nothing");
    assert!(error_text(result).contains("the CA expired on") && commands.is_empty());
    let (result, commands) = rotate(&place, On::Local, Phase::TrustBoth, "nothing");
    result.unwrap();
    assert_eq!(commands.len(), 3, "{commands:?}");
}

#[test]
fn a_host_gets_only_its_certificates_and_only_if_its_clock_is_right() {
    let place = Fixture::provided(&[&Local, &Hosts]);
    // A change that has begun does not ask for the other files of hosts.
    place
        .store(&Hosts)
        .record_progress(Phase::Renew, &BTreeSet::new())
        .unwrap();
    let (result, commands) = rotate(&place, On::Hosts, Phase::Renew, "home");
    assert!(error_text(result).contains("`cargo xtask rollout shop`") && commands.is_empty());
    let (result, commands) = rotate(&place, On::Hosts, Phase::Renew, "clock");
    assert!(error_text(result).contains("the clock of node-2 is behind") && commands.is_empty());
    let (result, commands) = rotate(&place, On::Hosts, Phase::Renew, "nothing");
    result.unwrap();
    let copy = "generated/shop/hosts/node-2 provided/tls.d";
    assert!(commands[..2].contains(&copy.to_owned()), "{commands:?}");
    assert_eq!(commands[2..], ["pg-1 reload", "pg-2 reload"]);
}

#[test]
fn a_renewal_that_a_port_does_not_serve_fails_and_is_repeated() {
    let mut place = place();
    place.compiled = with_tls(Some(serving(&[]).with_extra_port("sql", Handshake::Direct)));
    let (result, _) = rotate(&place, On::Local, Phase::Renew, "verify pg-1");
    let step = crate::step::Action::VerifyCertificates("pg-1".to_owned());
    assert!(error_text(result).contains(&step.title()));
    let (result, mut told) = rotate(&place, On::Local, Phase::Renew, "nothing");
    result.unwrap();
    told[2..].sort();
    assert_eq!(
        told,
        ["pg-1 reload", "pg-2 reload", "pg-1 5432", "pg-2 5432"]
    );
}

#[test]
fn a_canary_that_fails_gets_its_old_files_back_and_nobody_else_new_ones() {
    let place = place();
    let files = || {
        place.sh(
            "",
            "cat local/provided/tls.d/*/tls.* provided/tls.d/local/current/*/tls.*",
        )
    };
    let before = files();
    let (result, commands) = rotate(&place, On::Local, Phase::Renew, "reload");
    assert!(error_text(result).contains("pg-2 is healthy with its old certificate again"));
    assert_eq!(commands, ["restart pg-2"]);
    assert_eq!(files(), before);
    assert_eq!(place.store(&Local).progress(), Ok(None));

    let (result, _) = rotate(&place, On::Local, Phase::TrustBoth, "reload");
    assert!(error_text(result).contains("pg-2 is healthy with its old certificate again"));
    assert_eq!(files(), before);
    rotate(&place, On::Local, Phase::TrustBoth, "nothing")
        .0
        .unwrap();
}

#[test]
fn a_rotation_that_has_handed_out_weak_certificates_is_repeated_on_unhealthy_members() {
    for (first, stuck, folder, expected) in [
        (Phase::Renew, Phase::Renew, "current", "pg-1 reload"),
        (Phase::TrustBoth, Phase::Switch, "next", "restart pg-1"),
    ] {
        let place = place();
        let store = place.store(&Local);
        store.prepare(first, now()).unwrap();
        place.sh(&format!("provided/tls.d/local/{folder}"), "weaken pg-1");
        store
            .record_progress(stuck, &["pg-1".to_owned()].into())
            .unwrap();
        // `secrets` replaces the files, but cannot tell the members.
        store.provide(now()).unwrap();
        let (result, commands) = rotate(&place, On::Local, first, "health");
        result.unwrap();
        assert!(commands.contains(&expected.to_owned()), "{commands:?}");
        assert_eq!(store.has_served_weak(now()), Ok(false));
    }
}

#[test]
fn a_weak_ca_is_reported_until_its_rotation() {
    let place = place();
    let weaken = "openssl x509 -sha1 -days 900 -in ca.crt -signkey ca.key -out weak; mv weak ca.crt; cp -R . ../next";
    place.sh("provided/tls.d/local/current", weaken);
    let reported =
        || expiry_warnings(&place.workspace, &Local, &place.compiled.plans["local"]).unwrap();
    let (why, command) = reported().unwrap();
    assert_eq!(why, "the CA on local is signed with SHA1");
    assert!(
        command.ends_with("rotate shop --ca --on local"),
        "{command}"
    );
    rotate(&place, On::Local, Phase::TrustBoth, "nothing")
        .0
        .unwrap();
    assert_eq!(reported(), None);
}

/// 0.4.0 and 0.5.0 wrote the same record. The notes of the former have no version.
#[test]
fn a_new_ca_that_a_release_left_in_any_phase_is_finished() {
    let begun = place();
    begun
        .store(&Local)
        .prepare(Phase::TrustBoth, now())
        .unwrap();
    let (store, restarts) = (
        "provided/tls.d/local",
        "restart cache-1, restart pg-1, restart pg-2",
    );
    let next = begun.read(&format!("{store}/next/ca.crt"));
    let unversioned =
        r#"for note in */*/examined.txt; do sed 's/^v2 //' $note >x; mv x $note; done"#;
    let renewed = RENEWED.join(", ");
    for (record, script, expected) in [
        (
            "trust-both\ncache-1\npg-1\n",
            "",
            format!("restart pg-2, {renewed}, {restarts}"),
        ),
        (
            "switch\n",
            unversioned,
            format!("pg-1 reload, pg-2 reload, {restarts}"),
        ),
        ("trust-next\ncache-1\npg-1\n", "", "restart pg-2".to_owned()),
        (
            "trust-next\ncache-1\npg-1\npg-2\n",
            "mv current former",
            String::new(),
        ),
    ] {
        let place = Fixture::new();
        place.sh("", &format!("cp -R {}/. .", begun.path("")));
        fs::write(place.path(store).join("rotation.txt"), record).unwrap();
        place.sh(store, script);
        let (result, commands) = rotate(&place, On::Local, Phase::TrustBoth, "nothing");
        assert_eq!((result, commands.join(", ")), (Ok(()), expected));
        assert_eq!(place.read(&format!("{OWN}/ca.crt")), next);
        assert_eq!(place.read(&format!("{store}/current/ca.crt")), next);
        assert_eq!(place.store(&Local).progress(), Ok(None));
    }
}
