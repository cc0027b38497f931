#!/usr/bin/env bash
# What the tests of `rollout` share: a repository, and the way to hosts that are parts of this machine. These have no systemd, so doubles
# answer for it. A test that starts a client names it in `writer`; it has to end when the file `writes` is gone.
make=$PWD/xtask/e2e/src/hosts/make-hosts.sh
work=$(mktemp -d)
doubles=$work/doubles
writer=

finish() {
    rm -f "$work/writes"
    [ -z "$writer" ] || wait "$writer" || true
    "$make" down
    rm -rf "$work"
}
trap finish EXIT

fail() { echo "FAILED: $*" >&2; exit 1; }

sh xtask/e2e/src/hosts/doubles.sh "$doubles" "$make"
export PATH=$doubles:$PATH

# A copy, so that the sources may change while the test runs. FRESH names one that is built already.
[ -n "${FRESH:-}" ] || cargo build --quiet --package lurus-tests --bin fresh
cp "${FRESH:-${CARGO_TARGET_DIR:-target}/debug/fresh}" "$work/fresh"
lurus() { CARGO_MANIFEST_DIR=$PWD/tests "$work/fresh" --generated "$work/generated" "$@"; }

# describe STAGE: the files that this stage describes, committed.
describe() {
    export STAGE=$1
    lurus gen >/dev/null
    git -C "$work" add generated
    git -C "$work" -c user.name=test -c user.email=test@example.com commit --quiet --message "stage $1"
}

# first CLUSTER STAGE: the first stage, with its secrets. Hosts reach no source of packages, so this machine builds what has a recipe.
first() {
    describe "$2"
    lurus secrets "$1" >/dev/null
    docker compose --file "$work/generated/$1/hosts/node-1/docker-compose.yml" build --quiet
}

cp xtask/lurus/template/gitignore "$work/.gitignore"
git -C "$work" init --quiet
"$make" down
