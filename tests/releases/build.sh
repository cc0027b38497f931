#!/usr/bin/env bash
# Builds the programs of tests/shop with the last release, or those that these options of cargo name, and prints their folder.
set -euo pipefail
cd "$(dirname "$0")/../.."
commit=dc31c1b1
folder=$(realpath --canonicalize-missing "${CARGO_TARGET_DIR:-target}/released-$commit")
program=$folder/tests/shop/sequence.rs
mkdir -p "${program%/*}"
# Without its pin, no second Rust has to be installed.
[ -e "$program" ] || git archive $commit | tar --directory "$folder" --extract --exclude rust-toolchain.toml
source=$(sed '/^use lurus::authoring::/d' tests/shop/sequence.rs tests/releases/missing.rs)
cmp --quiet - "$program" <<<"$source" || printf '%s\n' "$source" >"$program"
[ $# -gt 0 ] || set -- --package shop --bins
(cd "$folder" && cargo build --locked --quiet --target-dir target "$@")
echo "$folder/target/debug"
