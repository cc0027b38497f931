#!/usr/bin/env bash
# The staging cluster of `lurus new` on one host, with what differs between machines: logins, file modes, registries and architectures.
# `hosts.sh` describes the arguments. Needs what `machines.sh` and `laptop-path.sh` need, docker-registry, and apt, from which it downloads fish and tcsh.
# shellcheck disable=SC2016,SC2034
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/colleague.sh
. tests/cluster/hosts/colleague.sh

scenarios=(new_host root_without_sudo greeting other_shells wrong_modes pushed_image wrong_architecture)
program=shop-edited package=tests/shop
programs() { copy_programs shop shop-edited; }
cluster=shop-staging
folder=/opt/lurus/$cluster

rolled_out() { expect_output "rolled out:" lurus rollout $cluster --yes "$@"; }

new_host() {
    describe program=shop-edited
    get_images "$work/generated/$cluster/hosts/staging"
    "$machines" up --docker staging=10.1.0.11
    lurus secrets $cluster >/dev/null
}

root_without_sudo() {
    "$machines" add-user root staging
    on staging mv /usr/bin/sudo /usr/bin/sudo.removed
    refuses "install sudo" lurus rollout $cluster --yes
    local via=("$machines" laptop root)
    rolled_out
    expect_output "nothing to do" lurus rollout $cluster
    on staging mv /usr/bin/sudo.removed /usr/bin/sudo
}

greeting() {
    new_colleague staging
    on staging sed -i '1i umask 077; echo Welcome; echo "no terminal" >&2; printf "no newline"' /home/colleague/.bashrc
    colleague secrets fetch $cluster
    colleague_changes_cache $cluster staging
    colleague_renews_certificates $cluster staging
}

other_shells() {
    local file shell via memory=210 text=$'it\'s a \\\\ "$HOME" !x {a,b}\nsecond line'
    (cd "$work" && apt-get -qq download fish fish-common libpcre2-32-0 tcsh)
    for file in "$work"/*.deb; do dpkg-deb --fsys-tarfile "$file" | on staging tar -C / --keep-directory-symlink -xf -; done
    for shell in fish tcsh; do
        "$machines" add-user $shell staging
        on staging usermod --shell /bin/$shell $shell
        via=("$machines" laptop "$shell")
        describe "CACHE_MEMORY=$((memory += 10))MiB"
        rolled_out
        [ "$(echo input | lurus exec $cluster web-1 --on hosts -- sh -c 'printf %s "$1"; cat' sh "$text")" = "${text}input" ] ||
            fail "$shell changes the arguments or the input of a command"
    done
}

wrong_modes() {
    local settings=/etc/sysctl.d/60-lurus-$cluster.conf containers
    containers=$(on staging docker ps --quiet)
    on staging sh -ec "chmod -R go= $folder/config/cache-1/redis/redis.conf $folder/build $settings; chown admin $folder/.env"
    expect_output "repairs drift: wrong mode or owner" lurus rollout $cluster --yes
    has_right_modes $cluster staging
    [ "$(on staging stat --format %a "$settings")" = 644 ] || fail "a system file keeps its wrong mode"
    [ "$(on staging docker ps --quiet)" = "$containers" ] || fail "the repair has replaced containers"

    on staging sh -ec "chmod -R go= $folder/config/cache-1; docker restart lurus-$cluster-cache-1-1"
    eventually on staging sh -c 'docker ps --quiet --filter status=restarting | grep .'
    rolled_out --anyway=unhealthy-member,health-check,outage,unknown-primary
    expect_output "nothing to do" lurus rollout $cluster
}

# The image that the host has built moves to a registry, which is down at first. tests/servers/pipeline has `images --push` itself.
pushed_image() {
    local registry=127.0.0.1:5999 hash built tag digest
    local inspect=(on staging docker inspect "lurus-$cluster-pg-1-1" --format) sql=(lurus psql "$cluster" --on hosts -- -c)
    start_registry() {
        printf '%s\n' 'version: 0.1' "storage: {filesystem: {rootdirectory: $work/blobs}}" "http: {addr: '$registry'}" >"$work/registry.yml"
        "$machines" client staging docker-registry serve "$work/registry.yml" >"$work/registry.log" 2>&1 &
        eventually on staging curl -fsS "http://$registry/v2/"
    }
    stop_registry() { pkill --full "^docker-registry serve $work/registry.yml"; }

    "${sql[@]}" "CREATE TABLE IF NOT EXISTS kept AS SELECT 'before the pin' AS note" </dev/null
    hash=$(grep -v '^#' "$work/generated/$cluster"/hosts/staging/build/*/Dockerfile | tr -d '\n' | sha256sum | cut -c -8)
    built=$("${inspect[@]}" '{{.Config.Image}}')
    tag=$registry/team/${built##*/}-$hash
    start_registry
    on staging docker tag "$built" "$tag"
    digest=$(on staging docker push "$tag" | grep -o 'sha256:[0-9a-f]*')
    on staging docker rmi "$tag"
    stop_registry

    describe "PUSHED_PIN=built-$hash" "PUSHED_IMAGE=$tag@$digest"
    refuses $registry lurus rollout $cluster --yes
    [ "$("${inspect[@]}" '{{.Config.Image}} {{.State.Status}}')" = "$built running" ] || fail "pg-1 was stopped without its new image"
    start_registry
    rolled_out
    stop_registry
    expect_output "@$digest" "${inspect[@]}" '{{.Config.Image}}'
    expect_output "before the pin" "${sql[@]}" 'TABLE kept' </dev/null
    expect_output "nothing to do" lurus rollout $cluster
    lurus restart $cluster pg-1 --on hosts --yes --anyway=unhealthy-member,health-check,outage,unknown-primary,failed-switchover
    eventually lurus status $cluster --on hosts
}

wrong_architecture() {
    local image=lurus-test/web:9.0.0
    on staging sh -c "tar -C /etc -cf - hostname | docker import --platform linux/s390x - $image"
    describe "WEB_IMAGE=$image"
    refuses "$image is built for s390x" lurus rollout $cluster --yes
    if on staging grep -F "$image" "$folder/docker-compose.yml"; then fail "the refused release is installed"; fi
    is_ready staging
}

run_scenarios "$@"
