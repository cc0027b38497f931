use lurus_spec::prelude::{Cluster, ManagedPostgres, Nats, Postgres as _, Service};
use sample::inventory::{images, minimal};

use super::*;
use crate::Spec;

const HOST: &str = "hosts/node-1/.env";
const OWN: &str = "local/secrets/.env";

/// An application with a database that somebody else runs, and with NATS.
fn described() -> Vec<Cluster> {
    let mut cluster = Cluster::new("shop", minimal::inventory())
        .network(minimal::networks::DATA)
        .trusts(minimal::networks::DATA)
        .encryption(lurus_spec::model::Encryption::Off)
        .disposable()
        .may_be_lost("only tests write to it");
    let managed = ManagedPostgres::new("pg").host("pg.example.com");
    let pg = cluster.add(managed.database("orders"));
    let nats = cluster.add(Nats::new("nats").on([minimal::hosts::NODE_1]));
    cluster.add(
        Service::new("web", images::GATEWAY)
            .on([minimal::hosts::NODE_1])
            .env("DSN", pg.primary().dsn("orders"))
            .env("NATS_URL", nats.url())
            .secret("SESSION", "session"),
    );
    vec![cluster]
}

struct Fixture {
    _directory: tempfile::TempDir,
    workspace: Workspace,
    compiled: Compiled,
}

impl Fixture {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let spec = Spec {
            clusters: described,
            ..Spec::default()
        };
        let generated = Utf8PathBuf::try_from(directory.path().to_owned()).unwrap();
        Self {
            _directory: directory,
            workspace: Workspace::new(spec, Some(generated)).unwrap(),
            compiled: lurus_spec::compile(&described()[0]).unwrap(),
        }
    }

    fn update(&self, edited: EditPolicy) -> Result<StoredSecrets, Failure> {
        update(
            &self.workspace,
            &self.compiled,
            Scope::Deployed,
            MissingPolicy::Report,
            edited,
        )
    }

    fn up(&self) -> Result<StoredSecrets, Failure> {
        reconcile(
            &self.workspace,
            &self.compiled,
            Scope::Local,
            MissingPolicy::Report,
        )
    }

    /// What `up` says about values that `local` shares.
    fn warning(&self) -> Option<String> {
        let values = self.up().unwrap().values;
        shared_values_warning(&self.workspace, &self.compiled, &self.path(""), &values)
    }

    /// Writes the files as 0.2.0 did, with one store for all targets, and returns its values.
    fn write_legacy_layout(&self) -> BTreeMap<String, String> {
        self.update(EditPolicy::Refused).unwrap();
        self.edit("PG_APP_PASSWORD", "it's 50% $off");
        let values = self.update(EditPolicy::Refused).unwrap().values;
        write_copies(&self.compiled, &self.path(""), &values, |_| true, |_| false).unwrap();
        values
    }

    fn path(&self, path: &str) -> Utf8PathBuf {
        self.workspace.generated.join("shop").join(path)
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path(path)).unwrap()
    }

    fn value(&self, path: &str, name: &str) -> String {
        parse(&self.read(path)).0[name].0.clone()
    }

    /// Writes another value into the store.
    fn edit(&self, name: &str, value: &str) {
        let line = |value: &str| format!("{name}={value}\n");
        let before = line(&self.value(".env", name));
        let text = self.read(".env").replace(&before, &line(value));
        fs::write(self.path(".env"), text).unwrap();
    }
}

#[test]
fn a_given_password_reaches_its_clients_only() {
    let place = Fixture::new();
    let stored_secrets = place.update(EditPolicy::Refused).unwrap();
    assert!(stored_secrets.values.contains_key("WEB_SESSION"));
    assert!(!stored_secrets.values.contains_key("PG_APP_PASSWORD"));
    let missing = stored_secrets.missing(&place.workspace).unwrap();
    assert!(missing.contains("PG_APP_PASSWORD  the password of role app at pg.example.com"));
    assert!(!place.read(HOST).contains("PG_APP"));

    place.edit("PG_APP_PASSWORD", "it's 50% $off");
    let store = place.read(".env");
    let stored_secrets = place.update(EditPolicy::Refused).unwrap();
    assert_eq!(
        (
            stored_secrets.missing(&place.workspace),
            stored_secrets.created.len()
        ),
        (None, 0)
    );
    assert_eq!(place.read(".env"), store);
    let host = place.read("hosts/node-1/.env");
    // It connects with a URL, so it does not need the unescaped password.
    assert!(host.contains("\nPG_APP_PASSWORD_IN_URL='it%27s%2050%25%20%24off'\n"));
    assert!(!host.contains("PG_APP_PASSWORD="));
    fs::create_dir_all(place.path("local/secrets")).unwrap();
    fs::write(place.path(OWN), "PG_APP_PASSWORD=it's 50% $off\n").unwrap();
    place.up().unwrap();
    let local = place.read("local/.env");
    assert!(local.contains("\nPG_APP_PASSWORD=\"it's 50% \\$off\"\n"));
}

#[test]
fn an_edited_password_of_a_running_cluster_leads_to_its_steps() {
    const NAME: &str = "NATS_APP_PASSWORD";
    let place = Fixture::new();
    place.update(EditPolicy::Refused).unwrap();
    let old = place.value(".env", NAME);
    place.edit(NAME, "a-password-of-my-own");
    place.update(EditPolicy::Pinned).unwrap();
    let deployed = ensure_deployed(&place.workspace, &place.compiled);
    for result in [place.update(EditPolicy::Refused).map(drop), deployed] {
        let Err(Failure::Machine(why)) = result else {
            panic!("a running cluster would get the password all at once");
        };
        let command = format!("`cargo xtask secrets rotate shop {NAME} --on hosts`");
        assert!(why.contains(&command), "{why}");
        // The store may as well have the true value, and the copies an invented one.
        assert!(why.contains("`cargo xtask secrets fetch shop`"), "{why}");
        assert!(why.contains("came from a colleague"), "{why}");
        assert!(!why.contains("of-my-own") && !why.contains(&old), "{why}");
        assert_eq!(place.value(HOST, NAME), old);
    }
    place.update(EditPolicy::Copied).unwrap();
    assert_eq!(place.value(HOST, NAME), "a-password-of-my-own");
}

/// Nothing but its service reads it.
#[test]
fn an_edited_secret_without_steps_is_copied() {
    let place = Fixture::new();
    place.update(EditPolicy::Refused).unwrap();
    place.edit(
        "WEB_SESSION",
        "q1Zl3/3vYhTn+0Wm8V0T0kz4xqk2mB7e5m0yqJrXv2E=",
    );
    place.update(EditPolicy::Refused).unwrap();
    let host = place.read(HOST);
    assert!(host.contains("WEB_SESSION='q1Zl3/3vYhTn+0Wm8V0T0kz4xqk2mB7e5m0yqJrXv2E='\n"));
}

#[test]
fn local_has_its_own_values_and_leaves_production_alone() {
    let place = Fixture::new();
    let stored_secrets = place.up().unwrap();
    assert!(
        stored_secrets
            .missing(&place.workspace)
            .unwrap()
            .contains(OWN)
    );
    assert!(!place.path(".env").exists() && !place.path("hosts").exists());
    place.update(EditPolicy::Refused).unwrap();
    place.edit("PG_APP_PASSWORD", "that of production");
    let production = place.update(EditPolicy::Refused).unwrap().values;
    let store = place.read(".env");
    assert_eq!(place.up().unwrap().values, stored_secrets.values);
    assert_eq!(place.read(".env"), store);
    for (name, value) in production {
        assert!(!place.read("local/.env").contains(&value), "{name}");
    }
    assert_eq!(place.warning(), None);

    let edited = place.read(OWN).replace(
        &stored_secrets.values["NATS_APP_PASSWORD"],
        "a-password-of-my-own",
    );
    fs::write(place.path(OWN), edited).unwrap();
    let Err(Failure::Machine(why)) = place.up() else {
        panic!("a running cluster would get the password all at once");
    };
    assert!(
        why.contains("rotate shop NATS_APP_PASSWORD --on local`") && !why.contains("fetch"),
        "{why}"
    );
}

#[test]
fn an_existing_local_cluster_keeps_its_values_and_loses_what_it_does_not_declare() {
    let mut place = Fixture::new();
    let values = place.write_legacy_layout();
    let plan = place.compiled.plans.get_mut("local").unwrap();
    plan.secrets
        .retain(|secret| secret.name.env_name().as_str() != "WEB_SESSION");
    plan.workloads
        .retain(|workload| workload.name.as_str() != "web");
    let store = place.read(".env");
    let stored_secrets = place.up().unwrap();
    assert_eq!(
        (
            stored_secrets.created.len(),
            stored_secrets.missing(&place.workspace)
        ),
        (0, None)
    );
    assert!(
        stored_secrets
            .values
            .iter()
            .all(|(name, value)| values[name] == *value)
    );
    for path in [OWN, "local/.env"] {
        assert!(!place.read(path).contains(&values["WEB_SESSION"]));
    }
    assert_eq!(place.read(".env"), store);
    assert!(place.warning().unwrap().contains("rotate shop --on local`"));

    // The other way that the warning names.
    for path in [OWN, "local/.env"] {
        fs::remove_file(place.path(path)).unwrap();
    }
    assert_eq!(place.warning(), None);
}

#[test]
fn a_renamed_secret_gets_no_new_value_unasked() {
    let place = Fixture::new();
    place.update(EditPolicy::Refused).unwrap();
    let old = place.value(".env", "WEB_SESSION");
    let write = |from: &str, to: &str| {
        let text = place.read(".env").replace(from, to);
        fs::write(place.path(".env"), text).unwrap();
    };
    write("\nWEB_SESSION=", "\nWEB_FORMER=");
    let store = place.read(".env");
    for edited in [EditPolicy::Refused, EditPolicy::Pinned, EditPolicy::Copied] {
        let Err(Failure::Machine(why)) = place.update(edited) else {
            panic!("what was encrypted with the old value is lost");
        };
        let keep = "write `WEB_SESSION=` in place of `WEB_FORMER=`\n";
        assert!(why.contains(keep) && !why.contains(&old), "{why}");
        assert_eq!(place.read(".env"), store);
        assert_eq!(place.value(HOST, "WEB_SESSION"), old);
    }
    write("\nWEB_FORMER=", "\n#WEB_FORMER=");
    assert_eq!(place.update(EditPolicy::Refused).unwrap().created.len(), 1);
    assert_ne!(place.value(".env", "WEB_SESSION"), old);
}

/// Passwords of NATS change with their steps, and nothing is encrypted with them.
#[test]
fn what_is_left_over_of_others_stops_nothing() {
    let place = Fixture::new();
    place.update(EditPolicy::Refused).unwrap();
    let text = place.read(".env");
    let text = text.replace("\nNATS_APP_PASSWORD=", "\nNATS_FORMER=");
    let text = text.replace("\nWEB_SESSION=", "\nSHOP_SESSION=");
    fs::write(place.path(".env"), text).unwrap();
    fs::remove_dir_all(place.path("hosts")).unwrap();
    assert_eq!(place.update(EditPolicy::Refused).unwrap().created.len(), 2);
}
