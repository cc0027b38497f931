#!/bin/sh
# Runs Nginx, and takes servers out of its upstreams while they are replaced. The comment after a server's line begins with the
# name of its check, and ends with its own name.
#
#   start                        runs Nginx
#   reload                       loads a changed nginx.conf; drained servers stay out
#   drain SECONDS SERVER…        sends these servers no new requests, and waits for the running ones: each may take so long
#   enable SECONDS [SERVER…]     after so long, sends requests to these servers again; without names, to all
#   drained                      names the servers that are drained
#   ejected                      names those that are out because they fail their readiness check
#   apply                        reloads if eject.sh has changed who is out, or watch.sh whether there is space for buffers
#
# Nginx has no API for this, so it runs on a copy of nginx.conf in which drained servers are `down`.
set -eu
marks=/tmp/drained failing=/tmp/failing late=/tmp/late lock=/tmp/reloading live=/tmp/nginx.conf
# nginx.conf as of the last start or reload. A rollout installs the new file long before that may be loaded.
loaded=/tmp/loaded.conf

# The last servers of an upstream stay in: one that may still answer is better than none. Silent servers may only be busy, so they stay in
# unless at least as many are ready to take their requests. They may also be dead, so Nginx then counts their failures itself.
# The place of `down` tells why a server is out.
render() {
    awk -v marks="$(ls $marks)" -v failures="$(ls $failing 2> /dev/null)" -v silence="$(cd $failing 2> /dev/null && grep -lsx silent -- *)" \
        -v crowded="$(ls /tmp/crowded 2> /dev/null)" -v late="$late/" -v drains="$drains" '
        BEGIN {
            split(silence, names); for (at in names) silent[names[at]]
            split(marks, names); for (at in names) drained[names[at]]
            split(failures, names); for (at in names) fails[names[at]]
        }
        $1 == "upstream" { upstream = $2 }
        { is_server = $1 == "server" && $2 != "{"; check = $(NF > 1 && $(NF - 1) != "#" ? NF - 1 : NF) }
        NR == FNR {
            if (is_server && !($NF in drained)) { has_others[upstream]; ready[upstream] += !(check in fails); busy[upstream] += (check in silent) }
            next
        }
        is_server && ($NF in drained) && (upstream in has_others) { sub(/;/, " down;") }
        is_server && !($NF in drained) && (check in fails) && ready[upstream] {
            if (check in silent && ready[upstream] < busy[upstream]) sub(/ max_fails=0/, " max_fails=3"); else sub(/ max_fails/, " down max_fails")
        }
        $1 == "if" { gsub(late "0/", late drains "/") }
        $1 == "proxy_temp_path" { is_on_disk = $2 !~ /^\/tmp/ }
        crowded && $1 == "proxy_max_temp_file_size" { sub(/ [0-9]+m;/, " 0;") }
        crowded && is_on_disk && $1 == "proxy_request_buffering" { sub(/ on;/, " off;") }
        { print }' "$1" "$1"
}

# install_scripts PID_OF_NGINX
# The mounted directory may be replaced while Nginx runs. The copy of this script also shows that the instance can drain.
install_scripts() {
    for file in nginx.sh watch.sh logs.sh access-log.tsv eject.sh checks.tsv; do
        if [ -e /etc/nginx/$file ]; then cat /etc/nginx/$file > /tmp/$file.new && mv /tmp/$file.new /tmp/$file; else rm -f /tmp/$file; fi
    done
    # After a reload, the output of this script goes to whoever has run it, and not to the log.
    output=/proc/$1/fd/2 log=/tmp/error.log
    [ -w "$output" ] || output=/dev/null
    supervise logs.sh 3>> "$output" < /dev/null >> $log 2>&1 &
    supervise watch.sh < /dev/null >> $log 2>&1 &
    if [ -e /tmp/eject.sh ]; then supervise eject.sh < /dev/null >> $log 2>&1 & else rm -rf $failing; fi
}

# These scripts exit with 0 when a reload has started their successors.
supervise() {
    until sh "/tmp/$1" || [ ! -e "/tmp/$1" ]; do
        echo "$1 has died, and starts again"
        sleep 1
    done
}

# The passwords are generated, so a hash would protect nothing that the environment does not have.
write_users() {
    mkdir -p -m 700 /tmp/users
    awk 'BEGIN {
        for (name in ENVIRON) if (name ~ /^BASIC_AUTH_/) {
            user = tolower(substr(name, 12))
            print user ":{PLAIN}" ENVIRON[name] > ("/tmp/users/" user)
        }
    }'
}

# The logins with which routes reach programs that require a token.
write_tokens() {
    mkdir -p -m 700 /tmp/tokens
    env | sed -n 's/^UPSTREAM_TOKEN_//p' | while IFS='=' read -r name token; do
        echo "set \$upstream_login \"Basic $(printf %s: "$token" | base64 | tr -d '\n')\";" > "/tmp/tokens/$name.conf"
    done
}

drained() { { ls $marks && awk '$1 == "server" && / down;/ { print $NF }' $live; } | sort -u; }

workers() {
    cat /proc/[0-9]*/stat 2> /dev/null | awk -v master="$(cat /tmp/nginx.pid)" '$2 ~ /nginx/ && $4 == master { print $1 }'
}

# Links each upstream that has had a drain to a file named after a server that is in. Sticky clients of another server stay with that anyway.
link_servers() {
    mkdir -p $late/upstreams $late/servers
    awk '$1 == "upstream" { upstream = $2; chosen = is_sticky = is_drained = "" }
        $1 == "hash" { is_sticky = 1 }
        $1 == "server" && $2 ~ /^[0-9.]+:[0-9]+$/ { if (/ down;/) is_drained = 1; else if (!chosen && !/ down /) chosen = $2 }
        $1 == "}" && upstream { if (chosen && !is_sticky) print upstream, chosen, is_drained; upstream = "" }' $live |
        while read -r upstream address is_drained; do
            link=$late/upstreams/$upstream server=$late/servers/$address
            # shellcheck disable=SC3013
            if [ "$link" -ef "$server" ] || { [ -z "$is_drained" ] && [ ! -L "$link" ]; }; then continue; fi
            : > "$server"
            ln -sf "$server" $late/link
            mv $late/link "$link"
        done
}

# load FILE: reloads Nginx with a file and the marks. Sets `old` to the workers from before, and `drains` to the number of drains that the new
# ones know of. They look for links in the folder with that number, which the next drain creates.
load() {
    # The lock of a run that was killed is taken over.
    tries=0
    until mkdir $lock 2> /dev/null || [ $((tries += 1)) -gt 150 ]; do sleep 0.2; done
    trap 'rmdir $lock' EXIT
    drains=$(sed -n "s|^ *if (-f $late/\([0-9]*\)/.*|\1|p" $live | tail -n 1)
    drains=${drains:-0}
    [ "$verb" != drain ] || drains=$((drains + 1))
    render "$1" > $live.new
    # Several loops apply changes, and another may have been first.
    if [ "$verb" = apply ] && cmp -s $live.new $live; then exit 0; fi
    nginx -q -t -c $live.new
    mv $live.new $live
    [ "$1" = $loaded ] || cat "$1" > $loaded
    # The count begins again after a configuration without routes.
    rm -f "$late/$drains" "$late/$((drains - 1000))"
    link_servers
    old=$(workers) tries=0
    kill -HUP "$(cat /tmp/nginx.pid)"
    until workers | grep -qvxF "$old"; do
        [ $((tries += 1)) -le 200 ] || { echo "Nginx did not reload: its log says why" >&2 && exit 1; }
        sleep 0.1
    done
    trap : EXIT
    rmdir $lock
}

# requests SERVER…: the connections of the old workers to these servers. Old workers close idle connections, so each is a request.
requests() {
    for worker in $old; do ls -l "/proc/$worker/fd" 2> /dev/null || true; done | awk -v names=" $* " '
        FILENAME == ARGV[1] && $1 == "server" && index(names, " " $NF " ") && / down;/ && split($2, part, /[.:]/) == 5 {
            own[sprintf("%02X%02X%02X%02X:%04X", part[4], part[3], part[2], part[1], part[5])]
        }
        FILENAME == ARGV[2] { open[$NF] }
        FILENAME == ARGV[3] && ($3 in own) && (("socket:[" $10 "]") in open) { print $10 }' $live /dev/stdin /proc/net/tcp
}

# Sets `now`, in hundredths of a second.
read_clock() {
    read -r now _ < /proc/uptime
    now=${now%.*}${now#*.}
}

# A client that keeps its connection may send an old worker one more request, within `keepalive_min_timeout` of its last response. Most do
# so right after the reload, and are spread as before. Such a request gets its own time. The others follow a stream, which may end at any time:
# they go to the linked server, so that nobody has to wait for the streams of other servers.
drain() {
    limit=$(($1 * 100))
    shift
    for server; do touch "$marks/$server"; done
    load $loaded
    read_clock
    begin=$now end=$((now + 300)) folder=$late/$((drains - 1))
    early=$(requests "$@")
    while workers | grep -qxF "$old"; do
        read_clock
        running=$(requests "$@") waited=$((now - begin))
        [ -z "$running" ] || end=$((now + 300))
        if [ ! -L "$folder" ]; then
            if [ $waited -ge 200 ]; then
                ln -s upstreams "$folder"
                read_clock
                end=$((end > now + 50 ? end : now + 50))
            fi
        elif [ "$now" -ge $end ]; then
            return
        elif [ -n "$running" ] && [ $waited -gt $((limit + 300)) ]; then
            if [ $waited -gt $((2 * limit + 300)) ] || ! echo "$running" | grep -qvxF "${early:-none}"; then
                echo "requests that outlast the drain time of $*: $(echo "$running" | grep -c .)"
                return
            fi
        fi
        sleep 0.25
    done
}

put_back() {
    pause=$1 out=
    shift
    for mark in "$marks"/*; do
        case " ${*:-${mark##*/}} " in *" ${mark##*/} "*) [ ! -e "$mark" ] || out="$out $mark" ;; esac
    done
    if [ -n "$out" ]; then
        sleep "$pause"
    elif ! drained | grep -qvxF "$(ls $marks; echo none)"; then
        # Nothing is out without its mark either, as it would be after a reload that failed.
        return
    fi
    for mark in $out; do rm -f "$failing/${mark##*/}" "$failing/${mark##*/}":* "$mark"; done
    load $loaded
}

verb=${1:-}
[ $# -eq 0 ] || shift
case $verb in
    start)
        rm -rf $late
        mkdir -p $marks
        cat /etc/nginx/nginx.conf > $loaded
        cat $loaded > $live
        write_users
        write_tokens
        install_scripts $$
        exec nginx -c $live -g 'daemon off;'
        ;;
    reload)
        install_scripts "$(cat /tmp/nginx.pid)"
        load /etc/nginx/nginx.conf
        ;;
    apply) load $loaded ;;
    ejected) awk '$1 == "server" && / down max_fails/ { sub(/.*# /, ""); print $1 }' $live | sort -u ;;
    drain) drain "$@" ;;
    enable) put_back "$@" ;;
    drained) drained ;;
    *) sed -n '/^set /q; 2,$s/^# \{0,1\}//p' "$0" >&2 && exit 2 ;;
esac
