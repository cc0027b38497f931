#!/usr/bin/env bash
# compare.sh BASE [COMMIT]: prints how the generated files of the clusters in main.rs differ between two commits, or between BASE and the
# working tree. Exits with 0 if they are the same, with 1 if they differ, and with 2 if it cannot tell. It works from 0.5.0 on.
set -Eeuo pipefail
trap 'exit 2' ERR
cd "$(dirname "$0")/../.."
[ $# = 1 ] || [ $# = 2 ] || { echo "usage: $0 BASE [COMMIT]" >&2 && exit 2; }
for commit; do
    git cat-file -e "$commit^{commit}"
done
mkdir -p "${CARGO_TARGET_DIR:-target}/variants"
target=$(cd "${CARGO_TARGET_DIR:-target}" && pwd)
work=$target/variants

# generate TARGET_DIR FOLDER: with the sources in the current folder. `--workspace` shares the build of the tests.
generate() {
    cargo build --quiet --locked --workspace --example variants --target-dir "$1"
    "$1/debug/examples/variants" "$2"
}

# generate_at COMMIT FOLDER: with today's list of clusters, and that commit's template and compiler.
generate_at() (
    rm -rf "$work/source"
    mkdir -p "$work/source/tests/cluster/starts"
    # With the times of the commit, cargo would take the build of another one for fresh.
    git archive "$1" -- . ':!generated' | tar -xmC "$work/source"
    for file in tests/variants/main.rs tests/cluster/starts/clusters.rs; do cp "$file" "$work/source/$file"; done
    cd "$work/source"
    generate "$work/build" "$2"
)

rm -rf "$work/before" "$work/after"
generate_at "$1" "$work/before"
if [ $# = 2 ]; then generate_at "$2" "$work/after"; else generate "$target" "$work/after"; fi
cd "$work"
diff -ruN before after || exit
echo "all $(find after -type f | wc -l) files are the same"
