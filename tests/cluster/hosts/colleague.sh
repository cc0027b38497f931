#!/usr/bin/env bash
# A second operator, who is not root, has umask 077 and the programs of macOS, and may be unable to enter this repository.
# shellcheck disable=SC2154,SC2016

as_colleague() { "$machines" user-laptop colleague env "PATH=$work/macos" sh -c 'umask 077 && exec "$@"' sh "$@"; }

# colleague ARGUMENT…: `lurus`, in the colleague's clone.
colleague() { as_colleague env "CARGO_MANIFEST_DIR=$work/clone" "$work/bin/$program" "$@"; }

# new_colleague HOST…: an account on these hosts, and a clone without secrets.
new_colleague() {
    "$machines" add-user colleague "$@"
    PATH=/usr/bin:$PATH tests/support/laptop-path.sh "$work/macos"
    rm -rf "$work/clone"
    install --directory --mode 700 --owner "$(as_colleague id -u)" "$work/clone"
    as_colleague git config --global safe.directory '*'
    as_colleague git clone --quiet --no-local "$work" "$work/clone"
    # The program has the description, and finds its repository by this file.
    as_colleague sh -c 'mkdir "$1" && touch "$1/lib.rs"' sh "$work/clone/spec"
}

# colleague_changes_cache CLUSTER HOST: deploys a mounted file that git has written for its owner only.
colleague_changes_cache() {
    local file=config/cache-1/redis/redis.conf
    describe CACHE_MEMORY=200MiB
    as_colleague git -C "$work/clone" pull --quiet
    [ "$(stat --format %a "$work/clone/generated/$1/hosts/$2/$file")" = 600 ] || fail "the colleague's umask has no effect"
    expect_output "rolled out:" colleague rollout "$1" --yes
    on "$2" grep -qx "maxmemory $((200 << 20))" "/opt/lurus/$1/$file" || fail "the change has not reached $2"
    has_right_modes "$1" "$2"
}

# colleague_renews_certificates CLUSTER HOST: with the key of the CA, which no host has. The first operator then fetches the new ones.
colleague_renews_certificates() {
    local key before certificate=/opt/lurus/$1/provided/tls.d/pg-1/tls.crt
    key=$(cd "$work" && find "generated/$1/provided/tls.d" -name ca.key ! -path '*/local/*')
    as_colleague tee "$work/clone/$key" <"$work/$key" >/dev/null
    before=$(on "$2" cat "$certificate")
    colleague secrets rotate "$1" --certificates --on hosts --yes
    [ "$(on "$2" cat "$certificate")" != "$before" ] || fail "$2 has no new certificate"
    has_right_modes "$1" "$2"
    lurus secrets fetch "$1"
}

# has_right_modes CLUSTER HOST: certbot chooses those of its own files.
has_right_modes() {
    local wrong
    wrong=$(on "$2" find -L "/opt/lurus/$1" -mindepth 1 -name certbot -prune -o ! '(' -user root '(' -name .env -perm 600 -o -name provided -perm 700 \
        -o -type d -perm 755 -o -type f ! -name .env -perm 644 ')' ')' -ls)
    [ -z "$wrong" ] || fail "wrong modes or owners on $2: $wrong"
}
