# one-table.sh DATABASE TABLE MOMENT: a dropped table comes back as it was at MOMENT (a position from dropped.sh, or a time), with its
# partitions and the tables that inherit from it, while everything else runs on. Run it on the primary.
set -eu
[ $# = 3 ] || { echo "usage: one-table.sh DATABASE TABLE MOMENT" >&2; exit 2; }
exec python3 /etc/pgbackrest/restore.py dropped-table "$@"
