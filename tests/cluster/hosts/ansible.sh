#!/usr/bin/env bash
# Ansible starts the cluster of `lurus new` from a fresh clone, and makes changes while clients write and send requests. Lurus only
# generates the files and the secrets, and reports the status. At last rsync and Compose bring more changes, which `rollout` has to finish.
# HOSTS=1 takes one host. `hosts.sh` describes the arguments. Needs what `machines.sh` needs, ansible-core, ansible-lint, rsync, psql and curl.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/client.sh
. tests/cluster/hosts/client.sh

scenarios=(new_hosts lint first_start refused older_release silent_host check_beside_a_play six_changes second_run raised_limit
    stale_clone new_token failures copied_by_rsync no_write_lost)
program=shop-edited package=tests/shop
programs() { get_programs shop shop-edited; }
mapfile -t numbers < <(seq "${HOSTS:-3}")
hosts=("${numbers[@]/#/node-}")
folder=$work/generated/shop/hosts home=/opt/lurus/shop
within=("$machines" client any)
export LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1 ANSIBLE_PYTHON_INTERPRETER=auto_silent ANSIBLE_CALLBACK_RESULT_FORMAT=yaml

play() { "${laptop[@]}" ansible-playbook -i "$folder/inventory.yml" "$folder/playbook.yml" "$@" </dev/null; }
is_clean() { lurus status shop --on hosts; }
writing() { write_to shop "host=$(seq -s , -f 10.0.0.1%g "${#hosts[@]}") port=5000 sslmode=require"; }
containers() { for host in "${hosts[@]}"; do on "$host" sh -c 'docker ps --quiet | xargs docker inspect --format "{{.Name}} {{.State.StartedAt}}"'; done; }

# get NUMBER PATH: the status with which the edge of a host answers. Without a CA, its certificate is self-signed.
# Over HTTP/2, curl 7.88 does not repeat a request that a reloading Nginx asks it to repeat.
get() {
    "${laptop[@]}" curl --http1.1 --silent --show-error --insecure --max-time 30 --noproxy '*' --output /dev/null --write-out '%{http_code}\n' \
        --resolve "shop.example.com:443:10.0.0.1$1" "https://shop.example.com$2" || true
}

# without_failed_request COMMAND…
without_failed_request() {
    local reader number
    touch "$work/reads"
    while [ -e "$work/reads" ] && [ -e "$work/writes" ]; do
        for number in "${numbers[@]}"; do get "$number" / && sleep 0.5; done
    done >"$work/requests" &
    reader=$!
    "$@"
    rm "$work/reads"
    wait "$reader"
    echo "figures: $(grep -cx 200 "$work/requests") of $(wc -l <"$work/requests") requests answered, longest pause of writes $(pause)"
    if grep -vx 200 "$work/requests"; then fail "requests have failed"; fi
}

# play_fails TEXT [ARGUMENT…]
play_fails() {
    if play "${@:2}" >"$work/printed" 2>&1; then fail "the playbook has succeeded"; fi
    grep -F -- "$1" "$work/printed" || fail "the playbook does not say '$1': $(<"$work/printed")"
}

# has_effects ROUND SETTINGS
has_effects() {
    local number settings
    for number in "${numbers[@]}"; do
        [ "$(get "$number" "/admin$1")" = 404 ] || fail "edge-$number does not deny /admin$1"
        [[ $(on "node-$number" docker exec "lurus-shop-alertmanager-$number-1" amtool --http.config.file=/tmp/amtool.yml "--alertmanager.url=http://10.0.0.1$number:9093" config show) == *"pager$1"* ]] || fail "alertmanager-$number lacks its receiver"
        settings=$(on "node-$number" docker exec "lurus-shop-pg-$number-1" psql -At -c 'SHOW work_mem' -c 'SHOW max_connections' | xargs)
        [ "$settings" = "$2" ] || fail "pg-$number has $settings"
        [ "$(on "node-$number" docker exec "lurus-shop-web-$number-1" sh -c "echo \$RELEASE")" = "$1" ] || fail "web-$number runs another release"
        set_up_at "$number" >/dev/null
    done
    [[ $(on node-1 curl -fsS http://10.0.0.11:9090/api/v1/rules) == *"report$1"* ]] || fail "Prometheus has no rules for report$1"
    on node-1 systemctl --quiet is-active "lurus-shop-report$1.timer" || fail "report$1 has no timer"
    [ "$(for host in "${hosts[@]}"; do on "$host" journalctl --output cat; done | grep -cx "migrated to $1")" = 1 ] || fail "the migration has not run exactly once"
}

# set_up_at NUMBER: when the setup of that instance succeeded.
set_up_at() { on "node-$1" docker exec "lurus-shop-web-$1-1" cat /tmp/owner || fail "web-$1 is not set up"; }

install_tools() { on "$1" sh -c 'apt-get -qq update && DEBIAN_FRONTEND=noninteractive apt-get -qq --yes install python3 rsync' >/dev/null 2>&1; }

new_hosts() {
    local number machine_list=()
    describe VARIANT=changed ROUND=0
    get_images "${hosts[@]/#/$folder/}"
    for number in "${numbers[@]}"; do machine_list+=("node-$number=10.0.0.1$number"); done
    "$machines" up "${machine_list[@]}"
    each install_tools "${hosts[@]}"
    # Failing notifications would be a new alert, which stops a rollout.
    ("${laptop[@]}" python3 "$PWD/tests/cluster/hosts/application/pager.py" 8099 &>/dev/null &)
    # Only what a clone has.
    git -C "$work" clean --quiet -dxf generated
    # It fails for lack of the token.
    lurus secrets shop >/dev/null 2>&1 || true
    set_token first
}

set_token() {
    echo "$1" | lurus secrets set shop MAIL_TOKEN >/dev/null
    lurus secrets shop >/dev/null
}

lint() { "${laptop[@]}" env --chdir "$work" ansible-lint --offline --strict --profile production "$folder/playbook.yml"; }

first_start() {
    local number opened
    play_fails "would start empty"
    refuses "cache-1 would start empty" apply_by_rsync 300
    play -e first_start=true
    opened=$(date +%s --date "$(on node-1 docker inspect --format '{{.Created}}' lurus-shop-edge-1-1)")
    for number in "${numbers[@]}"; do
        [ "$(set_up_at "$number")" -le "$opened" ] || fail "the first edge has started before web-$number was set up"
        has_firewall "node-$number" shop
        [ "$(get "$number" /admin1)" = 200 ] || fail "edge-$number does not serve the application"
    done
    eventually is_clean
}

refused() {
    describe ROUND=1 BROKEN=encryption
    play_fails "this changes the encryption of cache"
    describe BROKEN=
    if [ "${#hosts[@]}" -gt 1 ]; then play_fails "rollout shop --without node-1" --limit '!node-1'; fi
    for host in "${hosts[@]}"; do on "$host" test ! -e $home/migrate-web.sh || fail "a refused change has brought files to $host"; done
}

# Releases before 0.6.0 keep no copy of the loaded files.
older_release() {
    for host in "${hosts[@]}"; do on "$host" mv $home.state/applied $home.state/hidden; done
    play_fails "this needs \`cargo xtask rollout shop\`"
    if grep -F -- --site "$work/printed"; then fail "the playbook advises a restore of serving hosts"; fi
    for host in "${hosts[@]}"; do on "$host" mv $home.state/hidden $home.state/applied; done
}

silent_host() {
    local began=$SECONDS
    [ "${#hosts[@]}" -gt 1 ] || return 0
    on node-1 nft 'add table inet silence; add chain inet silence input { type filter hook input priority -10; }; add rule inet silence input tcp dport 22 drop'
    play_fails "rollout shop --without node-1"
    echo "figures: the playbook names a silent host after $((SECONDS - began)) s"
    on node-1 nft delete table inet silence
}

files_of_hosts() { for host in "${hosts[@]}"; do on "$host" sh -c "find $home $home.state /tmp/incoming.* -printf '%p %T@\n' 2>/dev/null | grep -v /issued" || true; done; }

check_beside_a_play() {
    on node-1 sh -c "mkdir $home.state/incoming.running $home.state/incoming.old && touch -d '2 days ago' $home.state/incoming.old"
    files_of_hosts >"$work/files"
    expect_output "would change: edge-1 reloads its configuration" play --check
    for change in "pg-1 restarts" "web-1 restarts" "web is migrated"; do
        grep -qF "would change: $change" "$work/printed" || fail "--check does not say that $change"
    done
    if grep -F "would change: etcd" "$work/printed"; then fail "--check names a member that stays"; fi
    files_of_hosts | diff "$work/files" - || fail "--check has changed files"
}

six_changes() {
    writing
    describe ROUND=1 BROKEN=
    without_failed_request play
    has_effects 1 "6MB 150"
    on node-1 test -e $home.state/incoming.running || fail "the files of another play are gone"
    on node-1 test ! -e $home.state/incoming.old || fail "an old copy with secrets stays"
    eventually is_clean
}

second_run() {
    containers >"$work/containers"
    expect_output "PLAY RECAP" play
    if grep 'changed=[1-9]' "$work/printed"; then fail "the second run has changed something"; fi
    containers | diff "$work/containers" - || fail "the second run has restarted members"
    expect_output "nothing to do" lurus rollout shop
}

sql() { on "node-$1" docker exec "lurus-shop-pg-$1-1" psql -XAtc "$2"; }

# A standby crashes if its primary gets the higher limit first. The primary is on the host that comes first by name.
raised_limit() {
    [ "${#hosts[@]}" -gt 1 ] || return 0
    [ "$(sql 1 'SELECT pg_is_in_recovery()')" = f ] ||
        on node-1 docker exec lurus-shop-pg-1-1 patronictl -c /etc/patroni/patroni.yml switchover --candidate pg-1 --force
    eventually is_clean
    describe LIMIT=155
    without_failed_request play
    has_effects 1 "6MB 155"
    [ "$(containers | grep -F -- -pg- | grep -v exporter | grep -v backups | sort -k 2 | tail -n 1 | cut -d ' ' -f 1)" = /lurus-shop-pg-1-1 ] || fail "pg-1 was not the last to restart"
    for number in "${numbers[@]}"; do
        if on "node-$number" docker logs "lurus-shop-pg-$number-1" 2>&1 | grep "insufficient parameter settings"; then fail "pg-$number has crashed"; fi
    done
    eventually is_clean
    grep -F "deployed" <(is_clean) | grep -F "$(git -C "$work" rev-parse --short=7 HEAD)" || fail "status does not show the playbook's commit"
    lurus history shop --message-format json >"$work/history"
    [ "$(jq -rs '.[0] | .result, .commit.hash' "$work/history" | xargs)" = "done $(git -C "$work" rev-parse HEAD)" ] || fail "the history lacks the commit: $(<"$work/history")"
    [ "$(grep -c "$(git -C "$work" rev-parse HEAD)" "$work/history")" = 1 ] || fail "one play has several entries"
}

stale_clone() {
    local branch
    branch=$(git -C "$work" symbolic-ref --short HEAD)
    git -C "$work" checkout --quiet HEAD~
    play_fails "this checkout does not contain it"
    expect_output "would change" play --check -e roll_back=true
    LIMIT=150 refuses "which this checkout does not contain" lurus rollout shop --yes
    git -C "$work" checkout --quiet "$branch"
}

new_token() {
    cp "$folder/node-1/.env" "$work/old.env"
    set_token second
    without_failed_request play
    for number in "${numbers[@]}"; do
        [ "$(on "node-$number" docker exec "lurus-shop-web-$number-1" sh -c "echo \$MAIL_TOKEN")" = second ] || fail "web-$number has the old token"
    done
    mv "$folder/node-1/.env" "$work/new.env"
    mv "$work/old.env" "$folder/node-1/.env"
    refuses "has other values of MAIL_TOKEN" apply_by_rsync 20
    mv "$work/new.env" "$folder/node-1/.env"
}

# apply_by_rsync SECONDS: the lines of the manual, for one host.
apply_by_rsync() {
    "${laptop[@]}" rsync -a --delete "$folder/node-1/" "$folder/../settings.txt" node-1:shop.new/
    "${laptop[@]}" ssh -oControlPath=none node-1 sudo "TIME_LIMIT=$1" sh shop.new/apply.sh
}

failures() {
    containers >"$work/containers"
    describe BROKEN=migration
    refuses "no such table" apply_by_rsync 300
    containers | diff "$work/containers" - || fail "members have changed after a failed migration"
    on node-1 docker tag "$(pinned nginx)" lurus-test/no-haproxy:3.2
    describe BROKEN=image
    if apply_by_rsync 20; then fail "an image without HAProxy was accepted"; fi
    containers | diff "$work/containers" - || fail "members have changed although an image cannot load its configuration"
    describe BROKEN=release
    refuses "web-1 runs its former release again" apply_by_rsync 20
    describe BROKEN=setup
    refuses "web-1 runs its former release again" apply_by_rsync 20
    grep -qF "no owner" "$work/printed" || fail "apply.sh does not show why the setup fails"
    describe BROKEN=
    apply_by_rsync 300
    eventually is_clean
}

copy_in_place() {
    "${laptop[@]}" rsync -a --delete --rsync-path 'sudo rsync' "$folder/$1/" "$1:$home/"
    on "$1" docker compose --progress quiet --file $home/docker-compose.yml up -d
}

copied_by_rsync() {
    local certificate
    writing
    certificate=$(on node-1 cat $home/provided/web/served.pem)
    describe ROUND=2 LIMIT=160
    for host in "${hosts[@]}"; do copy_in_place "$host"; done
    [ "$(get 1 /admin2)" = 200 ] || fail "rsync has broken the edge"
    refuses "edge-1 on node-1 was not told to load its new nginx.conf" is_clean
    grep -qF "the migration of web has not run" "$work/printed" || fail "status does not miss the migration"
    without_failed_request expect_output "rolled out:" lurus rollout shop --yes
    has_effects 2 "7MB 160"
    [ "$(on node-1 cat $home/provided/web/served.pem)" = "$certificate" ] || fail "the certificate is lost"
    eventually is_clean
}

no_write_lost() {
    writing
    count_writes
}

run_scenarios "$@"
