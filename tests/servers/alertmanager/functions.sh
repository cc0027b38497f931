# shellcheck shell=sh
# A number stands for a host, and for the Alertmanager on it. NAME is the name of the cluster, and of the container that has the network.
project=lurus-$NAME

soon() { for _ in $(seq 180); do if "$@" >printed 2>&1; then return; fi; sleep 1; done; echo "never true: $*" && cat printed && compose 1 logs --tail 20 && return 1; }
compose() { (cd "node-$1" && shift && docker compose "$@"); }
up() { number=$1 && shift && compose "$number" up --detach --no-deps "$@"; }
inside() { container=$project-alertmanager-$1-1 && shift && docker exec --interactive "$container" "$@"; }
amtool() {
    number=$1 && shift
    inside "$number" amtool "--alertmanager.url=http://10.0.1.1$number:9093" --http.config.file=/tmp/amtool.yml "$@" </dev/null
}
get() { docker exec "$NAME" wget -q -O - "$1"; }

create_network() {
    docker run --detach --name "$NAME" --network none --cap-add NET_ADMIN busybox:1.37.0 sleep 3600
    for number in 1 2 3; do docker exec "$NAME" ip address add "10.0.1.1$number/32" dev lo; done
}

remove_all() {
    docker ps --all --quiet --filter "name=$NAME" | xargs -r docker rm --force --volumes
    docker volume ls --quiet --filter "name=$project" | xargs -r docker volume rm
}

request() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "$@"; }
create_ca() { request -subj /CN=ca -keyout ca.key -out ca.crt; }

# issue FOLDER NAMES
issue() {
    mkdir -p "$1" && cp ca.crt "$1"
    request -subj /CN=member -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE -addext "subjectAltName=$2" -keyout "$1/tls.key" -out "$1/tls.crt"
    chmod 644 "$1"/*
}

give() { printf 'ALERTMANAGER_LOGIN=%s\nEDGE_TEAM_PASSWORD=team-password\n' "$1" | tee node-1/.env >node-2/.env; }

is_healthy() { [ "$(docker inspect --format '{{.State.Health.Status}}' "$project-alertmanager-$1-1")" = healthy ]; }
has_members() { [ "$(amtool 1 --output=json cluster show | grep -o '"address"' | wc -l)" = "$1" ]; }
silence() { amtool "$1" silence add --comment=test --author=test "alertname=$2"; }
lists() { amtool "$1" "$2" query | grep "$3"; }
scrapes_both() { get 'http://10.0.1.11:9090/api/v1/targets?scrapePool=alertmanager' | grep '"health":"up".*"health":"up"'; }

# post_silence URL CURL_OPTION…: prints the status.
post_silence() {
    url=$1 && shift
    docker exec "$project-edge-1-1" curl --silent --insecure --resolve alerts.test:443:10.0.1.11 --output /dev/null --write-out '%{http_code}' "$@" \
        --header 'Content-Type: application/json' "$url/api/v2/silences" --data \
        '{"matchers": [{"name": "a", "value": "b", "isRegex": false}], "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2099-01-01T00:00:00Z", "createdBy": "test", "comment": "test"}'
}

has_logged() { docker logs "$NAME-stranger" 2>&1 | grep "$1"; }

# cannot_join FLAG…: a third Alertmanager tries.
cannot_join() {
    printf 'route: {receiver: nobody}\nreceivers: [{name: nobody}]\n' >stranger/alertmanager.yml
    printf 'tls_server_config: {cert_file: tls.crt, key_file: tls.key}\ntls_client_config: {cert_file: tls.crt, key_file: tls.key, insecure_skip_verify: true}\n' >stranger/gossip.yml
    docker run --detach --name "$NAME-stranger" --network "container:$NAME" --volume "$PWD/stranger:/tls:ro" \
        "$(docker inspect --format '{{.Config.Image}}' "$project-alertmanager-1-1")" --config.file=/tls/alertmanager.yml --storage.path=/alertmanager \
        --web.listen-address=10.0.1.13:9093 --cluster.listen-address=10.0.1.13:9094 --cluster.peer=10.0.1.11:9094 "$@"
    soon has_logged 'failed to join cluster'
    docker rm --force --volumes "$NAME-stranger"
}
