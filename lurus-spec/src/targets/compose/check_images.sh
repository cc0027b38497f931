# check-images.sh MEMBER…: compares the pulled images of these members with the description. It starts nothing and changes no volume.
# shellcheck disable=SC2016,SC2317,SC2329
set -eu
status=0 probe=''
work=$(mktemp -d)
discard() { [ -z "$probe" ] || docker rm --volumes "$probe" > /dev/null; probe=''; }
trap 'discard; rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM

# image SERVICE CONTAINER PATH…: each VOLUME of the member's image has to be among the paths.
image() {
    service=$1 container=$2
    shift 2
    # Read from the compose file, so that a release does not change this script.
    image=$(awk -v head="  ${member:?}:" '{ gsub(/["\r]/, "") } $0 == head { found = 1 } found && $1 == "image:" { print $2; exit }' "$(dirname "$0")"/docker-compose*.yml)
    docker image inspect --format '{{range $path, $_ := index .Config "Volumes"}}{{println $path}}{{end}}' "$image" > "$work/volumes"
    check_volumes "$@" < "$work/volumes"
}

how_to_save() {
    if docker container inspect "$container" > /dev/null 2>&1; then
        echo "  a new volume does not get the present files: first save them with \`docker cp $container:$1 .\`" >&2
    fi
}

# A container that never runs, so the image needs no shell.
create() { discard && probe=$(docker create --network none --entrypoint none "$@" "$image"); }

# archive PATH BYTES: the start of a path of that container, in $work/tar. Fails if there is no such path.
archive() {
    docker cp --follow-link "$probe:$1" - 2> "$work/error" | head -c "$2" > "$work/tar"
    [ ! -s "$work/tar" ] || return 0
    grep -qiE 'could not find|no such container:path' "$work/error" || { cat "$work/error" >&2 && exit 1; }
    return 1
}

# look PATH: sets its `mode`, `owner` and `group`, and `entries` to 1 if it is empty.
look() {
    archive "$1" 20480 || return
    # GNU tar prints `mode owner/group`, BSD tar `mode links owner group`. Both complain that the archive is cut.
    tar --numeric-owner -tvf "$work/tar" 2> /dev/null |
        awk 'NR == 1 { first = $1 " " (sub("/", " ", $2) ? $2 : $3 " " $4) } END { print first, NR }' > "$work/found"
    read -r mode owner group entries < "$work/found"
    [ -n "$entries" ] || { echo "tar cannot read $1 of $image" >&2 && exit 1; }
}

# runs_as USER MAY_CHOWN GROUP…: sets `uid` and `gids` as Docker would. Without a user, the image decides.
runs_as() {
    user=$1 may_chown=$2
    shift 2
    [ -n "$user" ] || user=$(docker image inspect --format '{{with index .Config "User"}}{{.}}{{else}}0{{end}}' "$image")
    create
    for table in passwd group; do
        if archive "/etc/$table" 1048576; then tar -xOf "$work/tar"; fi > "$work/$table"
    done
    awk -F : -v user="$user" '
        BEGIN { has_group = split(user, given) > 1; uid = given[1] == "root" ? 0 : given[1]; gids = has_group ? given[2] : 0 }
        FILENAME ~ /passwd$/ { if (name == "" && ($1 == uid || $3 == uid)) { name = $1; uid = $3; if (!has_group) gids = $4 }; next }
        has_group ? $1 == given[2] : name != "" && index("," $4 ",", "," name ",") { gids = gids " " $3 }
        END { print uid, gids }' "$work/passwd" "$work/group" > "$work/found"
    read -r uid gids < "$work/found"
    gids="$gids $*"
}

# Whether that user can write to what `look` has found, or can change that.
can_write() {
    if [ "$uid:$may_chown" = 0:true ] || [ "$uid" = "$owner" ]; then return; fi
    case " $gids " in
        *" $group "*) case $mode in ?????w*) return ;; esac ;;
        *) case $mode in ????????w*) return ;; esac ;;
    esac
    return 1
}

# volume NAME PATH own|shared
volume() {
    mode=drwxr-xr-x owner=0 group=0 entries=1
    docker volume ls --quiet > "$work/volumes"
    if grep -qxF "$1" "$work/volumes"; then
        create --volume "$1:/.volume:ro,nocopy"
        look /.volume
    fi
    # An empty volume gets the owner of the image's directory. For a shared one, that may be another image.
    if [ "$entries" = 1 ]; then
        [ "$3" = own ] || return 0
        create
        look "$2" || true
    fi
    if can_write; then return; fi
    fix="write \`.user($owner)\`"
    [ "$owner" != 0 ] || fix="create $2 in the image, owned by user $uid"
    case $mode in ?????w*) fix="add \`.extra_group($group)\`" ;; esac
    [ "$uid" != 0 ] || fix="if the image changes to that user by itself, add \`.drops_to_user($owner)\`; otherwise $fix"
    problem "user $uid cannot write to the volume at $2, which belongs to $owner:$group ($mode)" "$fix" \
        "or stop what uses the volume, and change its owner on that machine:" \
        "docker run --rm --volume $1:/volume busybox sh -c 'touch /volume/.keep && chown -R $uid:${gids%% *} /volume'"
}

host_path() {
    [ -e "$1" ] || problem "this machine has no $1" "create it, and let the program's user access it"
}

