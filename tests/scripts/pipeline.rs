//! The template's scripts for CI, with real git and ssh, and a double of `cargo`. `adoption/run.sh` releases with the real one.

use serde_json::Value;

use crate::doubles::{folder, shell};

const TEMPLATE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../xtask/lurus/template");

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
    let output = shell(&folder, "scenario")
        .env("TEMPLATE", TEMPLATE)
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

const SET_IMAGE: &str = r#"[ "$2" != set-image ] || echo "$5" > "spec/$4""#;

#[test]
fn several_images_are_one_release_however_often_others_push_first() {
    let others = r#"cd ../other
        [ "$2" = gen ] && [ "$(git rev-list --count HEAD)" -lt 8 ] || exit 0
        git commit -q --allow-empty -m theirs && git push -q"#;
    let scenario = r#"
        ci/push.sh main web,worker 2
        ci/push.sh main web,worker 3@sha256:0,4
        for tags in 5,6,7 5, '5, 6' ''; do fails ci/push.sh main web,worker "$tags"; done
        [ "$(git -C ../origin log -2 --format=%s | xargs)" = 'Release web 3, worker 4 Release web 2, worker 2' ]
        [ "$(git -C ../origin show main:spec/web main:spec/worker | xargs)" = '3@sha256:0 4' ]"#;
    check(&format!("{SET_IMAGE}\n{others}"), scenario);
}

#[test]
fn the_job_token_of_gitlab_does_not_replace_the_push_token() {
    let scenario = r#"
        PUSH_TOKEN=may-push python3 "$TEMPLATE/../../../tests/servers/pipeline/forge.py" .. sh -ec '
            git config --global "url.http://gitlab-ci-token:job@${FORGE#*//}/origin.insteadOf" "$FORGE/origin"
            PUSH_URL=$FORGE/origin ci/push.sh main web 2'
        [ "$(git -C ../origin show main:spec/web)" = 2 ]"#;
    check(SET_IMAGE, scenario);
}

const KEYS: &str = r#"ssh-keygen -q -t ed25519 -N '' -f ../key
echo "node-1 $(cat ../key.pub)" >> ci/known_hosts
export LURUS_KEY=x DEPLOY_SSH_KEY_FILE=$ROOT/key
"#;

#[test]
fn the_options_of_a_manual_job_are_words_and_no_code() {
    let scenario = r#"ROLLOUT_OPTIONS='--without  node-2 * $(id);' ci/deploy.sh shop
        grep -xF 'xtask|rollout|shop|--without|node-2|*|$(id);|--yes|' ../called"#;
    check(
        r#"printf '%s|' "$@" > ../called"#,
        &format!("{KEYS}{scenario}"),
    );
}

#[test]
fn a_cancelled_rollout_gets_the_signal_and_keeps_its_key_until_it_ends() {
    let cargo = r#"unlock() { cp "$(ssh -G node-1 | sed -n 's/^identityfile //p')" ../used; exit 7; }
        trap unlock TERM
        echo decrypted > generated/shop/.env
        kill -TERM $PPID
        for _ in $(seq 300); do sleep 0.1; done"#;
    let scenario = r#"ci/deploy.sh shop || code=$?
        [ "$code" = 7 ]
        [ -s ../used ]
        [ ! -e generated/shop/.env ]"#;
    check(cargo, &format!("{KEYS}{scenario}"));
}

#[test]
fn autocrlf_changes_no_byte() {
    let scenario = r#"cp "$TEMPLATE/gitattributes" .gitattributes
        printf 'a text of the user\r\n' > generated/shop/page
        git add . && git commit -qm attributes
        git clone -q -c core.autocrlf=true . ../windows
        diff -r -x .git . ../windows"#;
    check("", scenario);
}

#[test]
fn the_kept_program_runs_only_with_its_own_description() {
    let cargo = r#"mkdir -p target/debug
        printf '#!/bin/sh\necho "kept $*"\n' > target/debug/xtask"#;
    let scenario = r#"unset CARGO_TARGET_DIR
        ci/keep-program.sh
        cd ../other
        tar -xzf "../the runner/target/program.tar.gz" && export PATH="$PWD/target/program:$PATH"
        [ "$(cargo xtask status shop)" = 'kept status shop' ]
        fails cargo build
        mkdir secrets && echo 2 | tee secrets/sealed spec/web > generated/shop/new
        git add . && git commit -qm 'not deployed'
        fails cargo xtask rollout shop
        eval "$(tail -n 1 ../said)"
        [ "$(cargo xtask status shop)" = 'kept status shop' ]
        [ -e secrets/sealed ]"#;
    check(cargo, scenario);
}

fn template(name: &str) -> String {
    std::fs::read_to_string(format!("{TEMPLATE}/{name}")).unwrap()
}

/// The last YAML document of a file.
fn workflow(name: &str) -> Value {
    serde_yaml::from_str(template(name).rsplit("\n---\n").next().unwrap()).unwrap()
}

/// No local runner has queues, so this reads what the forges are told.
#[test]
fn a_rollout_waits_only_for_its_own_cluster_and_is_not_cancelled() {
    let (github, gitlab) = (workflow("github.yml"), workflow("gitlab.yml"));
    assert!(github["concurrency"].is_null());
    assert_eq!(gitlab["workflow"]["auto_cancel"]["on_new_commit"], "none");
    let manual = workflow("github-rollout.yml");
    for (file, name) in [
        (&github, "staging"),
        (&github, "production"),
        (&manual, "rollout"),
    ] {
        let job = &file["jobs"][name];
        let environment = job["environment"].as_str().unwrap();
        assert_eq!(job["concurrency"]["group"], format!("deploy-{environment}"));
        assert_eq!(job["concurrency"]["queue"], "max");
        assert_eq!(
            gitlab[name]["resource_group"],
            gitlab[name]["environment"].as_str().unwrap()
        );
    }
}

#[test]
fn every_job_builds_with_the_rust_that_lurus_is_tested_with() {
    let channel = |text: &str| text.split('"').nth(1).unwrap().to_owned();
    let rust = channel(include_str!("../../rust-toolchain.toml"));
    assert_eq!(channel(&template("toolchain.toml")), rust);
    assert_eq!(
        workflow("gitlab.yml")["default"]["image"],
        format!("rust:{rust}")
    );
    for file in ["github.yml", "github-release.yml", "github-rollout.yml"] {
        for (name, job) in workflow(file)["jobs"].as_object().unwrap() {
            let mut steps = job["steps"].as_array().unwrap().iter();
            let key = steps.find_map(|step| step["with"]["key"].as_str());
            assert!(key.unwrap().contains("'rust-toolchain.toml'"), "{name}");
        }
    }
}

#[test]
fn a_new_lock_file_restores_the_older_cache() {
    assert!(workflow("gitlab.yml")["default"]["cache"]["key"].is_string());
    for file in ["", "-images", "-release", "-rollout"] {
        let file = workflow(&format!("github{file}.yml"));
        for (name, job) in file["jobs"].as_object().unwrap() {
            let steps = job["steps"].as_array().unwrap().iter();
            let mut inputs = steps.map(|step| &step["with"]);
            let cache = inputs.find(|with| with["key"].is_string()).unwrap();
            let [key, older] = ["key", "restore-keys"].map(|input| cache[input].as_str().unwrap());
            let rest = key.strip_prefix(older);
            assert_eq!(rest, Some("${{ hashFiles('Cargo.lock') }}"), "{name}");
        }
    }
}

#[test]
fn a_danger_without_consent_fails_the_check_after_its_comment() {
    for (file, list) in [
        ("github.yml", "/jobs/generated/steps"),
        ("gitlab.yml", "/generated/script"),
    ] {
        let steps = workflow(file).pointer(list).unwrap().to_string();
        let [comment, denial] = ["body", "--deny-dangers"].map(|text| steps.rfind(text).unwrap());
        assert!(comment < denial, "{file}");
    }
}
