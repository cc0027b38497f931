//! Bad keys, files and values: each is refused with what to type, and nothing is written.

use super::Laptop;

#[test]
#[ignore = "needs age"]
fn a_clone_without_a_key_compiles_and_is_told_whom_to_ask() {
    let first = Laptop::first_clone();
    let other = first.non_reader();
    for command in [
        "secrets shop",
        "secrets fetch shop",
        "secrets rotate shop --on hosts",
        "rollout shop --yes",
    ] {
        other
            .assert_refuses(&format!("xtask {command}"), 1)
            .assert_prints("ask a reader (first) to run `cargo xtask secrets add-reader shop");
    }
    other.ok("age-keygen -o ~/key; rm -r ~/.ssh");
    for (source, expected) in [
        ("", "no key was found"),
        (
            "LURUS_KEY=$(tail -n 1 ~/key | cut -c 1-40)",
            "is not a private",
        ),
        (
            "LURUS_KEY_FILE=$(tail -n 1 ~/key)",
            "not the path of a file",
        ),
        (
            "LURUS_KEY_COMMAND=$(tail -n 1 ~/key)",
            "set LURUS_KEY instead",
        ),
        ("LURUS_KEY_COMMAND='cat ~/key; false'", "sign in"),
        ("LURUS_KEY_FILE=~/key PATH=~", "`sudo apt install age`"),
    ] {
        other
            .assert_refuses(&format!("{source} xtask secrets shop"), 1)
            .assert_prints(expected);
    }
    other.ok("printf '#!/bin/sh\\ntouch ~/called' >~/age; chmod +x ~/age; xtask gen; xtask check; xtask diff");
    other
        .fixture
        .write("shop/local/secrets/.env", "MAIL_TOKEN=any\n");
    other.ok("xtask secrets shop --on local; test ! -e ~/called");
    assert_eq!(other.ok("git status --porcelain").stdout, "");
}

#[test]
#[ignore = "needs age"]
fn a_key_with_a_passphrase_needs_a_terminal() {
    let first = Laptop::first_clone();
    first.ok("git clean -fdxq; ssh-keygen -q -p -N passphrase -f ~/.ssh/id_ed25519");
    let program = env!("CARGO_BIN_EXE_commands");
    let detached = format!("setsid -w '{program}' --generated generated secrets shop");
    first
        .assert_refuses(&detached, 1)
        .assert_prints("needs its passphrase");
}

#[test]
#[ignore = "needs age"]
fn only_a_reader_at_a_workstation_generates_what_is_missing() {
    let first = Laptop::first_clone();
    first.ok(
        "cd secrets/shop; git rm -qr DATA_KEY.age provided/tls.d/hosts/current/cache-1; commit",
    );
    first.ok("git clean -fdxq");
    first
        .run("xtask check", 1)
        .assert_prints("lacks DATA_KEY, provided/");
    for command in ["xtask rollout shop --yes", "CI=true xtask secrets shop"] {
        first
            .run(command, 1)
            .assert_prints("lacks DATA_KEY, the certificate of cache-1")
            .assert_prints("a reader (first)");
    }
    first
        .assert_refuses("CI=true xtask secrets rotate shop --on hosts --yes", 1)
        .assert_prints("on a workstation");
    first
        .ok("xtask secrets shop --on hosts --allow-danger; xtask check")
        .assert_prints(" 1 created")
        .assert_prints("new: DATA_KEY")
        .assert_prints("commit and push");
    first
        .assert_refuses("xtask rollout shop --yes", 1)
        .assert_prints("not committed");
    first.ok("echo '*.age' >>.gitignore");
    first
        .assert_refuses("xtask rollout shop --yes", 1)
        .assert_prints("git ignores secrets/shop/DATA_KEY.age");
}

#[test]
#[ignore = "needs age"]
fn readers_change_only_on_purpose() {
    let first = Laptop::first_clone();
    first.ok("ssh-keygen -q -t ecdsa -N '' -f ~/ecdsa");
    for (arguments, code, expected) in [
        ("add-reader shop other ~/ecdsa.pub", 2, "unsupported key"),
        ("add-reader shop other ~/ecdsa", 2, "this is a private key"),
        (
            "add-reader shop other age1typo",
            1,
            "cannot use the key of other",
        ),
        (
            "add-reader shop other ~/.ssh/id_ed25519.pub",
            2,
            "the key of first",
        ),
        ("add-reader shop other", 2, "NAME PUBLIC_KEY"),
        ("remove-reader shop other", 2, "it has: first"),
        ("remove-reader shop first", 1, "no reader would be left"),
    ] {
        first
            .assert_refuses(&format!("xtask secrets {arguments}"), code)
            .assert_prints(expected);
    }
    first.ok("cat ~/ecdsa.pub >>secrets/shop/readers");
    first
        .assert_refuses("xtask secrets seal shop --yes", 1)
        .assert_prints("secrets/shop/readers:3: unsupported key");

    let other = first.non_reader();
    let line = format!("{} other", other.public_key());
    first.ok(&format!(
        "git checkout -q secrets; echo {line} >>secrets/shop/readers"
    ));
    first
        .assert_refuses("xtask check", 1)
        .assert_prints("nobody has confirmed");
    // The list inside the encrypted key decides.
    first.ok(&format!("echo {line} >>secrets/shop/cluster-key.pub"));
    for command in [
        "secrets shop",
        "rollout shop",
        "secrets remove-reader shop first",
    ] {
        first
            .assert_refuses(&format!("xtask {command}"), 1)
            .assert_prints(&format!("nobody has confirmed:\n  + {line}"));
    }
    first
        .assert_refuses("xtask secrets seal shop", 2)
        .assert_prints("`--yes`");
    first.ok("xtask secrets seal shop --yes; commit");
    other.ok("git pull -q; xtask secrets shop --on hosts");
    first
        .assert_refuses("xtask secrets remove-reader shop first", 1)
        .assert_prints("readers (other)");

    first.ok("sed -i \"1s/.*/$(age-keygen | age-keygen -y)/\" secrets/shop/cluster-key.pub");
    first
        .assert_refuses("xtask secrets shop", 1)
        .assert_prints("does not belong");
}

#[test]
#[ignore = "needs age"]
fn all_damaged_files_are_named_at_once() {
    let first = Laptop::first_clone();
    first.ok(
        "sed -i 's/$/\\r/' $(find secrets -type f); xtask check; xtask secrets shop --on hosts",
    );
    first.ok("cd secrets/shop; cp MAIL_TOKEN.age DATA_KEY.age; truncate -s 400 CACHE_PASSWORD.age");
    for command in ["secrets shop", "secrets seal shop"] {
        first
            .assert_refuses(&format!("xtask {command}"), 1)
            .assert_prints("DATA_KEY.age is a copy of MAIL_TOKEN of shop")
            .assert_prints("CACHE_PASSWORD.age is truncated")
            .assert_prints("`git checkout COMMIT -- secrets/shop/DATA_KEY.age`");
    }
    first
        .assert_refuses("xtask check", 1)
        .assert_prints("are the same file")
        .assert_prints("is truncated");
    first.ok("truncate -s 100 secrets/shop/cluster-key.age");
    first
        .assert_refuses("xtask secrets shop", 1)
        .assert_prints("cluster-key.age is truncated");
}

#[test]
#[ignore = "needs age"]
fn a_branch_has_sealed_a_value_for_a_former_key() {
    let first = Laptop::first_clone();
    first.colleague();
    first.ok("git rm -q secrets/shop/MAIL_TOKEN.age; commit");
    let other = first.non_reader();
    other
        .run("xtask check", 1)
        .assert_prints("`cargo xtask secrets set shop MAIL_TOKEN`");
    other.ok("echo from-a-branch | xtask secrets set shop MAIL_TOKEN; commit");
    first.ok("xtask secrets remove-reader shop second; commit");
    first.ok(&format!(
        "git pull -q --no-rebase --no-edit {}",
        other.path("").display()
    ));
    first
        .assert_refuses("xtask check", 1)
        .assert_prints("MAIL_TOKEN sealed for a former key");
    first
        .assert_refuses("xtask rollout shop", 1)
        .assert_prints("MAIL_TOKEN.age is sealed for a former key")
        .assert_prints("`cargo xtask secrets seal shop`");
    first
        .ok("xtask secrets seal shop")
        .assert_prints("rotate MAIL_TOKEN");
    assert_eq!(first.token(), "from-a-branch");
}

#[test]
fn a_value_is_one_line_from_standard_input() {
    let clone = Laptop::empty();
    clone.fixture.write(super::STORE, "");
    for (input, name, code, expected) in [
        ("true", "MAIL_TOKEN", 1, "is empty"),
        ("printf 'a\\nb'", "MAIL_TOKEN", 1, "several lines"),
        ("printf '\\377'", "MAIL_TOKEN", 1, "not UTF-8"),
        ("yes", "MAIL_TOKEN", 1, "64 KiB"),
        ("echo hunter2", "CACHE_PASSWORD", 1, "fewer than 16"),
        ("true", "MAIL_TOKEN=hunter2", 2, "from a pipe"),
        ("echo hunter2", "MAIL_TOKN", 2, "did you mean `MAIL_TOKEN`"),
    ] {
        let script = format!("{input} | xtask secrets set shop {name}");
        clone
            .assert_refuses(&script, code)
            .assert_prints(expected)
            .assert_not_printed("hunter2");
    }
    clone.ok("printf '\\357\\273\\277hunter2\\r\\n' | xtask secrets set shop MAIL_TOKEN");
    assert_eq!(clone.token(), "hunter2");
}

#[test]
fn a_comment_after_a_value_gets_a_warning() {
    let clone = Laptop::empty();
    for (value, has_comment, has_quotes) in [
        ("hunter2 # expires in May", true, false),
        ("'hunter2'\t#old", true, true),
        ("hunter#2", false, false),
    ] {
        clone.ok("rm -rf generated secrets");
        clone
            .fixture
            .write(super::STORE, &format!("MAIL_TOKEN={value}\n"));
        let output = clone
            .ok("xtask secrets shop --on hosts")
            .assert_not_printed("hunter")
            .combined;
        assert_eq!(output.contains("line 1: the `#`"), has_comment, "{output}");
        assert_eq!(
            output.contains("line 1: the quotes"),
            has_quotes,
            "{output}"
        );
        assert_eq!(clone.token(), value);
    }
}

#[test]
#[ignore = "needs age"]
fn a_note_after_a_name_hides_no_key_from_remove_reader() {
    let first = Laptop::first_clone();
    first.colleague();
    first.ok("age-keygen -o ~/spare; echo \"$(age-keygen -y ~/spare) second (spare)\" >>secrets/shop/readers");
    first
        .assert_refuses("xtask secrets seal shop --yes", 1)
        .assert_prints("readers:4: a name has only");
    let open = "age -d -i ~/spare -o ~/out secrets/shop/cluster-key.age";
    first.ok("sed -i 's/(spare)/# spare/' secrets/shop/readers; xtask secrets seal shop --yes");
    first.ok(open);
    first
        .ok("xtask secrets remove-reader shop second")
        .assert_prints("remaining readers: first\n");
    first.run(open, 1).assert_prints("no identity matched");
}
