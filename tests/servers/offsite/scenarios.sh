#!/usr/bin/env bash
# scenarios.sh SCENARIO: the off-site copy with the real programs. `run.sh` starts this in a container.
bash /tmp/offsite/seaweedfs.sh /tmp/store 127.0.0.1 &
store=$!
python3 /tmp/offsite/proxy.py 2>/dev/null &
# shellcheck source=tests/servers/restore/server.sh
. /tmp/restore/server.sh
export OFFSITE_KEY=hosts OFFSITE_KEY_SECRET=hosts-secret
passphrase=one name=offsite

repository() { env -u PGBACKREST_STANZA PGBACKREST_CONFIG="$PWD/pgbackrest.conf" PGBACKREST_REPO1_CIPHER_PASS=$passphrase "$@"; }
offsite() { repository python3 offsite.py "$@"; }
bucket() { PYTHONPATH=$PWD python3 /tmp/offsite/bucket.py http://127.0.0.1:8333 "$name" "$@"; }
# describe STATEMENT: changes `site`, which is backups.json.
describe() { python3 -c "import json; site = json.load(open('backups.json')); $1; json.dump(site, open('backups.json', 'w'))"; }
with_site() { repository python3 -c "import json, metrics, offsite_upload; site = json.load(open('backups.json')); $1"; }
send_wal() { with_site 'offsite_upload.upload_wal(site, set())'; }
# serve_once WORK: one round of a thread of `offsite serve`.
serve_once() { with_site "import offsite; offsite.Server(site).$1()"; }
has_metric() { expect_output 0 "$1" with_site 'print(metrics.text(site, True))'; }
eventually() {
    local end=$((SECONDS + 300))
    until "$@" 2>/dev/null; do
        [ $SECONDS -lt $end ]
        sleep 1
    done
}
add_row() { sql "INSERT INTO marks VALUES ($1)"; pgbackrest check; }
back_up() { echo "$1" >/tmp/book; backups copy pg; backups copy shelf; }
# The bucket's times are whole seconds.
moment() { sleep 1.1 && now && sleep 1.1; }
lose_disk() { rm -rf "${volume:?}"/{pgbackrest,restic,offsite,generation,metrics,side,before-*}; }
protect() { bucket versioning; bucket lifecycle /tmp/lifecycle.json; bucket policy /tmp/bucket-policy.json; }
restart_receiver() {
    local process
    for process in /proc/[0-9]*; do
        [ "$(tr '\0' ' ' <"$process/cmdline")" != "pgbackrest server " ] || kill "${process##*/}"
    done 2>/dev/null
    sleep 1
    repository pgbackrest server 2>/dev/null &
    eventually pgbackrest repo-ls
}
# restores ROWS [TIME]
restores() {
    sh recover.sh /tmp/restored /tmp/socket "${2:-}" --archive-mode=off >printed 2>&1
    PGHOST=/tmp/socket gives "$1" "SELECT string_agg(n::text, ' ' ORDER BY n) FROM marks"
    pg_ctl -s -D /tmp/restored -m immediate stop
    rm -r /tmp/restored
}
# preflight [VARIABLE=VALUE…]: what `restore --site` runs on the operator's machine.
preflight() {
    env URL=http://127.0.0.1:9000/$name REGION=us-east-1 PASSPHRASE=$passphrase TO= OFFSITE= MONTHLY= "$@" sh /tmp/product/backups/offsite/preflight.sh
}
has_book() { expect_output 0 "book $1" backups restore shelf "${@:2}" --yes; }

cat >shelf.sh <<'END'
[ "$1" != copy ] || cp /tmp/book .
echo "book $(cat book)"
echo 1
END
describe "site['keep_seconds'] = 0; site['stores']['shelf'] = {'program': 'shelf.sh'}
site['offsite'] = dict(endpoint='http://127.0.0.1:9000', bucket='offsite', region='us-east-1', uri_style='path', months=12, days=dict(live=30, monthly=372))"
sql "CREATE TABLE marks (n int)"
eventually bucket create

# is_unprotected TEXT: the test finds this fault, and changes no setting.
is_unprotected() {
    local before
    before=$(bucket settings)
    expect_output 1 "$1" offsite protection
    [ "$(bucket settings)" = "$before" ]
    has_metric "offsite_backup_protected 0"
}

protection() {
    expect_output 0 "protection NOT proven, tested never" offsite summary
    expect_output 1 "has no versioning" offsite live
    is_unprotected "has no versioning"
    OFFSITE_KEY_SECRET=wrong expect_output 1 SignatureDoesNotMatch offsite live
    OFFSITE_KEY=wrong expect_output 1 InvalidAccessKeyId offsite protection
    describe "site['offsite']['region'] = 'elsewhere'"
    expect_output 1 "expecting the region us-east-1. Write the bucket's region" offsite live
    describe "site['offsite']['region'] = 'us-east-1'"
    bucket versioning
    expect_output 1 "no backup yet" offsite live
    [ -z "$(bucket versions)" ]
    is_unprotected "can delete versions;"
    protect
    expect_output 0 "is protected" offsite protection
    has_metric "offsite_backup_protected 1"
    with_site "import offsite_state, time; offsite_state.State(site).write('protection.result', time=time.time() - 3 * 86400)"
    expect_output 0 "NOT proven, tested 3 days ago" offsite summary
    bucket policy <(sed 's/s3:Delete\*/s3:DeleteBucketPolicy/' /tmp/bucket-policy.json)
    is_unprotected "in a batch"
    bucket policy <(sed 's/s3:Delete\*/s3:DeleteObject*/' /tmp/bucket-policy.json)
    is_unprotected "its own deletion"
    bucket policy <(sed 's/s3:Put\*/s3:PutBucketPolicy/' /tmp/bucket-policy.json)
    is_unprotected "can change the lifecycle rules"
    protect
    bucket lifecycle <(sed s/372/7/ /tmp/lifecycle.json)
    is_unprotected "monthly/ after only 7 days"

    name=locked
    describe "site['offsite']['bucket'] = 'locked'"
    expect_output 1 NoSuchBucket offsite live
    bucket create
    bucket versioning
    bucket lock
    is_unprotected "can delete versions;"
    protect
    expect_output 0 "is protected" offsite protection
    back_up 1
    offsite live
    describe "site['cluster'] = 'other'"
    for command in live protection take-over "fetch-site 2030-01-01"; do
        # shellcheck disable=SC2086
        expect_output 1 "copy of the cluster 'test'" offsite $command
    done
}

# The programs of 0.5.0 make the copy. Today's restore it, and go on with it.
released() {
    export PYTHONDONTWRITEBYTECODE=1
    rm -rf __pycache__
    cp /tmp/released/*.py .
    protect
    back_up 1
    add_row 1
    offsite live
    add_row 2
    send_wal
    stop
    lose_disk
    cp /tmp/product/backups/files/*.py .
    offsite fetch-site
    restores "1 2"
    has_book 1
    offsite take-over
}

# A second site is restored beside the one that owns the copy.
rehearsal() {
    local versions
    sed -i s/retention-full=1/retention-full=9/ pgbackrest.conf
    protect
    back_up 1
    back_up 2
    offsite live
    lose_disk
    versions=$(bucket versions)
    expect_output 0 "once the site runs" offsite fetch-site
    expect_output 0 "  COMMAND" offsite remind COMMAND
    mkdir /tmp/fetched
    cp -a $volume/{offsite,pgbackrest} /tmp/fetched
    back_up 3
    add_row 1
    expect_output 1 "another repository" offsite live
    expect_output 1 "another repository" offsite monthly
    send_wal
    expect_output 0 "another repository" offsite compare
    [ "$(bucket versions)" = "$versions" ]

    # After a real loss, the operator may take over before the older backups are downloaded.
    rm -r $volume/{offsite,pgbackrest}
    mv /tmp/fetched/{offsite,pgbackrest} $volume
    expect_output 0 "has the older backups" offsite take-over
    [ "$(labels | wc -l)" = 2 ]
    [ -z "$(offsite remind COMMAND)" ]
    offsite live
}

break_in() {
    local early before during versions
    protect
    early=$(moment)
    back_up 1
    add_row 1
    offsite live
    expect_output 0 "files uploaded: 0" offsite live
    bucket overwrite live/restic/config
    expect_output 0 "files uploaded: 1" offsite live
    sleep 1
    add_row 2
    send_wal
    before=$(moment)
    bucket overwrite live/pgbackrest/
    during=$(moment)
    bucket wipe
    lose_disk

    # A new repository leaves the bucket alone, also once it has backups.
    versions=$(bucket versions)
    back_up 9
    expect_output 1 "another repository" offsite live
    send_wal
    [ "$(bucket versions)" = "$versions" ]
    expect_output 1 "add \`--swap\`" offsite can-fetch "$before" "" ""
    stop
    lose_disk

    expect_output 1 "name a time before the break-in" preflight
    expect_output 1 "before the oldest complete copy" preflight "OFFSITE=$early"
    expect_output 1 SignatureDoesNotMatch preflight 'OFFSITE_KEY_SECRET=wr"o\ng'
    expect_output 1 "address and region" preflight REGION=elsewhere
    expect_output 75 "curl: (7)" preflight URL=http://127.0.0.1:9001/offsite
    expect_output 1 "another passphrase" preflight "OFFSITE=$before" PASSPHRASE=wrong
    expect_output 1 "before the oldest backup" preflight "OFFSITE=$before" "TO=$early"
    expect_output 1 "after the end of that copy" preflight "OFFSITE=$before" "TO=$during"
    expect_output 0 "The passphrase fits" preflight "OFFSITE=$before"
    expect_output 1 "was overwritten or deleted at" offsite fetch-site
    offsite can-fetch "$(grep -oP "offsite '\K[^']+" printed)" "" yes
    expect_output 1 "before the oldest complete copy" offsite fetch-site "$early"
    expect_output 1 "damaged or overwritten" offsite fetch-site "$during"
    passphrase=wrong expect_output 1 "another passphrase" offsite fetch-site "$before"
    [ ! -e $volume/pgbackrest ]
    offsite fetch-site "$before"
    restores "1 2"
    has_book 1

    offsite take-over
    lose_disk
    offsite fetch-site
    restores "1 2"
    bucket expire /bundle/
    expect_output 1 "missing or damaged files" offsite fetch-site "$before"
    restores "1 2"
}

# Kills an upload after each write. Every backup expires the one before, so it also deletes.
killed_after_each_write() {
    local job times=() time
    while true; do
        rm -f /tmp/stalled
        # Once the list is written, each run writes that again before it deletes.
        echo $(($(bucket versions live/complete | wc -l) > 1 ? 2 : 1)) >/tmp/allowed
        set -m
        offsite live &
        job=$!
        set +m
        until [ -e /tmp/stalled ] || ! kill -0 $job 2>/dev/null; do sleep 0.1; done
        [ -e /tmp/stalled ] || break
        kill -KILL -- -$job
        wait $job 2>/dev/null || true
        times+=("$(now)")
    done
    wait $job
    rm /tmp/allowed
    echo "figures: the upload was killed ${#times[@]} times"
    [ ${#times[@]} -gt 10 ]
    for time in "${times[@]}"; do
        offsite fetch-site "$time" >printed
        restores "$1"
        backups restore shelf --yes >printed
    done
    offsite fetch-site "$(moment)"
}

killed() {
    protect
    back_up 1
    add_row 1
    offsite live
    sleep 1
    add_row 2
    send_wal
    back_up 2
    killed_after_each_write "1 2"
    restores "1 2"
    has_book 2
}

# The WAL of a repository with other keys must not get into the old copy.
new_keys() {
    protect
    back_up 1
    add_row 1
    offsite live
    add_row 2
    send_wal
    backups start-over
    back_up 3
    add_row 3
    send_wal
    echo 8 >/tmp/allowed
    expect_output 124 "sending signal" repository timeout --verbose 25 python3 offsite.py live
    [ -e /tmp/stalled ]
    rm /tmp/allowed
    offsite fetch-site "$(moment)"
    restores "1 2"
}

rotate() {
    printf '%s\n' "$1" $passphrase | offsite keep-passphrase
    printf '%s\n' "$1" $passphrase | backups renew
    passphrase=$1
    restart_receiver
}

old_copies() {
    local old month
    month=$(date +%Y-%m)
    protect
    PGBACKREST_REPO1_RETENTION_FULL=2 back_up 0
    PGBACKREST_REPO1_RETENTION_FULL=2 back_up 1
    add_row 1
    old=$(moment)
    add_row 2
    offsite monthly
    [ "$(labels | wc -l) $(bucket versions monthly/ | grep -c 'F/backup.manifest ')" = "2 1" ]
    rotate two
    rotate three
    bucket overwrite passphrases/
    add_row 3
    back_up 2
    add_row 4
    offsite monthly
    expect_output 1 "before the oldest backup" backups can-restore pg "$old" --only
    expect_output 1 "choose one of $month" offsite can-fetch "" 2001-01 ""
    offsite fetch "" "$month" ""
    offsite fetch "" "$month" ""
    back_up 3
    restores 1 "$old"
    restores "1 2 3 4"
    has_book 3
    has_book 1 "$old"
    echo 0 >$volume/lock/offsite.held-until
    back_up 4
    [ "$(labels | wc -l)" = 1 ]

    stop
    bucket wipe
    lose_disk
    expect_output 1 "choose one of $month" preflight MONTHLY=2001-01
    expect_output 1 "another passphrase" preflight "MONTHLY=$month" PASSPHRASE=wrong
    expect_output 0 "The passphrase fits" preflight "MONTHLY=$month"
    offsite fetch-site "" "$month"
    restores "1 2"
    has_book 1
}

is_clean() { offsite compare >printed && [ ! -s printed ]; }
has_newest_wal() { [ -n "$(bucket versions "$(sql 'SELECT last_archived_wal FROM pg_stat_archiver')")" ]; }

outage() {
    local began
    protect
    back_up 1
    expect_output 1 "off-site container does not run" backups try shelf
    offsite serve &
    eventually expect_output 0 "monthly copy" offsite list
    expect_output 0 "the off-site copy of pg" backups try pg
    expect_output 0 "the off-site copy of shelf" backups try shelf
    is_clean
    : >/tmp/requests
    add_row 1
    began=$SECONDS
    eventually has_newest_wal
    echo "figures: a WAL segment arrived after $((SECONDS - began)) s, with these requests: $(cut -d ' ' -f 1 /tmp/requests | xargs)"
    [ "$(wc -l </tmp/requests)" = 2 ]

    kill -STOP $store
    sql "SELECT pg_stat_reset_shared('archiver')"
    back_up 2
    backups try shelf >/tmp/tried 2>&1 &
    sleep 15
    began=$SECONDS
    add_row 2
    back_up 3
    echo "figures: while the bucket hung, WAL and two backups took $((SECONDS - began)) s"
    # They have ended before the upload has given up.
    has_metric "offsite_backup_failing 0"
    gives 0 "SELECT failed_count FROM pg_stat_archiver"
    eventually has_metric "offsite_backup_failing 2"
    expect_output 0 "cannot be reached" offsite compare
    eventually grep "its off-site copy has not" /tmp/tried
    kill -CONT $store
    backups try shelf
    eventually is_clean
    eventually has_newest_wal
}

# `.s3(…)` in a bucket with Object Lock, and the change from there.
from_s3() {
    local old versions
    protect
    back_up 0
    name=former
    bucket create
    bucket versioning
    bucket lock
    export PGBACKREST_REPO1_S3_KEY=hosts PGBACKREST_REPO1_S3_KEY_SECRET=hosts-secret FORMER_KEY=hosts FORMER_KEY_SECRET=hosts-secret
    sed -i.disk 's|^repo1-path=.*|repo1-path=/test/pgbackrest\nrepo1-type=s3\nrepo1-s3-endpoint=http://127.0.0.1:9000\nrepo1-s3-bucket=former\nrepo1-s3-region=us-east-1\nrepo1-s3-uri-style=path|' pgbackrest.conf
    describe "site['s3'] = site['offsite'] | {'bucket': 'former'}; site['s3_uri_style'] = 'path'"
    restart_receiver
    PGBACKREST_REPO1_S3_KEY_SECRET=wrong expect_output 1 SignatureDoesNotMatch backups take-over
    back_up 1
    # SeaweedFS does that in a bucket with versioning.
    expect_output 1 "as a file" backups renew <<<$'two\none'
    add_row 1
    old=$(moment)
    add_row 2
    versions=$(bucket versions)

    unset PGBACKREST_REPO1_S3_KEY PGBACKREST_REPO1_S3_KEY_SECRET
    sed s/retention-full=1/retention-full=9/ pgbackrest.conf.disk >pgbackrest.conf
    describe "site['formerly_s3'], site['s3'] = site['offsite'], None"
    restart_receiver
    expect_output 1 "has no backups of test" backups check
    describe "site['formerly_s3']['bucket'] = 'former'"
    expect_output 0 "moved pgbackrest" backups check
    add_row 3
    back_up 2
    expect_output 0 "still being imported" offsite compare
    offsite import
    expect_output 0 "remove \`.formerly_s3" offsite compare
    [ "$(bucket versions)" = "$versions" ]
    offsite live
    stop
    lose_disk
    offsite fetch-site
    backups check
    offsite take-over
    restores 1 "$old"
    restores "1 2 3"
    has_book 1 "$old"

    # `.formerly_s3(…)` comes only after the disk has got backups with keys of its own.
    lose_disk
    start
    describe "site['later'] = site.pop('formerly_s3')"
    back_up 5
    describe "site['formerly_s3'] = site.pop('later')"
    backups check
    expect_output 1 "cannot be added to the newer ones" offsite import
    expect_output 0 "keep that bucket" offsite compare
    has_book 5
    restores "1 2 3"
}

# A restore that is interrupted, takes the wrong copy, or meets deleted WAL loses nothing.
second_attempt() {
    local segment versions
    protect
    back_up 1
    add_row 1
    offsite monthly
    offsite live
    # This expires WAL, whose deletion is no break-in.
    back_up 2
    offsite live
    add_row 2
    send_wal
    segment=$(sql 'SELECT last_archived_wal FROM pg_stat_archiver')
    stop
    expect_output 0 "is not used" offsite fetch-site
    versions=$(bucket versions)
    lose_disk

    expect_output 9 Downloads with_site "import offsite_restore, os
rename = os.rename
os.rename = lambda old, new: os._exit(9) if new == '$volume/restic' else rename(old, new)
offsite_restore.fetch_for_site(site)"
    expect_output 1 "a restore was interrupted" offsite live
    offsite fetch-site "" "$(date +%Y-%m)"
    backups check
    serve_once copies
    [ "$(bucket versions)" = "$versions" ]
    expect_output 0 "Downloads the live copy" offsite fetch-site
    has_book 2

    bucket delete "$segment"
    expect_output 1 "WAL of the off-site copy was deleted at" offsite fetch-site
    offsite fetch-site "$(grep -oP "offsite '\K[^']+" printed)"
    restores "1 2"

    start
    add_row 3
    expect_output 0 "is not used" offsite fetch-site
    expect_output 0 "is complete" offsite take-over
    offsite can-fetch "" "" ""
}

killed_download() {
    local test
    protect
    back_up 1
    mkdir /tmp/killer
    printf '#!/bin/sh\nkill -KILL $PPID\n' >/tmp/killer/rclone
    chmod +x /tmp/killer/rclone
    with_site "offsite_upload.State(site).write('alive')"
    expect_output 1 "killed by signal 9" backups try shelf &
    test=$!
    eventually test -e $volume/offsite/request.json
    PATH=/tmp/killer:$PATH serve_once downloads
    wait $test
}

# The second group is a copy of the first one's files.
monthly_of_groups() {
    local kind root=$volume/pgbackrest
    protect
    back_up 1
    # A restore of Citus asks for a group that may never have existed.
    expect_output 0 "[]" python3 -c "import stanza; print(stanza.info('pg-worker-1')['backup'])"
    for kind in archive backup; do cp -a "$root/$kind/pg" "$root/$kind/pg-worker-1"; done
    describe "site['stores']['pg']['archives'].append('pg-worker-1')"
    touch -d '10 minutes ago' "$root"/backup/pg/*F/backup.manifest "$root"/archive/pg/*/*/*
    touch -d '5 minutes ago' "$root"/backup/pg-worker-1/*F/backup.manifest
    offsite live
    serve_once copies
    has_metric "offsite_backup_failing 0"
    expect_output 1 "not every group of pg" offsite monthly
    [ -z "$(bucket versions monthly/)" ]
    add_row 1
    expect_output 0 "the monthly copy" serve_once copies
}

# A restore leaves the older backups in the bucket, unless it needs them. They follow before the next upload.
only_needed() {
    local old first
    sed -i s/retention-full=1/retention-full=9/ pgbackrest.conf
    protect
    back_up 1
    first=$(labels)
    add_row 1
    old=$(moment)
    add_row 2
    backups copy pg
    describe "site['stores']['pg']['full_seconds'] = 86400"
    backups copy pg
    offsite live
    add_row 3
    send_wal
    stop
    lose_disk
    RECOVERY_TARGET=$old offsite fetch-site
    restores 1 "$old"
    : >/tmp/requests
    expect_output 0 "once the site runs" offsite fetch-site
    expect_output 1 0 grep -c -e "$first/" -e /000000010000000000000002- /tmp/requests
    restores "1 2 3"
    start
    backups copy pg
    expect_output 0 "has the older backups" serve_once copies
    offsite take-over
    expect_output 1 0 grep -c "^DELETE.*pgbackrest" /tmp/requests
    restores 1 "$old"

    # The newest backup is on a timeline that a restore has abandoned.
    stop
    sh /etc/pgbackrest/restore.sh --yes "$old" </dev/null
    start
    add_row 4
    send_wal
    expect_output 0 "older backups are needed too" offsite fetch-site "$(moment)"
    restores "1 4"

    # The full backup under the newest one was damaged before its upload.
    describe "site['stores']['pg']['full_seconds'] = 0"
    backups copy pg
    printf 'bit rot!' | dd of="$volume/pgbackrest/backup/pg/$(labels | tail -n 1)/bundle/1" bs=1 seek=1000000 conv=notrunc status=none
    describe "site['stores']['pg']['full_seconds'] = 86400"
    backups copy pg
    offsite live
    expect_output 0 "is damaged" offsite fetch-site "$(moment)"
    USE_OLDER_BACKUP=yes restores "1 4"
}

# The bucket encrypts with KMS, and is overloaded during a restore test, whose time counts.
kms() {
    local test
    touch /tmp/kms
    protect
    back_up 1
    offsite live
    expect_output 0 "files uploaded: 0" offsite live
    touch /tmp/busy
    with_site "offsite_upload.State(site).write('alive', time=2**40)"
    backups try pg &
    test=$!
    eventually test -e $volume/offsite/request.json
    serve_once downloads >/tmp/downloaded &
    eventually grep "SlowDown.*trying again" /tmp/downloaded
    rm /tmp/busy
    wait $test
    describe "site['offsite']['is_claimed'] = True"
    has_metric "backup_restore_duration_seconds{store=\"pg\"} $(with_site "state = offsite_upload.State(site)
assert state.restore_seconds('pg') > state.read('download')['seconds'] > 5
print(state.restore_seconds('pg'))")"
    expect_output 0 "s with the download" offsite list
    expect_output 0 '"passed": true' offsite list json
}

# small_wal_files: FILES files that are named like the WAL segments from the 256th on.
small_wal_files() {
    python3 - $volume/pgbackrest/archive/pg/*-1 "$FILES" <<'END'
import pathlib, sys
for number in range(256, 256 + int(sys.argv[2])):
    folder = pathlib.Path(sys.argv[1], f"00000001{number >> 8:08X}")
    folder.mkdir(exist_ok=True)
    (folder / f"{folder.name}{number & 255:08X}-{number:040x}.zst").write_text(str(number))
END
}

# A benchmark at 50 ms a request. Of FILES WAL files, 60 follow the newest backup, as after an hour. Only those are real segments.
far_away() {
    local began last
    FILES=$((${FILES:-10000} - 60)) last=$((FILES + 256))
    sed -i s/retention-full=1/retention-full=9/ pgbackrest.conf
    protect
    back_up 1
    small_wal_files
    stop
    pg_resetwal -l "$(printf '00000001%08X%08X' $((last >> 8)) $((last & 255)))" "$PGDATA"
    start
    backups copy pg
    for _ in {1..59}; do sql 'SELECT pg_current_xact_id()' 'SELECT pg_switch_wal()' >/dev/null; done
    PGBACKREST_ARCHIVE_TIMEOUT=900 add_row 1
    with_site "site['offsite']['endpoint'] = 'http://127.0.0.1:8333'; offsite_upload.upload(site, 'live')"
    stop
    lose_disk
    touch /tmp/far
    FILES=$((FILES + 60))
    measured "the download for a restore" "offsite.main(['fetch-site'])"
    began=$SECONDS
    restores 1
    echo "figures: the recovery: $((SECONDS - began)) s"
    measured "the older backups" "offsite.offsite_restore.fetch_older(site)"
    [ "$(find $volume/pgbackrest/archive -name '*.zst' | wc -l)" -ge "$FILES" ]
}

# measured LABEL STATEMENT: prints the peak memory of Python, and of its largest child.
measured() {
    local began=$SECONDS peaks
    : >/tmp/requests
    peaks=$(with_site "import offsite, offsite_download as d, resource
$2
print(*(resource.getrusage(who).ru_maxrss >> 10 for who in [resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN]), sep=' + ')" | tail -n 1)
    echo "figures: $1 of $FILES files: $peaks MiB, $((SECONDS - began)) s, $(wc -l </tmp/requests) requests through the proxy"
}

# A benchmark, with FILES small files that are named like WAL segments, and one that is uploaded in parts.
memory() {
    FILES=${FILES:-1000}
    protect
    back_up 1
    describe "site['offsite']['endpoint'] = 'http://127.0.0.1:8333'"
    small_wal_files
    head -c 250M /dev/urandom >$volume/restic/data/00/large
    measured "the first upload" "offsite.main(['live'])"
    measured "an unchanged upload" "offsite.main(['live'])"
    expect_output 0 "files uploaded: 0" offsite live
    measured "a download" "bucket = d.Bucket(site); whole = d.Download(site, bucket, d.find(site, bucket), '$volume/side/whole'); whole.keys(); whole.rest()"
}

"$1"
