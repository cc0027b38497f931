#!/usr/bin/env bash
# What the tests on the hosts of `machines.sh` share. Such a test is a list of scenarios, each a function that continues from the one before.
#
#   TEST.sh                    runs all of them, and removes the hosts however it ends
#   KEEP=1 TEST.sh             leaves the hosts and the repository, and says how to reach them
#   KEEP=1 TEST.sh SCENARIO…   runs only these, on the hosts that were left, or on new ones if the first scenario is among them
#   TEST.sh down               removes what was left
#
# MACHINES gives a run another name than the script's, so that two can run side by side.
# shellcheck disable=SC2034,SC2154

# A colleague who is not root reads the repository and the programs.
umask 022
export MACHINES=${MACHINES:-$(basename "$0" .sh | tr -d _)}
machines=$PWD/tests/cluster/hosts/machines.sh
work=/var/lib/lurus-machines-$MACHINES.work
# shellcheck source=tests/cluster/hosts/repository.sh
. tests/cluster/hosts/repository.sh
laptop=("$machines" laptop admin)
via=("${laptop[@]}")
# The process of a client, which has to end when the file `writes` is gone.
writer=

on() { "$machines" exec "$@"; }

remove_all() {
    "$machines" down
    rm --recursive --force --one-file-system "$work"
}

kept() {
    cat <<END
The hosts and the repository in $work are kept.
  a laptop:  MACHINES=$MACHINES $machines laptop admin bash --rcfile $work/bashrc    (it has the command \`lurus\`)
  a host:    MACHINES=$MACHINES $machines exec node-1 bash
  continue:  MACHINES=$MACHINES KEEP=1 $0 SCENARIO…    (${scenarios[*]})
  remove:    MACHINES=$MACHINES $0 down
END
}

# What a failed test prints before its hosts are gone.
evidence() { :; }

finish() {
    local status=$?
    # A second signal must not interrupt this.
    trap '' HUP INT TERM
    [ "$status" = 0 ] || evidence >&2 || true
    rm -f "$work/writes"
    if [ -z "${KEEP:-}" ]; then
        remove_all
        return
    fi
    kept >&2
}

# run_scenarios ARGUMENT…: runs the named ones of the array `scenarios`, or all. The test defines `programs`, which calls `get_programs`.
run_scenarios() {
    local scenario begin
    if [ "$*" = down ]; then
        remove_all
        return
    fi
    [ $# -gt 0 ] || set -- "${scenarios[@]}"
    for scenario; do
        [[ " ${scenarios[*]} ${optional:-} " == *" $scenario "* ]] || fail "there is no scenario $scenario, only: ${scenarios[*]} ${optional:-}"
    done
    if [ "$1" = "${scenarios[0]}" ]; then
        remove_all
        new_repository
    else
        [ -e "$work/settings" ] || fail "no hosts were kept: begin with ${scenarios[0]}"
        # shellcheck disable=SC1091
        . "$work/settings"
    fi
    trap finish EXIT
    programs
    cat >"$work/bashrc" <<END
cd $work
lurus() (program=$program && . $work/settings && CARGO_MANIFEST_DIR=$PWD/$package $work/bin/\$program --generated $work/generated "\$@")
END
    for scenario; do
        echo "== $scenario, at $SECONDS s"
        begin=$SECONDS
        "$scenario"
        echo "scenario $scenario passed after $((SECONDS - begin)) s"
    done
}

# compose_in FOLDER ARGUMENT…: Compose on this machine, with the file of a host.
compose_in() {
    { grep -oE '\$\{[A-Z0-9_]+' "$1/docker-compose.yml" || true; } | sed 's/^..\(.*\)/\1=unused/' >"$work/unused.env"
    docker compose --env-file "$work/unused.env" --file "$1/docker-compose.yml" "${@:2}"
}

# build_images FOLDER: each also gets a name by which compose.sh finds it, when a rollout builds that Dockerfile on a host.
build_images() {
    local image context
    compose_in "$1" build --quiet
    compose_in "$1" config --format json | jq --raw-output '.services[] | select(.build) | "\(.image) \(.build.context)"' | sort -u |
        while read -r image context; do
            docker tag "$image" "lurus-test/built:$(grep -v '^#' "$context/Dockerfile" | cksum | tr ' ' -)"
        done
}

# get_images FOLDER…: builds or pulls the images of these hosts' folders on this machine. Hosts reach no registry, and get them from here.
get_images() {
    local folder image
    for folder; do
        build_images "$folder"
        for image in $(compose_in "$folder" config --images); do
            docker image inspect "$image" >/dev/null 2>&1 || docker image inspect "hosts-only/$image" >/dev/null 2>&1 || docker pull --quiet "$image"
        done
    done
}

# each FUNCTION HOST…: calls it for all hosts, side by side.
each() {
    local host job jobs=()
    for host in "${@:2}"; do
        "$1" "$host" &
        jobs+=($!)
    done
    for job in "${jobs[@]}"; do wait "$job"; done
}

# eventually COMMAND…: repeats it until it succeeds. The limit only keeps a failure from hanging.
eventually() {
    local end=$((SECONDS + 400)) began=$SECONDS printed
    until printed=$("$@" 2>&1); do
        [ "$SECONDS" -lt "$end" ] || fail "\`$*\` does not succeed: $printed"
        # The checks of a `status` that timed out still run on the hosts. Repeating it at once would pile them up.
        sleep $((SECONDS - began < 60 ? 2 : 45))
        began=$SECONDS
    done
}

# is_ready HOST: it has containers, and each is healthy, has no health check, or has finished its work.
is_ready() {
    local states
    states=$(on "$1" docker ps --all --format '{{.Names}} {{.Status}}') && [ -n "$states" ] &&
        ! grep -vE ' (Up [^(]*(\(healthy\))?|Exited \(0\).*)$' <<<"$states"
}

# expect_output TEXT COMMAND…: the command succeeds, and prints the text.
expect_output() {
    "${@:2}" 2>&1 | tee "$work/printed"
    grep -qF -- "$1" "$work/printed" || fail "\`${*:2}\` does not say: $1"
}

# refuses TEXT COMMAND…: the command exits with 1, and prints the text.
refuses() {
    local status=0
    "${@:2}" 2>&1 | tee "$work/printed" || status=$?
    [ "$status" = 1 ] || fail "\`${*:2}\` exits with $status, not with 1"
    grep -qF -- "$1" "$work/printed" || fail "\`${*:2}\` does not say: $1"
}

# etcd_members CLUSTER URL: the number of etcd members that are on the list and have started.
etcd_members() { on node-1 docker exec "lurus-$1-etcd-1-1" etcdctl "--endpoints=$2" member list | grep -c ', started,'; }

# has_firewall HOST CLUSTER
has_firewall() { [[ $(on "$1" nft list table inet "lurus-$2") == *"policy drop"* ]] || fail "$1 has not loaded the firewall"; }
