#!/usr/bin/env bash
# Takes three fresh hosts to a running cluster with `rollout` alone, and then changes it while a client writes: a setting, with a run that
# is killed in the middle, two more hosts, a newer image from a folder, and three hosts again. No acknowledged write may be lost.
# Needs root, Docker, psql and nft.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/rollout/hosts.sh
. tests/rollout/hosts.sh
# shellcheck source=tests/rollout/client.sh
. tests/rollout/client.sh
hosts=(node-1=10.0.9.11 node-2=10.0.9.12 node-3=10.0.9.13 node-4=10.0.9.14 node-5=10.0.9.15)

pinned() { sed -n "s/^$1 = \"\(.*\)\"/\1/p" xtask/lurus/template/spec/images.toml; }

# Hosts get the images of this machine. Where no registry has the older one, the newer one stands for it.
older=haproxy:2.8.27-alpine
newer=$(pinned haproxy)
docker image inspect "$older" >/dev/null 2>&1 || docker pull --quiet "$older" || docker tag "$newer" "$older"
first fresh 0
"$make" up --share "$work" "${hosts[@]}"

echo "== three fresh hosts"
lurus rollout fresh --yes
lurus rollout fresh | grep "nothing to do"

write_to fresh "host=10.0.9.11,10.0.9.12,10.0.9.13 port=5000"

echo "== a setting, and a run that is killed after its first member of PostgreSQL"
describe 1
twice lurus rollout fresh --yes
echo "longest pause of writes: $(pause)"

# The number of members of etcd that run and are on its list.
voters() { ssh node-1 docker compose -p lurus-fresh exec -T etcd-1 etcdctl --endpoints=http://10.0.9.11:2379 member list | grep -c ', started,'; }

echo "== two more hosts, with members of etcd"
describe 2
# What has a recipe is built once, and the new host gets it from another.
ssh node-4 docker rmi --force "$(pinned patroni)" >/dev/null
lurus rollout fresh --yes
[ "$(voters)" = 5 ] || fail "the new members of etcd have not joined"
echo "longest pause of writes: $(pause)"

echo "== a newer image, which only a folder has"
describe 3
for host in node-1 node-5; do ssh "$host" docker rmi --force "$newer" >/dev/null; done
# Empty files stand for images of an earlier call. They may neither be written again, which takes minutes, nor be brought to a host.
mkdir "$work/images"
for name in etcd prometheus postgres-exporter; do
    image=$(pinned "$name")
    touch "$work/images/$(tr /: += <<<"$image")@$(docker image inspect --format '{{slice .Id 7 19}}' "$image").tar"
done
lurus images fresh --save "$work/images"
[ "$(find "$work/images" -empty | wc -l)" = 3 ] || fail "images that the folder has were saved again"
lurus rollout fresh --yes --images "$work/images"
echo "longest pause of writes: $(pause)"

echo "== three hosts again"
describe 4
lurus rollout fresh --yes
[ -z "$("$make" exec node-4 docker ps --quiet)" ] || fail "node-4 still runs members"
[ "$(voters)" = 3 ] || fail "etcd still counts members that have left"
echo "longest pause of writes: $(pause)"

count_writes
