# probe.sh HOST PORT ROLE DATABASE VARIABLE: logs in as an application does, and commits a write that leaves nothing behind.
set -eu
. /etc/postgresql/member.sh
PGPASSWORD=$(password "$5")
export PGPASSWORD PGHOST="$1" PGPORT="$2" PGUSER="$3" PGDATABASE="$4" PGCONNECT_TIMEOUT=5 PGAPPNAME=probe
# PostgreSQL 15 creates large objects even in a read-only transaction.
writable="DO \$\$ BEGIN IF current_setting('transaction_read_only')::bool THEN RAISE 'the database is read-only'; END IF; END \$\$"
exec timeout --signal=INT --kill-after=1 6 psql -Xqw --output=/dev/null --command="$writable; SELECT lo_unlink(lo_create(0))"
