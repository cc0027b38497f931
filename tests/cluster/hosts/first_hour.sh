#!/usr/bin/env bash
# Follows docs/postgresql.md and docs/production.md in repositories that `lurus new` writes, with only the edits that they ask for.
# `hosts.sh` describes the arguments; each of the two scenarios after the first has hosts of its own. Needs what `machines.sh` needs, psql,
# curl, openssl and weed of SeaweedFS.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh

scenarios=(repositories postgres_alone one_server)
programs() { copy_programs lurus lurus; }
export GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@example.com

# build NAME: the laptop reaches no registry of crates, so `cargo xtask` is built here.
build() {
    (cd "$work/$1" && cargo build --quiet --bin xtask --target-dir "$work/target")
    install "$work/target/debug/xtask" "$work/bin/xtask-$1"
}
here() { env --chdir "$work/$1" "CARGO_MANIFEST_DIR=$work/$1" "$work/bin/xtask-$1" "${@:2}"; }
xtask() { "${laptop[@]}" env --chdir "$work/$1" "CARGO_MANIFEST_DIR=$work/$1" "$work/bin/xtask-$1" "${@:2}"; }
commit() { git -C "$work/$1" add --all && git -C "$work/$1" commit --quiet --message "$2"; }

# Both are generated and pushed, and one has run on the laptop, before they get their real addresses.
repositories() {
    local name
    rm -rf "$work/.git"
    touch "$work/settings"
    "$work/bin/lurus" new "$work/db" --postgres-only --lurus "$PWD"
    "$work/bin/lurus" new "$work/shop" --hosts 1 --lurus "$PWD"
    for name in db shop; do
        build $name
        here $name gen >/dev/null
        commit $name "The template"
        git -C "$work/$name" remote add origin "$work/forge"
    done
    here shop secrets shop --on local >/dev/null

    sed --in-place 's/10\.0\.0\./10.7.0./' "$work"/db/spec/{production.toml,lib.rs}
    sed --in-place 's/10\.0\.0\.11/10.0.0.21/' "$work/shop/spec/production.toml"
    sed --in-place 's|^web = .*|web = "lurus-test/first-hour:1.0.0"|' "$work/shop/spec/images.toml"
    # The application has the commands of the page's service.
    awk -v page=docs/production.md '
        /^    let web = / { while ((getline line <page) > 0) { if (line ~ /^```/) inside = line == "```rust"; else if (inside) print line }; skips = 1 }
        /^    let edge = / { skips = 0 }
        !skips' "$work/shop/spec/lib.rs" >"$work/lib.rs"
    sed 's|https://s3.example.com", "shop-offsite|http://10.0.0.1:8333", "offsite|; s/shop\.example\.com/first.example.com/' "$work/lib.rs" >"$work/shop/spec/lib.rs"
    for name in db shop; do
        build $name
        here $name gen >/dev/null
        here $name diff --base HEAD --deny-dangers >/dev/null
    done
    expect_output "no findings" here db check

    docker build --quiet --tag lurus-test/first-hour:1.0.0 --tag lurus-test/first-hour:1.4.2 - <<END
FROM $(pinned web)
RUN mkdir -p /app/uploads /www /usr/local/bin && chown 1000 /app/uploads && echo ready >/www/ready \\
 && printf '#!/bin/sh\\necho migrated >>/app/uploads/runs\\n' >/usr/local/bin/python && chmod +x /usr/local/bin/python
CMD ["sh", "-c", "exec busybox httpd -f -p \$PORT -h /www"]
END
    get_images "$work"/db/generated/db/hosts/node-{1,3} "$work/shop/generated/shop/hosts/node-1"
}

# ask STATEMENT: from the laptop, with the printed string.
ask() {
    local files=$work/db/generated/db
    "${laptop[@]}" env --chdir "$files/provided/tls.d/hosts" "PGPASSWORD=$(sed -n 's/^PG_APP_PASSWORD=//p' "$files/.env")" \
        psql "$(grep '^postgresql://' "$files/README.md")" --no-psqlrc --quiet --no-align --tuples-only --command "$1"
}

# write COUNT: inserts until so many more rows are acknowledged.
write() {
    local end=$((SECONDS + 180)) left=$1 id
    while [ "$left" -gt 0 ]; do
        [ $SECONDS -lt $end ] || fail "writes do not resume"
        if id=$(ask 'INSERT INTO notes DEFAULT VALUES RETURNING id'); then
            echo "$id" >>"$work/acknowledged"
            left=$((left - 1))
        fi
    done
}

postgres_alone() {
    local began session
    "$machines" down
    "$machines" up --docker node-1=10.7.0.11 node-2=10.7.0.12 node-3=10.7.0.13
    expect_output never-deployed xtask db secrets db
    commit db "Describe production"
    expect_output "rolled out:" xtask db rollout db --yes
    ask 'CREATE TABLE notes (id serial PRIMARY KEY)'
    # The worst case: the first address of the string, and the primary.
    [ "$(ask 'SELECT inet_server_addr()')" = 10.7.0.11 ] || xtask db switchover db pg --to pg-1 --yes
    write 20
    ask 'SELECT pg_sleep(600)' &
    session=$!
    write 3
    "$machines" kill node-1
    began=$SECONDS
    ! wait $session || fail "a session has outlived its host"
    [ $((SECONDS - began)) -lt 30 ] || fail "an open session has noticed the loss only after $((SECONDS - began)) s"
    write 1
    echo "writes resumed after $((SECONDS - began)) s"
    write 3
    [ -z "$(sort "$work/acknowledged" | comm -23 - <(ask 'SELECT id FROM notes' | sort))" ] || fail "acknowledged writes are lost"
}

one_server() {
    "$machines" down
    "$machines" up --docker node-1=10.0.0.21
    xtask shop secrets shop || true
    sed --in-place /^BACKUPS_OFFSITE_KEY/d "$work/shop/generated/shop/.env"
    "${laptop[@]}" tests/cluster/sequence/bucket.sh "$work/shop"
    xtask shop secrets shop
    commit shop "Describe production"
    expect_output "rolled out:" xtask shop rollout shop --yes
    xtask shop backup shop

    xtask shop set-image web 1.4.2
    build shop
    xtask shop gen >/dev/null
    commit shop "Release 1.4.2"
    expect_output "rolled out:" xtask shop rollout shop --yes
    expect_output first-hour:1.4.2 on node-1 docker inspect --format '{{.Config.Image}}' lurus-shop-web-2-1
    expect_output ready "${laptop[@]}" curl --silent --show-error --fail --insecure --noproxy '*' --resolve first.example.com:443:10.0.0.21 https://first.example.com/ready
    [ -z "$(find "$work/shop/consent" -name '*.allow')" ] || fail "it has needed a consent"
}

run_scenarios "$@"
