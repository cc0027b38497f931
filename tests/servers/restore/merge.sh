#!/usr/bin/env bash
# Merges, swaps and dropped tables with the tables of schema.sql, all from one recovery.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
app() { PGUSER=app "$@"; }
sql "ALTER ROLE app IN DATABASE shop SET search_path = public, \"It's\"" 'REVOKE TEMPORARY ON DATABASE shop FROM PUBLIC'
app psql -qX -v ON_ERROR_STOP=1 -f /tmp/schema.sql
sql 'VACUUM FREEZE cold'
backups copy pg
sleep 1
created=$(sql 'SELECT md5(array_agg(entry ORDER BY id)::text) FROM entry')
sql 'DROP TABLE orders CASCADE'
position=$(sh /etc/pgbackrest/dropped.sh 1 2>/dev/null | awk '!seen++ { print $3 }')
expect_output 0 'The recovered server has' restore recover "$position"
recovery=$(head -n 1 "$volume/recovered/past/data/postmaster.pid")
back() { restore table '' "$1" '' "$2" && restore "$2-table" '' "$1"; }

echo "--- a dropped table comes back without the keys that do not fit, and what stays lost is named"
sql 'DELETE FROM customers WHERE id = 7'
expect_output 0 'public.orders is back with 1000 rows.' sh /etc/pgbackrest/one-table.sh shop orders "$position"
grep 'is not present in table "customers"' printed
grep 'view public.sales is missing' printed
grep 'view public.total is missing' printed
keys=$(grep -o 'ALTER TABLE .*' printed)
gives 499 'SELECT count(*) FROM "Old"."Orders 1"'
sql 'INSERT INTO customers VALUES (7)' "$keys"
gives 2 "SELECT count(*) FROM pg_constraint WHERE contype = 'f' AND conparentid = 0 AND 'orders'::regclass IN (conrelid, confrelid)"
expect_output 1 'ALTER TABLE "Old"."Orders 1" SET SCHEMA before;' sh /etc/pgbackrest/one-table.sh shop orders 0/1
sql 'DROP TABLE orders_2, names CASCADE'
expect_output 0 'public.names is back with 1 rows.' restore table '' $'orders_2\nnames' ''
gives '1000|Zoe' 'SELECT count(*), (SELECT plain FROM names) FROM orders'
gives '' "SELECT proconfig FROM pg_proc WHERE proname = 'folded'"

echo "--- a merge fires no trigger, and takes the tables of a cascaded delete together"
sql 'DELETE FROM entry WHERE id <= 10' 'DELETE FROM account WHERE id = 2'
restore table '' account ''
expect_output 0 'public.entry: 10 rows to add, 90 identical, 0 conflicting, 5 held back.' restore table '' entry '' merge
grep -F 'related tables lack rows too: public.account (1).' printed
expect_output 0 '--table public.entry --table public.account' restore check-merge-table '' entry
expect_output 0 'public.entry: 15 rows added, 90 identical, 0 conflicting.' back $'entry\naccount' merge
gives "1050|0|$created" 'SELECT sum(balance), (SELECT count(*) FROM outbox), (SELECT md5(array_agg(entry ORDER BY id)::text) FROM entry) FROM account'
gives '' "SELECT to_regclass('entry_restored')"

echo "--- keys that were used again conflict, and the sequence moves on"
app sql 'TRUNCATE ticket RESTART IDENTITY' "INSERT INTO ticket (note) SELECT 'new' FROM generate_series(1, 5)"
expect_output 0 '95 rows added, 0 identical, 5 conflicting.' back ticket merge
app gives '101|5' "INSERT INTO ticket DEFAULT VALUES RETURNING id, (SELECT count(*) FROM ticket WHERE note = 'new')"
expect_output 0 '0 rows added, 95 identical, 5 conflicting.' restore merge-table '' ticket
sql 'DELETE FROM keyless WHERE ctid = (SELECT min(ctid) FROM keyless)'
expect_output 0 '1 rows added, 2 identical' back keyless merge

echo "--- a row without a key is not added beside what may be its new version"
sql "UPDATE keyless SET body = '1' WHERE body IS NULL"
expect_output 1 'public.keyless has rows without a key' back keyless merge
expect_output 1 'Restore it with --swap' restore merge-table '' keyless
gives 3 'SELECT count(*) FROM keyless'
restore swap-table '' keyless
gives '3|2' 'SELECT count(*), count(body) FROM keyless'
sql "UPDATE coupon SET used = true WHERE code IS NULL"
expect_output 1 'public.coupon has rows without a key' back coupon merge
sql 'UPDATE coupon SET used = false' "UPDATE coupon SET code = 'b' WHERE code = 'a'"
expect_output 0 '1 rows added, 1 identical' restore merge-table '' coupon

echo "--- no row goes to whoever has its parent's key now, in one merge or in several"
owners="SELECT string_agg(name || '=' || card, ' ' ORDER BY name) FROM member JOIN card ON card.member = member.id JOIN charge ON charge.card = card.id"
sql 'TRUNCATE member RESTART IDENTITY CASCADE' "INSERT INTO member (name) VALUES ('eve')"
expect_output 1 'refer to public.member, whose keys may have other owners' restore check-table '' card '' merge
expect_output 1 'refer to public.card, public.member, whose keys' back charge merge
restore table '' card ''
expect_output 1 'refer to public.member, whose keys' restore merge-table '' card
advice=$(sed -n 's/^  cargo xtask restore CLUSTER pg --database shop //p' printed)
[[ $advice == "--table public.card --table public.member --to $position"$'\n--table public.card --merge' ]]
restore table '' $'public.card\npublic.member' "$position"
expect_output 0 'public.card: 0 rows added, 0 identical, 0 conflicting, 3 held back.' restore merge-table '' public.card
sql "COMMENT ON TABLE member_restored IS 'Restored rows of public.member: 3 at another time'"
expect_output 1 'refer to public.member, whose keys' restore merge-table '' card
gives 0 'SELECT count(*) FROM card'
expect_output 0 'public.charge: 1 rows added, 0 identical, 0 conflicting, 2 held back.' back $'charge\ncard\nmember' merge
grep 'public.member: 1 rows added, 0 identical, 1 conflicting, 1 held back.' printed
for table in card charge; do
    expect_output 0 '0 rows added, 1 identical, 0 conflicting, 2 held back.' restore merge-table '' $table
done
gives bob=bob "$owners"

echo "--- the rows of a parent that was only updated follow on request"
sql "UPDATE member SET name = 'anne' WHERE id = 1" 'DELETE FROM member_restored WHERE id = 1'
restore merge-table '' $'member\ncard\ncharge'
gives 'anne=ann bob=bob cy=cy' "$owners"

echo "--- a user who has signed up again blocks nobody else, and a reference that was set to NULL is named"
sql 'DELETE FROM users' "INSERT INTO users (email) VALUES ('USER-1')"
expect_output 0 'public.users: 99 rows added, 0 identical, 1 conflicting.' back $'users\nbooking' merge
grep 'public.booking: 99 rows added, 0 identical, 0 conflicting, 1 held back.' printed
grep '1 rows of public.review referred to missing rows' printed
sql 'UPDATE booking_restored SET owner = 101 WHERE owner = 1'
expect_output 0 '1 rows added, 99 identical' restore merge-table '' booking

echo "--- each kind of unique key makes a conflict"
sql 'DELETE FROM booking' "INSERT INTO booking VALUES (5, '[2,3)', 0, 0), (5, '[200,201)', NULL, 0), (5, '[201,202)', 201, 60), (5, '[202,203)', 202, 40)"
expect_output 0 '96 rows added, 0 identical, 3 conflicting, 1 held back.' back booking merge

echo "--- a parent whose key somebody else has comes back under a free one"
sql 'DROP TABLE users_restored, booking_restored' 'DELETE FROM users WHERE id = 50' "INSERT INTO users (id, email) OVERRIDING SYSTEM VALUE VALUES (50, 'stranger')"
expect_output 0 'give it a free key' back $'users\nbooking' merge
sql 'UPDATE users_restored SET id = 500 WHERE id = 50' 'UPDATE booking_restored SET owner = 500 WHERE owner = 50'
restore merge-table '' $'users\nbooking'
gives 500 'SELECT owner FROM booking WHERE owner IN (50, 500)'

echo "--- renamed labels, a function that needs the search path, and a database that was made read-only"
sql "ALTER TYPE mood RENAME VALUE 'new' TO 'x'" "ALTER TYPE mood RENAME VALUE 'paid' TO 'new'" 'ALTER TYPE mood RENAME TO stage' \
    'DELETE FROM moody' 'DELETE FROM names' 'ALTER DATABASE shop SET default_transaction_read_only = on'
back $'moody\nnames' swap
gives 'sent|{x,new}|Zoe' 'SELECT state, earlier, plain FROM moody, names WHERE moody.id = 2'
PGDATABASE=postgres sql 'ALTER DATABASE shop RESET default_transaction_read_only'

echo "--- a key that is NOT VALID keeps its old violation, and gets no new one"
sql 'INSERT INTO owner VALUES (2)' 'INSERT INTO pet VALUES (2, 2)'
expect_output 1 'foreign key pet_owner_fkey' back owner swap
sql 'DELETE FROM pet WHERE id = 2'
expect_output 0 'has the restored rows' restore swap-table '' owner

echo "--- unlogged rows are in no backup"
expect_output 1 'public.carts is unlogged' restore check-table '' carts '' swap
sql 'ALTER TABLE carts SET LOGGED'
expect_output 1 'public.carts is unlogged' restore table '' carts '' swap
gives 100 'SELECT count(*) FROM carts'

echo "--- a writer that holds the table for a while"
sql 'BEGIN' 'DELETE FROM keyless' 'SELECT pg_sleep(4)' 'COMMIT' &
expect_output 0 '3 rows added' back keyless merge

echo "--- a database keeps its owners and settings, and names its empty tables"
expect_output 0 'table public.carts is empty: it is unlogged' restore database shop ''
[[ $(grep -c '^  ' printed) == 1 ]]
PGDATABASE=shop_restored gives 'app|Zoe|' "SELECT extowner::regrole, plain, proconfig FROM pg_extension, names, pg_proc WHERE extname = 'unaccent' AND proname = 'folded'"
PGDATABASE=shop_restored app gives "public, \"It's\"|f" "SELECT current_setting('search_path'), has_database_privilege('monitor', 'shop_restored', 'TEMPORARY')"
expect_output 0 'these are empty after a swap: public.carts' restore check-swap-database shop
[[ $(head -n 1 "$volume/recovered/past/data/postmaster.pid") == "$recovery" ]]

echo "--- the live table has a corrupt page"
file=$(sql "SELECT pg_relation_filepath('cold')")
stop
printf 'bit rot!' | dd of="$PGDATA/$file" bs=1 seek=$((5 * 8192 + 4000)) conv=notrunc status=none
start
expect_output 0 'rewritten without its corrupt pages' back cold swap
gives 5000 'SELECT count(*) FROM cold'
