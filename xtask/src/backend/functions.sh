# shellcheck shell=sh
# Lists of words are split on purpose, and commands in single quotes are expanded when they run.
# shellcheck disable=SC2016,SC2086

# A host that asks for a password, or does not answer, is not waited for.
ssh() { command ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=15 "$@"; }

# A caller may set `time_limit` to seconds that replace the limits of `awaits` and `ready`, and `host_script` to the path of a host's rollout.sh.

# awaits WHAT SECONDS COMMAND ['COUNT PATTERN' …]: repeats a command until its output has so many lines like each pattern; without any
# pattern, until it prints nothing. WHAT says that in an operator's words.
awaits() {
    awaited=$1 limit=${time_limit:-$2} typed=$3 begin=$(date +%s)
    shift 3
    while true; do
        printed=$({ silence_passes=yes attempt "$typed" || ! is_unknown $? || echo "the check got no answer"; } | tr -s ' \t\r' ' ')
        lacks=
        if [ $# -eq 0 ] && [ -n "$(printf %s "$printed" | tr -d ' \n')" ]; then lacks="no output"; fi
        for wanted; do
            count=$(printf '%s\n' "$printed" | grep -cE -- "^ ?${wanted#* } ?\$" || true)
            [ "$count" -ge "${wanted%% *}" ] || lacks="${lacks:+$lacks, }\`${wanted#* }\` (found $count of ${wanted%% *})"
        done
        [ -n "$lacks" ] || return 0
        waited=$(($(date +%s) - begin))
        if [ "$waited" -ge "$limit" ]; then
            printf 'expected: %s\ngot:\n' "$(as_in_runbook "$lacks")" >&2
            printf '%s\n' "${printed:-no output}" | abridged | sed 's/^/  /' >&2
            echo "waited $limit s in vain for $awaited" >&2
            return 1
        fi
        # Nobody should have to wait for the limit to learn why. `progress.rs` breaks the line before both labels.
        seen=
        if [ "$waited" -ge 10 ]; then
            seen=$(printf '%s\n' "${printed:-no output}" | abridged | awk '{ printf "%s%s", (NR > 1 ? "; " : ""), substr($0, 1, 400) }')
            seen="; expected: $(as_in_runbook "$lacks"); got: $seen"
        fi
        printf '%s\n' "waiting at most $limit s for $awaited$seen" >&2
        # Each run costs a host more than a probe does.
        back_off $((waited + 4))
    done
}

# as_in_runbook TEXT: turns the patterns of `expected.rs` in a text back into words.
as_in_runbook() { printf '%s\n' "$1" | sed 's/\[0-9A-Za-z\.-]+/NAME/g; s/(\.\*)?/… /g; s/\.\*/…/g; s/\\\(.\)/\1/g'; }

# abridged: the first and the last lines of its input, since a program may give its verdict at either end.
abridged() { awk 'NF { line[++n] = $0 } END { for (i = 1; i <= n; i++) if (i <= 4 || i > n - 8) print line[i]; else if (i == 5) print "…" }'; }

# no_new_alerts COMMAND [ALERT…]: fails if the command still names an alert that is not among these after a minute: one that a restart
# has caused needs a scrape to resolve. Also fails if it gets no answer for that long.
no_new_alerts() {
    typed=$1 end=$(($(date +%s) + 60)) tries=0
    shift
    while true; do
        if fires=$(query "$typed" "${attempt_limit:?}"); then
            for known; do fires=$(printf '%s\n' "$fires" | grep -vxF -- "$known" || true); done
            [ -n "$fires" ] || return 0
            printf 'since this began, an alert fires: %s\n' "$(printf '%s' "$fires" | tr '\n' ' ')" >&2
            tries=$((tries + 1))
            [ "$tries" -le 12 ] || return 1
        else
            echo "alerts were not checked: the monitoring does not answer" >&2
            [ "$(date +%s)" -lt "$end" ] || return 75
        fi
        sleep 5
    done
}

# copied IMAGE FROM TO NOTE: brings an image from one host to another, unless that one has it. NOTE is the command that records it there.
copied() {
    id=$(ssh "$2" sudo docker image inspect --format '{{.Id}}' "$1") || return
    there=$(ssh "$3" sudo docker image inspect --format '{{.Id}}' "$1" 2>/dev/null) || true
    [ "$there" != "$id" ] || return 0
    ssh "$2" sudo docker save "$1" | ssh -C "$3" sudo docker load --quiet && eval "$4"
}

# loaded IMAGE ID FILE TO NOTE: brings a saved image to a host, unless that one has it.
loaded() {
    there=$(ssh "$4" sudo docker image inspect --format '{{.Id}}' "$1" 2>/dev/null) || true
    case $there in
        sha256:$2*) ;;
        *) ssh -C "$4" sudo docker load --quiet <"$3" && eval "$5" ;;
    esac
}

# encrypted STORE COMMAND…: each command names the clients that connect in plaintext. Succeeds once they have named none five times in a row,
# because clients come and go, and fails if they still name one after half a minute.
encrypted() {
    store=$1 end=$(($(date +%s) + 30)) rounds=0
    shift
    while true; do
        plain=$(for typed; do query "$typed" || exit; done) || return
        if [ -z "$plain" ]; then
            rounds=$((rounds + 1))
            [ "$rounds" -lt 5 ] || return 0
        else
            rounds=0
            [ "$(date +%s)" -lt "$end" ] || break
        fi
        sleep 1
    done
    printf '%s would refuse these clients, which use plaintext: %s. Let them use TLS, or keep it at `Encryption::Accepted` with `cluster.encryption_of(…)`\n' \
        "$store" "$(printf '%s\n' "$plain" | sed 's/ *$//' | sort -u | paste -s -d ';' - | sed 's/;/; /g')" >&2
    return 1
}

# ordered COMMAND [LOOKUP LINE]: repeats a command until it succeeds, for a minute. FOUND in it stands for the first group of the pattern
# LINE in the output of LOOKUP; if no line is like that, nothing is left to do.
ordered() {
    end=$(($(date +%s) + 60))
    while true; do
        if listed=$(eval "${2:-}"); then
            found=$(printf '%s\n' "$listed" | tr -d '\r' | sed -nE "s/^${3:-(.+)}\$/\\1/p")
            [ $# = 1 ] || [ -n "$found" ] || return 0
            (eval "$(printf '%s' "$1" | sed "${found:+s/FOUND/$found/}")") && return
        fi
        [ "$(date +%s)" -lt "$end" ] || return 1
        sleep 2
    done
}

# once PROJECT HOST MEMBER [TEXT COMMAND]: runs a member in the foreground until it prints a text, for at most five minutes. Then, or at
# once without a command, it stops what runs of this member in the foreground.
once() {
    code=0
    if [ $# = 5 ]; then
        end=$(($(date +%s) + 300)) printed=$(mktemp)
        (eval "$5") </dev/null >"$printed" 2>&1 &
        until grep -qF -- "$4" "$printed"; do
            if ! kill -0 $! 2>/dev/null || [ "$(date +%s)" -ge "$end" ]; then
                code=1
                tail -n 5 "$printed" >&2
                break
            fi
            sleep 1
        done
        rm "$printed"
    fi
    label=label=com.docker.compose
    ssh "$2" "sudo docker ps -q -f $label.project=$1 -f $label.service=$3 -f $label.oneoff=True | sudo xargs -r docker stop" || return
    [ $# != 5 ] || wait $! || true
    return $code
}

# replaced NAMESPACE GROUP POD: gives a member of a StatefulSet a new pod unless it has today's, and waits until that is ready.
replaced() {
    of_group="-n $1 statefulset/$2" of_pod="-n $1 pod/$3"
    generation=$(kubectl get $of_group -o 'jsonpath={.metadata.generation}') || return
    kubectl wait $of_group --timeout=1m "--for=jsonpath={.status.observedGeneration}=$generation" || return
    today=$(kubectl get $of_group -o 'jsonpath={.status.updateRevision}') || return
    revision='{.metadata.labels.controller-revision-hash}'
    has=$(kubectl get $of_pod --ignore-not-found -o "jsonpath=$revision") || return
    [ "${has:-$today}" = "$today" ] || kubectl delete $of_pod --ignore-not-found --timeout=15m || return
    state='{.status.conditions[?(@.type=="Ready")].status} {.metadata.deletionTimestamp} {.status.containerStatuses[*].state.waiting.message}'
    awaits "$3 to become ready" 900 "kubectl get $of_pod -o 'jsonpath=$3: $revision $state'" "1 $3: $today True"
}

# is_down COMMAND: whether a member is known not to run. The command runs `true` in it.
is_down() { ask "$1" && return 1 || [ $? = 1 ]; }

# if_primary MEMBER TEST COMMAND: runs a command if a member is the primary now. Fails if that is unknown.
if_primary() {
    ask "$2"
    case $? in
        0) echo "waiting for another member to take over from $1" >&2 && retried "$3" ;;
        1) return 0 ;;
        *) echo "cannot tell whether $1 is the primary" >&2 && return 75 ;;
    esac
}

# if_prints LINE QUESTION COMMAND: runs a command if the answer to a question has this line. Fails if there is no answer.
if_prints() {
    printed=$(query "$2" "${attempt_limit:?}") || return
    if printf '%s\n' "$printed" | grep -xF -- "$1" >/dev/null; then eval "$3"; fi
}

# on_edges [EDGE COMMAND ANSWERS]…: runs a command in each member of a load balancer, all at once. Skips those that are known to be
# down. One that cannot be reached may still send requests.
on_edges() {
    running='' failed=0
    while [ $# -gt 0 ]; do
        { retried "$2" || { is_down "$3" && echo "$1 is down, and is skipped"; }; } &
        running="$running $!"
        shift 3
    done
    echo "waiting for the load balancers, and for running requests" >&2
    for each in $running; do wait "$each" || failed=1; done
    return $failed
}

# released NAMESPACE GROUP SECONDS: waits while Kubernetes replaces the pods of a service. If one takes longer than this, or keeps
# crashing, shows its log, returns to the former pod template, and fails.
released() {
    of_group="-n $1 statefulset/$2" of_pods="pod -n $1 -l app.kubernetes.io/name=$2" seen=none
    until kubectl rollout status $of_group --timeout=5s >/dev/null 2>&1; do
        state=$(kubectl get $of_group -o 'jsonpath={.status.currentRevision}:{.status.updateRevision}:{.status.updatedReplicas}') || return
        [ "$state" = "$seen" ] || seen=$state begin=$(date +%s)
        former=${state%%:*} today=${state#*:}
        today=${today%:*}
        columns='{.metadata.name}:{.status.conditions[?(@.type=="Ready")].status}:{.status.containerStatuses[0].restartCount}'
        pods=$(kubectl get $of_pods,controller-revision-hash="$today" -o "jsonpath={range .items[*]}$columns{\"\\n\"}{end}") || return
        slow=$(printf '%s\n' "$pods" | grep -v ':True:' | head -n 1)
        pod=${slow%%:*} crashes=${slow##*:}
        if [ -n "$pod" ]; then
            grace=0
        else
            # An old pod is stopping.
            grace=$(kubectl get $of_pods -o 'jsonpath={.items[0].spec.terminationGracePeriodSeconds}' 2>/dev/null) || true
        fi
        # At a first start, pods may crash until their stores are ready.
        [ "$former" != "$today" ] || crashes=0 grace=900
        if [ $(($(date +%s) - begin)) -lt $(($3 + ${grace:-0})) ] && [ "${crashes:-0}" -lt 4 ]; then
            echo "waiting for ${pod:-the pods of $2} to become ready" >&2
            sleep 1
            continue
        fi
        [ -z "$pod" ] || show_pod_log "$1" "$pod"
        if [ "$former" != "$today" ]; then
            # The revision before this one may be of another release that failed.
            number=$(kubectl get controllerrevision -n "$1" "$former" -o 'jsonpath={.revision}') || return
            kubectl rollout undo $of_group --to-revision="$number" >/dev/null || return
            # A StatefulSet does not replace a pod that never became ready.
            kubectl get $of_pods,controller-revision-hash!="$former" -o "jsonpath={range .items[*]}$columns{\"\\n\"}{end}" |
                grep -v ':True:' | while IFS=: read -r stuck _; do kubectl delete pod -n "$1" "$stuck" --ignore-not-found --grace-period=1 >/dev/null; done
            kubectl rollout status $of_group --timeout=15m >/dev/null && undone=", so the former version runs again"
        fi
        echo "${pod:-a pod of $2} did not become ready${undone:-}" >&2
        return 1
    done
}

# deployed NAMESPACE GROUP SECONDS: the same for a Deployment.
deployed() {
    of_group="-n $1 deployment/$2" own="-n $1 -l app.kubernetes.io/name=$2" seen=none
    until kubectl rollout status $of_group --timeout=5s >/dev/null 2>&1; do
        columns='{.metadata.annotations.deployment\.kubernetes\.io/revision} {.metadata.labels.pod-template-hash} {.status.readyReplicas}'
        sets=$(kubectl get replicaset $own -o "jsonpath={range .items[*]}$columns{\"\\n\"}{end}") || return
        today=$(printf '%s\n' "$sets" | sort -n | tail -n 1)
        # On full hosts, the new pod waits until an old one has stopped.
        grace=$(kubectl get $of_group -o 'jsonpath={.spec.template.spec.terminationGracePeriodSeconds}') || return
        [ "$today" = "$seen" ] || seen=$today begin=$(date +%s)
        columns='{.metadata.name}:{.status.conditions[?(@.type=="Ready")].status}:{.status.containerStatuses[0].restartCount}'
        pods=$(kubectl get pod $own,pod-template-hash="$(echo "$today" | cut -d ' ' -f 2)" -o "jsonpath={range .items[*]}$columns{\"\\n\"}{end}") || return
        slow=$(printf '%s\n' "$pods" | grep -v ':True:' | head -n 1)
        pod=${slow%%:*} crashes=${slow##*:}
        if [ $(($(date +%s) - begin)) -lt $(($3 + grace)) ] && [ "${crashes:-0}" -lt 4 ]; then
            echo "waiting for ${pod:-the pods of $2} to become ready" >&2
            sleep 1
            continue
        fi
        [ -z "$pod" ] || show_pod_log "$1" "$pod"
        # The newest revision that still serves, or else the last one.
        former=$(printf '%s\n' "$sets" | sort -rn | awk 'NR > 1 && $3 { print $1; exit }')
        kubectl rollout undo $of_group --to-revision="${former:-0}" >/dev/null || return
        kubectl rollout status $of_group --timeout=15m >/dev/null && undone=", so the former version runs again"
        echo "${pod:-a pod of $2} did not become ready${undone:-}" >&2
        return 1
    done
}

# show_pod_log NAMESPACE POD
show_pod_log() {
    echo "the last lines of the log of $2:"
    kubectl logs -n "$1" "$2" --tail=1000 | log_excerpt || true
    kubectl get pod -n "$1" "$2" -o 'jsonpath={.status.containerStatuses[0].lastState.terminated.reason}' | grep -x OOMKilled || true
} >&2

# handed_over NAMESPACE GROUP FROM TO: scales a controller of the kind FROM down, while its namesake of the kind TO starts a pod for each.
# The new pods cannot start first: those of a StatefulSet keep all others of their group off their hosts.
handed_over() {
    left=$(kubectl get -n "$1" "$3/$2" -o 'jsonpath={.spec.replicas}') || return
    replicas=$(kubectl get -n "$1" "$4/$2" -o 'jsonpath={.spec.replicas}') || return
    moved=0
    while [ "$left" -gt 0 ]; do
        left=$((left - 1))
        kubectl scale -n "$1" "$3/$2" --replicas=$left || return
        [ $moved -ge "$replicas" ] || moved=$((moved + 1))
        available="kubectl get -n $1 $4/$2 -o 'jsonpath={.status.availableReplicas}'"
        # When an old pod has gone, the scheduler may not try a waiting one again for five minutes. It tries a new one at once.
        retry="kubectl delete pod -n $1 -l app.kubernetes.io/name=$2 --field-selector spec.nodeName= --wait=false >/dev/null"
        awaits "$moved new pods of $2" 900 "$retry; $available | awk '\$1 >= $moved { print \"ready\" }'" '1 ready' || return
    done
}

traefik_installed() {
    for kind in middlewares serverstransports tlsoptions; do
        for state in create condition=Established; do kubectl wait --timeout=5m "--for=$state" "crd/$kind.traefik.io" || return; done
    done
}
