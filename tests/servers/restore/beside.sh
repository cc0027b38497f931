#!/usr/bin/env bash
# A table and a database beside the live ones, and their swaps, while a client works.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
name='Or"der'\''s $(x) 100%' table='"Or""der'\''s $(x) 100%"'
other='host=x "It'\''s"'
PGUSER=app sql "CREATE TABLE customers (id serial PRIMARY KEY, name text);
    INSERT INTO customers (name) SELECT E'é\\n\\\\.\\n' FROM generate_series(1, 10);
    CREATE TABLE $table (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, gone int, \"The buyer\" int REFERENCES customers,
        twice int GENERATED ALWAYS AS (id * 2) STORED) PARTITION BY RANGE (id);
    ALTER TABLE $table DROP gone, ENABLE ROW LEVEL SECURITY;
    CREATE TABLE low PARTITION OF $table FOR VALUES FROM (0) TO (50);
    CREATE TABLE high PARTITION OF $table DEFAULT;
    INSERT INTO $table (\"The buyer\") SELECT 1 + id % 10 FROM generate_series(1, 100) AS id;
    CREATE TABLE items (of int REFERENCES $table ON DELETE CASCADE);
    INSERT INTO items VALUES (1), (NULL);
    CREATE VIEW report AS SELECT count(*) FROM $table;
    CREATE TABLE \"Old notes\" AS SELECT 1 AS id;
    CREATE TABLE items_restored ()"
createdb "$other"
PGDATABASE=$other sql 'CREATE TABLE customers AS SELECT 1 AS id' "CREATE SUBSCRIPTION feed CONNECTION 'dbname=shop' PUBLICATION none WITH (connect = false)"
backups copy pg
sleep 1
good=$(now)
sql "DELETE FROM $table WHERE id > 10" "INSERT INTO $table DEFAULT VALUES" 'INSERT INTO items VALUES (101)' 'DROP TABLE "Old notes"'

echo "--- refusals"
expect_output 1 'There is no database shpo' restore check-table shpo items "$good"
expect_output 1 'There is no database shpo' restore check-database shpo "$good"
expect_output 1 'Several tables' restore check-table '' customers "$good"
expect_output 1 'Did you mean items?' restore check-table '' Itmes "$good"
expect_output 1 'had no table' restore table shop itmes "$good"
expect_output 1 'no restore of public.items made it' restore discard-table '' items
expect_output 1 'add --to' restore swap-table '' "$name"
expect_output 1 'restore it first' restore swap-database shop

echo "--- a table, with a client whose prepared statements never fail or find it empty"
printf '%s\n' 'SELECT 1 / count FROM report;' 'INSERT INTO items VALUES (2);' >client.sql
pgbench -U app -n -M prepared -R 20 -T 9999 -f client.sql >client.log 2>&1 &
client=$!
expect_output 0 'The live table does not change' restore check-table '' "$name" "$good"
expect_output 0 'has the 100 rows' restore table '' "$name" "$good"
if grep INSERT printed; then exit 1; fi
gives 11 'TABLE report'
PGUSER=app gives 100 "SELECT count(*) FROM ${table%?}_restored\""
sh "$PWD/post_bootstrap.sh"
PGUSER=monitor gives 0 "SELECT count(*) FROM ${table%?}_restored\""
for verb in check-swap-table swap-table; do expect_output 1 'foreign key items_of_fkey' restore $verb '' "$name"; done
expect_output 1 'foreign key items_of_fkey' restore table '' "$name" "$good" swap
sql 'DELETE FROM items WHERE of = 101' "DELETE FROM $table WHERE id = 9" 'DELETE FROM customers WHERE id = 10'
for verb in check-swap-table swap-table; do expect_output 1 'missing rows of public.customers' restore $verb '' "$name"; done
sql 'INSERT INTO customers VALUES (10)' "ALTER TABLE $table ADD later int"
expect_output 1 'differ in these columns: later integer' restore swap-table '' "$name"
sql "ALTER TABLE $table DROP later"
gives 10 'TABLE report'
state=$(restore check-swap-table '' "$name" | sed -n 's/^set state=//p')
expect_output 0 'The 10 that it had' restore swap-table '' "$name" "$state"
expect_output 0 'already swapped' restore swap-table '' "$name" "$state"
PGUSER=app gives '100|49|1' 'SELECT count, (SELECT count(*) FROM low), (SELECT count(*) FROM items WHERE of = 1) FROM report'
PGUSER=app gives 204 "INSERT INTO $table DEFAULT VALUES RETURNING twice"
expect_output 1 'add --to' restore swap-table '' "$name"
cp client.log printed
kill $client

echo "--- a killed restore, a sequence that was set back, a publication, and a dropped table"
sql 'TRUNCATE customers RESTART IDENTITY CASCADE' 'CREATE PUBLICATION everything FOR ALL TABLES' 'CREATE TABLE customers_before ()'
restore discard
setsid python3 /etc/pgbackrest/restore.py table shop customers "$good" &
until [[ -e $volume/recovered/past/data/postmaster.pid ]]; do kill -0 $!; sleep 0.05; done
kill -KILL -- -$!
restore table shop public.customers "$good" swap
expect_output 0 customers_before_2 restore swap-table shop public.customers
gives 10 "SELECT count(*) FROM customers WHERE name = E'é\\n\\\\.\\n'"
gives 11 'INSERT INTO customers DEFAULT VALUES RETURNING id'
gives '' "SELECT 1 FROM pg_publication_tables WHERE tablename = 'customers_before_2'"
expect_output 0 'under its own name' restore check-table shop 'Old notes' "$good" swap
state=$(found state)
expect_output 0 'is back with 1 rows' restore table shop 'Old notes' "$good" swap
restore swap-table shop 'Old notes' "$state"

echo "--- a database: a wrong target, the right one, and the swap"
export PGDATABASE=$other
sql 'DELETE FROM customers'
expect_output 0 'is back under' restore database "$other" "$(now)"
expect_output 0 'This replaces' restore check-database "$other" "$good"
expect_output 0 'is back under' restore database "$other" "$good"
gives '' 'TABLE customers'
sql 'SELECT pg_sleep(9999)' 2>/dev/null &
expect_output 0 "${other}_before has what they had" restore swap-database "$other"
gives 1 'TABLE customers'

echo "--- a dropped database"
dropdb --force shop
expect_output 0 'loses what was written' restore check-database shop "$good" swap
state=$(found state)
restore database shop "$good" swap
expect_output 0 'Clients get the restored shop' restore swap-database shop "$state"
expect_output 0 'already swapped' restore swap-database shop "$state"
PGDATABASE=shop PGUSER=app gives 100 'TABLE report'
restore discard
[[ ! -e $volume/recovered ]]
