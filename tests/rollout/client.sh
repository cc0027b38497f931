#!/usr/bin/env bash
# A PostgreSQL client that writes all the time. The test sets `within` to the words that run a program where it can reach the database.
# shellcheck disable=SC2154

sql() { "${within[@]}" psql "$address" --no-psqlrc --quiet --no-align --tuples-only "$@"; }
ask() { sql --command "$1"; }

# Writes five rows a second until the file is gone, and connects again after each failure. Notes the rows that were confirmed: each has
# the time of its statement, in nanoseconds.
write() {
    while [ -e "$work/writes" ]; do
        while [ -e "$work/writes" ] && echo 'INSERT INTO writes VALUES (extract(epoch FROM now()) * 1e9) RETURNING id;'; do
            sleep 0.2
        done | sql --set ON_ERROR_STOP=1 || true
    done >>"$work/confirmed" 2>/dev/null
}

# The longest time between two confirmed writes so far.
pause() { awk '{ if (last && $1 - last > most) most = $1 - last; last = $1 } END { printf "%.1f s", most / 1e9 }' "$work/confirmed"; }

# write_to CLUSTER ADDRESS: starts the client, unless it runs.
write_to() {
    [ -z "$writer" ] || return 0
    address="$2 dbname=app user=app password=$(sed -n 's/^PG_APP_PASSWORD=//p' "$work/generated/$1/.env") connect_timeout=2"
    address+=" target_session_attrs=read-write tcp_user_timeout=2000"
    ask 'CREATE TABLE IF NOT EXISTS writes (id bigint PRIMARY KEY)'
    touch "$work/writes"
    write &
    writer=$!
}

# kill_job PID: kills the program that a function in the background has started.
kill_job() {
    pkill -KILL --parent "$1" || kill -KILL "$1" 2>/dev/null || true
    wait "$1" || true
}

# twice COMMAND…: kills a rollout of new settings after its first member of PostgreSQL, and repeats it.
twice() {
    local killed
    : >"$work/killed"
    "$@" >"$work/killed" 2>&1 &
    killed=$!
    until grep -qE '^ +[0-9]+ s .* pg is healthy' "$work/killed"; do
        kill -0 "$killed" 2>/dev/null || { cat "$work/killed"; fail "it ended before it could be killed"; }
        sleep 0.2
    done
    kill_job "$killed"
    "$@"
    [ "$(ask "SELECT current_setting('max_files_per_process') || ' ' || current_setting('max_worker_processes')")" = "2000 12" ] || fail "the settings are not used"
}

# Ends the client, and fails if a confirmed write is gone.
count_writes() {
    local lost before
    # The client has to outlive the last change.
    before=$(wc -l <"$work/confirmed")
    for _ in {1..300}; do
        [ "$(wc -l <"$work/confirmed")" = "$before" ] || break
        sleep 0.2
    done
    rm "$work/writes"
    wait "$writer"
    writer=
    ask 'SELECT id FROM writes' | sort >"$work/found"
    lost=$(sort "$work/confirmed" | comm -23 - "$work/found")
    [ -z "$lost" ] || fail "confirmed writes are lost: $lost"
    [ "$(wc -l <"$work/confirmed")" -gt "$before" ] || fail "no write was confirmed after the last change"
    echo "$(wc -l <"$work/confirmed") confirmed writes, none lost; longest pause: $(pause)"
}
