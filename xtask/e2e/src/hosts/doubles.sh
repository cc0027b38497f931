#!/bin/sh
# doubles.sh FOLDER PROGRAM: fills a folder, which the hosts can read, with what a rollout misses on the hosts that PROGRAM has made: an
# `ssh` that reaches them, and in FOLDER/host the programs of a system with systemd. Each of them is this script under another name.
here=${0%/*}
real() { PATH=${PATH#*"$here":} "${0##*/}" "$@"; }

case ${0##*/} in
    ssh)
        while [ "${1#-}" != "$1" ]; do
            [ "$1" != -o ] || shift
            shift
        done
        host=$1
        shift
        exec "$here/hosts" exec "$host" env HOME=/root USER=root SSH_CONNECTION= "PATH=$here/host:$PATH" sh -c "cd; $*"
        ;;
    sudo)
        [ "$1" != -n ] || shift
        exec env "$@"
        ;;
    # Every package is there, so that nothing is installed.
    dpkg-query) echo installed ;;
    systemd-tmpfiles) ;;
    # The interfaces are virtual, and their names end with a number: `eth0@if7`.
    ip) printed=$(real "$@") && printf '%s\n' "$printed" | sed 's/@if[0-9]*//' ;;
    # All settings but those of the network would change this machine.
    sysctl) grep -hs ^net /etc/sysctl.d/60-*.conf | real -q -p - ;;
    systemctl)
        for unit; do :; done
        case $1:$unit in
            is-active:*) exit 3 ;;
            start:nftables) nft -f /etc/nftables.conf ;;
            start:keepalived) pgrep -x keepalived >/dev/null || keepalived ;;
            reload*:keepalived) pkill -HUP -x keepalived || keepalived ;;
            start:chrony | start:*.timer) ;;
            start:*) run=$(sed -n 's/^ExecStart=//p' "/etc/systemd/system/${unit%.service}.service") && eval "$run" ;;
        esac
        ;;
    *)
        set -e
        mkdir -p "$1/host"
        install "$0" "$1/double"
        ln -sf "$2" "$1/hosts"
        for name in ssh host/sudo host/dpkg-query host/systemd-tmpfiles host/ip host/sysctl host/systemctl; do
            ln -sf "$1/double" "$1/$name"
        done
        ;;
esac
