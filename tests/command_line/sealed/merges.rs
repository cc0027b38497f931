//! Everyday git work neither takes a secret back nor has it generated again.

use super::Laptop;

#[test]
#[ignore = "needs age"]
fn a_feature_that_returns_gets_its_old_key() {
    let first = Laptop::first_clone();
    first.add_feature("vault").assert_prints("new: FILES_KEY");
    let key = first.value("FILES_KEY");
    for undo in ["git reset -q --hard HEAD^", "git revert --no-edit HEAD"] {
        first
            .ok(&format!(
                "{undo}; xtask secrets shop --on hosts; git clean -fdxq"
            ))
            .assert_prints("removed: FILES_KEY");
        first
            .add_feature("vault")
            .assert_prints("restored: FILES_KEY from commit");
        assert_eq!(first.value("FILES_KEY"), key);
    }
    first.ok("git revert --no-edit HEAD; git clone -q --depth 1 file://$PWD ~/shallow");
    first
        .run(
            "cd ~/shallow; echo vault >features; xtask secrets shop --on hosts",
            1,
        )
        .assert_prints("`git fetch --unshallow`");
}

#[test]
#[ignore = "needs age"]
fn a_deleted_ca_is_not_replaced() {
    let (first, path) = (
        Laptop::first_clone(),
        "shop/provided/tls.d/hosts/current/ca.key",
    );
    let key = first.fixture.read(path);
    first.ok("git rm -qr secrets/shop/provided; commit; git clean -fdxq; xtask secrets shop --on hosts; xtask check");
    assert!(first.fixture.read(path) == key);
}

#[test]
#[ignore = "needs age"]
fn a_value_goes_back_only_on_purpose() {
    let first = Laptop::first_clone();
    first.ok("echo token-2 | xtask secrets set shop MAIL_TOKEN; commit; git revert --no-edit HEAD; git clean -fdxq");
    for command in [
        "xtask check",
        "xtask rollout shop --yes --anyway=uncommitted-files",
    ] {
        first
            .assert_refuses(command, 1)
            .assert_prints("MAIL_TOKEN lacks the change of");
    }
    first
        .ok("xtask secrets seal shop; commit")
        .assert_prints("restored: MAIL_TOKEN")
        .assert_prints("--take MAIL_TOKEN@COMMIT");
    assert_eq!(first.token(), "token-2");
    first.deploy();
    for (take, code) in [
        ("MAIL_TOKEN@nowhere", 1),
        ("MAIL_TOKN@HEAD", 1),
        ("provided/web", 2),
    ] {
        first.assert_refuses(&format!("xtask secrets seal shop --take {take}"), code);
    }
    first
        .ok("xtask secrets seal shop --take MAIL_TOKEN@HEAD^; commit; xtask check; xtask rollout shop --plan")
        .assert_prints("new value of MAIL_TOKEN");
    assert_eq!(first.token(), super::TOKEN);
}

/// One clone removes a reader, rotates a password and replaces the CA, while the main branch gets a new reader.
#[test]
#[ignore = "needs age"]
fn a_removal_and_its_rotation_survive_a_colleagues_new_reader() {
    let add = |name| {
        format!("xtask secrets add-reader shop {name} $(age-keygen | age-keygen -y); commit")
    };
    let first = Laptop::first_clone();
    first.add_feature("forum");
    first.ok(&add("leaver"));
    let second = first.colleague();
    first.ok(&add("newcomer"));
    second.deploy();
    second.ok("xtask secrets remove-reader shop leaver; xtask secrets rotate shop FORUM_SESSION --on hosts --yes");
    second.ok("rm -r secrets/shop/provided; xtask secrets shop --on hosts --allow-danger; commit; git fetch -q; cp -a . ~/saved");
    let rotated = second.files("generated/shop/hosts");
    let start = |git: &str| {
        second.run(&format!("find . -mindepth 1 -delete; cp -a ~/saved/. .; git status -s; git {git} origin/HEAD"), 1)
    };
    let survives = || {
        second
            .ok("git clean -fdXq; xtask check; xtask secrets seal shop")
            .assert_prints("for first, newcomer, second\n");
        assert!(second.files("generated/shop/hosts") == rotated);
    };
    let take_main = "git checkout -q --no-overlay origin/HEAD -- secrets";

    for git in ["merge", "rebase", "merge --squash"] {
        start(git);
        second
            .assert_refuses("xtask check", 1)
            .assert_prints("the list of readers has a merge conflict");
        second.ok("xtask secrets seal shop --yes; commit");
        survives();
    }

    start("merge");
    second.ok(&format!("{take_main}; commit; git clean -fdxq"));
    second
        .assert_refuses("xtask check", 1)
        .assert_prints("FORUM_SESSION lacks")
        .assert_prints("provided/tls.d/hosts lacks");
    second.ok("xtask secrets seal shop --yes");
    survives();

    // The commit is dropped, so only the clone remembers.
    start("rebase");
    second.ok(&format!("{take_main}; git rebase --continue"));
    second
        .run("xtask secrets seal shop --ours", 1)
        .assert_prints("leaver was removed");
    second.ok("xtask secrets remove-reader shop leaver");
    second
        .assert_refuses("xtask secrets shop", 1)
        .assert_prints("version of FORUM_SESSION, provided/tls.d/hosts");
    second.ok("xtask secrets seal shop --ours");
    survives();
}
