#!/usr/bin/env bash
# Puts the template's cluster under load, on three hosts of 16 GiB with 2.2 GB of data. PostgreSQL runs in turn with its generated settings and
# with those of PGTune's rules, and the edge in turn with a minimal Nginx. Needs what `tests/cluster/hosts/machines.sh` needs, wrk and an idle machine.
# `hosts.sh` says how to keep the hosts, and repeat a scenario. Each figure is the median of ROUNDS runs of LASTING seconds.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
export LC_NUMERIC=C
# shellcheck disable=SC2034
program=shop-edited package=tests/shop scenarios=(start fill against_pgtune costs edge)
rounds=${ROUNDS:-3} lasting=${LASTING:-10} certificate=$work/generated/shop/provided/web

programs() { get_programs shop shop-edited; }

start() {
    describe VARIANT=load "CORES=$(nproc)"
    get_images "$work"/generated/shop/hosts/node-{1,3}
    "$machines" up --docker node-1=10.0.0.11 node-2=10.0.0.12 node-3=10.0.0.13
    mkdir -p "$certificate"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=shop.example.com \
        -addext subjectAltName=DNS:shop.example.com -keyout "$certificate/tls.key" -out "$certificate/tls.crt" 2>/dev/null
    lurus secrets shop >/dev/null
    lurus rollout shop --yes >/dev/null
}

member() { on "node-$1" docker exec "lurus-shop-pg-$1-1" "${@:2}"; }
sql() { member "$1" psql -qAtX "${@:2}"; }
find_primary() { for primary in 1 2 3; do [ "$(sql $primary -c 'SELECT pg_is_in_recovery()')" = t ] || return 0; done; }
waiting() { sql "$primary" -c "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'"; }
is_archived() { [ "$(waiting)" -le 1 ]; }

# pgbench PORT SSLMODE SYNCHRONOUS_COMMIT OPTION…: from the primary's host.
pgbench() {
    # shellcheck disable=SC2016
    member "$primary" sh -c 'PGPASSWORD=$ROLE_APP_PASSWORD exec "$@"' sh env "PGOPTIONS=-c synchronous_commit=$3" pgbench "${@:4}" \
        "host=10.0.0.1$primary port=$1 dbname=app user=app sslmode=$2 sslrootcert=/etc/cluster-tls/ca.crt"
}

# tps WORKLOAD PORT SSLMODE SYNCHRONOUS_COMMIT
tps() { pgbench "${@:2}" "--builtin=$1" --no-vacuum --protocol=prepared --client=16 --jobs=2 "--time=$lasting" | awk '$1 == "tps" { print $3 }'; }

# Reads lines of a name, a tab and a figure. Prints the median and the range for each name, and its share of the first one.
medians() {
    awk -F '\t' '!($1 in rank) { rank[$1] = ++names } { print rank[$1] "\t" $0 }' | sort -t $'\t' -k 1,1n -k 3,3n | awk -F '\t' -v rounds="$rounds" '
        { figure[(NR - 1) % rounds] = $3 }
        NR % rounds == 0 {
            median = figure[int(rounds / 2)]
            if (!first) first = median
            printf "%-44s %7d a second (%d to %d) %4d %%\n", $2, median, figure[0], $3, 100 * median / first + 0.5
        }'
}

fill() {
    find_primary
    pgbench 5000 verify-full on --initialize --init-steps=dtGvp --scale=150 --quiet
    eventually is_archived
    sql "$primary" -c CHECKPOINT -c "SELECT pg_size_pretty(pg_database_size('app'))"
    lasting=30 tps select-only 5000 verify-full on >/dev/null
}

# PGTune's rules for OLTP with 6 GB, 200 connections and SSDs. Its shared_buffers and wal_buffers are the generated ones. What it does not
# set is PostgreSQL's default, except for what replication needs.
pgtune=(effective_cache_size=4608MB maintenance_work_mem=384MB checkpoint_completion_target=0.9 default_statistics_target=100
    random_page_cost=1.1 effective_io_concurrency=200 work_mem=7561kB min_wal_size=2GB max_wal_size=8GB wal_compression=off
    autovacuum_work_mem=-1 autovacuum_vacuum_cost_limit=-1 max_parallel_workers=8 max_parallel_workers_per_gather=2)

use_settings() {
    local number setting statements=(-c 'ALTER SYSTEM RESET ALL')
    [ "$1" = generated ] || for setting in "${pgtune[@]}"; do statements+=(-c "ALTER SYSTEM SET ${setting/=/ = \'}'"); done
    for number in 1 2 3; do sql $number "${statements[@]}" -c 'SELECT pg_reload_conf()' >/dev/null; done
    # After a checkpoint, the first change of each page is logged whole. So every run begins with one.
    sql "$primary" -c CHECKPOINT
}

against_pgtune() {
    local workload round settings order=(PGTune generated)
    find_primary
    : >"$work/waiting"
    for workload in select-only tpcb-like; do
        for round in $(seq "$rounds"); do
            for settings in "${order[@]:round % 2 == 0}" "${order[@]::round % 2 == 0}"; do
                use_settings "$settings"
                printf '%s\t%s\n' "$workload, $settings" "$(tps $workload 5000 verify-full on)"
                [ "$settings" != generated ] || waiting >>"$work/waiting"
            done
        done | medians
    done
    use_settings generated
    echo "WAL segments that waited for the archive after a run: at most $(sort -n "$work/waiting" | tail -n 1)"
}

# The standbys and the archive go on in all of these.
costs() {
    local workload way name port mode commit
    find_primary
    member "$primary" sed -i '1i host app app samehost scram-sha-256' /var/lib/postgresql/data/pgdata/pg_hba.conf
    sql "$primary" -c 'SELECT pg_reload_conf()' >/dev/null
    for workload in select-only tpcb-like; do
        for _ in $(seq "$rounds"); do
            for way in 'the server alone:5432:disable:local' 'with HAProxy:5000:disable:local' 'with TLS:5432:verify-full:local' \
                'with quorum commit:5432:disable:on' 'with all:5000:verify-full:on'; do
                IFS=: read -r name port mode commit <<<"$way"
                [ "$workload $name" != 'select-only with quorum commit' ] || continue
                [ $workload = select-only ] || sql "$primary" -c CHECKPOINT
                printf '%s\t%s\n' "$workload, $name" "$(tps $workload "$port" "$mode" "$commit")"
            done
        done | medians
    done
}

# minimal PORT ACCESS_LOG: on the address of node-1, as the edge is.
minimal() {
    on node-1 docker rm --force "minimal-$1" &>/dev/null
    # shellcheck disable=SC2016
    on node-1 docker run --detach --name "minimal-$1" --network host --volumes-from lurus-shop-edge-1-1 --user 0 --entrypoint sh \
        "$(pinned nginx)" -c 'echo "$0" >/run/minimal.conf && exec nginx -c /run/minimal.conf' "daemon off; worker_processes auto; events {}
        http {
            upstream web { server 10.0.0.11:8000; server 10.0.0.12:8000; server 10.0.0.13:8000; keepalive 64; }
            server {
                listen 10.0.0.11:$1 ssl; ssl_certificate /etc/tls/web/tls.crt; ssl_certificate_key /etc/tls/web/tls.key; access_log $2;
                location / { proxy_pass http://web; proxy_http_version 1.1; proxy_set_header Connection ''; }
            }
        }" >/dev/null
}

edge() {
    local way
    echo 10.0.0.11 shop.example.com >"$work/hosts"
    minimal 8443 /dev/stdout
    minimal 8444 off
    on node-1 nft insert rule inet lurus-shop input tcp dport 8443-8444 accept
    for _ in $(seq "$rounds"); do
        for way in 'a minimal Nginx:8443' 'the edge:443' 'a minimal Nginx without an access log:8444'; do
            # shellcheck disable=SC2016
            printf '%s\t%s\n' "${way%:*}" "$("${laptop[@]}" unshare --mount sh -c 'mount --bind "$0" /etc/hosts && exec "$@"' "$work/hosts" \
                wrk --threads 1 --connections 64 --duration "$lasting" "https://shop.example.com:${way#*:}/" |
                awk '/Non-2xx|Socket errors/ { print >"/dev/stderr" } $1 == "Requests/sec:" { print $2 }')"
        done
    done | medians
}

run_scenarios "$@"
