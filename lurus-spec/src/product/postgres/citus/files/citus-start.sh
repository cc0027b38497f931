# citus-start.sh COMMAND…: runs a member of Citus.
set -eu
here=${0%/*}
# Patroni registers workers right after the bootstrap, and Citus then copies the coordinator's passwords to them, even empty ones. So
# the bootstrap has to set them, although start.sh hides these variables from it.
export KEPT_PATRONI_SUPERUSER_PASSWORD="$PATRONI_SUPERUSER_PASSWORD" KEPT_PATRONI_REPLICATION_PASSWORD="$PATRONI_REPLICATION_PASSWORD" \
  KEPT_PATRONI_REWIND_PASSWORD="$PATRONI_REWIND_PASSWORD"
if [ -e "$here/restore-point.sh" ]; then
  touch /tmp/restore-point
  (while :; do sleep 10 || :; sh "$here/restore-point.sh" >/dev/null 2>&1 || :; done &)
fi
exec "$@"
