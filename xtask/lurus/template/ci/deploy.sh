#!/usr/bin/env bash
# Rolls out the checked-out commit to one cluster: ci/deploy.sh CLUSTER [OPTIONS OF ROLLOUT]
#
#   LURUS_KEY, LURUS_KEY_FILE or LURUS_KEY_COMMAND   the private key of a reader in secrets/CLUSTER/readers
#   DEPLOY_SSH_KEY or DEPLOY_SSH_KEY_FILE            the private key that logs in to the hosts, without a passphrase
#   ROLLOUT_OPTIONS                                  optional: more options, separated by spaces
#   ci/known_hosts                                   the hosts' public keys; ssh refuses any other host
#   ci/ssh_config                                    optional: what the inventory does not say, such as a ProxyJump
set -euo pipefail
[[ $# -gt 0 ]] || { echo "usage: $0 CLUSTER [OPTIONS OF ROLLOUT]" >&2; exit 2; }
cluster=$1
cd "$(dirname "$0")/.."

errors=()
[[ ${LURUS_KEY:+set}${LURUS_KEY_FILE:-}${LURUS_KEY_COMMAND:-} ]] ||
    errors+=("LURUS_KEY is not set: store the private key of a reader of $cluster in this job's environment")
[[ ${DEPLOY_SSH_KEY:+set}${DEPLOY_SSH_KEY_FILE:-} ]] ||
    errors+=("DEPLOY_SSH_KEY is not set: store a private key that logs in to the hosts in this job's environment")
grep -qs '^[^#]' ci/known_hosts ||
    errors+=("ci/known_hosts has no keys: for each host, run \`ssh-keygen -F ADDRESS >> ci/known_hosts\` on a machine that knows it, and commit")
for program in age cargo openssl ssh; do
    command -v $program >/dev/null || errors+=("$program is not installed on this runner")
done
if [[ ${#errors[@]} -gt 0 ]]; then
    printf 'error: %s\n' "${errors[@]}" >&2
    exit 1
fi

# A runner may keep its checkout, so what the rollout decrypts is removed. A clone that already had secrets keeps them.
had_secrets=$(git ls-files --others --ignored --exclude-standard -- "generated/$cluster")
private=$(mktemp -d)
trap 'rm -rf "$private"; [[ $had_secrets ]] || git clean -dfqX -- "generated/$cluster"' EXIT

# Web forms drop the last line break or add carriage returns, and ssh accepts neither.
printf '%s\n' "${DEPLOY_SSH_KEY:-$(<"$DEPLOY_SSH_KEY_FILE")}" | tr -d '\r' >"$private/key"
chmod 600 "$private/key"
unset DEPLOY_SSH_KEY
if ! ssh-keygen -y -P '' -f "$private/key" >/dev/null; then
    echo "error: DEPLOY_SSH_KEY is not a private key without a passphrase: create one with \`ssh-keygen -t ed25519 -N ''\`" >&2
    exit 1
fi

# The first value of an option wins, so ci/ssh_config cannot turn off the host key check. Jump hosts get this file too.
cp ci/known_hosts "$private/known_hosts"
cat >"$private/config" <<END
StrictHostKeyChecking yes
UserKnownHostsFile "$private/known_hosts"
GlobalKnownHostsFile /dev/null
IdentityFile "$private/key"
IdentitiesOnly yes
BatchMode yes
END
[[ ! -e ci/ssh_config ]] || cat ci/ssh_config >>"$private/config"
# ssh has no variable for its configuration file, and the runner's ~/.ssh is not ours to change.
printf '#!/usr/bin/env bash\nexec %q -F %q "$@"\n' "$(command -v ssh)" "$private/config" >"$private/ssh"
chmod +x "$private/ssh"

set -f
# shellcheck disable=SC2086 # Split into words, which are not expanded further.
set -- "$@" ${ROLLOUT_OPTIONS:-} --yes
echo "cargo xtask rollout $*"
# A cancelled rollout unlocks the hosts, for which it still needs the key. A signal interrupts `wait`.
trap 'kill -TERM $! 2>/dev/null || true' HUP INT TERM
CI=true PATH=$private:$PATH cargo xtask rollout "$@" &
while kill -0 $! 2>/dev/null; do wait $! || true; done
wait $!
