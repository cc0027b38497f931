# Looks for what is in the way of this cluster on this machine: taken ports and address ranges, and routes that its networks would hide.
# It changes nothing, and exits with 1 if the whole cluster cannot start. `secrets.sh` and `cargo xtask up` run it.
set -eu
CDPATH='' cd -- "$(dirname -- "$0")"
export LC_ALL=C

# Each of these functions prints facts for `report`, one on a line.
containers() {
    docker ps --format 'container {{.Names}} ={{.Label "com.docker.compose.project"}} ={{.Label "com.docker.compose.service"}} {{.Ports}}'
}

networks() {
    ids=$(docker network ls --quiet) || return
    # shellcheck disable=SC2086
    [ -z "$ids" ] || docker network inspect --format 'network {{.Name}} {{.Id}} {{range .IPAM.Config}}{{.Subnet}} {{end}}' $ids
}

sockets_and_routes() {
    case ${DOCKER_HOST:-} in tcp://* | ssh://*) return ;; esac
    if [ -r /proc/net/tcp ]; then
        for table in tcp tcp6 udp udp6 route; do
            [ ! -r "/proc/net/$table" ] || sed "1d; s/^/proc ${table%6} /" "/proc/net/$table"
        done
        # Tailscale and others keep their routes in a table of their own, which /proc does not show.
        ip -4 route show table all 2> /dev/null | sed -n 's|^\([0-9][0-9./]*\) .*dev \([^ ]*\) table .*|route \1 \2|p'
    elif sockets=$(netstat -an); then
        # On macOS, Docker's networks are inside a virtual machine, and hide no route.
        printf '%s\n' "$sockets" | sed 's/^/netstat /'
    else
        echo 'warning: cannot list the ports that other programs use' >&2
    fi
}

moved_ports() { [ ! -e .env ] || sed -n 's/^LOCAL_PORT_\([0-9]*\)=/moved \1 /p' .env; }

report() {
    awk -v cluster="$cluster" -v project="$project" '
        function hex(text,    i, n) {
            for (i = 1; i <= length(text); i++) n = 16 * n + index("0123456789ABCDEF", substr(text, i, 1)) - 1
            return n
        }
        function dotted(text) { return hex(substr(text, 7, 2)) "." hex(substr(text, 5, 2)) "." hex(substr(text, 3, 2)) "." hex(substr(text, 1, 2)) }
        function start(range,    part) { split(range, part, "[./]"); return ((part[1] * 256 + part[2]) * 256 + part[3]) * 256 + part[4] }
        function size(range) { return 2 ^ (32 - substr(range, index(range, "/") + 1)) }
        function overlap(a, b) { return start(a) < start(b) + size(b) && start(b) < start(a) + size(a) }
        function problem(text) { print text; status = 1 }
        function is_free(offset,    i, key) {
            for (i = 1; i <= ports; i++) {
                key = (number[i] + offset) "/" protocol[i]
                if (number[i] + offset > 65535 || (key in listening) || (key in container)) return 0
            }
            return 1
        }

        $1 == "port" { number[++ports] = $2; protocol[ports] = $3; member[ports] = $4; publishes[$4] }
        $1 == "subnet" { name[++subnets] = $2; subnet[subnets] = $3; is_production[subnets] = $4 == "production" }
        $1 == "moved" { moved[$2] = $3 }
        $1 == "container" {
            # 127.0.0.1:5000-5001->5000-5001/tcp,
            for (i = 5; i <= NF; i++) {
                if ($i !~ /^(127\.0\.0\.1|0\.0\.0\.0):/) continue
                split($i, field, "[:>/,]")
                split(field[2], span, "-")
                for (port = span[1] + 0; port <= (span[2] == "" ? span[1] : span[2]) + 0; port++) {
                    container[port "/" field[4]] = $2
                    if ($3 == "=" project) service[port "/" field[4]] = substr($4, 2)
                }
            }
        }
        $1 == "network" {
            bridges[$2 == "bridge" ? "docker0" : "br-" substr($3, 1, 12)]
            for (i = 4; i <= NF; i++) if ($i !~ /:/) { network[++networks] = $2; pool[networks] = $i }
        }
        $1 == "proc" && ($2 $6 == "tcp0A" || $2 $6 == "udp07") && $4 ~ /^(0+|(0+FFFF0000)?0100007F):/ {
            listening[hex(substr($4, index($4, ":") + 1)) "/" $2]
        }
        $1 == "proc" && $2 == "route" {
            has_routes = 1
            for (prefix = 0; 2 ^ (32 - prefix) > 2 ^ 32 - start(dotted($10)); prefix++) continue
            # Anything wider is a default route, or a half of one that a VPN has set.
            if (prefix >= 8) { route[++routes] = dotted($4) "/" prefix; device[routes] = $3 }
        }
        $1 == "route" && $2 !~ /\/[0-7]$/ { route[++routes] = $2 (index($2, "/") ? "" : "/32"); device[routes] = $3 }
        # BSD lets a program listen on the loopback address while another has the port on all addresses.
        $1 == "netstat" && $5 ~ /^127\.0\.0\.1\./ && $6 == "*.*" { listening[substr($5, 11) "/" substr($2, 1, 3)] }

        END {
            for (i = 1; i <= ports; i++) {
                key = (number[i] in moved ? moved[number[i]] : number[i]) "/" protocol[i]
                needed = "port " key ", which " member[i] " needs, is "
                if (key in service) {
                    if (service[key] == member[i] || !(service[key] in publishes)) continue
                    problem(needed "still published by " service[key])
                    must_stop = 1
                } else if ((key in container) || (key in listening)) {
                    problem(needed "taken by " (key in container ? "the container " container[key] : "another program"))
                    must_move = 1
                }
            }
            if (must_move) {
                for (offset = 10000; offset < 65535 && !is_free(offset); offset += 1000) continue
                setting = ", or move all ports on this machine: set LOCAL_PORT_OFFSET=" offset " in generated/" cluster "/local/secrets/.env"
                print "  help: stop what has the port" (offset < 65535 ? setting : "")
            }

            for (i = 1; i <= subnets; i++) {
                ours = "the network " name[i] " (" subnet[i] ")"
                exists = hides = 0
                for (j = 1; j <= networks; j++) {
                    if (network[j] == project "_" name[i]) {
                        exists = 1
                        if (pool[j] != subnet[i]) { problem(ours " still has the range " pool[j] " in Docker"); must_stop = 1 }
                    } else if (overlap(subnet[i], pool[j])) {
                        problem(ours " overlaps the Docker network " network[j] " (" pool[j] ")")
                        if (network[j] != "bridge") print "  help: stop what uses that one, and run `docker network rm " network[j] "`"
                        needs_range = 1
                    }
                }
                for (j = 1; j <= routes; j++) {
                    if ((device[j] in bridges) || !overlap(subnet[i], route[j])) continue
                    print "warning: " ours " overlaps the route to " route[j] " on " device[j] ": while it exists, this machine cannot reach both"
                    needs_range = hides = 1
                }
                # The way to the hosts may be the default route, or a VPN that is not connected now.
                if (has_routes && is_production[i] && !exists && !hides) shared = shared (shared == "" ? "" : ", ") subnet[i]
            }
            if (shared != "") print "note: while " cluster " runs here, this machine cannot reach its hosts at " shared
            if (needs_range || shared != "") {
                print "  help: to give a network another range on local Docker, set `local` beside its `cidr` in spec/; if it has data, first read `cargo xtask explain L0911`"
            }
            if (must_stop) print "  help: run `docker compose -f generated/" cluster "/local/docker-compose.distributed.yml down`, which keeps the data"
            exit status
        }'
}

# check CLUSTER PROJECT: the input has lines `port NUMBER PROTOCOL MEMBER` and `subnet NETWORK RANGE local|production`.
check() {
    cluster=$1 project=$2
    # A network may be removed after Docker has listed it.
    { pools=$(networks 2> /dev/null) || pools=$(networks); } && facts=$(cat && moved_ports && containers && sockets_and_routes) ||
        { echo 'cannot ask Docker for its ports and networks: check it with `docker info`' >&2 && exit 1; }
    printf '%s\n' "$pools" "$facts" | report >&2
}

