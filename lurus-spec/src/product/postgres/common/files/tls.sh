# tls.sh COMMAND…: copies the member's certificate, and runs the command. PostgreSQL refuses a key that others can read.
set -eu
mkdir -p /tmp/tls
install -m 600 /etc/cluster-tls/tls.crt /etc/cluster-tls/tls.key /tmp/tls/
exec "$@"
