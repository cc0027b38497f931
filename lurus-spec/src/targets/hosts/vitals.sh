# shellcheck shell=sh
# What a host tells `status` about the present moment. Whoever sends it sets `home`, `before` and `issued`, and appends the questions.
export LC_ALL=C NO_GRACE=yes
answers=$(mktemp -d -p /run) || exit
trap 'rm -rf "$answers"' EXIT

# ask NAME COMMAND…: one at a time, because all at once would time out on a busy host. One that takes longer continues in the background.
ask() {
    name=$1
    shift
    { said=$("$@" 2>&1); printf '==> %s %s\n%s\n' "$name" $? "$said"; } </dev/null >"$answers/$name" &
    for pause in 0.03 0.03 0.06 0.1 0.1 0.2 0.2 0.3 0.5; do [ -s "$answers/$name" ] || sleep $pause; done
}

twice() { if first=$("$@" 2>&1); then printf '%s\n' "$first"; else "$@"; fi; }

# Until a rollout is done, the former files describe what runs.
installed() {
    [ ! -d "$before" ] || home=$before
    [ ! -e "$home/$1" ] || sh "$home/$1"
}

readiness() {
    first=$(installed readiness.sh) || return
    if echo "$first" | grep -q '^service_ready.* 0$'; then installed readiness.sh; else echo "$first"; fi
}

# reaches ADDRESS PORT: a refusal is an answer too.
reaches() {
    timeout 3 bash -c ": </dev/tcp/$1/$2"
    [ $? != 124 ]
}

# Lines of `PERCENT FREE-KIB MOUNT`.
disks() { df -Pk / "$(timeout 6 docker info --format '{{.DockerRootDir}}')/volumes" 2>/dev/null | awk 'NR > 1 { print $5 + 0, $4, $6 }'; }

# Lines of `DAYS NAME`. The members of a host get theirs at the same time, so one stands for all.
certificates() {
    set -- "$home"/provided/tls.d/*/tls.crt
    for folder in "$home"/provided/* "${1%/*}"; do
        file=$folder/served.pem name=${folder##*/}
        [ -e "$file" ] && case $issued in *" $name "*) ;; *) false ;; esac || file=$folder/tls.crt
        [ "$file" != "$1" ] || name=members
        ends=$([ -e "$file" ] && openssl x509 -noout -enddate -in "$file") || continue
        echo "$((($(date -d "${ends#*=}" +%s) - $(date +%s)) / 86400)) $name"
    done
}
