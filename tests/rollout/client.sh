#!/usr/bin/env bash
# A client of PostgreSQL on the first host, for the tests that have read `hosts.sh`.
# shellcheck disable=SC2154

# The words before `psql`.
within=()
sql() { "$make" exec node-1 "${within[@]}" psql "$address" --no-psqlrc --quiet --no-align --tuples-only "$@"; }
ask() { sql --command "$1"; }

# Writes five rows a second until the file is gone, and connects again after each failure. Notes the rows that were confirmed: each has
# the time of its statement, in nanoseconds.
write() {
    while [ -e "$work/writes" ]; do
        while [ -e "$work/writes" ] && echo 'INSERT INTO writes VALUES (extract(epoch FROM now()) * 1e9) RETURNING id;'; do
            sleep 0.2
        done | sql --set ON_ERROR_STOP=1 || true
    done >"$work/confirmed" 2>/dev/null
}

# The longest time between two confirmed writes so far.
pause() { awk '{ if (last && $1 - last > most) most = $1 - last; last = $1 } END { printf "%.1f s", most / 1e9 }' "$work/confirmed"; }

# write_to CLUSTER ADDRESS: starts the client.
write_to() {
    address="$2 dbname=app user=app password=$(sed -n 's/^PG_APP_PASSWORD=//p' "$work/generated/$1/.env") connect_timeout=2"
    address+=" target_session_attrs=read-write tcp_user_timeout=2000"
    ask 'CREATE TABLE writes (id bigint PRIMARY KEY)'
    touch "$work/writes"
    write &
    writer=$!
}

# twice COMMAND…: kills a rollout of new settings after its first member of PostgreSQL, and repeats it.
twice() {
    local killed
    "$@" >"$work/killed" 2>&1 &
    killed=$!
    until grep -qE '^ +[0-9]+ s .* pg is whole' "$work/killed"; do
        kill -0 "$killed" 2>/dev/null || { cat "$work/killed"; fail "it ended before it could be killed"; }
        sleep 0.2
    done
    pkill -KILL --parent "$killed" || kill -KILL "$killed"
    wait "$killed" || true
    "$@"
    [ "$(ask "SELECT current_setting('max_files_per_process') || ' ' || current_setting('max_worker_processes')")" = "2000 12" ] || fail "the settings are not used"
}

# Ends the client, and fails if a confirmed write is gone.
count_writes() {
    local lost
    rm "$work/writes"
    wait "$writer"
    writer=
    ask 'SELECT id FROM writes' | sort >"$work/found"
    lost=$(sort "$work/confirmed" | comm -23 - "$work/found")
    [ -z "$lost" ] || fail "confirmed writes are lost: $lost"
    # The client has to have outlived the last change.
    [ "$(tail -n 1 "$work/confirmed")" -gt "$((($(date +%s) - 60) * 1000000000))" ] || fail "no write was confirmed in the last minute"
    echo "$(wc -l <"$work/confirmed") confirmed writes, none lost; longest pause: $(pause)"
}
