# What a rollout has to know about a host before it begins. Changes nothing. $1 is the cluster, $2 its
# folder for rollouts.
say() { printf '@%s\n' "$1"; }
say clock; date +%s
say sudo; sudo -n true 2>&1
say addresses; hostname -I
say engine; docker version --format '{{.Server.Version}}' 2>&1
say compose; docker compose version --short 2>/dev/null
say project; sed -n 's/^name: "\{0,1\}\([^"]*\).*/\1/p' "$1/docker-compose.yml" 2>/dev/null
say room
folder=$(docker info --format '{{.DockerRootDir}}' 2>/dev/null)
df -Pk "${folder:-/var}" | awk 'NR > 1 { print $4 }'
say lock; cat "$2/lock/by" 2>/dev/null
say renewed; ls "$2/renewed" 2>/dev/null
say secrets
# Only digests leave the host.
[ ! -r "$1/.env" ] || grep -E '^[A-Z0-9_]+=.' "$1/.env" | while IFS= read -r line; do
    printf '%s %s\n' "${line%%=*}" "$(printf '%s' "$line" | sha256sum | cut -c 1-64)"
done
say certificates
# Until a rollout is done, members may not have read the newer ones.
({ cd "$2/before/provided" || cd "$1/provided"; } && find . -name '*.crt' -exec sha256sum {} +) 2>/dev/null
say k3s; k3s --version 2>/dev/null
say images; ! command -v k3s >/dev/null || sudo -n k3s ctr images list --quiet </dev/null 2>/dev/null
say done; ls "$2/done" 2>/dev/null
say end
