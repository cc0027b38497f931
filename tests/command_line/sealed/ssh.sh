#!/bin/sh
# A mock ssh. If ~/host exists, that folder is /opt/lurus of node-1, and all its members are healthy; with ~/host/full, no file arrives.
# Questions run for real, but the host's script never does, because it would set up this machine.
files=$HOME/host/shop

containers() {
    awk '/^volumes:/ { exit }
        { gsub(/"/, "") }
        /^  [a-z]/ { name = substr($1, 1, length($1) - 1) }
        $1 == "image:" { image[name] = $2 }
        $1 == "lurus.config:" { config[name] = $2 }
        END { for (name in image) print name "\t" name "\trunning\tUp 1 hour\t" image[name] "\t\t" config[name] }' "$files/docker-compose.yml"
}

docker() {
    case $* in
        *version*) echo 28.0.0 ;;
        ps*config-hash*) containers ;;
        compose*" ps "*) containers | awk '{ print $1 ":running::0" }' ;;
        inspect*) echo running:0 ;;
    esac
}

# For another login shell, such as zsh, commands would arrive encoded, and their paths would stay those of this machine.
export SHELL=/bin/sh
case ${0##*/} in
    ssh) ;;
    docker) docker "$@"; exit ;;
    sudo) [ "$1" != -n ] || shift; exec "$@" ;;
    timeout) [ "$1" != -k ] || shift 2; shift; exec "$@" ;;
    hostname) echo 10.0.1.11; exit ;;
    df) printf '\n/ 999999999 0 999999999\n'; exit ;;
    *) exit 0 ;;
esac

case " $* " in *" -G "* | *" -O "*) exit 0 ;; esac
if [ ! -e "$HOME/host" ]; then echo no route >&2; exit 255; fi
while [ "$1" != node-1 ]; do shift; done
shift
mkdir -p "$HOME/tools"
for tool in df docker getent hostname ip k3s nft nproc sshd sudo systemctl timeout unshare; do
    [ -e "$HOME/tools/$tool" ] || ln -sf "$HOME/ssh" "$HOME/tools/$tool"
done
# The laptop skips its pauses, but the host would spin without them.
[ -e "$HOME/tools/sleep" ] || ln -sf /bin/sleep "$HOME/tools/sleep"
PATH=$HOME/tools:$PATH
inside() { sed "s|/opt/lurus|$HOME/host|g; s|/proc/meminfo|/dev/null|"; }
line=$(printf %s "$*" | inside)
case $line in
    *"rollout.sh take"* | *"rollout.sh put"*) cp -R "$files.state/next/." "$files" ;;
    *"rollout.sh done"*) rm -r "$files.state/next" ;;
    *" tar -"*) [ ! -e "$HOME/host/full" ] && sh -c "$(printf %s "$line" | sed 's|; sh [^ ]*rollout.sh|; :|')" ;;
    *rollout.sh*) ;;
    *"sh -s observe"*) inside | sh -c "$line" | sed "s|^$HOME/host|/opt/lurus|" ;;
    # Its lines call this mock again.
    *"sh -s on-host") sed '/^ssh() /d' | sh ;;
    *"sh -s"*) ;;
    *) sh -c "$line" ;;
esac
