# A host that asks for a password, or does not answer, is not waited for.
patience="-o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=15"
ssh() { command ssh $patience "$@"; }

# shown SECONDS COMMAND ['COUNT PATTERN' …]: repeats a command until its output has so many lines like each pattern; without any
# pattern, until it prints nothing.
shown() {
    end=$(($(date +%s) + $1)) typed=$2
    shift 2
    while true; do
        printed=$( (eval "$typed") 2>&1 | tr -s ' \t\r' ' ')
        lacks=
        if [ $# -eq 0 ] && [ -n "$(printf %s "$printed" | tr -d ' \n')" ]; then lacks="the end of this: $printed"; fi
        for wanted; do
            count=$(printf '%s\n' "$printed" | grep -cE -- "^ ?${wanted#* } ?\$" || true)
            [ "$count" -ge "${wanted%% *}" ] || lacks=$wanted
        done
        [ -n "$lacks" ] || return 0
        if [ "$(date +%s)" -ge "$end" ]; then
            printf '%s\nit does not show: %s\n' "$printed" "$lacks" | tail -n 8 >&2
            return 1
        fi
        printf 'it does not show yet: %s\n' "$lacks" | head -n 1 >&2
        sleep 2
    done
}

# ready STATES PROJECT HOST MEMBER…: waits until all these members are in one of the states (running|exited), and well. Without a host,
# they are on this machine.
ready() {
    states=$1 asks="${3:+ssh $3 }docker compose -p $2 ps --all --format {{.Service}}:{{.State}}:{{.Health}}:{{.ExitCode}}"
    shift 3
    asks="$asks $*"
    for member; do
        shift
        set -- "$@" "1 $member:($states):(healthy)?:0"
    done
    shown 900 "$asks" "$@" && return
    printf 'not ready: %s\n' "$(eval "$asks" | tr '\n' ' ')" >&2
    return 1
}

# soon COMMAND: succeeds if a member passes its health check within a few seconds. The engine would not run it before ten have passed.
soon() {
    for _ in 1 2 3 4 5 6 7 8; do
        sleep 1
        if (eval "$1") >/dev/null 2>&1; then return; fi
    done
    return 1
}

# calm COMMAND [ALERT…]: fails if the command names an alert that is not among these. Whoever watches may be away for a moment.
calm() {
    typed=$1
    shift
    fires=$( (eval "$typed") 2>/dev/null) || return 0
    for known; do fires=$(printf '%s\n' "$fires" | grep -vxF -- "$known"); done
    [ -n "$fires" ] || return 0
    printf 'since this began, an alert fires: %s\n' "$(printf '%s' "$fires" | tr '\n' ' ')" >&2
    return 1
}

# copied IMAGE FROM TO: brings an image from one host to another, unless that one has it.
copied() {
    id=$(ssh "$2" docker image inspect --format '{{.Id}}' "$1") || return
    there=$(ssh "$3" docker image inspect --format '{{.Id}}' "$1" 2>/dev/null)
    [ "$there" = "$id" ] || ssh "$2" docker save "$1" | ssh -C "$3" docker load --quiet
}

# loaded IMAGE ID FILE TO: brings a saved image to a host, unless that one has it.
loaded() {
    there=$(ssh "$4" docker image inspect --format '{{.Id}}' "$1" 2>/dev/null)
    case $there in
        sha256:$2*) ;;
        *) ssh -C "$4" docker load --quiet <"$3" ;;
    esac
}

# encrypted STORE COMMAND…: each command names the clients that speak plain. Succeeds once they have named none five times in a row,
# because clients come and go, and fails if they still name one after half a minute.
encrypted() {
    store=$1 end=$(($(date +%s) + 30)) rounds=0
    shift
    while true; do
        plain=$(for typed; do (eval "$typed") || exit; done) || return
        if [ -z "$plain" ]; then
            rounds=$((rounds + 1))
            [ "$rounds" -lt 5 ] || return 0
        else
            rounds=0
            [ "$(date +%s)" -lt "$end" ] || break
        fi
        sleep 1
    done
    printf '%s would refuse these clients, which speak plain: %s. Let them use TLS, or keep it at `Encryption::Accepted` with `cluster.encryption_of(…)`\n' \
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
    ssh "$2" "docker ps -q -f $label.project=$1 -f $label.service=$3 -f $label.oneoff=True | xargs -r docker stop" || return
    wait
    return $code
}

# The credentials that a rollout has copied from K3S come before all others.
kubectl() {
    if [ -e kubeconfig ]; then command kubectl --kubeconfig kubeconfig "$@"; else command kubectl "$@"; fi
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
    shown 900 "kubectl get $of_pod -o 'jsonpath=$3: $revision $state'" "1 $3: $today True"
}
