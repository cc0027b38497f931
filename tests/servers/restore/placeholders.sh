#!/usr/bin/env bash
# A standby that has missed timeline 2 is promoted. The rows that were archived on that timeline stay restorable.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
sql "ALTER SYSTEM SET archive_command = 'sh /etc/pgbackrest/push.sh %p'" 'SELECT pg_reload_conf()' 'CREATE TABLE orders (id int)'
archive=archive/pg/$(cat "$PGDATA/PG_VERSION")-1
history() { pgbackrest repo-get "$archive/0000000$1.history"; }
eventually() { for _ in $(seq 120); do "$@" && return || sleep 0.5; done; return 1; }
# promote_stale LAST: while the repository is away.
promote_stale() {
    pg_ctl -s -m immediate stop
    rm -rf "$PGDATA" /tmp/archive-away /tmp/pgbackrest/spool && cp -a "$volume/standby" "$PGDATA" && start
    sh -c ". ./member.sh; skip_timelines $1"
    repository_is away
    pg_ctl -s promote
}
# rows TARGET
rows() {
    rm -rf "$volume/past"
    sh /etc/pgbackrest/recover.sh "$volume/past" /tmp/side "$1" --archive-mode=off >/dev/null || return
    PGHOST=/tmp/side sql 'SELECT count(*) FROM orders'
    pg_ctl -s -D "$volume/past" -m immediate stop
}
repository_is() {
    case $1 in
        away) sed -i 's/^repo1-host-port=.*/repo1-host-port=1/' /etc/pgbackrest/pgbackrest.conf ;;
        back) sed -i 's/^repo1-host-port=.*/repo1-host-port=8432/' /etc/pgbackrest/pgbackrest.conf && rm -f /tmp/archive-away ;;
    esac
}
backups copy pg
stop
touch "$PGDATA/standby.signal"
cp -a "$PGDATA" "$volume/standby"
start
pg_ctl -s promote
sql 'INSERT INTO orders SELECT generate_series(1, 1000)'
sleep 1
moment=$(now)
sql 'INSERT INTO orders VALUES (0)'
pgbackrest check
real=$(history 2)

echo "--- a placeholder waits for the repository, and then leaves the history alone"
promote_stale 3
eventually test -s /tmp/archive-away
[[ -e $PGDATA/pg_wal/archive_status/00000002.history.ready ]]
repository_is back
sql 'INSERT INTO orders VALUES (-1)'
pgbackrest check
[[ $(history 2) == "$real" && $(history 3) == '# skipped'* ]]
[[ $(rows "$moment") == 1000 && $(rows '') == 1 ]]
expect_output 0 'Every timeline in the WAL archive of pg has its history' restore repair-history
if grep Rebuilt printed; then exit 1; fi

echo "--- a history replaces a placeholder, but no other history"
late=$PGDATA/late
mkdir -p "$late/archive_status"
printf '1\t0/1000028\tno recovery target specified\n' | tee "$late"/0000000{2,3}.history >/dev/null
sh /etc/pgbackrest/push.sh "$late/00000003.history"
[[ $(history 3) == "$(<"$late/00000003.history")" ]]
# Timeline 2 is a former one here, and then the newest.
expect_output 0 'with another history' sh /etc/pgbackrest/push.sh "$late/00000002.history"
rm "$late/00000003.history"
expect_output 45 'with another history' sh /etc/pgbackrest/push.sh "$late/00000002.history"
[[ $(history 2) == "$real" ]]
rm /tmp/archive-away

echo "--- a history that an earlier release has overwritten is found and rebuilt"
pgbackrest archive-push --no-archive-async "$PGDATA/pg_wal/00000002.history"
expect_output 1 'restore.py repair-history' rows "$moment"
expect_output 0 'Rebuilt the history of timeline 2' restore repair-history
[[ $(history 2) == "$real" && $(rows "$moment") == 1000 ]]

echo "--- a waiting placeholder does not lift the limit of the WAL queue"
promote_stale 4
sql 'INSERT INTO orders VALUES (-2)' 'SELECT pg_switch_wal()'
eventually test -s /tmp/archive-away
sed -i 's/^archive-push-queue-max=.*/archive-push-queue-max=1MiB/' /etc/pgbackrest/pgbackrest.conf
rm /tmp/archive-away
expect_output 0 'dropped WAL file' sh /etc/pgbackrest/push.sh "$PGDATA/pg_wal/00000002.history"
repository_is back
[[ $(history 2) == "$real" ]]
