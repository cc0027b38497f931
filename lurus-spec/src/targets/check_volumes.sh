# shellcheck shell=sh disable=SC2034,SC2154
problem() { printf '%s: %s\n' "$service" "$1" >&2 && shift && printf '  %s\n' "$@" >&2 && status=1; }

# check_volumes PATH…: each VOLUME of `image`, one in each line of the input, has to be among the paths of `service`.
check_volumes() {
    while IFS= read -r path; do
        [ -n "$path" ] || continue
        path=/${path#/} && path=${path%/}
        case " $* " in *" $path "*) continue ;; esac
        name=$(printf %s "${path##*/}" | tr '[:upper:]' '[:lower:]' | tr -c a-z0-9 - | sed 's/^-*//')
        problem "$image has \`VOLUME $path\`, which the description lacks: each instance would have its own files there, without a backup" \
            "to keep the files, add \`.volume(\"$name\", \"$path\", \"1GiB\")\`, or \`.shares(…)\` if another service has that volume" \
            "if they may be lost, add \`.anonymous_volume(\"$path\")\`, which changes no container"
        how_to_save "$path"
    done
}
