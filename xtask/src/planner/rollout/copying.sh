# shellcheck shell=sh
# Copies volumes between hosts through this machine, so that the hosts need no login to each other.

# copy_volume FROM TO PROJECT VOLUME live|final: sends what differs from the copy that TO has so far.
copy_volume() (
    folder=$(mktemp -d) || exit 75
    trap 'rm -rf "$folder"' EXIT
    mkfifo "$folder/back" || exit 75
    # The receiver succeeds only if the sender has completed the protocol.
    # shellcheck disable=SC2094
    moving "$1" "$3" send "$4" "$5" <"$folder/back" | moving "$2" "$3" receive "$4" "$5" >"$folder/back"
)

# copy_live FROM TO PROJECT VOLUME…: copies volumes in use, and repeats that until a round is short, or hardly shorter than the one before.
copy_live() (
    from=$1 to=$2 project=$3 round=1 before=''
    shift 3
    while true; do
        begin=$(date +%s)
        for volume; do
            echo "waiting for the copy of $volume, round $round" >&2
            copy_volume "$from" "$to" "$project" "$volume" live || exit
        done
        took=$(($(date +%s) - begin))
        if [ "$took" -le 15 ] || [ $((took * 2)) -gt "${before:-$((took * 2))}" ]; then exit 0; fi
        round=$((round + 1)) before=$took
    done
)
