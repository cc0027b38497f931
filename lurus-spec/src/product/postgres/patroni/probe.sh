# probe.sh ADDRESS ROLE DATABASE VARIABLE: logs in through a proxy as an application does, and commits a write that leaves nothing behind.
set -eu
. "${0%/*}/member.sh"
PGPASSWORD=$(password "$4")
export PGPASSWORD PGHOST="${1%:*}" PGPORT="${1##*:}" PGUSER="$2" PGDATABASE="$3" PGCONNECT_TIMEOUT=5 PGAPPNAME=probe
# On SIGINT, psql cancels a commit that waits for a standby.
exec timeout --signal=INT --kill-after=1 6 psql -Xqw --output=/dev/null --command='SELECT lo_unlink(lo_create(0))'
