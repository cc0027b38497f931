#!/bin/sh
# The gossip key is the SHA-256 digest of the secret, so it always has 32 bytes. It is written only to tmpfs, and never appears
# on a command line.
set -eu
umask 077
digest=$(printf %s "${CONSUL_GOSSIP_KEY:?}" | sha256sum | cut -c 1-64)
key=$(
  for byte in $(printf %s "$digest" | fold -w 2); do
    # shellcheck disable=SC2059
    printf "\\$(printf %03o "0x$byte")"
  done | base64
)
printf '{"encrypt": "%s"}\n' "$key" >/tmp/gossip.json
unset CONSUL_GOSSIP_KEY
# Consul refuses to start a server that this file shows to have been down for 7 days (server_rejoin_age_max). The volume
# belongs to this cluster, so the server may always rejoin.
rm -f /consul/data/server_metadata.json
# Operators use the loopback address, which 0.0.0.0 already includes.
case "${2:?}" in
  0.0.0.0) clients=0.0.0.0 ;;
  *) clients="127.0.0.1 $2" ;;
esac
exec consul agent -client="$clients" -config-file=/etc/consul/agent/agent.json -config-file=/tmp/gossip.json -config-dir="/etc/consul/on-${1:?}"
