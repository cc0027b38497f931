# shellcheck shell=sh
# The hosts of `faults.rs`. Their state is in the files of this folder, and a flag is set while its file is not empty.
# shellcheck disable=SC2154

sleep() { echo >>"ticks.$$"; }
date() (
    now=0
    while read -r _; do now=$((now + 5 + (now > 60) * 2000)); done <"ticks.$$"
    echo $now
)
: >"ticks.$$"
tar() { :; }
# Cases run side by side in one process, which has one such folder, and their members have the same names.
marks=$LURUS_RUN_DIR LURUS_RUN_DIR=$PWD
# Only a fault reaches a time limit, however busy the machine is.
attempt_limit=3000 probe_limit=3000

unsafe() { echo "$*" >>violations; }

restart() {
    [ "$1" != "$primary" ] || unsafe "$1 restarts without a switchover"
    for flag in is.starting.* is.lagging is.unwatched; do
        [ ! -s "$flag" ] || unsafe "$1 restarts although $flag"
    done
    case $1 in
        pg-*) echo 1 >is.lagging ;;
        web-*) [ -s "is.drained.$1.node-1" ] && [ -s "is.drained.$1.node-2" ] || unsafe "$1 restarts while it gets requests" ;;
    esac
    echo 1 >"is.starting.$1"
    echo 1 >is.unwatched
    echo 1 >"new.$1"
}

ssh() {
    number=${1#node-}
    case $* in
        *' sh -s on-host') call=script ;;
        */switchover*) call=switchover ;;
        */leader*) call=leads ;;
        *promtool*) call=alerts ;;
        *patronictl*) call=replicas ;;
        *pending_restart*) call=settings ;;
        *_standby*) call=standby ;;
        *' drain '*) call=drain ;;
        *' enable '*) call=enable ;;
        *' up -d '* | *' restart '*) call=restart ;;
        *' revert '*) call=revert ;;
        *' inspect '*) call=inspect ;;
        *' ps '*) call=containers ;;
        *curl* | *readiness.sh* | *pg_isready*) call=ready ;;
        *' take' | *'/put'*) call=files ;;
        *' logs '* | *' events '* | *' true' | *" true'") call=other ;;
        *) unsafe "an unknown call: $*" && return 1 ;;
    esac
    case $* in *web-1*) member=web-1 ;; *web-2*) member=web-2 ;; *) member=$group-$number ;; esac

    echo "$1 $call" >>calls
    count=0
    while read -r earlier_call; do [ "$earlier_call" != "$1 $call" ] || count=$((count + 1)); done <calls
    if [ "$1 $call" = "$faulty" ] && [ $count -ge "$from" ]; then
        # A failure lasts, and is silent, as when a shared connection breaks.
        [ "$fault" = hangs ] || return 255
        if [ $count = "$from" ]; then
            # The innermost time limit is reached.
            if [ -n "${timer:-}" ]; then kill -ALRM "$timer"; else : >"$marks/hangs.$$"; fi
            command sleep 900 && unsafe "nothing has ended a call that hangs"
            return 255
        fi
    fi

    read -r primary <primary
    case $call in
        # Each call in it may fail or hang too, as Docker may.
        script) (eval "$(sed '1,/^host_script=/d')") ;;
        leads) [ "$member" = "$primary" ] ;;
        switchover) [ "$member" != "$primary" ] || echo "pg-$((number % 3 + 1))" >primary ;;
        alerts) : >is.unwatched ;;
        replicas) : >is.lagging && printf 'pg-1 %s lag 0\n' 'Leader running' 'Sync Standby streaming' 'Replica streaming' ;;
        settings) echo 'restarts: [] paused: False' ;;
        standby) echo pg-2 sync_standby ;;
        drain) echo 1 >"is.drained.$member.$1" ;;
        enable)
            [ ! -s "is.starting.$member" ] || unsafe "$member gets requests before it is ready"
            : >"is.drained.$member.$1"
            ;;
        restart) restart "$member" ;;
        revert) : >"new.$member" ;;
        inspect) echo "running:$((number == 1 && count > ${crashes_after:-999}))" ;;
        containers)
            # Docker runs no readiness checks.
            [ "$group" = web ] || : >"is.starting.$member"
            echo "$member:running:healthy:0"
            ;;
        ready) : >"is.starting.$member" ;;
    esac
}
