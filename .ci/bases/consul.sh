#!/bin/sh
# In front of Consul 1.8, which has the settings of the section `tls` at the top of its file, and changes gossip keys only on servers.
set -eu
for word do
    shift
    file=${word#-config-file=}
    case $file in
    */agent.json)
        flat=$(mktemp -d)/agent.json
        jq '. + (.tls.defaults // {}) + (.tls.internal_rpc // {} | with_entries(.key |= sub("incoming$"; "incoming_rpc"))) | del(.tls)' "$file" >"$flat"
        word=${word%"$file"}$flat
        ;;
    */client.json)
        server=$(mktemp -d)/client.json
        jq '.server = true | .ports.server = 8303' "$file" >"$server"
        word=${word%"$file"}$server
        ;;
    esac
    set -- "$@" "$word"
done
exec /usr/bin/consul "$@"
