#!/bin/sh
# Docker Compose on the test hosts, which reach no package source. For `build`, it takes the image that `build_images` of hosts.sh
# has built from the same Dockerfile. Everything else goes to the real program.
real=/usr/libexec/docker/cli-plugins/docker-compose
case " $* " in *" build --quiet "?*) ;; *) exec $real "$@" ;; esac
for member; do :; done
service=$($real compose --file docker-compose.yml config "$member") || exit
context=$(printf '%s\n' "$service" | sed -n 's/^      context: //p')
[ -n "$context" ] || exec $real "$@"
built=lurus-test/built:$(grep -v '^#' "$context/Dockerfile" | cksum | tr ' ' -)
docker tag "$built" "$(printf '%s\n' "$service" | sed -n 's/^    image: //p')" || exec $real "$@"
