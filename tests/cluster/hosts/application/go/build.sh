#!/usr/bin/env bash
# Builds the programs beside this script with Go and the drivers of Debian 13, and prints their folder. Needs root and mmdebstrap.
# The packages are only unpacked, below target/. MIRROR overrides apt's Debian mirror.
set -euo pipefail
cd "$(dirname "$0")"
folder=$(realpath --canonicalize-missing "${CARGO_TARGET_DIR:-../../../../../target}/go")
packages=golang-go,golang-github-lib-pq-dev,golang-github-jackc-pgx-v4-dev,golang-github-gomodule-redigo-dev,golang-github-nats-io-go-nats-dev
mkdir -p "$folder"
exec 9>"$folder/lock"
flock 9
if ! grep -qsxF $packages "$folder/packages"; then
    # shellcheck disable=SC2016
    mirror=${MIRROR:-$(apt-get indextargets --format '$(ORIGIN)/$(LABEL) $(REPO_URI)' | awk '$1 == "Debian/Debian" && !seen++ { print $2 }')}
    rm --recursive --force --one-file-system "$folder/debian"
    mmdebstrap --quiet --variant=extract --include=$packages --aptopt='Acquire::Check-Valid-Until "false"' \
        trixie "$folder/debian" "deb ${mirror:-http://deb.debian.org/debian} trixie main" >&2
    echo $packages >"$folder/packages"
fi
GOROOT=$(realpath "$folder/debian/usr/lib/go")
export GOROOT GOPATH=$folder/debian/usr/share/gocode GOCACHE=$folder/cache GO111MODULE=off CGO_ENABLED=0
! "$GOROOT/bin/gofmt" -d . | grep . >&2 || exit 1
for program in */; do "$GOROOT/bin/go" build -o "$folder/bin/${program%/}" "./$program"; done
echo "$folder/bin"
