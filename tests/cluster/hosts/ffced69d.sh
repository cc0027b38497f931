#!/usr/bin/env bash
# Starts the cluster `cluster` as release ffced69d did, from the files of that release in the folder `released`.
# shellcheck disable=SC2154

# set_up_as_released HOST: the steps of that release's rollout, up to the start of the members.
set_up_as_released() {
    local next=.lurus-$cluster/next
    # Without a time server, that release would wait for three minutes and lose its firewall meanwhile.
    on "$1" ln --symbolic /dev/null /etc/systemd/system/chrony-wait.service
    on "$1" usermod --append --groups docker admin
    cp "$work/generated/$cluster/hosts/$1/.env" "$work/released/$cluster/hosts/$1/"
    tar -cf - -C "$work/released/$cluster" settings.txt -C "hosts/$1" . | "${laptop[@]}" ssh "$1" "mkdir -p $next && tar -C $next -xpf -"
    "${laptop[@]}" ssh "$1" sudo sh $next/rollout.sh set-up >/dev/null
    "${laptop[@]}" ssh "$1" "sudo sh $next/rollout.sh reached && sh $next/rollout.sh take && echo mine >$cluster/notes.txt"
    on "$1" systemctl --quiet unmask chrony-wait.service
}

start_as_released() {
    "${laptop[@]}" ssh "$1" "docker compose --progress quiet -f $cluster/docker-compose.yml up -d &&
        sh .lurus-$cluster/next/rollout.sh wait 300 && sh .lurus-$cluster/next/rollout.sh done"
}
