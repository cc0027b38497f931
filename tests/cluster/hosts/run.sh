#!/usr/bin/env bash
# Takes a cluster that release ffced69d has set up through changes with `rollout`, while a client writes: settings, with a run that is killed
# in the middle, and a newer image from a folder. No acknowledged write may be lost.
# At last the script of `--plan` starts the cluster on fresh hosts, one host is deployed without `rollout`, and a database moves in through two failovers.
# `hosts.sh` describes the arguments. Needs what `machines.sh` needs, and psql.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/client.sh
. tests/cluster/hosts/client.sh
# shellcheck source=tests/cluster/hosts/ffced69d.sh
. tests/cluster/hosts/ffced69d.sh
# shellcheck source=tests/cluster/hosts/move_in.sh
. tests/cluster/hosts/move_in.sh

scenarios=(old_release upgrade image_from_folder no_write_lost script_on_fresh_hosts standard_tools moved_in)
programs() { get_programs lurus-cluster-tests fresh; }
cluster=fresh hosts=(node-1 node-2 node-3)
within=("$machines" client node-1)
patroni=$(sed -n 's/^ *"patroni" => "\(.*\)",/\1/p' tests/cluster/hosts/fresh.rs)

writing() { write_to fresh "host=10.0.9.11,10.0.9.12,10.0.9.13 port=5000"; }
rolled_out() {
    expect_output "rolled out:" lurus rollout fresh --yes "$@"
    echo "longest pause of writes: $(pause)"
}

replicas_stream() { [ "$(on node-1 docker exec lurus-fresh-pg-1-1 curl -fsS http://10.0.9.11:8008/cluster | grep -o '"streaming"' | wc -l)" = 2 ]; }

old_release() {
    # Where no registry has the older image, the newer one stands for it.
    local older=haproxy:2.8.27-alpine
    docker image inspect "$(pinned haproxy)" >/dev/null 2>&1 || docker pull --quiet "$(pinned haproxy)"
    docker image inspect "$older" >/dev/null 2>&1 || docker pull --quiet "$older" || docker tag "$(pinned haproxy)" "$older"
    mkdir "$work/released"
    tar -xzf tests/releases/ffced69d.tar.gz -C "$work/released"
    cp -a "$work/released" "$work/generated"
    describe STAGE=0
    get_images "$work"/{released,generated}/fresh/hosts/node-1
    "$machines" up --docker node-1=10.0.9.11 node-2=10.0.9.12 node-3=10.0.9.13
    lurus secrets fresh >/dev/null
    each set_up_as_released "${hosts[@]}"
    each start_as_released "${hosts[@]}"
    eventually replicas_stream
    eventually on node-1 docker exec lurus-fresh-haproxy-1-1 sh -c \
        "wget -q -O - http://10.0.9.11:8404/metrics | grep 'server_status{proxy=\"postgres_rw\".*\"UP\"} 1'"
    for host in "${hosts[@]}"; do has_firewall "$host" fresh; done
}

# New settings, by a run that is killed after its first PostgreSQL member. It also moves the files out of the home folder.
upgrade() {
    writing
    describe STAGE=1
    twice lurus rollout fresh --yes
    echo "longest pause of writes: $(pause)"
    for host in "${hosts[@]}"; do
        on "$host" test -e /opt/lurus/fresh/docker-compose.yml -a -e /opt/lurus/fresh/.env || fail "$host has no files in /opt/lurus/fresh"
        [ "$(on "$host" cat /home/admin/fresh/notes.txt)" = mine ] || fail "$host has lost a file that Lurus did not bring"
        [ -z "$(on "$host" find /home/admin -name .env)" ] || fail "$host keeps secrets in the home folder"
        if on "$host" sh -c 'docker inspect --format "{{range .Mounts}}{{println .Source}}{{end}}" $(docker ps --quiet)' | grep ^/home/; then
            fail "members on $host still read the home folder"
        fi
        has_firewall "$host" fresh
    done
    expect_output "nothing to do" lurus rollout fresh
}

# On node-2, Compose dies while the old container stops. On node-3, the new one is left with the name that it has at first.
interrupt_compose() {
    on node-2 sh -ec 'pkill -STOP -x etcd
        docker compose -f /opt/lurus/fresh/docker-compose.yml up -d --no-deps --force-recreate etcd-2 >/dev/null 2>&1 &
        timeout 30 sh -c "until docker ps --all | grep -q _lurus-fresh-etcd-2; do sleep 0.1; done"
        pkill -KILL -x docker-compose
        pkill -CONT -x etcd'
    on node-3 docker rename lurus-fresh-etcd-3-1 0123456789ab_lurus-fresh-etcd-3-1
}

image_from_folder() {
    local name image
    writing
    describe STAGE=2
    for host in node-1 node-3; do on "$host" docker rmi --force "$(pinned haproxy)" >/dev/null; done
    # Empty files stand for images of an earlier call. They may neither be written again, which takes minutes, nor be brought to a host.
    mkdir -p "$work/images"
    for name in etcd prometheus postgres-exporter; do
        image=$(pinned "$name")
        touch "$work/images/$(tr /: += <<<"$image")@$(docker image inspect --format '{{slice .Id 7 19}}' "$image").tar"
    done
    lurus images fresh --save "$work/images"
    [ "$(find "$work/images" -empty | wc -l)" = 3 ] || fail "images that the folder has were saved again"
    interrupt_compose
    rolled_out --images "$work/images"
    for host in "${hosts[@]}"; do
        if on "$host" docker ps --all --format '{{.Names}}' | grep _lurus-; then fail "a container on $host keeps its temporary name"; fi
    done
}

no_write_lost() {
    writing
    count_writes
}

script_on_fresh_hosts() {
    local script=("${laptop[@]}" env --chdir "$work" sh plan.sh) lock=/opt/lurus/fresh.state/lock
    "$machines" down
    "$machines" up node-1=10.0.9.11
    "$machines" up --docker node-2=10.0.9.12 node-3=10.0.9.13
    on node-3 docker rmi --force "$patroni" >/dev/null
    refuses --start-empty lurus rollout fresh --plan "$work/plan.sh"
    lurus rollout fresh --start-empty --plan "$work/plan.sh"

    on node-2 sh -c "mkdir -p $lock && echo a colleague >$lock/by"
    refuses "a colleague" "${script[@]}"
    on node-1 test ! -e $lock -a ! -e /opt/lurus/fresh.state/next || fail "a script that was locked out has changed node-1"
    expect_output "locked by a colleague" lurus rollout fresh --unlock

    "${script[@]}"
    for host in "${hosts[@]}"; do
        has_firewall "$host" fresh
        on "$host" test ! -e $lock || fail "the script has left its lock on $host"
    done
    expect_output "nothing to do" lurus rollout fresh
}

standard_tools() {
    on node-3 sh -ec 'docker compose --progress quiet -f /opt/lurus/fresh/docker-compose.yml down; rm -r /opt/lurus; nft delete table inet lurus-fresh'
    tar -cf - -C "$work/generated/fresh/hosts/node-3" . | "${laptop[@]}" ssh node-3 'mkdir fresh && tar -C fresh -xpf -'
    "${laptop[@]}" ssh node-3 sudo sh fresh/rollout.sh set-up
    "${laptop[@]}" ssh node-3 'sudo sh fresh/rollout.sh reached && cd fresh && sudo docker compose --progress quiet up -d'
    has_firewall node-3 fresh
    eventually replicas_stream
    eventually lurus status fresh --on hosts
}

moved_in() {
    local rollout=(lurus rollout fresh)
    "$machines" up outside=10.0.9.14
    move_in_through_failovers fresh "$machines" client outside
}

run_scenarios "$@"
