#!/usr/bin/env bash
# Restores five stores from the backups of 0.3.0 in a bucket, and then the whole site. The sequence test has swaps, copies and interruptions.
# `hosts.sh` describes the arguments. Needs what `machines.sh` needs, psql and curl.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/client.sh
. tests/cluster/hosts/client.sh

scenarios=(first_start first_backups bad_input past_server daily_commands other_stores corrupt_page site_lost site_restored)
program=shop-edited package=tests/shop
programs() { get_programs shop shop-edited; }
hosts=(node-1 node-2 node-3)
within=("$machines" client node-1)
bucket=http://10.0.0.21:9000
volume=/var/lib/postgresql/data

is() { [ "$1" = "$2" ] || fail "$3: expected $2, but found $1"; }
now() { date --utc +%FT%T.%6NZ; }
is_clean() { eventually lurus status shop --on hosts; }
restore() { lurus restore shop "$@" --confirm shop; }
# runs ID COMMAND…: the command runs this procedure of the runbook to its end.
runs() { expect_output ".md#$1" "${@:2}"; grep -q "^done: " "$work/printed"; }
sql() { lurus psql shop -- -qAt -v ON_ERROR_STOP=1 -c "$1" </dev/null 2> >(grep -v '^target:\|^member:' >&2); }
primary() { lurus exec shop pg -- true </dev/null 2>&1 | sed -n 's/^member: //p'; }
writing() { write_to shop "host=10.0.0.11,10.0.0.12,10.0.0.13 port=5000"; }
compose() { on "$1" docker compose --progress quiet --file /opt/lurus/shop/docker-compose.yml "${@:2}"; }
started() { on "node-${1##*-}" docker inspect --format '{{.State.StartedAt}}' "lurus-shop-$1-1"; }
secret() { sed -n "s/^$1=//p" "$work/generated/shop/.env"; }
enter_secrets() (umask 077 && printf '%s\n' BACKUPS_S3_KEY=test-key BACKUPS_S3_KEY_SECRET=test-key-secret "$@" >"$work/generated/shop/.env")
# A mistake in the arguments exits with 2.
misused() { "$@" || return $(($? - 1)); }

mark() { sql "INSERT INTO marks VALUES ('$1')"; }
marks() { sql "SELECT string_agg(name, ' ' ORDER BY name) FROM marks"; }

redis() { lurus exec shop cache-1 <<<"$*" 2>/dev/null; }
gallery() { on node-1 docker exec lurus-shop-gallery-1-1 sh -ec "$1"; }
clickhouse() { on node-2 curl -fsS --user "admin:$(secret LOGS_ADMIN_PASSWORD)" --data-binary "$1" http://10.0.0.12:8123/; }
# nats SUBJECT: prints the reply to an empty request.
nats() { "${within[@]}" python3 tests/cluster/hosts/application/nats_request.py "$(secret NATS_APP_PASSWORD)" "$1"; }

add_to_others() {
    redis INCR counter
    nats orders
    clickhouse "INSERT INTO logs.events (time, message) SELECT now(), 'line'"
    gallery 'echo line >>/uploads/lines'
}
# How often each of the four has had that.
others() {
    # shellcheck disable=SC2016
    echo "$(redis GET counter) $(nats '$JS.API.STREAM.INFO.ORDERS' | grep -oP '"messages":\K\d+')" \
        "$(clickhouse 'SELECT count() FROM logs.events') $(gallery 'wc -l </uploads/lines')"
}

# Backs up every store with the programs of release 0.3.0. The first restore of each store reads these backups.
released_backups() {
    local store
    gzip -dc tests/releases/46e084a9-backups.tar.gz |
        compose node-3 exec -T backups-1 sh -ec "rm -rf $volume/released; cp -r $volume/program $volume/released; tar -C $volume/released --strip-components 1 -xf -"
    for store in pg cache nats logs gallery; do
        compose node-3 run --rm --no-deps -T "backups-$store" python3 $volume/released/backups.py copy $store </dev/null
    done
}

first_start() {
    local s3
    s3=$(sed -n 's/^store = "\(.*\)"/\1/p' tests/cluster/recovery/images.toml)
    printf '%s\n' "FROM $(pinned web)" "RUN mkdir /uploads && chown 10001:10001 /uploads" | docker build --quiet --tag lurus-test/gallery:1 -
    describe "BUCKET_URL=$bucket" GALLERY_IMAGE=lurus-test/gallery:1 \
        "NATS_IMAGE=$(sed -n 's/^nats = "\(.*\)"/\1/p' spec/images.toml)" "CLICKHOUSE_IMAGE=$(sed -n 's/^clickhouse = "\(.*\)"/\1/p' spec/images.toml)"
    get_images "$work"/generated/shop/hosts/node-?
    docker image inspect "$s3" >/dev/null || docker pull --quiet "$s3"
    "$machines" up --docker node-1=10.0.0.11 node-2=10.0.0.12 node-3=10.0.0.13 bucket=10.0.0.21
    on bucket docker run --detach --network host "$s3" -H 10.0.0.21 -p 9000
    eventually on bucket curl -fsS --request PUT $bucket/backups
    enter_secrets
    expect_output "rolled out:" lurus rollout shop --yes
}

first_backups() {
    sql "SET ROLE app; CREATE TABLE IF NOT EXISTS marks (name text);
        CREATE TABLE IF NOT EXISTS \"Bob's Orders\" AS SELECT id, 'customer' || id || '@example.com' AS email FROM generate_series(1, 1000) AS id"
    add_to_others
    released_backups
}
orders() { sql "SELECT count(*) FROM \"Bob's Orders\""; }

bad_input() {
    local before lock=/opt/lurus/shop.state/lock
    before=$(started pg-1)$(started web-1)
    refuses "in the future" misused lurus restore shop pg --to "2999-01-01 00:00 UTC" --confirm shop
    refuses "nothing was changed" lurus restore shop pg --to "3 days ago" --confirm shop
    refuses "nothing was changed" lurus restore shop cache --to "3 days ago" --confirm shop
    refuses nowhere lurus restore shop --database nowhere --to now --yes
    refuses "--confirm shop" misused lurus restore shop pg --to now --yes </dev/null
    on node-2 sh -c "mkdir $lock && echo 'colleague on laptop (process 1)' >$lock/by"
    refuses "being changed by colleague" lurus restore shop pg --to now --confirm shop
    on node-2 rm -r $lock
    expect_output "nothing was changed" lurus restore shop pg --to now --plan
    is "$(started pg-1)$(started web-1)" "$before" "the start times"
    is_clean
}

# One recovery on a replica serves queries, a dump and a merge, through a restart of that replica.
past_server() {
    local before holder
    mark kept
    before=$(now)
    sql "DELETE FROM marks; DELETE FROM \"Bob's Orders\" WHERE id > 900"
    runs past restore --past --to "$before"
    is_clean
    holder=$(lurus status shop --on hosts | grep -oP 'pg-\d(?=: a recovered server of)')
    [ "$holder" != "$(primary)" ] || fail "the primary has the recovered server"
    lurus restart shop "$holder" --yes
    expect_output kept lurus psql shop --past -- -c 'TABLE marks' </dev/null
    rm -f "$work/app.dump"
    expect_output written: restore --dump "$work/app.dump" --table marks
    is "$(head -c 5 "$work/app.dump")" PGDMP "the beginning of the dump"
    expect_output "Uses the recovered server" restore --table marks --table "Bob's Orders"
    expect_output "100 rows added, 900 identical, 0 conflicting" restore --table marks --table "Bob's Orders" --merge
    is "$(marks) $(orders)" "kept 1000" "the rows"
    expect_output Deleted: restore --past --discard
    refuses "--past --to TIME" lurus psql shop --past </dev/null
}

daily_commands() {
    local before replica
    writing
    before=$(primary)
    expect_output "is the primary now" lurus switchover shop pg --yes
    [ "$(primary)" != "$before" ] || fail "$before is still the primary"
    has_replicas() { [ "$(sql "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'")" = 2 ]; }
    eventually has_replicas
    replica=$(sql "SELECT max(application_name) FROM pg_stat_replication")
    lurus switchover shop --to "$replica" --yes
    is "$(primary)" "$replica" "the primary"
    count_writes

    lurus stop shop web --yes
    refuses "cargo xtask start shop web" lurus status shop --on hosts
    grep -qF web-2 "$work/printed" || fail "status does not name the stopped instance"
    lurus start shop web --yes
    is "$(on node-2 curl -fsS http://10.0.0.12:8000/)" "It runs." "the answer of web-2"
    expect_output "done: the restore test of cache" lurus backup shop cache --test
    expect_output gallery lurus backup shop --list
    is_clean
}

other_stores() {
    local store before
    before=$(others)
    add_to_others
    is "$(others)" "$(awk '{ print $1 + 1, $2 + 1, $3 + 1, $4 + 1 }' <<<"$before")" "the data before the restores"
    for store in cache nats logs gallery; do
        runs data-lost restore $store
    done
    is "$(others)" "$before" "the restored data"
    gallery 'mv /uploads/lines /uploads/newer'
    runs part-lost restore gallery --only 'uploads/l*'
    gallery 'cmp /uploads/lines /uploads/newer'
    is_clean
}

corrupt_page() {
    local file member
    sql "DROP TABLE IF EXISTS damaged; CREATE TABLE damaged AS SELECT generate_series(1, 10000) AS id"
    sql "VACUUM FREEZE damaged"
    sql CHECKPOINT
    file=$(sql "SELECT current_setting('data_directory') || '/' || pg_relation_filepath('damaged')") member=$(primary)
    lurus exec shop "$member" -- dd "of=$file" bs=1 seek=12000 conv=notrunc <<<"not what was written"
    refuses corrupt lurus backup shop pg
    refuses corrupt lurus status shop --on hosts
    runs all-wrong restore pg
    is "$(sql 'SELECT sum(id) FROM damaged')" 50005000 "the sum of the damaged table"
    is_clean
}

site_lost() {
    refuses "do not erase or replace a host that has data" lurus restore shop --site --confirm shop
    add_to_others
    lurus backup shop
    # This row is only in the WAL archive.
    mark last
    lurus exec shop pg -- pgbackrest check </dev/null
    echo "$(marks) $(others)" >"$work/before"
    secret BACKUPS_PASS >"$work/passphrase"
    secret GALLERY_KEY >"$work/gallery-key"
    "$machines" replace "${hosts[@]}"
}

# All secrets are lost too, except for the bucket's key, the application's key and the passphrase, which is first mistyped.
site_restored() {
    find "$work/generated/shop" -name '.env*' -delete
    refuses "BACKUPS_PASS=" restore --site
    enter_secrets "BACKUPS_PASS=$(<"$work/passphrase")"
    refuses GALLERY_KEY restore --site
    enter_secrets BACKUPS_PASS=AnotherPassphraseThanBefore12345 "GALLERY_KEY=$(<"$work/gallery-key")"
    refuses passphrase lurus restore shop --site --confirm shop
    refuses "is unfinished" lurus rollout shop --yes
    sed -i "s/^BACKUPS_PASS=.*/BACKUPS_PASS=$(<"$work/passphrase")/" "$work/generated/shop/.env"
    lurus secrets shop --on hosts --allow-danger
    runs site-lost restore --site
    is "$(marks) $(others)" "$(<"$work/before")" "the data of all stores"
    is "$(on node-2 curl -fsS http://10.0.0.12:8000/)" "It runs." "the answer of web-2"
    is_clean
}

run_scenarios "$@"
