# keyring.sh POST|PUT: installs a gossip key on all agents (POST), or makes it their primary key (PUT). Reads the secret from the
# first line of its input, and derives the key as start.sh does.
set -eu
umask 077
derive() {
  for byte in $(printf %s "$1" | sha256sum | cut -c 1-64 | fold -w 2); do
    # shellcheck disable=SC2059
    printf "\\$(printf %03o "0x$byte")"
  done | base64
}
IFS= read -r secret
key=$(derive "$secret")
method=$1
own=$(mktemp -d)
agent=
trap '[ -z "$agent" ] || { kill "$agent" && wait "$agent"; } || :; rm -r "$own"' EXIT
settings=/etc/consul/agent/agent.json
set -- "http://$CONSUL_HTTP_ADDR/v1/operator/keyring"
if grep -q '"block_endpoints"' $settings; then
  # The API is read-only. A temporary client agent joins instead, with its API on a socket that only this container has.
  # Client agents can change keys from Consul 1.12 on.
  mkdir "$own/serf"
  printf '["%s", "%s"]' "$(derive "$CONSUL_GOSSIP_KEY")" "$key" >"$own/serf/local.keyring"
  sed '/^  "http_config"/,/^  }/d' $settings >"$own/agent.json"
  printf '{"node_name": "keyring", "data_dir": "%s", "server": false, "bootstrap_expect": 0, "leave_on_terminate": true,
    "disable_keyring_file": false, "addresses": {"http": "unix://%s/api"}, "ports": {"https": -1, "dns": -1, "serf_lan": 8302}}' \
    "$own" "$own" >"$own/client.json"
  consul agent -config-file="$own/agent.json" -config-file="$own/client.json" >"$own/log" 2>&1 &
  agent=$!
  set -- --unix-socket "$own/api" http://consul/v1/operator/keyring
fi
for _ in 1 2 3 4 5 6 7 8 9 10; do
  status=$(printf '{"Key":"%s"}' "$key" | curl -sS -m 30 -o "$own/answer" -w '%{http_code}' -X "$method" -d @- "$@" 2>"$own/error") || :
  [ "$status" != 200 ] || exit 0
  sleep 2
done
[ -z "$agent" ] || tail -n 5 "$own/log" >&2
printf 'the agents reject the key: %s\n' "$(cat "$own/error" "$own/answer" 2>/dev/null)" >&2
exit 1
