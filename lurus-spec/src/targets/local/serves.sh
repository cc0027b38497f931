end=$(($(date +%s) + limit))
serves() {
    member=$1
    shift
    echo "waiting for $member"
    until said=$("$@" 2>&1); do
        [ "$(date +%s)" -lt "$end" ] || { echo "$member does not serve after $limit s: $said" >&2; exit 1; }
        sleep 2
    done
}
