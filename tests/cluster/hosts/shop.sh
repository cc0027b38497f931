#!/usr/bin/env bash
# Takes the cluster of `lurus new` from three hosts to serving requests, and then through bad days while a client writes. node-3 is in use
# already, and has to keep all that it has. No acknowledged write may be lost.
# `hosts.sh` describes the arguments. Needs what `machines.sh` and `laptop-path.sh` need, psql, curl, openssl and micromamba.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/client.sh
. tests/cluster/hosts/client.sh
# shellcheck source=tests/cluster/hosts/application/scenarios.sh
. tests/cluster/hosts/application/scenarios.sh
# shellcheck source=tests/cluster/hosts/application/releases.sh
. tests/cluster/hosts/application/releases.sh
# shellcheck source=tests/cluster/hosts/application/uploads.sh
. tests/cluster/hosts/application/uploads.sh
# shellcheck source=tests/cluster/hosts/colleague.sh
. tests/cluster/hosts/colleague.sh
# shellcheck source=tests/cluster/hosts/daily.sh
. tests/cluster/hosts/daily.sh
# shellcheck source=tests/cluster/hosts/reboots.sh
. tests/cluster/hosts/reboots.sh
# shellcheck source=tests/cluster/hosts/guards.sh
. tests/cluster/hosts/guards.sh
# shellcheck source=tests/cluster/hosts/partial.sh
. tests/cluster/hosts/partial.sh

scenarios=(new_hosts refused first_start drivers open_ports daily_work good_release checkout_behind failed_migration out_of_service sick_instances
    second_account killed_set_up newer_compose crashing_worker crashing_release frozen_standby host_in_maintenance uploads no_write_lost)
program=shop package=tests/shop
programs() { get_programs shop shop shop-edited; }
hosts=(node-1 node-2 node-3)
domain=shop.example.com
state=/opt/lurus/shop.state
timers=(lurus-shop-backups-pg.timer lurus-shop-backups-pg-try.timer)
# The firewall admits only the hosts to PostgreSQL, and each of them is down at some time.
within=("$machines" client any)

writing() { write_to shop "host=10.0.0.11,10.0.0.12,10.0.0.13 port=5000 sslmode=require"; }
rolled_out() { expect_output "rolled out:" lurus rollout shop --yes; }
is_clean() { lurus status shop --on hosts || fail "status is not clean"; }

# web NUMBER FIELD…: what Docker says about this instance.
web() { on "node-$1" docker inspect --format "${*:2}" "lurus-shop-web-$1-1"; }

# serves NUMBER…: the edge of each of these hosts answers, whichever instance it asks.
serves() {
    local number
    for number; do
        for _ in 1 2 3; do
            [ "$("${laptop[@]}" curl --http1.1 --silent --show-error --fail --max-time 60 --noproxy '*' --cacert "$work/generated/shop/provided/web/tls.crt" \
                --resolve "$domain:443:10.0.0.1$number" "https://$domain/")" = "It runs." ] || fail "the edge of node-$number does not serve the application"
        done
    done
}

has_timers() {
    local timer
    for timer in "${timers[@]}"; do
        on node-3 sh -c "systemctl --quiet is-enabled $timer && systemctl --quiet is-active $timer" || fail "$timer is not enabled and active"
    done
}

# The alerts about disks watch those of all three hosts, and not that of this machine.
watches_own_disks() {
    local query='count(count by (host) (node_filesystem_avail_bytes)) unless on () node_filesystem_avail_bytes{device!~"/dev/loop.*"}'
    on node-1 docker exec lurus-shop-prometheus-1-1 promtool query instant http://10.0.0.11:9090 "$query" | grep -F '=> 3 @'
}

# What node-3 had before Lurus came, and has to keep.
own_things() {
    on node-3 sh -ec 'cat /etc/docker/daemon.json /home/admin/shop/notes.txt
        docker info --format {{.DockerRootDir}}
        docker inspect --format "{{.Id}} {{.State.Status}}" own
        docker exec own cat /data/file
        nft list table inet own
        # The rules by which its container reaches the network.
        iptables --table nat --list-rules POSTROUTING'
}
keeps_own_things() {
    own_things | diff "$work/own" - || fail "node-3 has not kept what it had"
    on node-3 cat /etc/nftables.local.conf | diff "$work/own.conf" - || fail "node-3 has not kept its nftables.conf"
}
own_start() { on node-3 docker inspect --format '{{.State.StartedAt}}' own; }

# provide CERTIFICATE DOMAIN
provide() {
    mkdir -p "$work/generated/shop/provided/$1"
    (cd "$work/generated/shop/provided/$1" && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 \
        -subj "/CN=$2" -addext "subjectAltName=DNS:$2" -keyout tls.key -out tls.crt 2>/dev/null)
}

new_hosts() {
    describe program=shop
    get_images "$work"/generated/shop/hosts/node-{1,3}
    prepare_drivers
    build_store
    docker tag "$(pinned web)" "$repaired"
    "$machines" up node-1=10.0.0.11 node-2=10.0.0.12
    "$machines" up --data-root /srv/docker --ssh-port 2222 node-3=10.0.0.13
    # The first sudo leaves a file in the home folder.
    for host in "${hosts[@]}"; do "${laptop[@]}" ssh "$host" sudo true; done

    cat >"$work/own.conf" <<'END'
#!/usr/sbin/nft -f
flush ruleset
table inet own {
    chain input {
        type filter hook input priority -10; policy accept;
        tcp dport 9999 drop
    }
}
END
    on node-3 sh -ec "cat >/etc/nftables.conf
        systemctl --quiet enable --now nftables
        systemctl restart docker
        docker run --detach --name own --init --restart always --volume own:/data $(pinned web) sleep 1000000 >/dev/null
        docker exec own sh -c 'echo mine >/data/file'
        runuser -u admin -- sh -c 'mkdir /home/admin/shop && echo mine >/home/admin/shop/notes.txt'" <"$work/own.conf"
    own_things >"$work/own"
    own_start >"$work/own.start"

    provide web "$domain"
    lurus secrets shop >/dev/null
}

# All that a refused rollout has to leave as it is.
systems() {
    for host in "${hosts[@]}"; do
        on "$host" sh -ec 'find /etc /home /var/lib/dpkg/status -type f -exec md5sum {} + | sort -k 2
            [ ! -e /opt/lurus/shop ] || echo /opt/lurus/shop
            if command -v nft; then nft --stateless list ruleset 2>&1 && docker ps --all --quiet; fi'
    done
}

# The template's firewall would close the port of node-3's sshd.
refused() {
    systems >"$work/systems"
    refuses ssh_port lurus rollout shop --yes
    systems | diff "$work/systems" - || fail "a refused rollout has changed the hosts"
}

first_start() {
    local keys readable watcher
    describe program=shop-edited SSH_PORT=2222 "STORE_IMAGE=$first_store"
    provide store "$store_domain"
    lurus secrets shop >/dev/null
    # As during the updates of a first boot, somebody holds both locks of apt.
    # shellcheck disable=SC2016
    on node-2 systemd-run --quiet perl -MFcntl -e '
        sub hold { open(my $file, ">", shift) or die; fcntl($file, F_SETLK, my $whole = pack("s x30", F_WRLCK)) or die; $file }
        my @locks = (hold("/var/lib/apt/lists/lock"), hold("/var/lib/dpkg/lock-frontend"));
        mkdir "/run/held";
        while (@locks) { sleep 12; close shift @locks }'
    eventually on node-2 test -e /run/held
    # A backup that fell due before its repository runs would fail.
    on node-3 timeout 1200 sh -c "until [ -e $state/first ]; do sleep 1; done; ! systemctl --quiet is-active ${timers[*]}" &
    watcher=$!
    rolled_out
    wait "$watcher" || fail "timers ran before the cluster was started"
    for text in "these containers stay as they are: own" "becomes /etc/nftables.local.conf"; do
        grep -qF "$text" "$work/printed" || fail "the plan does not say: $text"
    done
    serves 1 2 3
    for host in "${hosts[@]}"; do
        on "$host" test ! -e $state/lock -a ! -e $state/pending || fail "the rollout has left its lock, or an unfinished set-up, on $host"
        has_firewall "$host" shop
        keys=$(on "$host" find /opt/lurus /home -name '*.key' -o -name .env)
        [[ $keys == *tls.key* ]] || fail "$host has no keys in /opt/lurus"
        # shellcheck disable=SC2016
        readable=$(on "$host" runuser -u nobody -- sh -c 'while read -r key; do [ ! -r "$key" ] || echo "$key"; done' <<<"$keys")
        [ -z "$readable" ] || fail "every user of $host can read: $readable"
    done
    keeps_own_things
    [ "$(own_start)" = "$(<"$work/own.start")" ] || fail "node-3's own container was restarted"
    has_timers
    # The first backup runs in the background, and may have to wait a minute for PostgreSQL to retry archiving.
    eventually is_clean
    eventually watches_own_disks
    expect_output "nothing to do" lurus rollout shop
}

# The colleague has a fresh clone, and comes through a jump host.
second_account() {
    writing
    new_colleague "${hosts[@]}"
    printf '%s\n' "Host node-2 node-3" "ProxyJump node-1" "Host *" | as_colleague tee .ssh/options >/dev/null
    refuses "secrets fetch" colleague rollout shop --yes
    [ -z "$(find "$work/clone" -name .env -o -name '*.key')" ] || fail "a refused rollout has made new secrets"
    colleague secrets fetch shop
    colleague_changes_cache shop node-1
    colleague_renews_certificates shop node-1
    expect_output "nothing to do" lurus rollout shop
}

# node-3 gets a new firewall rule, and has lost its timers. The connection ends when their files are back, and nothing has enabled them yet.
killed_set_up() {
    local rollout watcher
    writing
    on node-3 sh -ec "systemctl --quiet disable --now ${timers[*]}; cd /etc/systemd/system; rm ${timers[*]}; systemctl daemon-reload"
    describe OPEN_PORT=8443/tcp
    on node-3 timeout 400 sh -c "until [ -e $state/pending ] && [ -e /etc/systemd/system/${timers[0]} ]; do sleep 0.01; done
        for _ in 1 2 3; do cat /sys/fs/cgroup/user.slice/user-\$(id -u admin).slice/session-*/cgroup.procs | xargs -r kill -KILL; done 2>/dev/null
        true" &
    watcher=$!
    lurus rollout shop --yes &
    rollout=$!
    wait "$watcher" || fail "no set-up has put the timers back"
    kill_job "$rollout"
    on node-3 test -e $state/pending || fail "the set-up ended before it could be killed"

    rolled_out
    on node-3 test ! -e $state/pending || fail "the set-up has not finished"
    has_timers
    has_firewall node-3 shop
    [[ $(on node-3 nft list table inet lurus-shop) == *8443* ]] || fail "node-3 has not loaded the new firewall rule"
    keeps_own_things
    eventually is_clean
}

no_write_lost() {
    writing
    count_writes
}

run_scenarios "$@"
