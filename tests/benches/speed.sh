#!/usr/bin/env bash
# Measures the commands of the last release and of this checkout in turn, with the cluster of `lurus new` and ssh's default settings. Each
# version gets the same three hosts with empty disks and Docker installed. Needs what `machines.sh` needs, curl, openssl and an idle machine.
#
#   speed.sh [FOLDER]    FOLDER has the program `shop-edited` of that release; without it, that is built first
#
# PROGRAMS names a folder with that of this checkout, and VERSIONS=new measures only that one.
set -euo pipefail
shopt -s inherit_errexit
old=${1:+$(realpath "$1")}
cd "$(dirname "$0")/../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
export LC_NUMERIC=C

# shellcheck disable=SC2034
package=tests/shop hosts=(node-1 node-2 node-3) domain=shop.example.com release=lurus-test/web:1.0.2
certificate=$work/generated/shop/provided/web

get_old() { install "${old:-$(tests/releases/build.sh)}/shop-edited" "$work/bin/old"; }
get_new() {
    export FORMER=yes
    copy_programs shop shop-edited
    mv "$work/bin/shop-edited" "$work/bin/new"
}

# Asks the edges in turn until the file `writes` is gone, and prints each status.
requests() {
    # A reload answers a new HTTP/2 connection with GOAWAY, which asks for a retry that curl 7 does not make.
    # shellcheck disable=SC2016
    "${laptop[@]}" bash -c 'while [ -e "$1" ]; do
        curl --http1.1 --silent --max-time 10 --noproxy "*" --output /dev/null --write-out "%{http_code}\n" --cacert "$2" \
            --resolve "$3:443:10.0.0.1$((turn++ % 3 + 1))" "https://$3/"
        sleep 0.2
    done' bash "$work/writes" "$certificate/tls.crt" "$domain"
}

# hosts_for VERSION: three hosts with Docker, and all that a first rollout needs.
hosts_for() {
    describe "program=$1" "WEB_IMAGE=$(pinned web)"
    get_images "$work"/generated/shop/hosts/node-{1,3}
    docker tag "$(pinned web)" "$release"
    "$machines" up --docker node-1=10.0.0.11 node-2=10.0.0.12 node-3=10.0.0.13
    # shellcheck disable=SC2016
    "${laptop[@]}" sh -c 'sed -i /^KexAlgorithms/d "$HOME/.ssh/config"'
    mkdir -p "$certificate"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj "/CN=$domain" \
        -addext "subjectAltName=DNS:$domain" -keyout "$certificate/tls.key" -out "$certificate/tls.crt" 2>/dev/null
    lurus secrets shop >/dev/null
}

via=("${laptop[@]}" env "PATH=$work/bin:$PATH")

# An ssh that notes when each call ends and begins.
trace_ssh() {
    cat >"$work/bin/ssh" <<END
#!/usr/bin/env bash
begin=\$EPOCHREALTIME
$(command -v ssh) "\$@"
status=\$?
case \$1 in -G | -F) ;; *) echo "\$EPOCHREALTIME \$begin" >>$work/calls ;; esac
exit \$status
END
    chmod +x "$work/bin/ssh"
}

logins() {
    for host in "${hosts[@]}"; do on "$host" journalctl --quiet --unit ssh; done | grep -c 'Accepted publickey' || true
}

# measure NAME ARGUMENT…: a row for one command. "In sequence" is the longest chain of calls that do not overlap.
measure() {
    local before begin end
    before=$(logins) begin=$EPOCHREALTIME
    : >"$work/calls"
    lurus "${@:2}" >&2 || fail "$1 has failed"
    end=$EPOCHREALTIME
    sort -n "$work/calls" | awk -v name="$1" -v version="$version" -v logins=$(($(logins) - before)) -v begin="$begin" -v end="$end" '
        $2 >= last { chain++; last = $1 }
        END { printf "%-14s %-8s %7d %6d %12d %8.1f\n", name, version, logins, NR, chain, end - begin }' >>"$work/rows"
}

# The CPU time of all three hosts in microseconds.
cpu_time() {
    awk '$1 == "usage_usec" { sum += $2 } END { printf "%.0f\n", sum }' \
        "$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)/lurus-machines-$MACHINES"/node-?/cpu.stat
}

# median VERSION COLUMN: of the three releases.
median() { awk -v version="$1" -v column="$2" '$1 == "release" && $2 == version { print $column }' "$work/rows" | sort -n | sed -n 2p; }

remove_all
[ "${1:-}" != down ] || exit 0
trap finish EXIT
mkdir -p "$work/bin"
trace_ssh
for version in ${VERSIONS:-old new}; do
    "$machines" down
    "get_$version"
    rm -rf "$work/generated" "$work/secrets" "$work/consent" "$work/.git"
    new_repository
    hosts_for "$version"

    measure "first start" rollout shop --yes
    # The first backup would compete for the processor.
    eventually lurus status shop --on hosts
    sleep 20
    measure status status shop --on hosts
    measure "nothing to do" rollout shop --yes
    touch "$work/writes"
    requests >"$work/requests.$version" &
    writer=$!
    for image in "$release" "$(pinned web)" "$release"; do
        describe "WEB_IMAGE=$image"
        measure release rollout shop --yes
    done
    rm "$work/writes"
    wait "$writer"
    before=$(cpu_time)
    sleep 90
    echo "$version, idle: $((($(cpu_time) - before) / 90000)) thousandths of a core" >>"$work/idle"
done

printf '%-14s %-8s %7s %6s %12s %8s\n' command version logins calls "in sequence" seconds
sort --stable --key 1,1 "$work/rows"
cat "$work/idle"
awk -v old="$(median old 6)" -v new="$(median new 6)" -v before="$(median old 5)" -v now="$(median new 5)" 'BEGIN {
    if (old && new) printf "the median release: %d calls in sequence instead of %d, and %.2f of the time\n", now, before, new / old
}'
for file in "$work"/requests.*; do
    awk -v version="${file##*.}" '$1 != 200 { failed++ } END { printf "%s release: %d of %d requests failed\n", version, failed, NR }' "$file"
done
! grep -qvx 200 "$work"/requests.* || fail "a release has lost requests"
