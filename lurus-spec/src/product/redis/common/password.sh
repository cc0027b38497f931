#!/bin/sh
# Rotates the password of this server without downtime. Reads the new password from the first line of input, the old from the second.
#   both: accept both, even after a restart
#   new: accept only the new one
# With `sentinel` as the second argument, the same applies to the Sentinel of this server.
set -eu
IFS= read -r new
IFS= read -r old || [ -n "$old" ]

# Redis also accepts the hash of a password. Even the hash stays off the command line.
digest() { printf %s "${1:?}" | sha256sum | cut -d ' ' -f 1; }
new=$(digest "$new") old=$(digest "$old")
host=$(sed -n 's/^bind \([^ ]*\).*/\1/p' /etc/redis/redis.conf)
port=$(sed -n 's/^port //p' /etc/redis/redis.conf)
sentinel=${2:-}
accept() {
  said=$(echo "acl setuser default $*" | redis-cli -h "$host" -p "$port" 2>&1) || true
  [ "$said" = OK ] || fail "$said"
  [ -n "$sentinel" ] || return 0
  sentinel=$(awk '$1 ~ /^(tls-)?port$/ && $2 != 0 { print $2; exit }' /data/sentinel.conf)
  # Sentinel rereads its file when it restarts for a new certificate.
  said=$(printf 'acl setuser admin %s\nsentinel flushconfig\n' "$*" | redis-cli -h "$host" -p "$sentinel" --user admin 2>&1) || true
  [ "$said" = "$(printf 'OK\nOK')" ] || fail "Sentinel: $said"
}
fail() {
  echo "$1" >&2
  exit 1
}

case ${1:-} in
both)
  # `start.sh` reads this file.
  echo "#$new #$old" >/data/passwords.new
  mv /data/passwords.new /data/passwords
  accept "#$new" "#$old"
  ;;
new)
  [ "$(digest "$REDIS_PASSWORD")" = "$new" ] || fail "this member still runs with the old password: recreate it first"
  accept resetpass "#$new"
  rm -f /data/passwords
  ;;
*) fail "usage: password.sh both|new [sentinel]" ;;
esac
