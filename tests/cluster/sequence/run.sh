#!/usr/bin/env bash
# Builds the programs of the sequence test, and runs it; `--help` has the arguments. Needs what `machines.sh` needs, age and openssl.
set -euo pipefail
cd "$(dirname "$0")/../../.."
[ -n "${PROGRAMS:-}" ] || cargo build --quiet --workspace --bin sequence --bin shop-sequence
exec "${PROGRAMS:-${CARGO_TARGET_DIR:-target}/debug}/sequence" "$@"
