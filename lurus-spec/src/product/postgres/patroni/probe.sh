# probe.sh ADDRESS ROLE DATABASE VARIABLE: logs in through a proxy as an application does, and commits a write that leaves nothing behind.
set -eu
. "${0%/*}/member.sh"
PGPASSWORD=$(password "$4")
export PGPASSWORD PGHOST="${1%:*}" PGPORT="${1##*:}" PGUSER="$2" PGDATABASE="$3" PGCONNECT_TIMEOUT=5 PGAPPNAME=probe
# PostgreSQL 15 creates large objects even in a read-only transaction.
writable="DO \$\$ BEGIN IF current_setting('transaction_read_only')::bool THEN RAISE 'the database is read-only'; END IF; END \$\$"
# On SIGINT, psql cancels a commit that waits for a standby.
exec timeout --signal=INT --kill-after=1 6 psql -Xqw --output=/dev/null --command="$writable; SELECT lo_unlink(lo_create(0))"
