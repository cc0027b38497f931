#!/usr/bin/env bash
# What the tests of `rollout` share: a repository, and the way to hosts that are parts of this machine. These have no systemd, so doubles
# answer for it. A test that starts a client names it in `writer`; it has to end when the file `writes` is gone.
make=$PWD/xtask/e2e/src/hosts/make-hosts.sh
work=$(mktemp -d)
doubles=$work/doubles
writer=

finish() {
    rm -f "$work/writes"
    [ -z "$writer" ] || wait "$writer" || true
    "$make" down
    rm -rf "$work"
}
trap finish EXIT

fail() { echo "FAILED: $*" >&2; exit 1; }

# double NAME: makes a program of this name from standard input, for this machine and the hosts.
double() {
    { echo '#!/bin/bash'; cat; } >"$doubles/$1"
    chmod +x "$doubles/$1"
}

mkdir "$doubles"
double ssh <<END
while [[ \$1 == -* ]]; do if [ "\$1" = -o ]; then shift; fi; shift; done
host=\$1
shift
exec "$make" exec "\$host" env HOME=/root USER=root "PATH=$doubles:\$PATH" sh -c "cd; \$*"
END
double sudo <<'END'
[ "$1" != -n ] || shift
exec "$@"
END
# Every package is there, so that nothing is installed.
double dpkg-query <<<'echo installed'
double systemctl <<'END'
case $* in
    is-active*) exit 3 ;;
    *nftables*) nft -f /etc/nftables.conf ;;
esac
END
double systemd-tmpfiles <<<'true'
# Other settings are those of this machine.
double sysctl <<'END'
PATH=${PATH#*:}
grep -h ^net /etc/sysctl.d/60-*.conf | sysctl -q -p -
END
export PATH=$doubles:$PATH

# A copy, so that the sources may change while the test runs. FRESH names one that is built already.
[ -n "${FRESH:-}" ] || cargo build --quiet --package lurus-tests --bin fresh
cp "${FRESH:-${CARGO_TARGET_DIR:-target}/debug/fresh}" "$work/fresh"
lurus() { CARGO_MANIFEST_DIR=$PWD/tests "$work/fresh" --generated "$work/generated" "$@"; }

# describe STAGE: the files that this stage describes, committed.
describe() {
    export STAGE=$1
    lurus gen >/dev/null
    git -C "$work" add generated
    git -C "$work" -c user.name=test -c user.email=test@example.com commit --quiet --message "stage $1"
}

# first CLUSTER STAGE: the first stage, with its secrets. Hosts reach no source of packages, so this machine builds what has a recipe.
first() {
    describe "$2"
    lurus secrets "$1" >/dev/null
    docker compose --file "$work/generated/$1/hosts/node-1/docker-compose.yml" build --quiet
}

cp xtask/lurus/template/gitignore "$work/.gitignore"
git -C "$work" init --quiet
"$make" down
