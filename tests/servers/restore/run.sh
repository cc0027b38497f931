#!/usr/bin/env bash
# run.sh SCENARIO [ARGUMENT…]: runs a script of this folder in the backup image, whose pgBackRest is newer than Debian's.
set -euo pipefail
cd "$(dirname "$0")/../../.."
image=$(docker build --quiet generated/minimal/local/build/patroni-backups)
{
    tar -c -C lurus-spec/src product/backups/files product/postgres/common -C "$PWD/tests/servers/restore" server.sh "$1.sh"
    git archive --prefix=0.3.0/ 46e084a9:lurus-spec/src/product/backups/files
} | docker run --rm --init --interactive --network none --tmpfs /etc/pgbackrest:mode=1777 --tmpfs /small:mode=1777,size=64m --workdir /tmp \
    "$image" sh -c 'tar -x --ignore-zeros --touch && bash "$@"' sh "$1.sh" "${@:2}" 2>&1
