//! A new value reaches the hosts from any clone, and `check` fails on what would stop a rollout.

use super::{Laptop, STORE};

const ON_HOST: &str = "grep -qx MAIL_TOKEN=token-2 ~/host/shop/.env";

#[test]
#[ignore = "needs age"]
fn a_rollout_deploys_a_third_party_value_and_never_an_older_one() {
    let first = Laptop::first_clone();
    let second = first.colleague();
    first.deploy();
    first.share_host(&second);
    first
        .ok("xtask rollout shop")
        .assert_prints("nothing to do");
    first
        .ok("echo token-1 | xtask secrets set shop MAIL_TOKEN; commit")
        .assert_prints("`cargo xtask rollout shop`");
    second
        .ok("git pull -q; xtask secrets shop --on hosts")
        .assert_prints("updated: MAIL_TOKEN");
    second.ok("sed -i s/=token-1/=token-2/ generated/shop/.env; xtask secrets shop --on hosts; commit; xtask check");
    second
        .ok("git clean -fdxq; CI=true xtask rollout shop --yes")
        .assert_prints("new value of MAIL_TOKEN")
        .assert_prints("web-1")
        .assert_not_printed("cache-1");
    second.ok(ON_HOST);
    assert_eq!(second.ok("git status --porcelain").stdout, "");
    second
        .ok("xtask rollout shop")
        .assert_prints("nothing to do");
    // Also if the host has not recorded its commit.
    first
        .run(
            "rm -rf ~/host/shop.state/*; xtask rollout shop --yes --anyway=uncommitted-files",
            1,
        )
        .assert_prints("other values of MAIL_TOKEN");
    first.ok(ON_HOST);
}

#[test]
fn rotate_learns_from_the_hosts_what_the_copies_have_forgotten() {
    let clone = Laptop::empty();
    clone.fixture.write(STORE, "MAIL_TOKEN=token-1\n");
    clone.ok("echo forum >features; xtask gen; xtask secrets shop --on hosts");
    clone.deploy();
    clone.ok("echo token-2 | xtask secrets set shop MAIL_TOKEN; echo sixteen-characters | xtask secrets set shop FORUM_SESSION");
    clone.ok("xtask secrets shop --on hosts; mv ~/host ~/down");
    let rotate = "xtask secrets rotate shop MAIL_TOKEN FORUM_SESSION --on hosts";
    clone
        .assert_refuses(&format!("{rotate} --yes"), 1)
        .assert_prints("no route");
    clone.ok("mv ~/down ~/host");
    clone.assert_refuses(&format!("{rotate} --plan"), 0);
    clone.ok(&format!(
        "{rotate} --yes; {ON_HOST}; grep -q sixteen-characters ~/host/shop/.env"
    ));
    clone
        .ok("echo token-3 | xtask secrets set shop MAIL_TOKEN; xtask secrets fetch shop")
        .assert_prints("replaced: MAIL_TOKEN");
}

/// Rotates the key of the feature `forum`, which a rotation of all secrets leaves out. Returns the comment with its old value.
fn rotate_key_by_name(clone: &Laptop) -> String {
    clone.deploy();
    let key = clone.value("FORUM_SESSION");
    let by_name = "xtask secrets rotate shop FORUM_SESSION --on hosts";
    clone
        .ok("xtask secrets rotate shop --on hosts --plan")
        .assert_prints("CACHE_PASSWORD: ")
        .assert_not_printed("FORUM_SESSION: ")
        .assert_prints(&format!("`cargo {by_name}` replaces it"));

    clone
        .ok(&format!("{by_name} --yes"))
        .assert_prints("generated/shop/.env, in the comment `# Former value` below FORUM_SESSION");
    assert_ne!(clone.value("FORUM_SESSION"), key);
    format!("^# Former value.*: FORUM_SESSION={key}$")
}

#[test]
fn a_key_rotates_only_by_name_and_its_old_values_are_kept() {
    let clone = Laptop::empty();
    clone.fixture.write(STORE, "MAIL_TOKEN=token-1\n");
    clone.ok("echo forum >features; xtask gen; xtask secrets shop --on hosts");
    let (first, second) = (rotate_key_by_name(&clone), clone.value("FORUM_SESSION"));
    clone
        .ok("echo sixteen-characters | xtask secrets set shop FORUM_SESSION")
        .assert_prints("its old value is kept in ");
    clone.ok("xtask secrets rotate shop FORUM_SESSION --on hosts --yes; xtask secrets fetch shop");
    assert_eq!(clone.value("FORUM_SESSION"), "sixteen-characters");
    for previous in [first, second] {
        let found = clone.ok(&format!("grep -c '{previous}' generated/{STORE}"));
        assert_eq!(found.stdout, "1\n");
    }
}

#[test]
#[ignore = "needs age"]
fn the_old_value_of_a_key_is_sealed_with_the_new_one() {
    let first = Laptop::first_clone();
    first.add_feature("forum");
    let previous = rotate_key_by_name(&first);
    first.ok("commit");
    let second = first.colleague();
    second.ok(&format!("grep -q '{previous}' generated/{STORE}"));
    first
        .ok("xtask secrets remove-reader shop second")
        .assert_prints("  cargo xtask secrets rotate shop FORUM_SESSION --on hosts\n");
}

#[test]
#[ignore = "needs age"]
fn a_pull_request_fails_without_a_key_if_its_rollout_would() {
    let first = Laptop::first_clone();
    first.add_feature("forum");
    first.deploy();
    let job = first.non_reader();
    let check = |code| job.run("git pull -q; xtask check", code);
    first.ok("echo sixteen-characters | xtask secrets set shop FORUM_SESSION; xtask secrets shop --on hosts; commit");
    check(1).assert_prints("`cargo xtask secrets rotate shop FORUM_SESSION --on hosts`");
    first.run(
        "touch ~/host/full; xtask secrets rotate shop FORUM_SESSION --on hosts --yes",
        1,
    );
    first.ok("rm ~/host/full; commit");
    check(1).assert_prints("the rotation of FORUM_SESSION is unfinished");
    first.ok("xtask secrets rotate shop --on hosts --yes");
    first.add_feature("queue");
    check(0);
    first.ok("sed -i s/queue/moved-queue/ features; commit");
    check(1).assert_prints("the certificates of queue-1 on hosts need other names");
    first.ok("xtask secrets shop --on hosts; commit");
    check(0);
}

#[test]
#[ignore = "needs age"]
fn a_registry_token_from_the_environment_is_never_stored() {
    let first = Laptop::first_clone();
    first.ok("echo registry >features; xtask gen; commit; echo short-lived >~/token");
    first.deploy();
    first.run("xtask check", 1).assert_prints("lacks HUB_TOKEN");
    for source in ["=short-lived", "_COMMAND='cat ~/token'"] {
        first
            .ok(&format!("export CI=true LURUS_LOGIN_HUB_TOKEN{source}; xtask check; xtask rollout shop --yes"))
            .assert_not_printed("short-lived");
        first.run("grep -r short-lived .", 1);
        assert_eq!(first.ok("git status --porcelain").stdout, "");
    }
    for (command, expected) in [("false", "failed"), ("true", "exactly one line")] {
        first
            .run(
                &format!("LURUS_LOGIN_HUB_TOKEN_COMMAND={command} xtask rollout shop --yes"),
                1,
            )
            .assert_prints(expected);
    }
}
