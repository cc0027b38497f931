#!/usr/bin/env bash
# A cluster changes from `.s3(…)` to an off-site copy. Then all hosts are emptied, every object in the bucket is overwritten and deleted with
# their key, and one command restores the site. `hosts.sh` describes the arguments. Needs what `machines.sh` needs, curl, and `weed` of SeaweedFS.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh

scenarios=(first_start changed_over protected old_rows break_in site_restored backups_go_on)
program=shop-edited package=tests/shop
programs() { get_programs shop shop-edited; }
store=http://10.0.0.1:8333
# As the description claims it.
rpo=180

is() { [ "$1" = "$2" ] || fail "$3: expected $2, but found $1"; }
now() { date --utc +%FT%T.%6NZ; }
status() { lurus status shop --on hosts; }
shows() { [[ $("${@:2}" 2>&1 | tee /dev/stderr) == *"$1"* ]]; }
restore() { lurus restore shop "$@" --confirm shop; }
# runs ID COMMAND…: the command runs this procedure of the runbook to its end.
runs() { expect_output ".md#$1" "${@:2}"; grep -q "^done: " "$work/printed"; }
# A mistake in the arguments exits with 2.
misused() { "$@" || return $(($? - 1)); }
sql() { on node-1 docker exec lurus-shop-pg-1-1 psql -d app -qAt -v ON_ERROR_STOP=1 -c "$1"; }
redis() { lurus exec shop cache-1 <<<"$*" 2>/dev/null; }
started() { on node-1 docker inspect --format '{{.State.StartedAt}}' lurus-shop-pg-1-1; }
bucket() { "${laptop[@]}" env PYTHONPATH=lurus-spec/src/product/backups/files python3 -B tests/servers/offsite/bucket.py $store "$@"; }
enter_key() (umask 077 && printf '%s\n' "$1=hosts" "$1_SECRET=hosts-secret" >>"$work/generated/shop/.env")

first_start() {
    local image
    command -v weed || fail "this needs the program \`weed\` of SeaweedFS"
    describe BUCKET_URL=$store OFFSITE=yes
    get_images "$work"/generated/shop/hosts/node-?
    # These hosts could not build the image again when it gets rclone, so they begin with that one.
    image=$(grep -m 1 -oP 'image: "\K[^"]+' "$work/generated/shop/hosts/node-2/docker-compose.yml")
    GEN_OPTIONS=--allow-danger=shop describe OFFSITE=s3 "BACKUPS_IMAGE=$image"
    "$machines" up --docker node-1=10.0.0.11 node-2=10.0.0.12
    "${laptop[@]}" setsid --fork tests/servers/offsite/seaweedfs.sh "$work/store" 10.0.0.1
    eventually bucket former create
    enter_key BACKUPS_S3_KEY
    expect_output "rolled out:" lurus rollout shop --yes
    sql "CREATE TABLE marks AS SELECT 'old' AS name; CREATE TABLE ticks (at timestamptz)"
    redis SET book first
    lurus backup shop
    sleep 2
    now >"$work/old"
    sql "UPDATE marks SET name = 'new'"
    lurus exec shop pg -- pgbackrest check </dev/null
    refuses "has no off-site copy" misused restore --offsite now
}

changed_over() {
    local before
    before=$(started)
    bucket offsite create
    OFFSITE=yes refuses "formerly_s3" lurus gen
    describe OFFSITE=importing
    enter_key BACKUPS_OFFSITE_KEY
    expect_output "rolled out:" lurus rollout shop --yes
    eventually shows "remove \`.formerly_s3" status
    describe OFFSITE=yes
    expect_output "rolled out:" lurus rollout shop --yes
    is "$(started)" "$before" "the start time of PostgreSQL"
}

protected() {
    local files=$work/generated/shop/hosts/node-2/config/backups-offsite-1/backups
    refuses "has no versioning" status
    bucket offsite versioning
    refuses "NOT protected" lurus backup shop backups-offsite --test
    bucket offsite lifecycle "$files/lifecycle.json"
    bucket offsite policy "$files/bucket-policy.json"
    expect_output "is protected" lurus backup shop --test
    eventually shows "monthly copy" lurus backup shop backups-offsite --list
    expect_output "bucket protected, tested" status
}

# The monthly copy has the old passphrase, and the backups of the former bucket.
old_rows() {
    lurus secrets rotate shop BACKUPS_PASS --on hosts --yes
    refuses "two commands" misused restore --offsite now --table marks
    refuses "2026-03" misused restore --monthly March
    refuses "before the oldest complete copy" restore --offsite "3 days ago"
    runs from-offsite restore --monthly "$(date --utc +%Y-%m)"
    restore --table marks --to "$(<"$work/old")"
    is "$(sql 'TABLE marks_restored')" old "the row from the former bucket"
    restore --table marks --discard
    restore --past --discard
}

# Nothing asks for the last WAL to be archived or uploaded.
break_in() {
    redis SET book second
    lurus backup shop
    sql "DO \$\$ BEGIN FOR second IN 1..$rpo LOOP INSERT INTO ticks VALUES (clock_timestamp()); COMMIT; PERFORM pg_sleep(1); END LOOP; END \$\$"
    now >"$work/break-in"
    "$machines" replace node-1 node-2
    bucket offsite wipe
}

site_restored() {
    local lost advice
    describe BACKUPS_IMAGE=
    refuses "name a time before the break-in" restore --site
    runs site-lost restore --site --offsite "$(<"$work/break-in")"
    read -ra advice < <(sed -n 's/^ *cargo xtask \(exec .* take-over\)$/\1/p' "$work/printed")
    expect_output "is complete" lurus "${advice[@]}" </dev/null
    is "$(sql 'TABLE marks') $(redis GET book)" "new second" "the data"
    lost=$(sql "SELECT ceil(extract(epoch FROM '$(<"$work/break-in")' - max(at))) FROM ticks")
    echo "figures: the last $lost s of writes were lost"
    [ "$lost" -le $rpo ] || fail "the RPO is $rpo s"
}

backups_go_on() {
    local segment
    segment=$(sql "UPDATE marks SET name = 'later' RETURNING pg_walfile_name(pg_current_wal_insert_lsn())")
    eventually shows "$segment" bucket offsite versions live/
    expect_output "last restore test of pg: passed" lurus backup shop --test
    eventually status
}

run_scenarios "$@"
