# What a host does for members that move: moving.sh PROJECT WORD ARGUMENT…. Each word may be repeated.
project=$1 word=$2 label=com.docker.compose
shift 2
# A container of somebody else inherits the first label from an image that Compose has built.
own() { docker ps --quiet --filter "label=$label.project=$project" --filter "label=$label.oneoff" "$@"; }
containers() { for member; do own --all --filter "label=$label.service=$member" || return; done; }
path_of() { docker volume inspect --format '{{.Mountpoint}}' "${project}_$1"; }
# Files come and go while a member runs.
size_of() { du -sk "$1" 2>/dev/null | cut -f 1; }
apt() { apt-get --quiet=2 --yes -o DPkg::Lock::Timeout=600 "$@" </dev/null; }
# shellcheck disable=SC2086
case $word in
    # stop|remove MEMBER…
    stop | remove)
        found=$(containers "$@")
        [ -n "$found" ] || exit 0
        docker stop $found >/dev/null
        found=$(containers "$@")
        [ "$word" = stop ] || [ -z "$found" ] || docker rm --volumes $found >/dev/null
        ;;
    # size VOLUME…: in KiB.
    size)
        total=0
        for volume; do
            path=$(path_of "$volume")
            total=$((total + $(size_of "$path")))
        done
        echo $total
        ;;
    # has-room VOLUME…: reads that size. What an earlier run has copied needs no more room.
    has-room)
        read -r needed
        for volume; do
            if path=$(path_of "$volume.incoming" 2>/dev/null); then needed=$((needed - $(size_of "$path"))); fi
        done
        root=$(docker info --format '{{.DockerRootDir}}')
        free=$(df -Pk "$root/volumes" | awk 'NR == 2 { print $4 }')
        [ $((needed + 1048576)) -le "$free" ] || { echo "$((needed / 1024)) MiB and a reserve of 1 GiB do not fit into $((free / 1024)) MiB" >&2 && exit 1; }
        ;;
    get-rsync)
        command -v rsync >/dev/null && exit
        apt update || true
        apt install --no-install-recommends --no-remove rsync || { echo "apt has failed: install rsync on $(hostname)" >&2 && exit 1; }
        ;;
    # send|receive VOLUME live|final: the two ends of rsync, each of which reads what the other prints.
    send)
        path=$(path_of "$1")
        if [ "$2" = final ]; then
            writers=$(own --filter "volume=${project}_$1")
            [ -z "$writers" ] || docker stop $writers >&2
        fi
        read -r command
        cd "$path" || exit
        set -f
        # The receiver gets this status too, and judges it.
        rsync --server --sender ${command#*--sender} || true
        ;;
    # Half a copy never has the volume's name.
    receive)
        docker volume create "${project}_$1.incoming" >/dev/null
        path=$(path_of "$1.incoming")
        # The rsync of an interrupted command may still run.
        exec 9>"$path.lock"
        flock 9
        # rsync goes by size and time, but writes through mmap change the time only once in each writeback period.
        # So files that were fresh during the last pass are compared again.
        [ ! -e "$path.fresh" ] || find "$path" -type f -newer "$path.fresh" -exec touch -d @1 {} +
        touch -d '1 minute ago' "$path.fresh"
        options='--archive --hard-links --acls --xattrs --sparse --numeric-ids --modify-window=-1 --compress --delete-delay'
        # A write in place would also change the other names of a file, which the source may have parted since.
        [ -n "$(find "$path" -type f -links +1 -print -quit)" ] || options="$options --inplace"
        # This finds renamed files, such as the WAL segments that a shutdown recycles. It is slow where many files are new.
        [ "$2" = live ] || options="$options --fuzzy"
        # In place of ssh, it passes on the sender's command and then the protocol. rsync waits for it, so it has to end with the sender.
        relay='exec 5<&0 9>&- 2>/dev/null; echo "$*" >&4; cat <&5 >&4 & exec cat <&3 4>&-'
        status=0
        rsync $options --blocking-io --rsh "sh -c '$relay'" source:./ "$path/" 3<&0 4>&1 >&2 || status=$?
        # Files have shrunk or vanished under it.
        case $2:$status in *:0 | live:2[34]) ;; *) exit $status ;; esac
        sync --file-system "$path"
        ;;
    # install VOLUME
    install)
        incoming=$(path_of "$1.incoming")
        docker volume create --label "$label.project=$project" --label "$label.volume=$1" "${project}_$1"
        path=$(path_of "$1")
        if [ -e "$path" ] && ! rmdir "$path" 2>/dev/null; then
            aside=$path.before-$(date -u +%Y%m%dT%H%M%S)
            mv "$path" "$aside"
            echo "warning: $(hostname) had an older $1, which is kept as $aside"
        fi
        mv "$incoming" "$path"
        mkdir "$incoming"
        sync --file-system "$path"
        docker volume rm "${project}_$1.incoming"
        ;;
    # set-aside VOLUME
    set-aside)
        path=$(path_of "$1") || exit 0
        aside=${path%/volumes/*}/${project}_$1.before-$(date -u +%Y%m%dT%H%M%S)
        if [ -e "$path" ]; then mv "$path" "$aside" && echo "warning: $(hostname) had an older $1, which is kept as $aside"; fi
        mkdir "$path"
        docker volume rm "${project}_$1"
        ;;
    # delete VOLUME FILE…
    delete)
        path=$(path_of "$1")
        shift
        cd "$path" || exit
        rm -rf -- "$@"
        ;;
esac
