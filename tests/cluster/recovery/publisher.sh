# A server of PostgreSQL whose changes a database of the cluster receives.
set -eu
initdb --pgdata=/tmp/data --username=postgres --auth=trust >/dev/null
echo 'host all all all trust' >>/tmp/data/pg_hba.conf
exec postgres -D /tmp/data -c listen_addresses='*' -c unix_socket_directories=/tmp -c wal_level=logical
