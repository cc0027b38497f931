#!/usr/bin/env bash
# The copy of a volume in a move, with real rsync and without a cluster: both hosts are this machine's Docker. Needs root.
set -euo pipefail
cd "$(dirname "$0")/../../../xtask/src/planner/rollout"
# shellcheck source=xtask/src/planner/rollout/copying.sh
. ./copying.sh
script=$PWD/moving.sh project=lurus-copy-$$ wire=$(mktemp) limit=1G
trap 'docker volume rm --force "$project"-{old_data,new_data,new_data.incoming} >/dev/null; rm "$wire"' EXIT

fail() { echo "copy.sh: $*" >&2 && exit 1; }
# Each host has a project of its own. The link from the old one records its bytes, and breaks after `limit`.
moving() {
    case $1 in
        old) sh -e "$script" "$2-$1" "${@:3}" | stdbuf -o0 head -c "$limit" | tee "$wire" ;;
        new) sh -e "$script" "$2-$1" "${@:3}" ;;
    esac
}
path_of() { docker volume inspect --format '{{.Mountpoint}}' "$project-$1"; }
contents() (cd "$1" && find . -printf '%p %y %m %U:%G %n %l %T@\n' -type f -exec cksum {} + | sort)
random() { head -c "$1" /dev/urandom; }
final() {
    copy_volume old new "$project" data final
    diff <(contents .) <(contents "$(path_of new_data.incoming)") || fail "$1: the copy differs"
    [ "$(wc -c <"$wire")" -lt 500000 ] || fail "$1: the last pass has sent $(wc -c <"$wire") bytes"
}

docker volume create "$project-old_data" >/dev/null
cd "$(path_of old_data)"
chown 999:998 . && chmod 700 .
mkdir -p folder/below && ln -s /nowhere link && truncate -s 20M sparse
for name in table segment-1; do random 8M >$name; done
for name in gone mapped $'-odd\n"name" *'; do random 1K >"./$name"; done
touch -d '1 hour ago' segment-1

! limit=3M copy_live old new "$project" data 2>/dev/null || fail "a broken link passes"
! copy_volume old new "$project" missing final 2>/dev/null || fail "a missing volume passes"
docker volume rm "$project-new_missing.incoming" >/dev/null
copy_live old new "$project" data 2>/dev/null

random 8K | dd of=table bs=8K seek=500 conv=notrunc status=none
dd if=/dev/zero of=table bs=8K seek=100 count=4 conv=notrunc status=none
mv segment-1 segment-2 && rm -r gone folder && echo file >folder
time=$(stat -c %y mapped) && random 1K >mapped && touch -d "$time" mapped
final "changed, renamed and deleted files"

ln mapped twin
final "a hard link"
rm twin && random 1K >twin
final "a hard link that was parted"

moving new "$project" install data >/dev/null
diff <(contents .) <(contents "$(path_of new_data)")
[ "$(du -k "$(path_of new_data)/sparse" | cut -f 1)" -lt 100 ] || fail "a sparse file was filled"
