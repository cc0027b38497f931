#!/usr/bin/env bash
# What the test asks of a host, or does to it, behind the back of Lurus: `host.sh FUNCTION ARGUMENT…`.
# Most functions print lines of a key, a tab and a value.
set -euo pipefail

inside() { docker exec "lurus-shop-$1-1" "${@:2}"; }
sql() { inside "$1" psql -d app -XqAt -F $'\t' -v ON_ERROR_STOP=1 -c "$2"; }
has_docker() { [ -S /run/docker.sock ]; }
containers() { docker ps --filter label=com.docker.compose.project=lurus-shop --filter label=com.docker.compose.oneoff=False "$@"; }
checksums() { { find "$@" -type f -exec md5sum {} + 2>/dev/null || true; } | awk '{ print "file " $2 "\t" $1 }'; }
firewall() { if [ -x /usr/sbin/nft ]; then { nft --stateless list table inet lurus-shop 2>&1 || true; } | sed 's/\t//g; s/.*/firewall &\tloaded/'; fi; }

# What a refusal must not change.
snapshot() {
    printf 'boot\t%s\n' "$(</proc/sys/kernel/random/boot_id)"
    printf 'chrony\t%s\n' "$(systemctl show --value --property InvocationID chrony)"
    checksums /opt/lurus/shop /etc/chrony/conf.d /etc/hosts /etc/nftables.conf /etc/systemd/system
    firewall
    running_members
}

running_members() {
    has_docker || return 0
    # A member that keeps crashing starts by itself.
    containers --quiet | xargs --no-run-if-empty docker inspect --format \
        $'member {{index .Config.Labels "com.docker.compose.service"}}\t{{.ID}} {{if lt .RestartCount 2}}{{.State.StartedAt}}{{end}}'
}

# Docker's own next health check may be 45 s away.
unready() {
    local member
    has_docker || return 0
    for member in $(containers --format '{{.Label "com.docker.compose.service"}} {{.Status}}' | sed -E '/ Up [^(]*(\(healthy\))?$/d; s/ .*//'); do
        [ "$(sh /opt/lurus/shop/rollout.sh healthy "$member")" = "$member" ] || { echo "$member" && return; }
    done
}

# Compose recreates a container whose service has another hash, or whose tag names another image.
outdated_for_compose() {
    local described member hash image tag label='index .Config.Labels "com.docker.compose'
    described=$(docker compose --file /opt/lurus/shop/docker-compose.yml config --hash '*')
    containers --quiet | xargs docker inspect --format "{{$label.service\"}} {{$label.config-hash\"}} {{.Image}} {{.Config.Image}}" |
        while read -r member hash image tag; do
            grep -qxF "$member $hash" <<<"$described" || printf '%s\tservice\n' "$member"
            [ "$(docker image inspect --format '{{.Id}}' "$tag")" = "$image" ] || printf '%s\timage\n' "$member"
        done
}

image_of() { docker inspect --format '{{.Config.Image}}' "lurus-shop-$1-1"; }
etcd() {
    local scheme
    scheme=$(docker inspect --format '{{if index .Config.Labels "lurus.encryption"}}https{{else}}http{{end}}' "lurus-shop-$1-1")
    inside "$1" etcdctl "--endpoints=$scheme://$(hostname -I | cut -d ' ' -f 1):2379" "${@:2}"
}

# The state of each member that has a certificate.
encryption() { containers --format $'{{.Label "com.docker.compose.service"}}\t{{.Label "lurus.encryption"}}'; }
patroni() { inside "$1" patronictl -c /etc/patroni/patroni.yml "${@:2}"; }
newest_backup() { inside "$1" pgbackrest info --output=json | grep -oP '"stop":\K\d+' | sort -n | tail -n 1; }
backup_retention() { inside backups-1 grep ^repo1-retention-full= /etc/backups/pgbackrest.conf; }
secrets() { [ ! -e /opt/lurus/shop/.env ] || sed -n 's/^\([A-Z_]*\)=/\1\t/p' /opt/lurus/shop/.env; }

# What etcd and Patroni count, as their members with this number say.
member_lists() {
    etcd "etcd-$1" member list | awk -F ', ' '{ split($4, url, "[/:]"); print $3 " at " url[4] "\t" ($2 $6 == "startedfalse" ? "up" : $2) }'
    patroni "pg-$1" list --format tsv |
        awk -F '\t' 'NR > 1 { state = $4 " " $5; print $2 " at " $3 "\t" (state ~ /^(Leader running|Quorum Standby streaming)$/ ? "up" : state) }'
}

etcd_voters() { etcd "$1" member list | awk -F ', ' '$6 == "false" { split($4, url, "[/:]"); print $3 " at " url[4] }'; }

gateway() { inside "web-$1" python3 /gateway.py "${@:2}"; }

# The size of NATS's own Raft group, as this server knows it.
nats_servers() { inside "$1" sh /etc/nats/ask.sh sys '$SYS.REQ.SERVER.PING.JSZ' | sed -En 's/.*"cluster_size":([0-9]+).*/\1 servers of NATS\tup/p'; }

# The same for Redis Cluster, the replicas of the stream, and Consul's voters.
light_member_lists() {
    gateway "$1" members
    inside "consul-$1" consul operator raft list-peers | awk 'NR > 1 { sub(/:.*/, "", $3); print $1 " at " $3 "\t" ($5 == "true" ? "up" : "no voter") }'
}

# Disturbances of the member with this number. A command may have replaced it before the cure.
freeze() { docker pause "lurus-shop-pg-$1-1"; }
thaw() { containers --quiet --filter status=paused | xargs --no-run-if-empty docker unpause; }
sicken() { inside "web-$1" touch /tmp/unready; }
cure() { inside "web-$1" rm -f /tmp/unready || true; }
idle_transaction() {
    docker exec --detach --env PGAPPNAME=idle-transaction "lurus-shop-$1-1" psql -d app -X -c BEGIN -c 'SELECT FROM ledger LIMIT 1' -c '\! sleep 600'
}
stop_member() { docker stop "lurus-shop-$1-1"; }
kill_member() { docker kill "lurus-shop-$1-1"; }
start_member() { docker start "lurus-shop-$1-1"; }
# Prints how it has ended, and its log since the signal.
stop_and_report() {
    local since
    since=$(date +%s)
    docker wait "$(stop_member "$1")"
    docker logs --since "$since" "lurus-shop-$1-1" 2>&1
}
# Prints its timeline, or nothing if it is stopped first. It watches files, to be quicker than Patroni's next loop.
stop_once_promoted() {
    local data=/var/lib/docker/volumes/lurus-shop_$1-data/_data/pgdata
    while [ -e "$data/standby.signal" ]; do
        [ -e "$data/postmaster.pid" ] || return 0
        sleep 0.05
    done
    stop_member "$1" >/dev/null
    basename --suffix .history "$data"/pg_wal/*.history | tail -n 1
}
# Keeps this host from replicating from another, while Patroni's members still reach each other.
block_replication() { nft "add table ip missed; add chain ip missed out { type filter hook output priority 0; }; add rule ip missed out ip daddr $1 tcp dport 5432 reject with tcp reset"; }
allow_replication() { nft 'add table ip missed; delete table ip missed'; }
forget_timeline() {
    local key=/service/shop-pg/config
    etcd "$1" put $key "$(etcd "$1" get --print-value-only $key | sed -E 's/,"last_timeline":[0-9]+//')"
}
# What Patroni has recorded about the primary, its quorum and its WAL position.
save_records() { for key in sync status; do etcd "$1" get --print-value-only /service/shop-pg/$key >/run/patroni.$key; done; }
restore_records() { for key in sync status; do etcd "$1" put /service/shop-pg/$key "$(</run/patroni.$key)"; done; }
holds_lock() { patroni "$1" list --format tsv | grep -P "\t$1\t\S+\tLeader\t"; }
leave_etcd() {
    local id
    id=$(etcd "etcd-$1" member list | grep ", etcd-$1," | cut -d , -f 1)
    # The member may stop before it has answered.
    etcd "etcd-$1" member remove "$id" || ! etcd "etcd-$1" endpoint health
}

# Twenty for each core. They end by themselves if the test is killed.
start_busy_loops() {
    systemd-run --quiet --unit busy --collect --property RuntimeMaxSec=300 --property StandardOutput=null \
        sh -c "seq $((20 * $(nproc))) | xargs --max-procs 0 --max-args 1 yes"
}
stop_busy_loops() { systemctl stop busy; }
stop_docker() { systemctl stop docker.socket docker; }
start_docker() { systemctl start docker; }

# What an aged host and a new one have in common.
system() {
    # The ACME client notes when it last ordered, and when it last asked the CA.
    checksums /opt/lurus/shop /etc/{hosts,nftables.conf,chrony,docker,sysctl.d,systemd/system} | sed '/attempt\.json/d; /renewal\.json/d'
    find /opt/lurus/shop -type f -printf 'mode %p\t%m %u:%g\n'
    firewall
    systemctl list-unit-files --no-legend 'lurus-*' | awk '{ print "unit " $1 "\t" $2 }'
    systemctl list-units --no-legend --plain 'lurus-*.timer' | awk '{ print "timer " $1 "\t" $3 }'
    containers --format 'image {{.Names}}\t{{.Image}}'
}

# The same for the primary. The settings that are left out name the member or its peers.
database() {
    sql "$1" "SELECT 'rows of ' || tablename, md5(query_to_xml(format('SELECT t::text FROM %I t ORDER BY 1', tablename), true, true, '')::text)
            FROM pg_tables WHERE schemaname = 'public'
        UNION ALL SELECT 'role ' || rolname, (to_jsonb(r) - 'oid')::text FROM pg_roles r
        UNION ALL SELECT 'grant ' || roleid::regrole || ' to ' || member::regrole, admin_option::text FROM pg_auth_members
        UNION ALL SELECT 'setting ' || name, setting FROM pg_settings
            WHERE name NOT IN ('listen_addresses', 'primary_conninfo', 'primary_slot_name', 'synchronous_standby_names')"
    patroni "$1" show-config | sed '/^last_timeline:/d; s/.*/patroni &\tset/'
}

backups=lurus-shop_backups-1-repository
save_backups() {
    docker stop lurus-shop-backups-1-1 >/dev/null
    tar --numeric-owner --directory "/var/lib/docker/volumes/$backups/_data" --create .
}
load_backups() {
    docker volume create --label com.docker.compose.project=lurus-shop --label "com.docker.compose.volume=${backups#*_}" $backups
    tar --numeric-owner --directory "/var/lib/docker/volumes/$backups/_data" --extract
}

"$@"
