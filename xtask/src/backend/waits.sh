# shellcheck shell=sh
# The waits for containers. They run on this machine, or through `on_host` on a host.
# shellcheck disable=SC2034,SC2086

# docker_on HOST WORD…: Docker on a host; without a host, on this machine.
docker_on() {
    on=$1
    shift
    if [ -n "$on" ]; then ssh "$on" sudo docker "$@"; else docker "$@"; fi
}

# log_excerpt: the end of a log, after its earlier errors. Failing probes repeat one request or stack trace, so lines that differ only in
# their numbers are shown once.
log_excerpt() {
    awk '{ key = $0; gsub(/[0-9]+/, "", key) } NF && !seen[key]++ { line[++n] = substr($0, 1, 400) }
        END {
            for (i = 1; i <= n - 20; i++) if (tolower(line[i]) ~ /error|exception|fatal|panic/ && errors++ < 10) print line[i]
            if (n > 20) print "…"
            for (; i <= n; i++) print line[i]
        }'
}

# show_log MEMBER
show_log() {
    echo "the last lines of the log of $1:" >&2
    probe "docker_on '$host' logs --tail 1000 $project-$1-1" | log_excerpt >&2 || true
    # A restart clears the state, and Docker keeps only its latest events.
    if probe "docker_on '$host' inspect --format '{{.State.OOMKilled}}' $project-$1-1 &&
        docker_on '$host' events --since 10m --until 0s --filter container=$project-$1-1 --filter event=oom --format true" | grep -x true >/dev/null; then
        echo "(OOMKilled: it has reached its memory limit)" >&2
    fi
}

# waits_for MEMBER WHAT HOW: says that a member is still awaited, and sleeps. Fails with the end of its log once `limit` seconds have passed
# since `begin`, or as soon as it keeps crashing.
waits_for() {
    waited=$(($(date +%s) - begin)) container=$project-$1-1 why=
    if [ "$waited" -ge "$limit" ]; then
        why="$1 did not $2 within $limit s"
    elif [ "$waited" -ge 20 ]; then
        # A member may crash a few times while what it needs is starting.
        if crashes=$(probe "docker_on '$host' inspect --format '{{.RestartCount}}' $container"); then
            crashes=${crashes##*[!0-9]}
            [ "$counted" = "$1" ] || counted=$1 earlier=${crashes:-0}
            if [ "${crashes:-0}" -ge 5 ] && [ "$crashes" -gt "$earlier" ]; then why="$1 keeps crashing, $crashes times so far"; fi
        fi
    fi
    if [ -n "$why" ]; then
        show_log "$1"
        echo "$why: $3" >&2
        return 1
    fi
    echo "waiting at most $limit s for $1 to $2: $3" >&2
    back_off "$waited"
}

# ready STATES PROJECT HOST MEMBER…: waits until the state, health and exit code of all these members match the pattern STATES.
ready() {
    states=$1 project=$2 host=$3 limit=${time_limit:-900} begin=$(date +%s) counted=''
    shift 3
    while true; do
        listed=$(probe "docker_on '$host' compose -p $project ps --all --format '{{.Service}}:{{.State}}:{{.Health}}:{{.ExitCode}}' $*") ||
            listed=${listed:-no answer}
        slow=
        for member; do
            printf '%s\n' "$listed" | grep -qxE "$member:$states" || slow="${slow:+$slow }$member"
        done
        [ -n "$slow" ] || return 0
        # Docker's own next check may be most of a minute away.
        if [ -n "$host" ] && [ -n "${host_script:-}" ]; then
            passing=$(probe "ssh $host sudo sh $host_script healthy $slow") || passing=
            slow=$(printf '%s\n' $slow | grep -vxF "${passing:-none}") || return 0
        fi
        slow=${slow%%[!a-z0-9-]*}
        how=$(printf '%s\n' "$listed" | awk -F : -v member="$slow" '
            $1 == member { how = $2 == "exited" ? "it has exited with " $4 : "it is " ($2 == "running" && $3 != "" ? $3 : $2) }
            NF != 4 && NF { other = $0 }
            END { print how ? how : other ? other : "it has no container" }')
        waits_for "$slow" "become ready" "$how" || return
    done
}

# serves SECONDS PROJECT HOST MEMBER WHAT COMMAND: waits until a member passes its readiness check, which the command asks.
serves() {
    limit=$1 project=$2 host=$3 begin=$(date +%s) counted=''
    until how=$(probe "$6"); do
        waits_for "$4" "$5" "$(printf '%s\n' "${how:-no answer}" | tail -n 1)" || return
    done
}

# patiently COMMAND…: gives each of its probes as much time as a gate.
patiently() (
    probe_limit=${attempt_limit:?}
    "$@"
)

# soon COMMAND: succeeds if a member passes its health check within a few seconds. Docker would not run it before ten have passed.
soon() {
    echo "waiting a few seconds for the health check to pass" >&2
    for delay in 0.2 0.3 0.5 0.5 0.5 1 1 1 1 1 1; do
        sleep $delay
        probe "$1" >/dev/null && return
        [ $? != 124 ] || break
    done
    return 1
}
