#!/usr/bin/env bash
# prepare.sh CLONE TAG…: makes a repository around spec/settings, and gets the images for its hosts. The tags are those of the application.
set -euo pipefail
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
clone=$1 work=${1%/*} provided=$1/generated/shop/provided/web tags=("${@:2}")
application=$(basename "${2%:*}")
described() { sed -n "s/^image $1 //p" "$clone/spec/settings"; }

git -C "$clone" init --quiet
cp xtask/lurus/template/gitignore "$clone/.gitignore"
cp tests/shop/sequence.rs "$clone/spec/lib.rs"
ssh-keygen -q -t ed25519 -N '' -f "$work/key"

# For the step `debian`. The template's own tests build the same images.
if grep -q '^image postgres .*bookworm' "$clone/spec/settings"; then
    sed --in-place=.older '/^image postgres /s/bookworm/trixie/' "$clone/spec/settings"
    env --chdir "$clone" "CARGO_MANIFEST_DIR=$clone" "$work/bin/current" gen
    build_images "$clone"/generated/shop/hosts/node-3
    mv "$clone/spec/settings"{.older,}
fi

# For the step `pins`.
if grep -q '^later-image ' "$clone/spec/settings"; then
    sed --in-place=.older -E '/^image (haproxy|nats) /d; s/^later-//' "$clone/spec/settings"
    env --chdir "$clone" "CARGO_MANIFEST_DIR=$clone" "$work/bin/current" gen
    build_images "$clone"/generated/shop/hosts/node-3
    mv "$clone/spec/settings"{.older,}
    sed -n 's/^later-image [a-z]* //p' "$clone/spec/settings" | while read -r image; do
        docker image inspect "$image" >/dev/null || docker pull --quiet "$image"
    done
fi

# `released`, if it is there, comes last, and its files stay.
for program in "$work"/bin/{current,released}; do
    [ -e "$program" ] || continue
    rm -rf "$clone/generated"
    env --chdir "$clone" "CARGO_MANIFEST_DIR=$clone" "$program" gen
    base=$(described postgres)
    if [ "$application" = ledger ]; then
        base=$(described patroni)
        build_images "$clone"/generated/shop/hosts/node-1
    fi
    docker build --quiet --build-arg "BASE=$base" "${tags[@]/#/--tag=}" "tests/cluster/sequence/$application"
    get_images "$clone"/generated/shop/hosts/node-[13]
done

mkdir -p "$provided"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=shop.example.com \
    -addext subjectAltName=DNS:shop.example.com -addext basicConstraints=CA:FALSE -keyout "$provided/tls.key" -out "$provided/tls.crt"
cp "$provided/tls.crt" "$work/"
