#!/usr/bin/env bash
# Starts the whole cluster `minimal` from the committed files, without Rust, by the command that its secrets.sh prints.
# WITHOUT names the groups whose public images this machine cannot get.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/local/common.sh
. tests/local/common.sh
claim lurus-minimal
git archive HEAD generated/minimal/local | tar -x -C "$work"
cd "$work"
file=generated/minimal/local/docker-compose.distributed.yml

# edge SITE PATH [OPTION…]
edge() { curl --silent --show-error --fail --insecure --noproxy '*' --resolve "$1:443:127.0.0.1" "https://$1$2" "${@:3}"; }

start() {
    local command options
    command=$(without_rust sh generated/minimal/local/secrets.sh | tail -n 1)
    options=$(left_out "$file")
    [ -z "$options" ] || echo "skipped: $WITHOUT, whose images this machine cannot get"
    expect '' without_rust sh -c "$command $options"
    echo "$(owned ps | wc -l) containers run"
}

pages() {
    expect 'It runs.' edge ai.lurus.cn /v1/
    expect 'data: [DONE]' edge ai.lurus.cn /v1/ --data '{}'
    expect '' edge api.lurus.cn /api/status
}

# Otherwise the example would begin with firing alerts.
placeholders_are_scraped() {
    local query='count(count by (job) (placeholder_info))' end=$((SECONDS + 180))
    until curl --silent --noproxy '*' --data-urlencode "query=$query" http://127.0.0.1:9090/api/v1/query | grep -F ',"5"]'; do
        [ $SECONDS -lt $end ] || fail "Prometheus lacks the metrics of a placeholder"
        sleep 3
    done
}

scenarios start pages placeholders_are_scraped
