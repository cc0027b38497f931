//! Values of secrets are made once, and are nobody else's.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use crate::conventions::rows;
use crate::place::{CONFIG, CommandOutput, Fixture};

pub(crate) const STORE: &str = "minimal/.env";
const LOCAL: &str = "minimal/local/.env";
const OWN: &str = "minimal/local/secrets/.env";
const K3S: &str = "minimal/k3s/.env";
const HOST: &str = "minimal/hosts/node-2/.env";

#[test]
fn secrets_are_made_once() {
    let fixture = Fixture::fresh();
    let end = fixture
        .run("secrets minimal", 0)
        .assert_prints(" 0 already there\n");
    let values = fixture.env_values(STORE);
    assert!(values.len() > 3);
    for (name, value) in &values {
        assert!(value.len() >= 32, "{name} is short");
        assert!(
            value.bytes().all(|byte| byte.is_ascii_alphanumeric()),
            "{name} is odd"
        );
        assert!(!end.combined.contains(value), "{name} was printed");
    }
    for path in [STORE, OWN, LOCAL, HOST] {
        assert_eq!(fixture.mode(path), 0o600, "{path}");
    }
    assert_eq!(fixture.env_values(LOCAL), fixture.env_values(OWN));
    for (name, value) in fixture.env_values(LOCAL) {
        assert_ne!(values.get(&name), Some(&value), "{name}");
    }
    let store = fixture.read(STORE);
    fixture
        .run("secrets minimal", 0)
        .assert_prints(" 0 created, ");
    assert_eq!(fixture.read(STORE), store);
    // Neither gen nor a check minds them.
    fixture.write(CONFIG, "edited");
    fixture.run("gen", 0);
    fixture.run("gen --check", 0);
    assert_eq!(fixture.read(STORE), store);
    assert_eq!(fixture.mode(STORE), 0o600);
}

#[test]
fn the_list_shows_states_and_no_value() {
    let fixture = Fixture::empty();
    let run = |command_line: &str, code| {
        CommandOutput::of(fixture.command(command_line).env("TEAM", "shop"), code)
    };
    let state = |target: &str, name: &str| {
        let rows = rows(&run(
            &format!("secrets list shop --on {target} --message-format json"),
            0,
        ));
        rows.iter().find(|row| row["name"] == name).expect(name)["state"].clone()
    };
    run("secrets list shop", 0).assert_prints("`cargo xtask secrets shop --on hosts` creates");
    assert!(!fixture.dir().exists());

    let store = "DATA_KEY=hunter2\nMAIL_TOKEN=\nCACHE_PASSWORD=hunter3\n\
        # Old value, needed until `cargo xtask secrets rotate shop --on hosts` has ended: CACHE_PASSWORD=hunter4\n";
    fixture.write("shop/.env", store);
    assert_eq!(state("hosts", "DATA_KEY"), "set");
    assert_eq!(state("hosts", "MAIL_TOKEN"), "missing");
    assert_eq!(state("hosts", "CACHE_PASSWORD"), "rotating");
    assert_eq!(state("local", "DATA_KEY"), "missing");
    run("secrets list shop", 0)
        .assert_prints("third-party")
        .assert_not_printed("hunter");
    run("secrets list shop --message-format json", 0).assert_not_printed("hunter");
    assert_eq!(fixture.read("shop/.env"), store);

    fixture.write("shop/.env", "export DATA_KEY=hunter2\n");
    run("secrets list shop", 1)
        .assert_prints("line 1")
        .assert_not_printed("hunter");
}

#[test]
fn no_file_that_git_would_add_has_the_value_of_a_secret() {
    let fixture = Fixture::fresh();
    fixture.run("secrets minimal", 0);
    fixture.run("gen", 0);
    let git = || {
        let mut git = Command::new("git");
        git.current_dir(fixture.root.path());
        git
    };
    CommandOutput::of(git().arg("init"), 0);
    let ignored = include_str!("../../xtask/lurus/template/gitignore");
    fs::write(fixture.root.path().join(".gitignore"), ignored).unwrap();
    let values = [STORE, OWN].map(|store| fixture.env_values(store));
    let search = |ignored: &str, code| {
        let mut git = git();
        git.args([
            "grep",
            "--untracked",
            ignored,
            "--files-with-matches",
            "--fixed-strings",
        ]);
        git.args(values.iter().flatten().flat_map(|(_, value)| ["-e", value]));
        CommandOutput::of(&mut git, code)
    };
    search("--no-exclude-standard", 0).assert_prints(HOST);
    search("--exclude-standard", 1);
}

#[test]
fn a_clone_asks_known_hosts_before_it_creates_secrets() {
    let fixture = Fixture::with_parts("nats local");
    let tools = fixture.root.path().join("tools");
    fs::create_dir(&tools).unwrap();
    let ssh = "case $* in *' -G '*) echo userknownhostsfile known ;; *) echo timed out >&2; exit 255 ;; esac";
    for (name, script) in [("ssh", ssh), ("ssh-keygen", "true")] {
        fs::write(tools.join(name), format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(tools.join(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let path = format!("{}:{}", tools.display(), std::env::var("PATH").unwrap());
    let run = |command_line: &str, code| {
        CommandOutput::of(fixture.command(command_line).env("PATH", &path), code)
    };
    run("secrets minimal", 1).assert_prints("node-1: timed out");
    run("secrets fetch minimal", 1).assert_prints("nothing was fetched");
    run("secrets fetch", 2).assert_prints("`cargo xtask secrets fetch CLUSTER`");
    run("secrets minimal fetch", 2).assert_prints("`cargo xtask secrets fetch minimal`");
    assert!(!fixture.path(STORE).exists());
    run("secrets minimal --ignore-unreachable", 0);
    run("secrets minimal", 0).assert_prints(" 0 created, ");
}

#[test]
fn every_variable_of_a_compose_file_has_a_value_beside_it() {
    let fixture = Fixture::fresh();
    fixture.run("secrets minimal", 0);
    let mut asked = 0;
    for folder in [
        "minimal/local",
        "minimal/hosts/node-1",
        "minimal/hosts/node-3",
    ] {
        let values = fixture.env_values(&format!("{folder}/.env"));
        for entry in fs::read_dir(fixture.path(folder)).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_some_and(|extension| extension == "yml") {
                let text = fs::read_to_string(&path).unwrap();
                let variables = text.split("${").skip(1);
                for rest in variables.filter(|rest| !rest.starts_with("LOCAL_PORT_")) {
                    let name = rest.split(":?").next().unwrap();
                    assert!(values.contains_key(name), "{}: {name}", path.display());
                    asked += 1;
                }
            }
        }
    }
    assert!(asked > 10);
}

#[test]
fn a_value_of_ones_own_is_kept_and_reaches_the_copies() {
    let fixture = Fixture::empty_with("nats k3s");
    let custom_value = "my.own_value~16-chars";
    fixture.write(STORE, &format!("# mine\nNATS_APP_PASSWORD={custom_value}"));
    fs::set_permissions(fixture.path(STORE), fs::Permissions::from_mode(0o644)).unwrap();
    fixture
        .run("secrets minimal", 0)
        .assert_prints(" 1 already there\n")
        .assert_not_printed(custom_value);
    let line = format!("NATS_APP_PASSWORD={custom_value}\n");
    let text = fixture.read(STORE);
    assert!(text.starts_with(&format!("# mine\n{line}")));
    for path in [STORE, K3S] {
        assert_eq!(fixture.env_values(path)["NATS_APP_PASSWORD"], custom_value);
        assert_eq!(fixture.mode(path), 0o600);
    }
    // A rotation: the line is deleted, the others stay.
    let before = fixture.env_values(STORE);
    fixture.write(STORE, &text.replace(&line, ""));
    fs::set_permissions(fixture.path(STORE), fs::Permissions::from_mode(0o640)).unwrap();
    fixture
        .run("secrets minimal --allow-danger", 0)
        .assert_prints(" 1 created, ");
    let mut after = fixture.env_values(STORE);
    assert_ne!(after["NATS_APP_PASSWORD"], custom_value);
    assert_eq!(
        fixture.env_values(K3S)["NATS_APP_PASSWORD"],
        after["NATS_APP_PASSWORD"]
    );
    after.insert("NATS_APP_PASSWORD".into(), custom_value.into());
    assert_eq!(after, before);
    assert_eq!(fixture.mode(STORE), 0o600);
}

#[test]
fn a_password_that_data_stores_is_not_changed_unasked() {
    const NAME: &str = "PG_SUPERUSER_PASSWORD";
    let fixture = Fixture::with_parts("pg local");
    fixture.run("secrets minimal", 0);
    let before = fixture.read(STORE);
    let old = fixture.env_values(STORE)[NAME].clone();
    let new = "another-password-of-mine";
    let changed = before.replace(&old, new);
    fixture.write(STORE, &changed);
    fixture
        .run("secrets minimal", 1)
        .assert_prints(&format!("\n  {NAME}: another value is in "))
        .assert_prints("minimal/hosts/node-1/.env\n")
        .assert_prints("minimal/.env and run the command again\n")
        .assert_prints("run `cargo xtask secrets minimal --allow-danger`; ")
        .assert_not_printed(&old)
        .assert_not_printed(new);
    assert_eq!(fixture.env_values(HOST)[NAME], old);
    fixture.write(STORE, &before);
    fixture.run("secrets minimal", 0);

    // Without the file, every secret would get a new value. Programs read the others at each start.
    fs::remove_file(fixture.path(STORE)).unwrap();
    let end = fixture.run("secrets minimal", 1);
    let lines = end.combined.lines();
    let named = lines.filter_map(|line| line.split_once(": another value is in "));
    let named: Vec<&str> = named.map(|(name, _)| name.trim()).collect();
    let stored = ["APP", "MONITOR", "REPLICATION", "REWIND", "SUPERUSER"];
    for role in stored {
        let name = format!("PG_{role}_PASSWORD");
        assert!(named.contains(&name.as_str()), "{named:?}");
    }
    assert!(!fixture.path(STORE).exists());

    fixture.write(STORE, &changed);
    fixture.run("secrets minimal --allow-danger", 0);
    assert_eq!(fixture.env_values(HOST)[NAME], new);
    fixture.run("secrets minimal", 0);
}

#[test]
fn a_mode_that_is_too_wide_is_narrowed() {
    let fixture = Fixture::with_parts("nats local");
    fixture.run("secrets minimal", 0);
    for path in [STORE, HOST] {
        fs::set_permissions(fixture.path(path), fs::Permissions::from_mode(0o666)).unwrap();
    }
    fixture.run("secrets minimal", 0);
    assert_eq!((fixture.mode(STORE), fixture.mode(HOST)), (0o600, 0o600));
}

#[test]
fn a_bad_value_is_refused_and_not_printed() {
    for (value, why) in [
        ("hunter2", "has fewer than 16 characters"),
        ("", "has fewer than 16 characters"),
        ("hunter2-hunter2-$HOME", "has a character other than"),
        ("\"hunter2-hunter2-hunter2\"", "has a character other than"),
        ("hunter2 hunter2 hunter2", "has a character other than"),
        ("hunter2/hunter2:hunter2@x", "has a character other than"),
        ("hunter2-hunter2-hünter2", "has a character other than"),
        ("hunter2-hunter2-hunter2 ", "has a character other than"),
    ] {
        let fixture = Fixture::empty_with("nats local");
        let text = format!("\nNATS_APP_PASSWORD={value}\n");
        fixture.write(STORE, &text);
        fixture
            .run("secrets minimal", 1)
            .assert_prints("line 2: the value of NATS_APP_PASSWORD ")
            .assert_prints(why)
            .assert_not_printed("hunter2");
        assert_eq!(fixture.read(STORE), text);
        assert!(!fixture.path(LOCAL).exists());
    }
}

#[test]
fn a_store_that_is_not_utf_8_is_named_with_what_to_do() {
    // As editors on Windows save it: in a code page, and in UTF-16.
    for (text, line) in [(&b"# mine\nHOOK=caf\xe9\n"[..], 2), (b"\xff\xfeH\0=\0", 1)] {
        let fixture = Fixture::with_parts("nats local");
        fs::write(fixture.path(STORE), text).unwrap();
        fixture
            .run("secrets minimal", 1)
            .assert_prints(&format!("error: line {line} of "))
            .assert_prints("minimal/.env is not UTF-8: save the file as UTF-8\n");
        assert_eq!(fs::read(fixture.path(STORE)).unwrap(), text);
    }
}

#[test]
fn an_undeclared_secret_is_named_and_kept() {
    let fixture = Fixture::with_parts("nats local");
    fixture.write(STORE, "OLD_PASSWORD=hunter2\n");
    fixture
        .run("secrets minimal", 0)
        .assert_prints("has a value for OLD_PASSWORD")
        .assert_not_printed("hunter2");
    assert_eq!(fixture.env_values(STORE)["OLD_PASSWORD"], "hunter2");
    assert!(!fixture.env_values(LOCAL).contains_key("OLD_PASSWORD"));
    fixture.write("minimal/hosts/node-9/.env", "A=b\n");
    fixture
        .run("secrets minimal", 0)
        .assert_prints("hosts/node-9/.env has secrets of a host");
    assert_eq!(fixture.read("minimal/hosts/node-9/.env"), "A=b\n");
}

#[test]
fn runs_at_once_make_one_value() {
    let fixture = Fixture::with_parts("nats local");
    let children: Vec<_> = (0..4)
        .map(|_| {
            let mut command = fixture.command("secrets minimal");
            command
                .stdout(std::process::Stdio::null())
                .stderr(std::process::Stdio::null())
                .spawn()
                .unwrap()
        })
        .collect();
    for mut child in children {
        assert!(child.wait().unwrap().success());
    }
    assert_eq!(fixture.env_values(LOCAL), fixture.env_values(OWN));
    let names = fixture.read(STORE);
    assert_eq!(names.matches("NATS_APP_PASSWORD=").count(), 1);
}

/// A `kubectl` that writes down what changes something, with its input, and whose NATS passes every check.
const KUBECTL: &str = r#"#!/bin/sh
[ "$1" != -n ] || shift 2
case $1 in
  get) echo '{"items": [{"metadata": {"labels": {"app.kubernetes.io/name": "nats"}}, "status": {"availableReplicas": 3}}]}' ;;
  diff) exit 0 ;;
  exec)
    case $* in *route.sh) echo "$*:" $(cat) >> "$0.log" && exit ;; esac
    case $* in *check.sh*) echo ok ;; *) echo healthy ;; esac
    ;;
  apply | delete) echo "$*" >> "$0.log" ;;
esac
"#;

#[test]
fn a_secret_changes_on_kubernetes_in_the_order_of_its_steps() {
    const NAME: &str = "NATS_ROUTE_PASSWORD";
    let fixture = Fixture::with_parts("nats k3s");
    fixture.run("secrets minimal", 0);
    let old = fixture.env_values(STORE)[NAME].clone();
    let tools = fixture.root.path().join("tools");
    fs::create_dir(&tools).unwrap();
    let rotate = |kubectl: &str, code: i32| {
        // Members settle at once.
        for (tool, text) in [
            ("kubectl", kubectl),
            ("sleep", "#!/bin/sh\n"),
            ("ssh", "#!/bin/sh\nexit 127\n"),
        ] {
            fs::write(tools.join(tool), text).unwrap();
            fs::set_permissions(tools.join(tool), fs::Permissions::from_mode(0o755)).unwrap();
        }
        let others = std::env::var("PATH").unwrap();
        let mut rotate = fixture.command(&format!("secrets rotate minimal {NAME} --on k3s --yes"));
        rotate.env("PATH", format!("{}:{others}", tools.display()));
        CommandOutput::of(&mut rotate, code)
    };
    rotate(&KUBECTL.replace("Replicas\": 3", "Replicas\": 2"), 1)
        .assert_prints("2 of 3 nats members are ready");
    rotate(&KUBECTL.replace("exit 0", "exit 1"), 1)
        .assert_prints("Kubernetes does not have the current secrets");
    assert_eq!(fixture.env_values(STORE)[NAME], old);

    rotate(KUBECTL, 0)
        .assert_prints("minimal on k3s")
        .assert_prints("changed: NATS_ROUTE_PASSWORD\n");
    let new = fixture.env_values(STORE)[NAME].clone();
    assert_eq!(fixture.env_values("minimal/k3s/.env")[NAME], new);
    assert_eq!(fixture.env_values(HOST)[NAME], old);
    let members = ["nats-1", "nats-2", "nats-3"];
    let exec_commands =
        members.map(|member| format!("exec -i {member} -- sh /etc/nats/route.sh: {new} {old}\n"));
    let delete_commands = members.map(|member| format!("delete --timeout=10m pod {member}\n"));
    let log = fs::read_to_string(tools.join("kubectl.log")).unwrap();
    assert_eq!(
        log,
        exec_commands.concat() + "apply -f -\n" + &delete_commands.concat()
    );
}

#[test]
fn local_alone_needs_no_production_secrets() {
    let fixture = Fixture::fresh();
    fixture.run("secrets minimal --on local", 0);
    assert!(fixture.env_values(LOCAL).len() > 3);
    assert!(!fixture.path(STORE).exists() && !fixture.path(HOST).exists());
}

#[test]
fn rotate_and_fetch_have_their_own_help() {
    let fixture = Fixture::empty();
    fixture
        .run("secrets rotate --help", 0)
        .assert_prints("--ca")
        .assert_not_printed("authority")
        .assert_not_printed("--allow-danger");
    fixture
        .run("secrets fetch --help", 0)
        .assert_prints("--ignore-unreachable")
        .assert_not_printed("--certificates");
    fixture
        .run("secrets rotate", 2)
        .assert_prints("`cargo xtask secrets rotate CLUSTER`");
}

/// A clone of a repository whose first clone has created the secrets of a cluster on hosts and Kubernetes.
fn second_clone(first: &Fixture) -> Fixture {
    let ignored = include_str!("../../xtask/lurus/template/gitignore");
    fs::write(first.root.path().join(".gitignore"), ignored).unwrap();
    first.commit();
    let second = Fixture::empty_with("nats k3s");
    let from = first.root.path().to_str().unwrap();
    second.git(&["init", "--quiet"]);
    second.git(&["remote", "add", "origin", from]);
    pull(&second);
    second
}

fn pull(fixture: &Fixture) {
    fixture.git(&["pull", "--quiet", "origin", "HEAD"]);
}

#[test]
fn a_second_clone_replaces_no_secret_unasked() {
    let first = Fixture::with_parts("nats k3s");
    first
        .run("secrets minimal", 0)
        .assert_prints("secrets/minimal.fingerprint");
    let second = second_clone(&first);
    let refuses = |commands: &[&str]| {
        for command in commands {
            second
                .run(command, 1)
                .assert_prints("has passwords that this clone lacks")
                .assert_not_printed("--allow-danger")
                .assert_not_printed("kind: Secret");
        }
    };
    let both = ["secrets minimal", "secrets minimal --yaml"];
    refuses(&both);
    refuses(&["secrets minimal --on hosts"]);
    assert!(!second.path(STORE).exists());

    second.write(STORE, &first.read(STORE));
    second
        .run("secrets minimal", 0)
        .assert_prints(" 0 created")
        .assert_not_printed(".fingerprint");

    // Its copy is outdated once the first clone has changed a password.
    let old = &first.env_values(STORE)["NATS_APP_PASSWORD"];
    first.write(STORE, &first.read(STORE).replace(old, "sixteen-characters"));
    first.run("secrets minimal --allow-danger", 0);
    first.commit();
    pull(&second);
    refuses(&both);
    second.write(STORE, &first.read(STORE));
    second
        .run("secrets minimal --yaml", 1)
        .assert_prints("disagree");

    // A revert of the fingerprint does not lock its owner out.
    first.git(&["checkout", "HEAD^", "--", "secrets"]);
    first
        .run("secrets minimal", 0)
        .assert_prints(".fingerprint");
    first.git(&["diff", "--exit-code", "HEAD"]);

    second.git(&["clean", "-fdxq"]);
    second.run("secrets minimal --allow-danger", 0);
    second.run("secrets minimal", 0).assert_prints(" 0 created");
}

#[test]
fn a_cluster_on_kubernetes_without_a_fingerprint_gets_no_new_secrets() {
    let first = Fixture::with_parts("nats k3s");
    first.run("secrets minimal", 0);
    // As release 0.6.0 left it.
    for folder in [
        first.root.path().join("secrets"),
        first.path("minimal/provided"),
    ] {
        fs::remove_dir_all(folder).unwrap();
    }
    let second = second_clone(&first);
    for command in ["secrets minimal", "secrets minimal --yaml"] {
        second
            .run(command, 1)
            .assert_prints("may already run on Kubernetes");
    }
    assert!(!second.path(STORE).exists());
    first.git(&["remote", "add", "origin", "../elsewhere"]);
    first
        .run("secrets minimal", 0)
        .assert_prints(" 0 created")
        .assert_prints("secrets/minimal.fingerprint");
}

#[test]
fn the_secrets_for_kubernetes_are_not_printed_while_they_lack_a_value() {
    let fixture = Fixture::with_parts("nats k3s");
    fixture.run("secrets minimal", 0);
    let copy = "minimal/k3s/.env";
    let text = fixture.read(copy);
    fixture.write(copy, &text.replace("NATS_ROUTE_PASSWORD=", "FORMER="));
    fixture
        .run("secrets minimal --yaml", 1)
        .assert_prints("value of NATS_ROUTE_PASSWORD: first run `cargo xtask secrets minimal`")
        .assert_not_printed("kind: Secret");
    fixture.run("secrets minimal", 0);
    assert_eq!(fixture.read(copy), text);
}

#[test]
fn the_comment_names_the_secrets_that_kubernetes_lacks() {
    let title = "Kubernetes needs new Secrets";
    let fixture = Fixture::with_parts("nats k3s");
    let manifest = "minimal/k3s/groups/nats.yaml";
    let text = fixture.read(manifest);
    fixture.write(manifest, &text.replace("NATS_ROUTE_PASSWORD", "FORMER"));
    let comment = || {
        let output = fixture.command("diff --markdown").output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    let comment_text = comment();
    assert!(
        comment_text.contains(title) && comment_text.contains("secrets minimal --yaml"),
        "{comment_text}"
    );
    // Another workload has read it before.
    fixture.write("minimal/k3s/network.yaml", &text);
    assert!(!comment().contains(title));
}
