# Compose labels each container with a hash of its service, which another version of Compose computes differently. So before files are
# replaced, `$state/hashes` gets a line `HASH DEFINITION` for each container. A label of our own would recreate them all, and miss secrets.

# definition FOLDER SERVICE: a digest of a service's lines in the Compose file, and of the secrets that they name.
definition() {
    awk -v service="$2:" -v secrets="$1/.env" '
        BEGIN { while ((getline line < secrets) > 0) value[substr(line, 1, index(line, "=") - 1)] = line }
        /^[^ ]/ { section = $1; own = 0 }
        /^  [^ ]/ { gsub(/"/, ""); own = section == "services:" && $1 == service }
        own && $1 != "pull_policy:" {
            rest = $0
            while (match(rest, /[$][{][A-Z0-9_]+:[?][^}]*/)) {
                name = substr(rest, RSTART + 2)
                print substr(rest, 1, RSTART) value[substr(name, 1, index(name, ":") - 1)]
                rest = substr(rest, RSTART + RLENGTH)
            }
            print rest
        }' "$1/docker-compose.yml" | sha256sum | cut -c 1-64
}

# container_hashes PROJECT: a line `SERVICE HASH COMPOSE-VERSION` for each container.
container_hashes() (
    label=com.docker.compose
    docker ps --all --filter "label=$label.project=$1" --filter "label=$label.oneoff=False" \
        --format "{{.Label \"$label.service\"}} {{.Label \"$label.config-hash\"}} {{.Label \"$label.version\"}}"
)

# service_hashes PROJECT FOLDER STATE: like `docker compose config --hash`, but a container that is up to date has its own hash there.
service_hashes() (
    described=$(docker compose -f "$2/docker-compose.yml" config --hash '*') && containers=$(container_hashes "$1") || exit
    version=''
    printf '%s\n' "$described" | while read -r service hash; do
        own=$(printf '%s\n' "$containers" | sed -n "/^$service /{s///p;q;}")
        made_by=${own#* } own=${own%% *}
        if [ -n "$own" ] && [ "$own" != "$hash" ]; then
            if noted=$(grep -s -m 1 "^$own " "$3/hashes"); then
                [ "$noted" != "$own $(definition "$2" "$service")" ] || hash=$own
            elif [ ! -e "$3/before" ]; then
                # No files were replaced since it was made, so only the Compose that made it can show a difference.
                [ -n "$version" ] || version=$(docker compose version --short) || exit
                case ${version#v} in "$made_by" | "$made_by"[!0-9]*) ;; *) hash=$own ;; esac
            fi
        fi
        echo "$service $hash"
    done
)
