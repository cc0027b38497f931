#!/usr/bin/env bash
# Types the local steps of docs/tutorial.md from the page: first as its reader, then as a colleague without Rust in a fresh clone.
# Step 1 is in tests/adoption/run.sh. Variables stand for the edits of spec/lib.rs: see tests/shop/tutorial.rs. KEEP=1 keeps the cluster.
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/local/common.sh
. tests/cluster/local/common.sh
claim lurus-shop
copy_programs shop shop-edited

export source=$PWD work
export GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@example.com
cargo() {
    [ "$1" = xtask ] || return 127
    local code=0
    CARGO_MANIFEST_DIR=$source/tests/shop "$work/bin/shop-edited" --generated "$PWD/generated" "${@:2}" || code=$?
    # `diff` exits with 1 if there is a change.
    [ "$2:$code" = diff:1 ] || return "$code"
}

# blocks HEADING [LANGUAGE]: the code below the heading that begins like this.
blocks() {
    awk -v heading="$1" -v fence="\`\`\`${2:-sh}" '
        /^```/ { inside = $0 == fence; next }
        /^##+ / { chosen = index($0, "# " heading) }
        chosen && inside { print; found = 1 }
        END { exit !found }' "$source/docs/tutorial.md" || fail "the tutorial has no code below '$1'"
}

# types HEADING [SED]: runs its commands, and keeps their output in `printed`.
types() {
    local commands
    commands=$(blocks "$1" | sed "${2:-}")
    bash -ec "$(declare -f cargo); $commands" </dev/null 2>&1 | tee "$work/printed" | { grep -v '^ *\(Container\|Volume\) ' || true; }
}

page() { curl --silent --show-error --fail --insecure --noproxy '*' --resolve shop.example.com:443:127.0.0.1 https://shop.example.com/; }
members() { docker compose -p lurus-shop exec -T "$1" patronictl -c /etc/patroni/patroni.yml list; }
leader() { members "$1" | awk '/Leader.*running/ { print $2 }'; }
streams() { [ "$(members pg-1 | grep -c streaming)" = 2 ] || fail "replicas do not stream: $(members pg-1)"; }
containers() { docker ps --filter label=com.docker.compose.project=lurus-shop --format '{{.Label "com.docker.compose.service"}} {{.ID}}' | sort; }

first_start() {
    types 2.
    streams
    for text in https://shop.example.com/ 'as described' 'It runs.' PostgreSQL index.html; do printed "$text"; done
}

# Only by name, as is `without_images`: both replace images that other tests on the same engine use.
rebuild() {
    local before
    before=$(containers)
    expect up: cargo xtask up shop --build
    [ "$(containers)" = "$before" ] || fail "a rebuild of the same Dockerfiles has recreated containers"
    expect 'as described' cargo xtask status shop --on local
    # This build has an attestation, so the same content gets a new ID.
    expect '' docker compose -f generated/shop/local/docker-compose.distributed.yml build
    refuses 'runs an image that is not' cargo xtask status shop --on local
    expect up: cargo xtask up shop
    expect 'as described' cargo xtask status shop --on local
}

# Leaves the builds to the colleague's Compose.
without_images() {
    expect down: cargo xtask down shop
    docker image ls --format '{{.Repository}}:{{.Tag}}' | grep /patroni | xargs docker image rm
}

failover() {
    local old other=pg-2 end=$((SECONDS + 180))
    old=$(leader pg-1)
    [ "$old" != pg-2 ] || other=pg-1
    types 3. "s/exec pg-2/exec $other/; s/kill pg-1/kill $old/"
    until leader "$other" | grep -v "$old"; do
        [ $SECONDS -lt $end ] || fail "no standby was promoted"
        sleep 3
    done
    expect up: cargo xtask up shop
    streams
}

deleted_rows() {
    types 'Delete rows'
    printed 'DELETE 1000'
    [ "$(grep -cx ' *1000' "$work/printed")" = 2 ] || fail "the rows are not back"
    expect 'point-in-time recovery from' cargo xtask backup shop --on local --list
}

change() {
    local before
    before=$(containers)
    CACHE_MEMORY=$(blocks 4. rust | sed -n 's/.*max_memory("\([^"]*\)").*/\1/p')
    export CACHE_MEMORY
    types 4.
    [ "$(containers | grep -vxF "$before" | cut -d ' ' -f 1)" = cache-1 ] || fail "not only the cache was recreated"
    CACHE_MEMORY=64GiB refuses node-1 cargo xtask check
}

releases() {
    export RELEASE=1
    types 5.
    expect 'release 1, migrations {1}' page
    RELEASE=broken expect written cargo xtask gen
    RELEASE=broken refuses 'the migration of web failed' cargo xtask up shop
    expect 'release 1, migrations {1}' page
    RELEASE=2
    types 5.
    expect 'release 2, migrations {1,2}' page
    expect 'as described' cargo xtask status shop --on local
}

colleague() {
    local commands
    export RELEASE=2
    expect '' cargo xtask gen
    git add --all && git commit --quiet --message 'Add the application'
    git clone --quiet . "$work/clone"
    commands=$(blocks 'Colleagues without Rust')
    docker volume create --label com.docker.compose.project=lurus-shop lurus-shop_removed-1-data >/dev/null
    refuses 'Docker has data of shop' without_rust sh "$work/clone/generated/shop/local/secrets.sh"
    # It fails if Docker 20 keeps the network.
    cargo xtask down shop --volumes >"$work/printed" 2>&1 || printed 'active endpoints'
    [ -z "$(owned volume ls)" ] || fail "volumes are left: $(owned volume ls)"

    cd "$work/clone"
    refuses "$(head -n 1 <<<"$commands")" without_rust sh -c "$(tail -n 1 <<<"$commands")"
    expect created without_rust sh -ec "$commands"
    expect 'release 2, migrations {2}' page
    streams
    [ -z "$(git status --porcelain)" ] || fail "git does not ignore $(git status --porcelain)"
    # Compose takes no backup, so `status` may miss the first one.
    cargo xtask status shop --on local >"$work/printed" 2>&1 || true
    if grep -v -e ^target: -e 'as described' -e 'no backup yet' "$work/printed"; then fail "status does not accept what Compose has started"; fi
}

export no_proxy=shop.example.com
git init --quiet "$work/shop"
cp xtask/lurus/template/gitignore "$work/shop/.gitignore"
cd "$work/shop"
expect written cargo xtask gen
[ $# -gt 0 ] || set -- first_start failover deleted_rows change releases colleague
scenarios "$@"
