#!/bin/sh
# systems.sh FOLDER: two real database systems take turns at one repository, whose program is in FOLDER.
set -eu
cd "$1"
if [ "$(id -u)" = 0 ]; then
  cp "$0" systems.sh
  chown -R postgres .
  exec runuser -u postgres -- sh "$1/systems.sh" "$1"
fi
for programs in /usr/lib/postgresql/*/bin; do PATH=$programs:$PATH; done
export PGBACKREST_CONFIG="$1/pgbackrest.conf" PGBACKREST_REPO1_CIPHER_PASS=one
: >link.sh
cat >pgbackrest.conf <<END
[global]
repo1-path=$1/volume/pgbackrest
repo1-cipher-type=aes-256-cbc
repo1-bundle=y
lock-path=$1/volume/lock
log-level-file=off
compress-type=zst
start-fast=y
[pg]
pg1-path=$1/data
pg1-socket-path=$1
END
stop() { pg_ctl -D data -s -m immediate stop; }
trap stop EXIT
# Starts a new database system, and prints its identifier.
create() {
  initdb --no-sync data >/dev/null
  printf "%s = '%s'\n" listen_addresses '' unix_socket_directories "$PWD" fsync off archive_mode on \
    archive_command 'pgbackrest --stanza=pg archive-push %p' >>data/postgresql.conf
  pg_ctl -D data -s -l server.log start
  LC_ALL=C pg_controldata data | sed -n 's/^Database system identifier: *//p'
}
expect_output() {
  expected=$1
  shift
  printed=$(python3 backups.py "$@" 2>&1) || true
  case $printed in *"$expected"*) ;; *) echo "$*: expected '$expected', got: $printed" >&2 && exit 1 ;; esac
}
systems() { pgbackrest info --output=json | grep -o '"system-id":[0-9]*' | cut -d : -f 2 | paste -s -d ' ' -; }

first=$(create)
expect_output 'is complete' copy pg
stop
rm -r data
second=$(create)
expect_output "holds database system $first (PostgreSQL $(cat data/PG_VERSION)), but the running one is $second" copy pg
expect_output "backups.py adopt pg $second" adopt pg 1
[ "$(systems)" = "$first" ]
expect_output 'is complete' adopt pg "$second"
[ "$(systems)" = "$first $second" ]

expect_output 'the repository is empty' start-over
expect_output 'is complete' copy pg
[ "$(systems)" = "$second" ]
