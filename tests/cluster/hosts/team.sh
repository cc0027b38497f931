#!/usr/bin/env bash
# Two people and a pipeline share the cluster of `lurus new` through git alone, while a client writes. Then every clone is lost.
# `hosts.sh` describes the arguments. Needs what `machines.sh` needs, age, psql and openssl.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/client.sh
. tests/cluster/hosts/client.sh

scenarios=(first_start reader_added pipeline third_party changed_token rotation reader_removed clones_lost)
program=shop-edited package=tests/shop
programs() { get_programs shop shop-edited; }
hosts=(node-1 node-2 node-3)
within=("$machines" client any)
export GIT_AUTHOR_NAME=test GIT_AUTHOR_EMAIL=test@example.com GIT_COMMITTER_NAME=test GIT_COMMITTER_EMAIL=test@example.com

writing() { write_to shop "host=10.0.0.11,10.0.0.12,10.0.0.13 port=5000 sslmode=require"; }
boot() { "$machines" up --docker node-1=10.0.0.11 node-2=10.0.0.12 node-3=10.0.0.13; }
starts() { for host in "${hosts[@]}"; do on "$host" sh -c 'docker inspect --format "{{.Name}} {{.State.StartedAt}}" $(docker ps -q) | sort'; done; }

# as ACCOUNT ARGUMENT…: runs Lurus in this account's clone, with its key. All output is searched for secrets later.
as() {
    # `lurus` reads both.
    # shellcheck disable=SC2034
    local clone=$work/$1 via=("$machines" laptop "$1" env "USER=$1" "LURUS_KEY_FILE=$work/$1.key")
    lurus "${@:2}" 2>&1 | tee --append "$work/output"
}
new_clone() { rm -rf "${work:?}/$1" && git clone --quiet "$work/origin" "$work/$1"; }
pull() { git -C "$work/$1" pull --quiet --ff-only; }
push() { git -C "$work/$1" add --all && git -C "$work/$1" commit --quiet --allow-empty --message "$2" && git -C "$work/$1" push --quiet origin HEAD; }
is_pristine() { [ -z "$(git -C "$work/$1" status --porcelain --ignored -- generated secrets)" ] || fail "files were written in the clone of $1"; }
note_values() { sed -En 's/^[A-Z_]+=(.+)/\1/p' "$work/admin/generated/shop/.env" >>"$work/values"; }

# release ACCOUNT TAG
release() {
    export WEB_IMAGE=lurus-test/web:$2
    echo "export WEB_IMAGE=$WEB_IMAGE" >>"$work/settings"
    as "$1" gen
    push "$1" "Release $2"
}
is_released() { [ "$(on node-3 docker inspect --format '{{.Config.Image}}' lurus-shop-web-3-1)" = "$WEB_IMAGE" ] || fail "$WEB_IMAGE does not run"; }

first_start() {
    local tag certificate=$work/admin/generated/shop/provided/web
    touch "$work/settings"
    git init --quiet --bare "$work/origin"
    new_clone admin
    ln -s admin/generated "$work/generated"
    cp "$work/.gitignore" "$work/admin/"
    (clone=$work/admin via=() && lurus gen)
    get_images "$work"/generated/shop/hosts/node-{1,3}
    for tag in 2 3 4; do docker tag "$(pinned web)" "lurus-test/web:1.0.$tag"; done
    boot
    mkdir -p "$certificate"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=shop.example.com \
        -addext subjectAltName=DNS:shop.example.com -keyout "$certificate/tls.key" -out "$certificate/tls.crt" 2>/dev/null
    push admin "Describe the cluster"
    expect_output "the rollout generates" as admin rollout shop --plan
    refuses "secrets shop --on hosts" as admin rollout shop --plan "$work/plan.sh"
    [ -z "$(find "$work/admin" -name .env -o -name ca.key)" ] || fail "--plan has created secrets"
    expect_output "rolled out:" as admin rollout shop --yes

    ssh-keygen -q -t ed25519 -N '' -f "$work/admin.key"
    expect_output "for admin" as admin secrets seal shop
    refuses "not committed" as admin rollout shop --yes
    push admin "Seal the secrets"
    expect_output "nothing to do" as admin rollout shop
    note_values
}

reader_added() {
    writing
    "$machines" add-user colleague "${hosts[@]}"
    ssh-keygen -q -t rsa -N '' -f "$work/colleague.key"
    new_clone colleague
    refuses "ask a reader (admin)" as colleague rollout shop --yes
    as admin secrets add-reader shop colleague "$work/colleague.key.pub"
    push admin "Add a reader"
    pull colleague
    # The first backup may still be running.
    eventually as colleague status shop --on hosts
    release colleague 1.0.2
    expect_output "web-3" as colleague rollout shop --plan
    is_pristine colleague
    expect_output "rolled out:" as colleague rollout shop --yes
    is_released
    [ -z "$(git -C "$work/colleague" status --porcelain)" ] || fail "a rollout has changed committed files"
}

# The template's deploy job, in a new checkout. Its `cargo xtask` is the program that is already built.
job() {
    new_clone job
    printf '#!/bin/sh\nshift\nCARGO_MANIFEST_DIR=%s exec %s --generated generated "$@"\n' "$PWD/$package" "$work/bin/$program" >"$work/bin/cargo"
    chmod +x "$work/bin/cargo"
    LURUS_KEY=$(<"$work/pipeline.key") DEPLOY_SSH_KEY=$(<"${work%.work}/key") PATH=$work/bin:$PATH \
        "$machines" laptop runner bash "$work/job/ci/deploy.sh" shop 2>&1 | tee --append "$work/output"
}

pipeline() {
    writing
    pull admin
    cp -r xtask/lurus/template/ci "$work/admin/"
    cat "${work%.work}"/hosts/*/known_hosts >"$work/admin/ci/known_hosts"
    { echo "User admin" && cat "${work%.work}"/hosts/*/ssh_config; } >"$work/admin/ci/ssh_config"
    age-keygen >"$work/pipeline.key"
    release admin 1.0.3
    refuses "ask a reader (admin, colleague)" job
    as admin secrets add-reader shop pipeline "$(age-keygen -y "$work/pipeline.key")"
    push admin "Add the pipeline"
    expect_output "rolled out:" job
    is_released
    is_pristine job
}

# set_token ACCOUNT: prints what Lurus says, and keeps the value in $work/token.
set_token() { openssl rand -hex 20 | tee "$work/token" | tee --append "$work/values" | as "$1" secrets set shop MAIL_TOKEN; }
has_token() {
    local number
    for number in 1 2; do
        [ "$(on "node-$number" docker exec "lurus-shop-mailer-$number-1" sh -c 'echo "$MAIL_TOKEN"')" = "$(<"$work/token")" ] || fail "mailer-$number has another token"
        [ "$(on "node-$number" docker exec "lurus-shop-mailer-$number-1" cat /etc/mail.conf)" = "token=$(<"$work/token")" ] || fail "mailer-$number has another file"
    done
}

third_party() {
    writing
    export MAILER=1
    echo "export MAILER=1" >>"$work/settings"
    as admin gen
    refuses "lacks MAIL_TOKEN" as admin check
    set_token admin
    push admin "Add a mailer"
    expect_output "rolled out:" job
    has_token
}

# One person changes a token, another runs `secrets`, and the pipeline deploys it. Then `rotate` does, from a clone that has deployed neither.
changed_token() {
    writing
    starts | grep -v mailer >"$work/starts"
    set_token admin
    push admin "Renew the token"
    pull colleague
    as colleague secrets shop --on hosts
    push colleague "Update the secrets"
    expect_output "new value of MAIL_TOKEN" job
    has_token
    is_pristine job
    starts | grep -v mailer | diff "$work/starts" - || fail "members without the token were restarted"

    pull admin
    set_token admin
    as admin secrets rotate shop MAIL_TOKEN --on hosts --yes
    refuses "other values of MAIL_TOKEN" as colleague rollout shop --yes
    has_token
    push admin "Renew the token again"
    expect_output "nothing to do" job
}

rotation() {
    writing
    pull colleague
    expect_output "commit and push" as admin secrets rotate shop PG_APP_PASSWORD BACKUPS_PASS --on hosts --yes
    as admin secrets rotate shop --certificates --on hosts --yes
    note_values
    refuses "git pull" as colleague rollout shop --yes
    push admin "Rotate"
    pull colleague
    starts >"$work/starts"
    expect_output "nothing to do" as colleague rollout shop --yes
    expect_output "nothing to do" job
    starts | diff "$work/starts" - || fail "members were restarted"
}

# The rotation of the CA is killed in its second phase, and another clone finishes it.
reader_removed() {
    local file name rotation
    writing
    age --decrypt --identity "$work/colleague.key" "$work/colleague/secrets/shop/cluster-key.age" | grep ^AGE- >"$work/kept.key"
    age --decrypt --identity "$work/kept.key" "$work/colleague/secrets/shop/CACHE_PASSWORD.age" >/dev/null
    expect_output "secrets rotate shop --ca --on hosts" as admin secrets remove-reader shop colleague
    # Only the first has rotation steps of its own.
    for name in CACHE_PASSWORD HAPROXY_STATS_PASSWORD; do
        openssl rand -hex 20 | as admin secrets set shop $name
        refuses "secrets rotate shop $name --on hosts" as admin rollout shop --yes
        as admin secrets rotate shop $name --on hosts --yes
    done
    note_values

    as admin secrets rotate shop --ca --on hosts --yes >"$work/killed" &
    rotation=$!
    until grep -qF ' 2/3 ' "$work/killed"; do
        kill -0 "$rotation" 2>/dev/null || fail "it ended before it could be killed: $(<"$work/killed")"
        sleep 0.2
    done
    pkill -KILL --full "^$work/bin/$program "
    wait "$rotation" || true
    push admin "Remove a reader"
    "$machines" add-user pipeline "${hosts[@]}"
    new_clone pipeline
    refuses "is unfinished" as pipeline rollout shop --yes
    as pipeline rollout shop --unlock
    expect_output "replaced:" as pipeline secrets rotate shop --ca --on hosts --yes
    push pipeline "Replace the CA"
    pull admin
    expect_output "nothing to do" as admin rollout shop
    [ ! -e "$work/generated/shop/provided/tls.d/hosts/next" ] || fail "the first clone has kept the state of the rotation"

    pull colleague
    refuses "is not a reader's" as colleague rollout shop --yes
    while read -r file; do
        if age --decrypt --identity "$work/kept.key" --identity "$work/colleague.key" "$file" >/dev/null 2>&1; then fail "a removed reader opens $file"; fi
    done < <(find "$work/colleague/secrets" -name '*.age')
}

clones_lost() {
    writing
    count_writes
    rm -rf "$work"/{admin,colleague,pipeline,job} "$work"/{colleague,pipeline,kept}.key
    new_clone admin
    release admin 1.0.4
    expect_output "rolled out:" as admin rollout shop --yes
    is_released
    expect_output "as described" as admin status shop --on hosts
    git -C "$work/origin" log --patch >"$work/history"
    if grep -lFf "$work/values" -e 'PRIVATE KEY' -e AGE-SECRET-KEY "$work/output" "$work/history"; then fail "a secret was printed or committed"; fi
}

run_scenarios "$@"
