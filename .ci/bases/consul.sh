#!/bin/sh
# In front of Consul 1.8, which has the settings of the section `tls` at the top of its file.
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
    esac
    set -- "$@" "$word"
done
exec /usr/bin/consul "$@"
