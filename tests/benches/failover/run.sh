#!/usr/bin/env bash
# run.sh [--runs N] [--timers NAME,…] [CASE…]: measures failovers with the generated files, on three network namespaces.
# It needs root, Docker, nft, pip and an idle machine. `--help` lists the cases. PROGRAMS names a folder with a built `shop-edited`.
set -euo pipefail
cd "$(dirname "$0")/../../.."
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
# shellcheck source=tests/cluster/hosts/repository.sh
. tests/cluster/hosts/repository.sh
program=shop-edited package=tests/shop

python3 -m pip install --quiet --disable-pip-version-check --root-user-action=ignore --no-compile --target "$work/python" \
    nats-py==2.17.0 psycopg2-binary==2.9.13 redis==8.2.1
copy_programs shop shop-edited
new_repository
describe VARIANT=failover
# Nothing may reach the template's addresses outside.
via=(unshare --net)
lurus secrets shop >/dev/null
export PYTHONPATH=$work/python PYTHONPYCACHEPREFIX=$work/bytecode HOSTS=$work/generated/shop/hosts
unshare --net python3 -u tests/benches/failover/measure.py "$@"
