#!/usr/bin/env bash
# Ansible starts the cluster of `lurus new` from a fresh clone, and makes six changes while clients write and send requests. Lurus only
# generates the files and the secrets, and reports the status. At last rsync and Compose bring more changes, which `rollout` has to finish.
# HOSTS=1 takes one host. `hosts.sh` describes the arguments. Needs what `machines.sh` needs, ansible-core, ansible-lint, rsync, psql and curl.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
# shellcheck source=tests/rollout/hosts.sh
. tests/rollout/hosts.sh
# shellcheck source=tests/rollout/client.sh
. tests/rollout/client.sh

scenarios=(new_hosts lint first_start refused check_beside_a_play six_changes second_run failures copied_by_rsync no_write_lost)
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
get() {
    "${laptop[@]}" curl --silent --show-error --insecure --max-time 30 --noproxy '*' --output /dev/null --write-out '%{http_code}\n' \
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
    if play "${@:2}" >"$work/said" 2>&1; then fail "the playbook has succeeded"; fi
    grep -F -- "$1" "$work/said" || fail "the playbook does not say '$1': $(<"$work/said")"
}

# has_effects ROUND SETTINGS
has_effects() {
    local number settings
    for number in "${numbers[@]}"; do
        [ "$(get "$number" "/admin$1")" = 404 ] || fail "edge-$number does not deny /admin$1"
        [[ $(on "node-$number" curl -fsS "http://10.0.0.1$number:9093/api/v2/receivers") == *"pager$1"* ]] || fail "alertmanager-$number lacks its receiver"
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
    ("${laptop[@]}" python3 "$PWD/tests/rollout/application/pager.py" 8099 &>/dev/null &)
    # Only what a clone has.
    git -C "$work" clean --quiet -dxf generated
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

# The copy of the refused play stands for that of a play which is still running.
check_beside_a_play() {
    local copy
    copy=$(on node-1 sh -c "ls -d $home.state/incoming.*")
    on node-1 sh -c "mkdir $home.state/incoming.old && touch -d '2 days ago' $home.state/incoming.old"
    play --check
    on node-1 test -e "${copy%%$'\n'*}/apply.sh" || fail "--check has deleted the files of another play"
    on node-1 test ! -e $home.state/incoming.old || fail "an old copy with secrets stays"
}

six_changes() {
    writing
    describe ROUND=1 BROKEN=
    without_failed_request play
    has_effects 1 "6MB 150"
    eventually is_clean
}

second_run() {
    containers >"$work/containers"
    says "PLAY RECAP" play
    if grep 'changed=[1-9]' "$work/said"; then fail "the second run has changed something"; fi
    containers | diff "$work/containers" - || fail "the second run has restarted members"
    says "nothing to do" lurus rollout shop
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
    describe BROKEN=release
    refuses "web-1 runs its former release again" apply_by_rsync 20
    describe BROKEN=setup
    refuses "web-1 runs its former release again" apply_by_rsync 20
    grep -qF "no owner" "$work/said" || fail "apply.sh does not show why the setup fails"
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
    describe ROUND=2
    for host in "${hosts[@]}"; do copy_in_place "$host"; done
    [ "$(get 1 /admin2)" = 200 ] || fail "rsync has broken the edge"
    refuses "edge-1 on node-1 was not told to load its new nginx.conf" is_clean
    grep -qF "the migration of web has not run" "$work/said" || fail "status does not miss the migration"
    without_failed_request says "rolled out:" lurus rollout shop --yes
    has_effects 2 "7MB 160"
    [ "$(on node-1 cat $home/provided/web/served.pem)" = "$certificate" ] || fail "the certificate is lost"
    eventually is_clean
}

no_write_lost() {
    writing
    count_writes
}

run_scenarios "$@"
