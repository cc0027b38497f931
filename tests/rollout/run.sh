#!/usr/bin/env bash
# Takes three fresh hosts to a running cluster with `rollout` alone, and then changes it while a client writes: a setting, with a run that
# is killed in the middle, two more hosts, a newer image from a folder, and three hosts again. No acknowledged write may be lost.
# Needs root, Docker, psql and nft.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/rollout/hosts.sh
. tests/rollout/hosts.sh
hosts=(node-1=10.0.9.11 node-2=10.0.9.12 node-3=10.0.9.13 node-4=10.0.9.14 node-5=10.0.9.15)

ask() { "$make" exec node-1 psql "$address" --no-psqlrc --quiet --no-align --tuples-only --command "$1"; }

# Writes a number after the other until the file is gone, and notes those that were confirmed, each with its time.
write() {
    local number=0
    while [ -e "$work/writes" ]; do
        number=$((number + 1))
        if ask "INSERT INTO writes VALUES ($number)" 2>/dev/null; then echo "$(date +%s%N) $number"; fi
    done >"$work/confirmed"
}

# The longest time between two confirmed writes so far.
pause() { awk '{ if (last && $1 - last > most) most = $1 - last; last = $1 } END { printf "%.1f s", most / 1e9 }' "$work/confirmed"; }

# Hosts get the images of this machine. Where no registry has the older one, the newer one stands for it.
older=haproxy:2.8.27-alpine
newer=$(sed -n 's/^haproxy = "\(.*\)"/\1/p' xtask/lurus/template/spec/images.toml)
docker image inspect "$older" >/dev/null 2>&1 || docker pull --quiet "$older" || docker tag "$newer" "$older"
first fresh 0
"$make" up --share "$work" "${hosts[@]}"

echo "== three fresh hosts"
lurus rollout fresh --yes
lurus rollout fresh | grep "nothing to do"

password=$(sed -n 's/^PG_APP_PASSWORD=//p' "$work/generated/fresh/.env")
address="host=10.0.9.11,10.0.9.12,10.0.9.13 port=5000 dbname=app user=app password=$password connect_timeout=2 target_session_attrs=read-write"
ask 'CREATE TABLE writes (id int PRIMARY KEY)'
touch "$work/writes"
write &
writer=$!

echo "== a setting, and a run that is killed after its first member of PostgreSQL"
describe 1
lurus rollout fresh --yes >"$work/killed" 2>&1 &
killed=$!
until grep -q 'pg is whole' "$work/killed"; do
    kill -0 "$killed" 2>/dev/null || { cat "$work/killed"; fail "it ended before it could be killed"; }
    sleep 0.2
done
pkill -KILL --parent "$killed" || kill -KILL "$killed"
wait "$killed" || true
lurus rollout fresh --yes
[ "$(ask "SELECT current_setting('max_files_per_process') || ' ' || current_setting('max_worker_processes')")" = "2000 12" ] || fail "the settings are not used"
echo "longest pause of writes: $(pause)"

# The number of members of etcd that run and are on its list.
voters() { ssh node-1 docker compose -p lurus-fresh exec -T etcd-1 etcdctl --endpoints=http://10.0.9.11:2379 member list | grep -c ', started,'; }

echo "== two more hosts, with members of etcd"
describe 2
lurus rollout fresh --yes
[ "$(voters)" = 5 ] || fail "the new members of etcd have not joined"
echo "longest pause of writes: $(pause)"

echo "== a newer image, which only a folder has"
describe 3
for host in "${hosts[@]}"; do ssh "${host%=*}" docker rmi --force "$newer" >/dev/null; done
lurus images fresh --save "$work/images"
lurus rollout fresh --yes --images "$work/images"
echo "longest pause of writes: $(pause)"

echo "== three hosts again"
describe 4
lurus rollout fresh --yes
[ -z "$("$make" exec node-4 docker ps --quiet)" ] || fail "node-4 still runs members"
[ "$(voters)" = 3 ] || fail "etcd still counts members that have left"
echo "longest pause of writes: $(pause)"

rm "$work/writes"
wait "$writer"
writer=
ask 'SELECT id FROM writes' | sort >"$work/found"
lost=$(cut -d ' ' -f 2 "$work/confirmed" | sort | comm -23 - "$work/found")
[ -z "$lost" ] || fail "confirmed writes are lost: $lost"
echo "$(wc -l <"$work/confirmed") confirmed writes, none lost; longest pause: $(pause)"
