#!/usr/bin/env bash
# scenario.sh session|transaction: runs the pgbouncer.ini of this folder, with one PostgreSQL in the place of HAProxy.
set -euo pipefail
mode=$1 root=$(dirname "$0")/../../..
pin() { sed -n "s/^$1 = \"\(.*\)\"/\1/p" "$root/spec/images.toml"; }
fail() { echo "$*" >&2 && exit 1; }
# expect PATTERN COMMAND...: what it prints matches the pattern, whatever its exit status.
expect() {
    local got
    got=$("${@:2}" 2>&1) || true
    # shellcheck disable=SC2053
    [[ $got == $1 ]] || fail "${*:2}: expected $1, got $got"
}

drivers=$("$root/tests/cluster/hosts/application/go/build.sh")
sed --in-place --regexp-extended 's/10\.0\.[0-9.]+/127.0.0.1/' pgbouncer.ini
echo '"app" "secret"' >userlist.txt
echo 'SELECT * FROM orders WHERE id = :client_id' >prepared.sql
chmod -R a+rX .

containers=()
trap 'docker rm --force --volumes "${containers[@]}" >/dev/null' EXIT
server=$(docker run --detach --network none --env POSTGRES_PASSWORD=unused --env PGPORT=5000 --volume "$PWD:/test:ro" --volume "$drivers:/drivers:ro" \
    "$(pin postgres)" postgres -c fsync=off)
containers+=("$server")
containers+=("$(docker run --detach --network "container:$server" --user 70 --entrypoint pgbouncer --volume "$PWD/pgbouncer.ini:/tmp/pgbouncer.ini:ro" \
    --volume "$PWD/userlist.txt:/tmp/userlist.txt:ro" "$(pin pgbouncer)" /tmp/pgbouncer.ini)")
direct='postgresql://app:secret@127.0.0.1:5000/app?sslmode=disable'
pool=${direct/5000/6432}
inside() { docker exec --interactive "$server" "$@"; }
ask() { inside psql -XqAt "$@"; }

for _ in {1..120}; do if inside pg_isready --quiet --host 127.0.0.1; then break; fi; sleep 0.5; done
ask --username postgres --command "CREATE ROLE app LOGIN PASSWORD 'secret'" --command 'CREATE DATABASE app OWNER app'
ask "$direct" <<'SQL'
CREATE TABLE orders AS SELECT 0 AS id;
CREATE TABLE notes AS SELECT tenant, 'of ' || tenant AS note FROM unnest('{anna,bert}'::text[]) tenant;
ALTER TABLE notes ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY own ON notes USING (tenant = current_setting('shop.tenant', true));
SQL

# Anna sets her tenant, then Bert sets his, and then she reads.
interleaved() {
    ask "$pool" --command "SET shop.tenant = anna" --command "\\! psql -Xq '$pool' --command 'SET shop.tenant = bert'" --command 'SELECT note FROM notes'
}
if [ "$mode" = session ]; then expect 'of anna' interleaved; else expect '' interleaved; fi
expect 0 ask "$pool" --command 'SELECT count(*) FROM notes'
expect 'of anna' ask "$pool" --command 'BEGIN' --command 'SET LOCAL shop.tenant = anna' --command 'SELECT note FROM notes' --command 'COMMIT'
expect '*unsupported startup parameter*lock_timeout*' inside env 'PGOPTIONS=-c lock_timeout=2s' psql -X "$pool" --command 'SELECT 1'

# A new client that prepares its statements works at once after a migration.
prepared() { inside pgbench --no-vacuum --protocol prepared --transactions 5 --file /test/prepared.sql "$pool" >/dev/null; }
prepared
ask "$direct" --command 'ALTER TABLE orders ADD COLUMN note text'
prepared

go() { inside env "DATABASE_URL=$1" /drivers/drivers "$2"; }
expect 'pgx gets 1000 of 1000 answers right' go "$pool" pgx
expect 'lib/pq gets 1000 of 1000 answers right' go "$pool&binary_parameters=yes" lib/pq
if [ "$mode" = session ]; then
    expect 'lib/pq gets 1000 of 1000 answers right' go "$pool" lib/pq
else
    expect 'lib/pq gets wrong answers: map\[pq: unnamed prepared statement does not exist:1000\]' go "$pool" lib/pq
fi
