#!/usr/bin/env bash
# Runs in the folder that `pipeline.rs` fills. $REGISTRY is the mirror of all registries, so no other one is asked.
set -euo pipefail
export DOCKER_CONFIG=$PWD/docker LURUS_TEST_MIRROR=$REGISTRY CARGO_MANIFEST_DIR=$PWD

fail() { echo "FAILED: $*" >&2; exit 1; }
api() { curl --silent --fail --noproxy '*' "http://$REGISTRY/v2/$1" "${@:2}"; }
# push NAME: an image that nobody has had before.
push() {
    echo "$REGISTRY $1" >>content
    tar -cf - content | docker import --change 'LABEL from=registry' - "$REGISTRY/$1"
    docker push --quiet "$REGISTRY/$1"
    docker image rm "$REGISTRY/$1"
} >/dev/null
digest() {
    local types=(-HAccept:application/vnd.{docker.distribution.manifest{,.list}.v2,oci.image.{manifest,index}.v1}+json)
    api "${1/://manifests/}" --head "${types[@]}" | grep -i ^docker-content-digest | grep -o 'sha256:[0-9a-f]*'
}
has() { grep -qxF "$1" spec/images.toml || fail "there is no line $1 in: $(<spec/images.toml)"; }
refused() {
    local before
    before=$(<spec/images.toml)
    if "$COMMANDS" "$@" >printed 2>&1; then fail "$* succeeds"; fi
    [[ $(<spec/images.toml) == "$before" ]] || fail "$* has changed the file"
}
clean_up() {
    kill "$server"
    docker image ls --format '{{.Repository}}:{{.Tag}}' | awk -v own="$REGISTRY/" 'index($0, own) == 1' | xargs -r docker image rm >/dev/null
}

mkdir -p spec docker/cli-plugins
if plugin=$(command -v docker-buildx); then ln -s "$plugin" docker/cli-plugins/; fi
cat >registry.yml <<END
version: 0.1
storage: {filesystem: {rootdirectory: $PWD/blobs}}
http: {addr: "$REGISTRY"}
END
docker-registry serve registry.yml >registry.log 2>&1 &
server=$!
trap clean_up EXIT
api '' --retry 30 --retry-all-errors --retry-delay 1 --output /dev/null

# As in the description of $COMMANDS, which builds `patroni` on `postgres` and does not run `nginx`.
hub=docker.io/library redis=redis:7.2.17-alpine postgres=postgres:16.16-bookworm
touch spec/lib.rs
cat >spec/images.toml <<END
[images]
redis = "$redis" # the cache
postgres = "$postgres"
patroni = "ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.60.1"
nginx = "nginx:1.30.9-alpine"
web = "$REGISTRY/app:1"
END
refused images --pin
[[ $(grep -c 'not found' printed) == 2 ]] || fail "not both missing images are named: $(<printed)"
push $hub/$postgres
refused images --pin
push $hub/redis:one
push $hub/redis:other
docker buildx imagetools create --tag "$REGISTRY/$hub/$redis" "$REGISTRY/$hub/redis:"{one,other}
push ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.60.1
"$COMMANDS" images --pin
has "redis = \"$redis@$(digest $hub/$redis)\" # the cache"
has "postgres = \"$postgres@$(digest $hub/$postgres)\""
[[ $(grep -c @ spec/images.toml) == 2 ]] || fail "an image that nobody pulls was pinned"

push app:1
push app:2
"$COMMANDS" set-image web "1@$(digest app:1)"
"$COMMANDS" set-image web 2
has "web = \"$REGISTRY/app:2@$(digest app:2)\""
refused set-image web 3
push app:2
"$COMMANDS" set-image web 2
has "web = \"$REGISTRY/app:2@$(digest app:2)\""

# The base image has no shell, so a small Dockerfile replaces the real one.
mkdir bin
cat >bin/docker <<END
#!/usr/bin/env bash
[[ \$2 != build ]] || printf 'FROM scratch\nCOPY Dockerfile /\n' >"\${!#}/Dockerfile"
exec $(command -v docker) "\$@"
END
chmod +x bin/docker
refused images --push "$REGISTRY/team"
pins=$(<spec/images.toml)
printf '\n%s\n' 'built-0123abcd = "outdated:1" # gone' >>spec/images.toml
PATH=$PWD/bin:$PATH "$COMMANDS" images --push "$REGISTRY/team"
hash=$(sed -n 's/^built-\([0-9a-f]*\) .*/\1/p' spec/images.toml)
pushed=team/patroni:4.1.6-pg16-backrest2.60.1-$hash
has "built-$hash = \"$REGISTRY/$pushed@$(digest "$pushed")\""
[[ $(grep -v ^built- spec/images.toml) == "$pins" ]] || fail "other lines have changed: $(<spec/images.toml)"
"$COMMANDS" images --push "$REGISTRY/team" | grep unchanged
rm -f docker/cli-plugins/docker-buildx

# The registry has an image under each name. A small Dockerfile replaces the real one.
tag=4.1.6-pg16-backrest2.60.1
default=ghcr.io/lurus/patroni:$tag team=patroni:$tag
is_from() { [[ $(docker image inspect --format '{{.Config.Labels.from}}' "$REGISTRY/$1") == "$2" ]] || fail "$1 is not from the $2"; }
for host in default team; do
    push "${!host}"
    mkdir -p $host/build/patroni
    printf 'FROM scratch\nCOPY Dockerfile /\nLABEL from=build\n' >$host/build/patroni/Dockerfile
    grep -o '{[A-Z0-9_]*:?' $host/docker-compose.yml | sed 's/{\(.*\):?/\1=x/' >$host/.env
    sh $host/rollout.sh images pg-1
done
is_from $default build
is_from $team registry

# Compose by itself, as `up` and the runbook call it. It would not restart a member of an earlier release.
docker image rm "$REGISTRY/$default"
compose() { docker compose --project-name "lurus-test-pulls-$$" --file default/docker-compose.yml "$@"; }
hash=$(compose config --hash pg-1)
# The image has no program, so the container does not start.
compose up --detach --no-deps pg-1 || true
compose down --volumes
is_from $default build
sed -i /pull_policy:/d default/docker-compose.yml
[[ $(compose config --hash pg-1) == "$hash" ]] || fail "the pull policy gives a member a new container"
