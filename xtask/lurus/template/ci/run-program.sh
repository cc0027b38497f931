#!/bin/sh
# Becomes `cargo` in the archive of ci/keep-program.sh, so that the commands of the runbook work as printed, without Rust.
set -eu
folder=$(dirname "$0")
commit=$(cat "$folder/commit")
root=$(cd "$folder/../.." && pwd)

fail() {
    echo "error: $1" >&2
    exit 2
}

[ "${1:-}" = xtask ] || fail "this is only the kept \`cargo xtask\`: for cargo itself, open a shell without $folder on its PATH"
shift
git -C "$root" cat-file -e "$commit" 2>/dev/null ||
    fail "$root is no clone with the commit $commit: unpack the program in the root of one, and run \`git fetch\`"
# The description is compiled into the program, which would ignore any other.
git -C "$root" diff --quiet "$commit" -- spec generated ||
    fail "this program was built from another spec/ or generated/. If its commit is the deployed one, save your edits, and run in $root:
    git restore --source=$commit --staged --worktree spec generated"
CARGO_MANIFEST_DIR=$root exec "$folder/xtask" "$@"
