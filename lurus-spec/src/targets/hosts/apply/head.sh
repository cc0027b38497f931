# Makes this host run the files of this folder, without `cargo xtask`. Run it as root, in a copy of the host's generated folder that
# has its secrets and the cluster's settings.txt. Take one host at a time. Each step can be repeated.
#
#   apply.sh [FLAG…] [STEP…]     without steps: all from `system` to `services`
#
#   verify       fails if the change needs `cargo xtask rollout`, and changes nothing. The next eight steps begin with this
#   preview      prints what the next steps would change
#   system       packages, system files and the firewall. After new firewall rules it exits with 75: run it again within a minute,
#                through a new connection, or they are rolled back
#   images       pulls or builds images, and validates configuration. It reads registry passwords as VARIABLE=PASSWORD lines
#   stores       installs the files, and updates what applications need, but restarts no primary that has replicas
#   primaries    restarts those, after a switchover
#   migrations   runs those that are due for the services of this host
#   setup        starts and sets up new instances of services with a setup
#   services     updates applications, edges and collectors of metrics, and removes what is no longer described
#   check        waits until the stores can spare a member. A store's checks run on its first host
#   check-all    waits for the checks of all components, once every host is done
#
#   --first-start   members of stores may start empty
#   --all-hosts     you take each step on all hosts before the next, and `check` on all after each host's `stores` and `primaries`.
#                   Then only the first host of a service migrates. Without it, no member stops whose store this host cannot check
#   --unchecked     members stop although their store fails its check
#
# TIME_LIMIT is the number of seconds for each wait.
# shellcheck disable=SC2016,SC2317,SC2329
set -eu
umask 022
export LC_ALL=C
cd "$(dirname "$0")"
