#!/usr/bin/env bash
# What all tests of `rollout` share: a git repository in the folder `work`, and the program that fills it.
# shellcheck disable=SC2154

# These tests play workstations, where Lurus may generate secrets.
unset CI

fail() { echo "FAILED: $*" >&2; exit 1; }
pinned() {
    local template=xtask/lurus/template
    [ -z "${FORMER:-}" ] || template=tests/frozen
    sed -n "s/^$1 = \"\(.*\)\"/\1/p" $template/spec/images.toml
}

# The program that has the description, its package, the clone in which it runs, and the words before it.
program=fresh package=tests clone=$work via=()
lurus() { "${via[@]}" env "CARGO_MANIFEST_DIR=$PWD/$package" "$work/bin/$program" --generated "$clone/generated" "$@"; }

# get_programs PACKAGE NAME…: copies them and the writing clients, so that the sources may change while the test runs. PROGRAMS names a
# folder with built ones.
get_programs() {
    copy_programs "$@"
    copy_programs lurus-cluster-tests trials
}

copy_programs() {
    local name
    mkdir -p "$work/bin"
    for name in "${@:2}"; do
        [ -n "${PROGRAMS:-}" ] || cargo build --quiet --package "$1" --bin "$name"
        install "${PROGRAMS:-${CARGO_TARGET_DIR:-target}/debug}/$name" "$work/bin/"
    done
}

new_repository() {
    mkdir -p "$work"
    cp xtask/lurus/template/gitignore "$work/.gitignore"
    git -C "$work" init --quiet
}

# Gives the consent that `gen` has asked for, if an upgrade made it stop for changed defaults and for nothing else.
take_new_defaults() {
    local consent
    [ "$(grep '^error' "$work/gen.log" | grep -cv ' changes a default of ')" = 0 ] || return
    read -ra consent < <(grep -o 'gen --allow-danger[^`]*' "$work/gen.log" | tail -n 1) || return
    lurus "${consent[@]}" >"$work/gen.log" 2>&1
}

# describe NAME=VALUE…: sets variables that the description reads, and commits the generated files.
describe() {
    local setting
    for setting; do
        export "${setting?}"
        printf 'export %q\n' "$setting" >>"$work/settings"
    done
    # Generating needs no host.
    local via=()
    lurus gen ${GEN_OPTIONS:+"$GEN_OPTIONS"} >"$work/gen.log" 2>&1 || take_new_defaults || fail "$(<"$work/gen.log")"
    git -C "$work" add .gitignore generated
    [ ! -d "$work/consent" ] || git -C "$work" add consent
    git -C "$work" -c user.name=test -c user.email=test@example.com commit --quiet --allow-empty --message "Describe $*"
}
