#!/bin/sh
# The programs of three hosts, for safeguards.rs and release.rs. Each host's /opt/lurus is a folder in $RIG, where files also say what is wrong.
# For another login shell, such as zsh, commands would arrive encoded, and their paths would stay those of this machine.
export SHELL=/bin/sh

# Lines of `MEMBER STATE IMAGE FILES`. Without a host, they are those of `local`.
containers() {
    if [ -n "${HOST:-}" ]; then set -- "$RIG/$HOST/shop/docker-compose.yml"; else set -- "$RIG"/generated/shop/local/docker-compose*.yml; fi
    awk '/^[a-z]/ { section = $1 } section != "services:" { next }
        { gsub(/"/, "") }
        /^  [a-z]/ { name = substr($1, 1, length($1) - 1) }
        $1 == "image:" { image[name] = $2 }
        $1 == "lurus.config:" { files[name] = $2 }
        $1 == "profiles:" { scheduled[name] = 1 }
        END { for (name in image) if (!scheduled[name]) print name, image[name], files[name] }' "$@" | sort |
        while read -r name image files; do
            state=running
            [ ! -e "$RIG/stopped.$name" ] || state=exited
            [ ! -e "$RIG/unanswered.$name" ] || state=unhealthy
            [ ! -e "$RIG/outdated.$name" ] || files=older
            echo "$name $state $image $files"
        done
}

# What the checks of PostgreSQL ask for.
gates() {
    printf '%s\n' 'restarts: [] paused: False' 'pg-2 sync_standby' 'pg-1 Leader running lag 0' 'pg-2 Replica streaming lag 0'
    [ -e "$RIG/degraded" ] || echo 'pg-3 Replica streaming lag 0'
}

# Lines of `docker ps`. A health check is repeated only for an ID that is hexadecimal.
listing() {
    containers | while read -r name state image files; do
        id=$name
        case $state in
            running) status='Up 1 hour' ;;
            unhealthy) state=running status='Up 1 hour (unhealthy)' id=$(hexadecimal "$name") ;;
            *) status='Exited (0) 1 hour ago' ;;
        esac
        printf '%s\t%s\t%s\t%s\t%s\thash\t%s\n' "$id" "$name" "$state" "$status" "$image" "$files"
    done
}

hexadecimal() { printf %s "$1" | od -An -tx1 | tr -d ' \n'; }

docker() {
    for flag in "$RIG"/unanswered.*; do
        silent=${flag##*.}
        [ ! -e "$flag" ] || case " $* " in
            *' exec '*"-$silent-1 "* | *' exec '*" $silent "* | " exec $(hexadecimal "$silent") "*) return 124 ;;
            ' inspect '*Healthcheck*) echo "45000000000 true" && return ;;
        esac
    done
    case " $* " in
        *' exec '*/leader* | *' exec '*/primary*) case "$*" in *' pg-1 '* | *-pg-1-1*) ;; *) return 1 ;; esac ;;
        *' exec '*'etcdctl version'*) ;;
        *' exec '*etcdctl*) return 1 ;;
        *' exec '*'list -f json'* | *' exec '*/cluster*) gates ;;
        *' exec '*/patroni/differences.sh*) [ ! -e "$RIG/differences" ] || cat "$RIG/differences" ;;
        *' exec '* | *' run '*) ;;
        *' compose '*' ps '*ExitCode*) containers | awk '{ print $1 ":" $2 "::0" }' ;;
        *' up '* | *' stop '* | *' start '* | *' restart '*) echo "$*" >>"$RIG/changes" ;;
        *' version '*) echo 28.0.0 ;;
        *' config --format json '*) cat "$RIG/compose.json" ;;
        *' config --hash '*) containers | awk '{ print $1, "hash" }' ;;
        ' ps '*'{{.ID}}'*) listing ;;
        ' ps '*'{{.State}} {{.Image}}'*) containers | cut -d ' ' -f 1-3 | sed 's/ unhealthy / running /' ;;
        ' ps '*config-hash*) containers | awk '{ print $1, ($4 == "older" ? "older" : "hash"), "28.0.0" }' ;;
        ' inspect '*RestartCount*) echo running:0 ;;
        ' inspect '*State.Health*) echo running:healthy:0 ;;
    esac
}

case ${0##*/} in
    docker) docker "$@" ;;
    sudo) [ "$1" != -n ] || shift; exec "$@" ;;
    hostname) echo 10.0.0.1"${HOST#node-}" 10.0.1.1"${HOST#node-}" 10.0.2.1"${HOST#node-}" ;;
    # For release.rs, a new instance answers at the third try.
    curl) ! grep -qs " up .* web-${HOST#node-}\$" "$RIG/changes" || { echo >>"$RIG/polls.$HOST" && [ "$(wc -l <"$RIG/polls.$HOST")" -ge 3 ]; } ;;
    df) printf '\n/ 999999999 0 999999999\n' ;;
    ssh)
        while case $1 in -G | -O) exit ;; -o) shift ;; -*) ;; *) false ;; esac; do shift; done
        export HOST="$1"
        shift
        [ ! -e "$RIG/down.$HOST" ] || { echo "No route to host" >&2 && exit 255; }
        if [ -d "$RIG/waiting" ]; then
            printf '%s\n' "$HOST $*" >>"$RIG/calls"
            mkfifo "$RIG/waiting/$$" && read -r _ <"$RIG/waiting/$$"
        fi
        inside() { sed "s|/opt/lurus|$RIG/$HOST|g"; }
        line=$(printf %s "$*" | inside)
        case $line in
            *'sh -s observe'*)
                script=$(inside)
                [ ! -e "$RIG/unanswered.$HOST" ] || script=$(printf '%s\n' "$script" | sed "s/^ask readiness .*/ask readiness 50 'exit 124'/")
                printf '%s\n' "$script" | sh -c "$line" | sed "s|^$RIG/$HOST|/opt/lurus|"
                ;;
            # The host's script would set up this machine.
            *'sh -s on-host') inside | sed 's|sh [^ ]*/rollout\.sh|true|g' | sh -c "$line" ;;
            *' tar -'*) sh -c "$(printf %s "$line" | sed 's|; sh [^ ]*/rollout\.sh|; :|')" ;;
            *rollout.sh* | */migrate-web.sh* | *'sh -s'*) ;;
            *) exec sh -c "$line" ;;
        esac
        ;;
esac
