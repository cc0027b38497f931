# Answers the playbook's questions about this checkout, as `cargo xtask rollout` would.
#
#   commit.sh                    prints the commit's hash, date, trees, uncommitted changes and subject, a line each; nothing without git
#   commit.sh HASH DATE TREE…    prints why this checkout may lack that commit; nothing if it has it
set -eu
cd "$(dirname "$0")/.."
files=${PWD##*/}
secrets=../secrets/$files
cd ..

# trees COMMIT: the hashes of the cluster's generated files and sealed secrets, which survive a squash merge.
trees() {
    git rev-parse --quiet --verify "$1:./$files" || return
    git rev-parse --quiet --verify "$1:./$secrets" || true
}

# Whether a later commit has the same files. An earlier one must not count: before a reverted release, they were the same too.
has_rewritten() {
    range=HEAD since=$((date + 1))
    if git cat-file -e "$hash" 2> /dev/null; then range=$hash..HEAD since=$date; fi
    for commit in $(git rev-list -1 --max-age="$since" "$range") $(git rev-list --reverse --max-age="$since" "$range" -- "$files" "$secrets" | head -n 100); do
        [ "$(trees "$commit" | xargs)" != "$*" ] || return 0
    done
    return 1
}

if ! trees HEAD > /dev/null 2>&1; then
    [ $# = 0 ] || echo "git has no commit with these files: deploy from a clone in which \`git status\` works"
elif [ $# = 0 ]; then
    git log -1 --no-show-signature --format='%H%n%ct'
    trees HEAD | xargs
    git status --porcelain -- "$files" | wc -l
    git log -1 --no-show-signature --format=%s
else
    hash=$1 date=$2
    shift 2
    case $hash in *[!0-9a-f]*) echo "that is no hash of a commit" && exit ;; esac
    case $date in '' | *[!0-9]*) date=0 ;; esac
    if git merge-base --is-ancestor "$hash" HEAD 2> /dev/null || has_rewritten "$@"; then exit; fi
    if [ "$(git rev-parse --is-shallow-repository)" = true ]; then
        echo "this clone is shallow: run \`git fetch --unshallow\`"
    else
        echo "this checkout does not contain it: run \`git pull\`, or merge that commit"
    fi
fi
