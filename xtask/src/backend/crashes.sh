# shellcheck shell=sh
# Notices instances that crash after they have started. Docker restarts them, so most looks find them running.
# shellcheck disable=SC2034

# run_state MEMBER: its status and restart count, as in `running:0`.
run_state() { query "docker_on '$host' inspect --format '{{.State.Status}}:{{.RestartCount}}' $project-$1-1"; }

# stays_up SECONDS PROJECT HOST MEMBER UPTIME: waits until a member without any check has run for UPTIME seconds without a restart.
stays_up() {
    limit=$1 project=$2 host=$3 begin=$(date +%s) counted=''
    while true; do
        before=$(run_state "$4") || return
        echo "watching $4 for $5 s: it has no readiness check" >&2
        sleep "$5"
        after=$(run_state "$4") || return
        case $before in *running:*) [ "${after#*running:}" != "${before#*running:}" ] || return 0 ;; esac
        waits_for "$4" "keep running" "it exits after its start" || return
    done
}

# has_stayed_up SECONDS PROJECT HOST MEMBER UPTIME: the same, but a member that has already run for a minute is not watched.
has_stayed_up() {
    uptime=$(query "docker_on '$3' ps --filter name=$2-$4-1 --format '{{.Status}}'") || return
    case $uptime in *second* | *Paused*) ;; Up*) return 0 ;; esac
    stays_up "$@"
}

save_restarts() { echo "$2" >"${LURUS_RUN_DIR:?}/restarts.$1"; }

# note_restarts PROJECT HOST MEMBER: remembers the restart count of an instance that has become ready.
note_restarts() {
    project=$1 host=$2
    state=$(run_state "$3") && save_restarts "$project.$3" "${state##*:}"
}

# keeps_running PROJECT HOST MEMBER SECONDS: fails if an instance has crashed since `note_restarts`, or does within so long.
keeps_running() {
    read -r noted <"${LURUS_RUN_DIR:?}/restarts.$1.$3" || return 75
    if [ -n "$2" ] && [ "$4" -gt 0 ]; then on_host "$2" 0 -- "keeps_restarts $* $noted"; else keeps_restarts "$@" "$noted"; fi
}

# keeps_restarts PROJECT HOST MEMBER SECONDS COUNT
keeps_restarts() {
    project=$1 host=$2 end=$(($(date +%s) + $4)) noted=$5
    while true; do
        state=$(run_state "$3") || return
        # A login script may print something first.
        case $state in *"running:$noted") ;; *) break ;; esac
        [ "$(date +%s)" -lt "$end" ] || return 0
        echo "watching $3 for $4 s more: it has no readiness check" >&2
        sleep 3
    done
    show_log "$3"
    echo "$3 has crashed since it was released" >&2
    return 1
}
