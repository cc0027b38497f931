# probe.sh HOST PORT ROLE DATABASE VARIABLE: logs in as an application does, and commits a write that leaves nothing behind.
set -eu
. /etc/postgresql/member.sh
PGPASSWORD=$(password "$5")
export PGPASSWORD PGHOST="$1" PGPORT="$2" PGUSER="$3" PGDATABASE="$4" PGCONNECT_TIMEOUT=5 PGAPPNAME=probe
exec timeout --signal=INT --kill-after=1 6 psql -Xqw --output=/dev/null --command='SELECT lo_unlink(lo_create(0))'
