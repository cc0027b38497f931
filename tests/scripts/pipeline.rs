//! The template's scripts for CI, with real git and ssh, and a double of `cargo`. `adoption/run.sh` releases with the real one.

use crate::doubles::{folder, shell};

const REPOSITORY: &str = r#"set -eux
export ROOT=$PWD GIT_CONFIG_GLOBAL=$PWD/gitconfig
unset LURUS_KEY LURUS_KEY_FILE LURUS_KEY_COMMAND
git config --global user.name a && git config --global user.email a@example.com
git init -q --bare -b main origin && git init -q -b main other && cd other
mkdir -p spec generated/shop && cp -r "$TEMPLATE/ci" . && cp "$TEMPLATE/gitignore" .gitignore
echo 1 | tee spec/web > generated/shop/all
git add . && git commit -qm first && git push -qu ../origin main
git clone -q --depth=1 "file://$ROOT/origin" "../the runner" && cd "../the runner"
fails() { if "$@" > ../said 2>&1; then exit 1; fi; }
"#;

#[track_caller]
fn check(cargo: &str, scenario: &str) {
    let folder = folder(&[
        ("cargo", &format!("#!/bin/sh -e\n{cargo}")),
        ("age", ""),
        ("scenario", &format!("{REPOSITORY}{scenario}")),
    ]);
    let template = concat!(env!("CARGO_MANIFEST_DIR"), "/../xtask/lurus/template");
    let output = shell(&folder, "scenario")
        .env("TEMPLATE", template)
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

#[test]
fn a_release_starts_over_if_a_colleague_pushes_first() {
    let cargo = r#"case $2 in
        set-image) echo "$5" > "spec/$4" ;;
        gen) cat spec/* > generated/shop/all; git -C ../other push -q 2> /dev/null || true ;;
    esac"#;
    let scenario = r#"
        (cd ../other && echo theirs > spec/a && git add . && git commit -qm theirs)
        ci/push.sh main web 2
        ci/push.sh main web 2 | grep 'up to date'
        [ "$(git -C ../origin log --format=%s | xargs)" = 'Release web 2 theirs first' ]
        [ "$(git -C ../origin show main:generated/shop/all | xargs)" = 'theirs 2' ]
        grep -F "$(git log -1 --format=%ae)" "$TEMPLATE/renovate.json"
        git -C ../origin config receive.hideRefs refs/heads/main
        fails ci/push.sh main web 3
        grep 'needs a token that may push to main' ../said
        echo mine > spec/web
        fails ci/push.sh main
        grep uncommitted ../said"#;
    check(cargo, scenario);
}

#[test]
fn a_deployment_checks_host_keys_and_leaves_no_secret() {
    let cargo = r#"echo "$CI $*" > ../called
        ssh -G node-1 > ../options
        cp "$(sed -n 's/^userknownhostsfile //p' ../options)" ../known
        echo decrypted > generated/shop/.env
        exit "${CODE:-0}""#;
    let scenario = r#"
        fails ci/deploy.sh shop
        [ "$(grep -c -e LURUS_KEY -e DEPLOY_SSH_KEY -e ci/known_hosts ../said)" = 3 ]
        ssh-keygen -q -t ed25519 -N '' -f ../key
        echo "node-1 $(cat ../key.pub)" >> ci/known_hosts
        printf 'StrictHostKeyChecking no\nUser admin\n' > ci/ssh_config
        export LURUS_KEY=x DEPLOY_SSH_KEY="$(cat ../key.pub)"
        fails ci/deploy.sh shop
        grep 'is not a private key' ../said
        [ ! -e ../called ]
        DEPLOY_SSH_KEY=$(awk '{ print $0 "\r" }' ../key)
        fails env CODE=1 ci/deploy.sh shop --on k3s
        grep -x 'true xtask rollout shop --on k3s --yes' ../called
        grep -x 'stricthostkeychecking true' ../options
        grep -x 'user admin' ../options
        cmp ../known ci/known_hosts
        [ ! -e "$(sed -n 's/^identityfile //p' ../options)" ]
        [ ! -e generated/shop/.env ]
        touch generated/shop/.env
        DEPLOY_SSH_KEY= DEPLOY_SSH_KEY_FILE=$ROOT/key ci/deploy.sh shop
        [ -e generated/shop/.env ]"#;
    check(cargo, scenario);
}
