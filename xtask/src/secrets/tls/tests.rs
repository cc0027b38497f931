use std::process::Command;
use std::sync::{Arc, LazyLock};

use lurus_spec::plan::{Cost, ServerCertificate};
use lurus_spec::targets::Target;
use lurus_spec::targets::local::Local;

use super::super::certificate::SECONDS_PER_DAY;
use super::super::file::{files_below, parent, write_private};
use super::*;
use crate::Spec;
use crate::planner::rotation::certificates::Phase;

/// A cluster in which PostgreSQL serves TLS, and Redis only verifies others.
pub(crate) struct Fixture {
    _directory: tempfile::TempDir,
    pub(crate) workspace: Workspace,
    pub(crate) compiled: Arc<Compiled>,
}

/// The same cluster with other TLS for PostgreSQL.
pub(crate) fn with_tls(pg: Option<Tls>) -> Arc<Compiled> {
    let mut compiled = lurus_spec::compile(&crate::fixture::cluster("shop")).unwrap();
    let plans = compiled.plans.values_mut();
    for workload in plans.flat_map(|plan| &mut plan.workloads) {
        match workload.name.as_str() {
            "cache" => workload.tls = Some(Tls::client(Cost::Restart)),
            "pg" => workload.tls.clone_from(&pg),
            _ => {}
        }
    }
    Arc::new(compiled)
}

pub(crate) fn serving(names: &[&str]) -> Tls {
    let serves = ServerCertificate {
        advertises_peers: false,
        renewal_cost: Cost::Reload("reload".to_owned()),
        passthrough_proxies: Vec::new(),
        names: names.iter().map(ToString::to_string).collect(),
        ports: Vec::new(),
        other_ports: Vec::new(),
    };
    Tls {
        trust: Cost::Restart,
        server_certificate: Some(serves),
    }
}

impl Fixture {
    pub(crate) fn new() -> Self {
        static COMPILED: LazyLock<Arc<Compiled>> = LazyLock::new(|| with_tls(Some(serving(&[]))));
        let directory = tempfile::tempdir().unwrap();
        let generated = Utf8PathBuf::try_from(directory.path().join("generated")).unwrap();
        Self {
            _directory: directory,
            workspace: Workspace::new(Spec::default(), Some(generated)).unwrap(),
            compiled: Arc::clone(&COMPILED),
        }
    }

    /// With certificates for these targets. All tests get the same ones, because `openssl` takes most of their time.
    pub(crate) fn provided(targets: &[&dyn Target]) -> Self {
        static FILES: LazyLock<Vec<(String, String)>> = LazyLock::new(|| {
            let place = Fixture::new();
            provide_for(&place.workspace, &place.compiled, |_| true).unwrap();
            let paths = files_below(&place.path("")).unwrap().into_iter();
            paths.map(|path| (place.read(&path), path)).collect()
        });
        let place = Self::new();
        for target in targets {
            let store = format!("provided/tls.d/{}/current/", target.name());
            for (text, path) in FILES.iter().filter(|(_, path)| path.starts_with(&store)) {
                fs::create_dir_all(parent(&place.path(path))).unwrap();
                write_private(&place.path(path), text).unwrap();
            }
            place.store(*target).provide(now()).unwrap();
        }
        place
    }

    pub(crate) fn serve(&mut self, names: &[&str]) {
        self.compiled = with_tls(Some(serving(names)));
    }

    pub(crate) fn store(&self, target: &dyn Target) -> Store<'_> {
        Store::of(&self.workspace, target, &self.compiled.plans[target.name()])
    }

    pub(crate) fn path(&self, path: &str) -> Utf8PathBuf {
        self.workspace.generated.join("shop").join(path)
    }

    pub(crate) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path(path)).unwrap()
    }

    /// Runs a script in a folder below that of the cluster, and returns what it printed.
    pub(crate) fn sh(&self, folder: &str, script: &str) -> String {
        fs::create_dir_all(self.path(folder)).unwrap();
        let mut shell = Command::new("sh");
        let program = format!("{}{script}", include_str!("certify.sh"));
        let shell = shell.args(["-ec", &program]).current_dir(self.path(folder));
        let output = shell.output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Why the local target gets no files at this time.
    fn refusal(&self, now: i64) -> String {
        match self.store(&Local).provide(now) {
            Err(Failure::Machine(why)) => why,
            other => panic!("{other:?}"),
        }
    }
}

const CURRENT: &str = "provided/tls.d/local/current";
const SHOW: &str = "openssl x509 -noout -text -in tls.crt";
const STRICT: &str = "openssl verify -x509_strict -CAfile ca.crt -untrusted tls.crt";

/// A root with an intermediate authority of a team, which lasts this many days and has this further extension.
pub(crate) fn of_team(days: u32, more: &str) -> String {
    format!(
        "ca='basicConstraints=critical,CA:TRUE keyUsage=critical,keyCertSign'
         certify root 900 root $ca
         certify team {days} root $ca {more}
         cp team.key ca.key
         cat team.crt root.crt > ca.crt"
    )
}

#[test]
fn each_host_gets_the_keys_of_its_own_servers_and_no_other() {
    let mut place = Fixture::new();
    provide_for(&place.workspace, &place.compiled, |_| true).unwrap();
    let files = |place: &Fixture| place.sh("hosts", "find . -type f | sort | xargs");
    assert_eq!(
        files(&place).replace("provided/tls.d/", ""),
        "./node-1/cache-1/ca.crt ./node-1/pg-1/ca.crt ./node-1/pg-1/tls.crt ./node-1/pg-1/tls.key \
         ./node-2/pg-2/ca.crt ./node-2/pg-2/tls.crt ./node-2/pg-2/tls.key\n"
    );
    let (_, member) = place.compiled.plans["hosts"]
        .member(&"pg-2".parse().unwrap())
        .unwrap();
    let address = member.address;
    let text = place.sh(
        "hosts/node-2/provided/tls.d/pg-2",
        &format!("for as in sslserver sslclient; do {STRICT} -purpose $as tls.crt; done; {SHOW}"),
    );
    assert!(
        text.contains(&format!("IP Address:{address}")) && !text.contains("DNS:pg-2"),
        "{text}"
    );
    assert!(
        provide_for(&place.workspace, &place.compiled, |_| true)
            .unwrap()
            .is_empty()
    );

    let key = place.read("hosts/node-2/provided/tls.d/pg-2/tls.key");
    place.compiled = with_tls(None);
    provide_for(&place.workspace, &place.compiled, |_| true).unwrap();
    assert_eq!(files(&place), "./node-1/provided/tls.d/cache-1/ca.crt\n");
    place.serve(&[]);
    provide_for(&place.workspace, &place.compiled, |_| true).unwrap();
    assert_eq!(key, place.read("hosts/node-2/provided/tls.d/pg-2/tls.key"));
}

#[test]
fn another_name_gives_another_certificate_of_the_same_authority() {
    let mut place = Fixture::provided(&[&Local]);
    let before = place.read("local/provided/tls.d/pg-1/ca.crt");
    place.serve(&["db.example.com"]);
    place.store(&Local).provide(now()).unwrap();
    let verify = format!("{STRICT} tls.crt; {SHOW} | grep DNS:db.example.com; cat ca.crt");
    let output = place.sh("local/provided/tls.d/pg-1", &verify);
    assert!(output.ends_with(&before));
}

#[test]
fn members_show_the_intermediate_authority_of_a_team_and_trust_its_root() {
    let place = Fixture::new();
    place.sh(CURRENT, &of_team(100, ""));
    let store = place.store(&Local);
    store.provide(now()).unwrap();
    let output = place.sh(
        "local/provided/tls.d/pg-1",
        &format!("{STRICT} tls.crt >&2; cat ca.crt"),
    );
    assert_eq!(output, place.read(&format!("{CURRENT}/root.crt")));
    assert!(
        store
            .expiry_warning(now() + 60 * SECONDS_PER_DAY)
            .unwrap()
            .is_none()
    );
    let (_, what) = store
        .expiry_warning(now() + 80 * SECONDS_PER_DAY)
        .unwrap()
        .unwrap();
    assert_eq!(what, "authority");
}

#[test]
fn an_authority_that_members_could_not_use_is_refused() {
    let limited = "'nameConstraints=permitted;DNS:example.com'";
    for (script, days, expected) in [
        (of_team(20, ""), 0, "the CA expires on "),
        (of_team(20, ""), 21, "the CA expired on "),
        (of_team(99, ""), -1, "set the clock"),
        (
            of_team(99, "") + "; cp root.key ca.key",
            0,
            "has to come first",
        ),
        (
            of_team(99, "") + "; cp root.crt ca.crt",
            0,
            "ca.key belongs to another",
        ),
        (
            of_team(99, "") + "; cp team.crt ca.crt",
            0,
            "lacks the certificate of CN=root",
        ),
        (of_team(99, "") + "; rm ca.crt", 0, "ca.crt is missing"),
        (of_team(99, limited), 0, "permitted subtree violation"),
    ] {
        let place = Fixture::new();
        place.sh(CURRENT, &script);
        let why = place.refusal(now() + days * SECONDS_PER_DAY);
        assert!(why.contains(expected), "{expected}: {why}");
        assert!(!place.path("local").exists());
    }
}

#[test]
fn without_the_key_of_its_authority_a_team_brings_the_certificates() {
    let place = Fixture::new();
    place.sh(CURRENT, &(of_team(99, "") + "; rm ca.key"));
    let why = place.refusal(now());
    assert!(
        why.contains("\n  pg-2: provide a certificate for "),
        "{why}"
    );
    let store = place.store(&Local);
    let bring = |member: &str, names: &str, more: &str| {
        let script = format!(
            "certify tls 90 ../team basicConstraints=CA:FALSE subjectAltName={names} {more}"
        );
        place.sh(&format!("{CURRENT}/{member}"), &script);
    };
    let all = store.holders.iter().flat_map(|holder| &holder.names);
    let all = all.map(|name| match name.starts_with("pg") {
        true => format!("DNS:{name}"),
        false => format!("IP:{name}"),
    });
    let all = all.collect::<Vec<_>>().join(",");
    bring("pg-1", "DNS:other", "");
    bring("pg-2", &all, "extendedKeyUsage=serverAuth");
    let why = place.refusal(now());
    assert!(
        why.contains("pg-1: its certificate does not cover "),
        "{why}"
    );
    assert!(
        why.contains("pg-2: clients that trust ca.crt reject it as a client certificate"),
        "{why}"
    );
    bring("pg-1", &all, "");
    bring("pg-2", &all, "");
    store.provide(now()).unwrap();
    place.sh("local/provided/tls.d/pg-2", &format!("{STRICT} tls.crt"));
    place.sh(CURRENT, "cp pg-1/tls.key pg-2/");
    let why = place.refusal(now());
    assert!(why.contains("pg-2: tls.key belongs to another"), "{why}");
}

#[test]
fn an_authority_is_not_exchanged_under_running_members() {
    let place = Fixture::provided(&[&Local]);
    place.sh(CURRENT, &of_team(99, ""));
    let why = place.refusal(now());
    assert!(why.contains("rotate shop --ca --on local`"), "{why}");
}

/// As a plain `openssl req -x509` makes it: without a key usage.
const LAX: &str = "certify ca 99 ca basicConstraints=critical,CA:TRUE";

#[test]
fn a_new_ca_that_strict_clients_reject_is_refused_with_a_command_that_fixes_it() {
    let place = Fixture::new();
    place.sh(CURRENT, LAX);
    let why = place.refusal(now());
    assert!(why.contains("does not include key usage"), "{why}");
    assert!(!place.path("local").exists());
    place.sh(CURRENT, why.lines().last().unwrap());
    let store = place.store(&Local);
    store.provide(now()).unwrap();
    place.sh("local/provided/tls.d/pg-1", &format!("{STRICT} tls.crt"));
    assert_eq!(store.strictness_warning(now()), Ok(None));
}

#[test]
fn such_a_ca_in_use_is_a_warning_and_can_be_replaced_by_a_strict_one() {
    let (place, next) = (Fixture::new(), "provided/tls.d/local/next");
    place.sh(CURRENT, &format!("{LAX}; cp ca.crt .."));
    let store = place.store(&Local);
    store.provide(now()).unwrap();
    let warning = store.strictness_warning(now()).unwrap().unwrap();
    assert!(
        warning.ends_with("rotate shop --ca --on local`"),
        "{warning}"
    );
    store.prepare(Phase::Renew, now()).unwrap();
    place.sh(next, LAX);
    assert!(store.prepare(Phase::TrustBoth, now()).is_err());
    place.sh(next, &of_team(99, ""));
    store.prepare(Phase::TrustBoth, now()).unwrap();
    store
        .record_progress(Phase::TrustBoth, &BTreeSet::new())
        .unwrap();
    store.provide(now()).unwrap();
}

#[test]
fn an_address_is_a_dns_name_too_unless_the_ca_has_name_constraints() {
    let limited = "'nameConstraints=excluded;DNS:example.com'";
    for (more, is_reissued) in [("", true), (limited, false)] {
        let (place, current) = (Fixture::new(), "provided/tls.d/hosts/current");
        place.sh(current, &of_team(99, more));
        let store = place.store(&Hosts);
        let mut holders = store.holders.iter();
        let names = &holders
            .find(|holder| holder.name.as_str() == "pg-1")
            .unwrap()
            .names;
        let is_address = |name: &&String| name.parse::<std::net::IpAddr>().is_ok();
        let kind = |name| if is_address(&name) { "IP" } else { "DNS" };
        let entries: Vec<String> = names
            .iter()
            .map(|name| format!("{}:{name}", kind(name)))
            .collect();
        // As 0.2.0 issued it.
        let script = format!(
            "certify tls 90 ../team basicConstraints=CA:FALSE subjectAltName={}",
            entries.join(",")
        );
        place.sh(&format!("{current}/pg-1"), &script);
        store.provide(now()).unwrap();
        let output = place.sh("hosts/node-1/provided/tls.d/pg-1", SHOW);
        let address = names.iter().find(is_address).unwrap();
        assert!(
            output.contains(&format!("IP Address:{address}")),
            "{output}"
        );
        assert_eq!(
            output.contains(&format!("DNS:{address}")),
            is_reissued,
            "{output}"
        );
        assert!(store.provide(now()).unwrap().is_empty());
    }
}

#[test]
fn a_rollout_renews_what_is_due_where_it_can_sign_and_store() {
    let place = Fixture::provided(&[&Hosts]);
    let store = place.store(&Hosts);
    let ends = || store.earliest_expiry(now()).unwrap().unwrap().1;
    let first = ends();
    let said = |days: i64, can_store| {
        store
            .renew_if_due(first - days * SECONDS_PER_DAY, can_store)
            .unwrap()
            .unwrap_or_default()
    };
    assert_eq!([said(40, true), said(-1, true)], ["", ""]);
    assert!(said(20, false).contains("on a workstation"));
    place.sh("provided/tls.d/hosts", "mv current/ca.key .");
    assert!(said(20, true).contains("lacks the CA key"));
    assert_eq!(ends(), first);
    place.sh("provided/tls.d/hosts", "mv ca.key current");
    assert!(said(20, true).contains("renews"));
    assert!(ends() > first);
}

#[test]
fn a_weak_certificate_that_was_noted_as_good_is_reported_and_replaced() {
    let place = Fixture::provided(&[&Local]);
    let store = place.store(&Local);
    place.sh(CURRENT, "weaken pg-1");
    let (why, _) = store.expiry_warning(now()).unwrap().unwrap();
    assert!(why.contains("pg-1 on local is too weak"), "{why}");
    assert_eq!(
        store.to_generate(now()).unwrap(),
        ["the certificate of pg-1"]
    );

    place.sh(CURRENT, "mv ca.key ..");
    assert!(place.refusal(now()).contains("is signed with SHA1"));
    place.sh(CURRENT, "mv ../ca.key .");
    store.provide(now()).unwrap();
    assert!(
        place
            .sh("local/provided/tls.d/pg-1", SHOW)
            .contains("ecdsa-with-SHA256")
    );
    assert_eq!(store.expiry_warning(now()), Ok(None));
}
