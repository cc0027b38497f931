#!/usr/bin/env bash
# Compares the public API with that of the last release. cargo-semver-checks would not do: it does not compare types.
# With `--sample`, it only tests itself.
set -euo pipefail
cd "$(dirname "$0")/../.."
release=ca06fb8a
# The modules that the release both hides and calls unstable, and that the manual does not use.
unstable=(lurus_spec::ir lurus_spec::plan::ir lurus_spec::plan::automation)
here=$PWD/tests/api
target=$(realpath --canonicalize-missing "${CARGO_TARGET_DIR:-target}")
work=$target/api
compare() { python3 -B "$here/compare.py" "$@"; }

# document FOLDER: writes the API of the published crates in the current folder. Old names are hidden from the docs, and count too.
document() {
    rm -rf "$1" "$target"/doc/*.json
    RUSTDOC=$here/rustdoc.sh cargo doc --quiet --locked --no-deps --lib --workspace --target-dir "$target"
    mkdir "$1"
    mv "$target"/doc/{lurus,xtask,lurus_{commands,inventory,literal,macros,report,spec,yaml}}.json "$1"
}

# The format of the JSON changes with Rust, so first see that each kind of break is still found.
"$here/rustdoc.sh" --edition 2024 --out-dir "$work/sample" "$here/sample.rs"
"$here/rustdoc.sh" --edition 2024 --out-dir "$work/sample-later" --cfg later "$here/sample.rs"
if compare "$work/sample" "$work/sample-later" sample::unstable >"$work/sample.txt"; then echo "the breaks of sample.rs were accepted" && exit 1; fi
grep -E '^(changed|removed|new)' "$work/sample.txt" | diff "$here/sample.txt" -
[ "${1:-}" != --sample ] || exit 0

released=$work/$release-$(rustc --version | cut -d ' ' -f 2)
if [ ! -e "$released/lurus_yaml.json" ]; then
    git cat-file -e $release || { echo "this needs the commit $release: in a shallow clone, run \`git fetch --unshallow\`" && exit 1; }
    source=$(mktemp -d)
    trap 'rm -rf "$source"' EXIT
    git archive $release | tar -xC "$source" --exclude generated
    # Both need the same format.
    cp rust-toolchain.toml "$source"
    (cd "$source" && document "$released")
fi
document "$work/current"
compare "$released" "$work/current" "${unstable[@]}"
