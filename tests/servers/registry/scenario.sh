#!/usr/bin/env bash
# Runs in the folder that `registry.rs` fills: releases/TAG has a host's files for that tag of $REGISTRY/app, and the other scripts have
# lines of a rollout. `ssh`, `sudo` and `k3s` are doubles; Docker, the registry and kubectl are real.
set -euo pipefail
export PATH=$PWD:$PATH DOCKER_CONFIG=$PWD/docker
app=$REGISTRY/app state=opt/lurus/test.state
password="it's \$HOME: \"a\" \\n&%s"

fail() { echo "FAILED: $*" >&2; exit 1; }
enter() { printf 'OTHER=1\nAPP_REGISTRY=%s\n' "$1" >generated/test/.env; }
tags() { docker image ls --format '{{.Tag}}' "$app" | sort | paste -s -d ' ' -; }
has() { [ "$(tags)" = "$1" ] || fail "the host has the tags '$(tags)', not '$1': $2"; }
pull() { rm -rf $state/next && cp -r "releases/$1" $state/next && sh pull.sh; }
release() { pull "$1" && sh $state/next/rollout.sh put; }
refused() {
    local printed
    if printed=$("${@:2}" 2>&1); then fail "${*:2} succeeds"; fi
    [[ ${printed##*$'\n'} == *"$1"* ]] || fail "the last line does not say '$1': $printed"
}
clean_up() {
    kill "$server"
    docker rm "$container" >/dev/null 2>&1 || true
    for tag in $(tags); do docker image rm "$app:$tag" >/dev/null; done
}

mkdir -p generated/test $state docker pusher
# shellcheck disable=SC2016
echo 'robot$pull:$2b$04$edjDEhDrPAZnCkd2y40NjekUwKfRMDwsZUvo49DvL0GvtSOXY9Xpi' >htpasswd
cat >registry.yml <<END
version: 0.1
storage: {filesystem: {rootdirectory: $PWD/blobs}}
http: {addr: "$REGISTRY"}
auth: {htpasswd: {realm: test, path: $PWD/htpasswd}}
END
docker-registry serve registry.yml >registry.log 2>&1 &
server=$! container=lurus-test-registry-$$
trap clean_up EXIT
curl --silent --retry 30 --retry-all-errors --retry-delay 1 --noproxy '*' --output /dev/null "http://$REGISTRY/v2/"

# The pull secret is a login that the registry accepts.
enter ''
if bash secret.sh >/dev/null 2>&1; then fail "there is a pull secret without a password"; fi
enter "$password"
sh secret.sh | sed -n 's/^ *\.dockerconfigjson: //p' | base64 --decode >pusher/config.json
for tag in 1 2 3 4 5 6 7 8; do
    echo "$REGISTRY $tag" >content
    tar -cf - content | docker import - "$app:$tag" >/dev/null
    docker --config pusher push --quiet "$app:$tag" >/dev/null
    # Somebody has put the first one on the host by hand.
    [ $tag = 1 ] || docker image rm "$app:$tag" >/dev/null
done
[ "$(sh k3s-pull.sh)" = "robot\$pull:$password" ] || fail "crictl does not get the login"

enter expired
refused "write a new password after APP_REGISTRY= in generated/test/.env" pull 2
release 1 || fail "an expired login stops a rollout that pulls nothing"
enter ''
refused "got no password" pull 2
enter "$password"
refused "cannot pull $app:missing" pull missing
has 1 "nothing was pulled"

enter expired
LURUS_LOGIN_APP_REGISTRY=$password release 2
TOKEN=$password LURUS_LOGIN_APP_REGISTRY_COMMAND='printenv TOKEN' release 3
[ "$(LURUS_LOGIN_APP_REGISTRY=$password sh k3s-pull.sh)" = "robot\$pull:$password" ] || fail "crictl does not get the variable"
enter "$password"
release 4
has "1 2 3 4" "three of the rollouts' images stay"
pull 5
pull 6
has "1 2 3 4 5 6" "a failed release removes nothing"
release 7
has "1 3 4 7" "failed releases go first"

docker create --name "$container" "$app:3" none >/dev/null
mkdir -p opt/lurus/other opt/lurus/other.state
cp releases/4/docker-compose.yml opt/lurus/other/
for tag in 8 2 5; do release $tag; done
has "1 2 3 4 5 8" "a container and another cluster need theirs"
docker rm "$container" >/dev/null
rm -r opt/lurus/other
echo own >content
docker image rm "$app:4" >/dev/null
tar -cf - content | docker import - "$app:4" >/dev/null
release 5
has "1 2 4 5 8" "only what a rollout has brought is removed"

if grep -F HOME: arguments; then fail "the password was on a command line"; fi
[ -z "$(find /dev/shm -maxdepth 1 -name 'lurus-test.*')" ] || fail "a login is left on the host"
[ ! -e docker/config.json ] || fail "the host's own Docker configuration was written"
