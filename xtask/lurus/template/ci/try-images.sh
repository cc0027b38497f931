#!/usr/bin/env bash
# try-images.sh CLUSTER: lets each image read its generated files, and starts the cluster on this machine's Docker. It needs no key.
set -euo pipefail
cd "$(dirname "$0")/.."

# On a branch of Renovate, the generated files come a commit later.
cargo xtask gen
cargo xtask verify --fetch
# Only a start tries entrypoints and health checks.
cargo xtask up "$1"
