#!/usr/bin/env bash
# Clients that write all the time: those of the end-to-end test, run by `trials write` (tests/cluster/writes.rs). The test sets `within` to the
# words that run a program where it can reach the stores. The clients log their errors to client.log.
# shellcheck disable=SC2154

# ask STATEMENT: runs it on the database of `write_to`, with the current password.
ask() {
    "${within[@]}" psql "$address password=$(sed -n 's/^PG_APP_PASSWORD=//p' "$work/clients/.env")" \
        --no-psqlrc --quiet --no-align --tuples-only --command "$1"
}

# The longest time between two writes that PostgreSQL has confirmed so far.
pause() { awk '$2 == "postgres" { if (last && $1 - last > most) most = $1 - last; last = $1 } END { printf "%.1f s", most / 1e9 }' "$work/confirmed"; }

# tell_clients plain|tls|any PHASE…: whether they use TLS from now on, and what happens to the cluster.
tell_clients() {
    echo "$*" >"$work/told"
    mv "$work/told" "$work/writes"
}

# use_secrets CLUSTER [CA]: gives the clients the passwords and the CA in the cluster's generated folder. Links follow a rotation.
use_secrets() {
    mkdir -p "$work/clients/provided/tls.d/client"
    ln -sf "$work/generated/$1/.env" "$work/clients/"
    ln -sf "$work/generated/$1/${2:-hosts/node-1/provided/tls.d/pg-1/ca.crt}" "$work/clients/provided/tls.d/client/ca.crt"
}

# confirms_within SECONDS STORE…: waits until each has confirmed one more write.
confirms_within() {
    local store before end=$((SECONDS + $1))
    for store in "${@:2}"; do
        before=$(confirmed_by "$store")
        while [ "$(confirmed_by "$store")" = "$before" ]; do
            [ "$SECONDS" -lt "$end" ] || fail "$store confirms no write: $(tail -n 5 "$work/client.log")"
            sleep 0.2
        done
    done
}
confirmed_by() { awk -v "store=$1" '$2 == store { count++ } END { print count + 0 }' "$work/confirmed"; }

# start_clients OPTION…: writes to the stores that the array `store_options` names. The program ends when its host goes down, and starts on another.
start_clients() {
    touch "$work/confirmed"
    while [ -e "$work/writes" ]; do
        "${within[@]}" "$work/bin/trials" write "$work" "${store_options[@]}" "$@" || sleep 0.2
    done </dev/null >>"$work/client.log" 2>&1 &
    writer=$!
}

# write_to CLUSTER ADDRESS [CA]: starts a client of PostgreSQL, unless it runs. ADDRESS has libpq's host, hostaddr, port and sslmode=require.
write_to() {
    local setting host hostaddr='' port=5432 how=any
    [ -z "$writer" ] || return 0
    for setting in $2; do
        case $setting in
            host=* | hostaddr=* | port=*) local "${setting?}" ;;
            sslmode=require) how=tls ;;
            *) fail "the client does not know $setting" ;;
        esac
    done
    address="$2 dbname=app user=app connect_timeout=2 target_session_attrs=read-write tcp_user_timeout=2000"
    store_options=(--postgres "${host//,/:$port,}:$port")
    [ -z "$hostaddr" ] || store_options=(--postgres "$hostaddr:$port" --server-name "$host")
    use_secrets "$1" "${3:-}"
    tell_clients "$how" "the whole test"
    start_clients --pace 200
    confirms_within 60 postgres
}

# Ends the clients, and fails if a confirmed write is gone.
count_writes() {
    # The client has to outlive the last change.
    confirms_within 60 postgres
    rm "$work/writes"
    wait "$writer"
    writer=
    "${within[@]}" "$work/bin/trials" read-back "$work" "${store_options[@]}" || fail "a store has lost confirmed writes, or took none for a whole phase"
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
