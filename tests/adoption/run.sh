#!/usr/bin/env bash
# A team's first use of Lurus, outside of this checkout: install, `lurus new`, compile, change something, take another Lurus.
#
#   tests/adoption/run.sh packages     from packages, as a registry has them, without a network and with the versions of Cargo.lock
#   tests/adoption/run.sh repository   from the address of a git repository, with the newest dependencies that are allowed
#
# Needs Rust and git, and writes into a folder of its own, which is removed at the end.
set -euo pipefail

way=${1:-repository}
here=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
scratch=$(mktemp -d)
trap '[[ ${KEEP:-} ]] || rm -rf "$scratch"' EXIT
export CARGO_TERM_PROGRESS_WHEN=never PATH=$scratch/tools/bin:$PATH
unset CARGO_MANIFEST_DIR

say() { printf -- '--- %s (after %d s)\n' "$*" "$SECONDS"; }

# expect TEXT COMMAND...: the command prints this, however it ends.
expect() {
    local text=$1 printed
    shift
    printed=$("$@" 2>&1 </dev/null) || true
    if [[ $printed != *"$text"* ]]; then
        printf '`%s` does not say "%s":\n%s\n' "$*" "$text" "$printed" >&2
        exit 1
    fi
}

install_from_packages() {
    local package name
    cargo package --quiet --no-verify --target-dir "$scratch/packed"
    # A registry in a folder: what the packages need, and themselves.
    cargo vendor --quiet --locked --versioned-dirs "$scratch/registry" >/dev/null
    for package in "$scratch"/packed/package/*.crate; do
        name=$(basename "$package" .crate)
        tar -xzf "$package" -C "$scratch/registry"
        cmp LICENSE "$scratch/registry/$name/LICENSE"
        cmp xtask/README.md "$scratch/registry/$name/README.md"
        grep -q '^keywords = ' "$scratch/registry/$name/Cargo.toml"
        printf '{"files":{},"package":"%s"}' "$(sha256sum "$package" | cut -d' ' -f1)" >"$scratch/registry/$name/.cargo-checksum.json"
    done
    mkdir "$scratch/home"
    cat >"$scratch/home/config.toml" <<CONFIG
[source.crates-io]
replace-with = "folder"
[source.folder]
directory = "$scratch/registry"
[net]
offline = true
CONFIG
    export CARGO_HOME=$scratch/home
    cargo install --quiet --debug --root "$scratch/tools" lurus
}

install_from_repository() {
    cargo install --quiet --debug --root "$scratch/tools" --git "file://$here" lurus
}

export CARGO_TARGET_DIR=$scratch/target
cd "$here"
case $way in
packages) install_from_packages ;;
repository) install_from_repository ;;
*) echo "usage: $0 packages|repository" >&2 && exit 2 ;;
esac
say "lurus is installed from $way"

cd "$scratch"
expect "lurus new shop" lurus
expect "cannot be one" lurus new "My Shop"
expect "nothing was written" lurus new other --lurus 99.0.0
expect "clone of Lurus" lurus new other --lurus /
cp "$scratch/tools/bin/lurus" copied
expect "name the source of Lurus" ./copied new other
[[ ! -e other ]]
lurus new shop
cd shop
[[ -e rust-toolchain.toml && -e .gitattributes ]]
expect "nothing is overwritten" lurus new .
cargo xtask gen >/dev/null
cargo test --quiet
say "the first cluster is compiled and tested"

git -c user.name=a -c user.email=a@example.com commit --quiet --allow-empty --message none
git add --all
git -c user.name=a -c user.email=a@example.com commit --quiet --message "The first cluster"

# Another checkout, with the same target folder, has another port. Neither gets the files of the other, and both pass their tests, although
# cargo takes the program of one for that of the other.
git worktree add --quiet ../other
sed -i 's/8000/8020/' ../other/spec/lib.rs
(cd ../other && cargo xtask gen >/dev/null && grep -q 8020 generated/shop/hosts/node-1/docker-compose.yml)
cargo xtask gen >/dev/null
[[ -z $(git status --porcelain) ]]
(cd ../other && cargo test --quiet)
cargo test --quiet
say "two checkouts share a target folder"

# Renovate updates an image on its branch, while the application's pipeline releases a tag on main.
git clone --quiet --bare . ../forge
git remote add origin "$scratch/forge"
git checkout --quiet -b renovate/redis
sed -i "/^redis =/s/\"$/@sha256:$(printf %064d 0)\"/" spec/images.toml
git -c user.name=a -c user.email=a@example.com commit --quiet --all --message "Update redis"
git push --quiet origin renovate/redis
ci/push.sh renovate/redis >/dev/null
ci/push.sh main web 1.37.1 >/dev/null
git -c user.name=a -c user.email=a@example.com pull --quiet --no-rebase --no-edit origin renovate/redis
cargo xtask gen --check
grep -q busybox:1.37.1 generated/shop/hosts/node-1/docker-compose.yml
expect "image redis" cargo xtask diff --base origin/main --markdown
say "a release and an update merge, and are fresh"

# One more host, as a team adds it; from a folder below, by the other name of the command.
cat >>spec/production.toml <<HOST

[hosts.node-4]
addresses = { lan = "10.0.0.14" }
cores = 4
memory = "8GiB"
disk = "100GiB"
HOST
(cd spec && expect "node-4" lurus diff --summary)
expect "is not what spec/ says now" cargo test --quiet
cargo xtask gen >/dev/null
cargo test --quiet
[[ -e generated/shop/hosts/node-4/docker-compose.yml ]]
expect "node-4" cargo xtask diff --base HEAD --markdown

# A mistake is drawn with the team's own line.
sed -i 's/^memory = .*/memory = "1GiB"/' spec/staging.toml
expect 'memory = "1GiB"' cargo xtask check
say "a change and a mistake are told as they should be"
