# shellcheck shell=sh disable=SC2034
# SERVICE NAMESPACE IMAGE PATH…: compares the VOLUMEs of an image that this host has with the paths of the description.
set -eu
status=0 service=$1 namespace=$2 image=$3
shift 3
how_to_save() { echo "  a new volume does not get the files of a running pod: first save them with \`kubectl cp $namespace/POD:$1 saved\`" >&2; }
digests() { grep -o 'sha256:[0-9a-f]\{64\}' || true; }

# configs DIGEST: the configurations below an index or a manifest. Those of other platforms are not here.
configs() {
    blob=$(k3s ctr content get "$1" 2> /dev/null | tr -d '\n')
    case $blob in
        *'"rootfs"'*) printf '%s\n' "$blob" && return ;;
        *'"manifests"'*) ;;
        *) blob=$(printf %s "$blob" | grep -o '"config" *: *{[^}]*' || true) ;;
    esac
    for digest in $(printf %s "$blob" | digests); do configs "$digest"; done
}

# containerd writes out the registry, and has no tag beside a digest.
case $image in *@*) end=@${image#*@} ;; *) end=/$image ;; esac
found=$(k3s ctr images list | while read -r name _ digest _; do
    case /$name in *"$end") configs "$digest" ;; esac
done)
[ -n "$found" ] || { echo "$service: cannot read the configuration of $image: see \`sudo k3s ctr images list\`" >&2 && exit 1; }
volumes=$(printf '%s\n' "$found" | grep -oE '"Volumes" *: *\{( *"[^"]*" *: *\{ *\} *,?)*' | grep -o '"[^"]*"' | grep -vx '"Volumes"' | tr -d '"' | sort -u)
printf '%s\n' "$volumes" | { check_volumes "$@"; exit "$status"; }
