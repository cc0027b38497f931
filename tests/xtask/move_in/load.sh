# Runs two workloads on whichever database accepts them, until /tmp/stop exists: pgbench's own, and one with the opposite order of tables.
# That one has rows of its own, so the two cannot deadlock by themselves.
cat >/tmp/opposite.sql <<'SQL'
BEGIN;
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (0, 0, 0, 7, now());
\sleep 150 ms
UPDATE pgbench_branches SET bbalance = bbalance + 7 WHERE bid = 0;
UPDATE pgbench_tellers SET tbalance = tbalance + 7 WHERE tid = 0;
UPDATE pgbench_accounts SET abalance = abalance + 7 WHERE aid = 0;
END;
SQL
# From a file, it does not take the number of branches for its scale.
pgbench --show-script=tpcb-like >/tmp/usual.sql 2>&1

# HAProxy 3.0.11 never ends a session that was still connecting when its server was marked down.
export PGCONNECT_TIMEOUT=10

load() {
    until [ -e /tmp/stop ]; do
        for side in "$SOURCE" "$CLUSTER"; do
            while [ ! -e /tmp/stop ] && pgbench --no-vacuum --time=20 --failures-detailed "$@" "$side" 2>&1; do :; done
            sleep 1
        done
    done
}
load --client=8 --rate=30 --file=/tmp/usual.sql &
load --client=2 --file=/tmp/opposite.sql &
wait
