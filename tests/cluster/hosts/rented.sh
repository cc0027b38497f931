#!/usr/bin/env bash
# Two rented servers without a private network: the WireGuard recipe of docs/rented-servers.md, typed from the page; wrong and missing public
# addresses; the journal; updates; and a data disk that is missing at boot. ssh goes over IPv6.
# `hosts.sh` describes the arguments. Needs what `machines.sh` needs, curl and /dev/net/tun.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh

scenarios=(wireguard addresses provider_firewall updates_and_logs journal_limit data_disk)
program=shop-edited package=tests/shop
programs() { copy_programs shop shop-edited; }
printed() { grep -qF -- "$1" "$work/printed" || fail "the command did not say: $1"; }
not_printed() { if grep -F -- "$1" "$work/printed"; then fail "the command printed that"; fi; }
block() { awk -v wanted="$1" '/^## / { here = $0 == "## WireGuard" } here && /^```/ { fences++; next } here && fences == 2 * wanted - 1' docs/rented-servers.md; }

wireguard() {
    local number
    describe VARIANT=rented RELEASE=1
    get_images "$work/generated/shop/hosts/node-1"
    "$machines" up --rented --docker node-1=10.0.0.11
    "$machines" up --data-root /srv/docker node-2=10.0.0.12
    for number in 1 2; do
        on "node-$number" sh -ec 'rm /etc/systemd/network/eth0.network; networkctl reload; ip link delete eth0'
        # This machine's kernel need not have the module.
        on "node-$number" apt-get -qq --yes install wireguard-go rsyslog >/dev/null
        on "node-$number" sh -ec "$(block 1)" | tail -n 1 >"$work/key-$number"
    done
    for number in 1 2; do
        block 2 | sed "s|KEY_OF_NODE_2|$(<"$work/key-$((3 - number))")|; s|\.12\b|.1$((3 - number))|; /^Address/s|\.11/|.1$number/|" |
            on "node-$number" sh -c 'cat >/etc/wireguard/wg0.conf'
        on "node-$number" sh -ec "$(block 3)"
    done
    expect_output "rolled out:" lurus rollout shop --yes
    printed 'write `public = "203.0.113.11"`'
    printed "cannot be reached from this machine at 10.0.0.11, 10.0.0.12"
    printed "sshd accepts passwords on node-1, node-2"
    [ "$(on node-1 curl --silent --max-time 60 http://10.0.0.12:8000/ | wc -l)" = 300000 ] || fail "a large page does not pass the tunnel"
    if on node-1 curl --silent --max-time 3 --output /dev/null http://203.0.113.12:8000/; then fail "the application is open past the tunnel"; fi
}

keys_only() { on "$1" sh -ec 'printf "%s no\n" PasswordAuthentication KbdInteractiveAuthentication >/etc/ssh/sshd_config.d/00-keys.conf; systemctl reload ssh'; }

addresses() {
    describe PUBLIC=198.51.100
    refuses 'node-1 does not have the address 198.51.100.11' lurus rollout shop --yes
    each keys_only node-1 node-2
    describe PUBLIC=203.0.113 RELEASE=2
    expect_output "answers 200 at 203.0.113.11, 203.0.113.12" lurus rollout shop --yes
    not_printed "accepts passwords"
    not_printed "does not listen"
}

provider_firewall() {
    "${laptop[@]}" nft 'table ip provider { chain out { type filter hook output priority 0; ip daddr 203.0.113.12 tcp dport 443 drop; }; }'
    expect_output "cannot be reached from this machine at 203.0.113.12" lurus status shop --on hosts
    printed "answers 200 at 203.0.113.11"
    "${laptop[@]}" nft delete table ip provider
}

# offer VERSION: a source of apt on node-1 has this package. It notes which containers run while it is installed.
offer() {
    mkdir -p "$work"/{package/DEBIAN,source}
    printf '%s\n' 'Package: sample' "Version: $1" 'Architecture: all' 'Maintainer: test' 'Description: sample' >"$work/package/DEBIAN/control"
    install <(printf '%s\n' '#!/bin/sh' 'docker ps --quiet >/root/running; touch /run/reboot-required') "$work/package/DEBIAN/postinst"
    dpkg-deb --build "$work/package" "$work/source" >/dev/null
    (cd "$work/source" && apt-ftparchive packages . >Packages)
    tar --directory "$work" --create source | on node-1 tar --directory /srv --extract
}
is_pending() { on node-1 systemctl start lurus-shop.differences && on node-1 curl --silent http://10.0.0.11:9100/metrics | grep ^reboot_required_since; }

updates_and_logs() {
    on node-1 sh -c 'echo "deb [trusted=yes] file:/srv/source ./" >/etc/apt/sources.list.d/sample.list'
    refuses "downloads its updates" lurus reboot shop node-1 --update --yes
    is_ready node-1 || fail "a broken source has taken the host out"
    offer 1
    on node-1 sh -ec 'apt-get -qq update; apt-get -qq --yes install sample' >/dev/null
    is_pending || fail "no metric shows the pending reboot"
    offer 2
    expect_output "rebooted" lurus reboot shop --needed --update --yes
    [ "$(on node-1 dpkg-query --show sample)" = $'sample\t2' ] || fail "the update is not installed"
    on node-1 test ! -s /root/running || fail "members ran during the update"
    if is_pending; then fail "the reboot is still pending"; fi
    expect_output "release 1" lurus logs shop web-1 --since 1h
    [ "$(grep -c 'release 2' "$work/printed")" = 2 ] || fail "the log lacks the start before or after the reboot"
    expect_output "" lurus logs shop web-1 --since now
    not_printed "release 1"
}

journal_limit() {
    on node-1 docker exec lurus-shop-web-1-1 sh -c 'head -c 90000000 /dev/urandom | base64 -w 8000 >/proc/1/fd/1; yes burst | head -n 50000 >/proc/1/fd/1'
    eventually has_burst
    [ "$(on node-1 du --summarize -m /var/log/journal | cut -f 1)" -le 72 ] || fail "the journal is above its limit"
    [ "$(on node-1 grep -c ': burst$' /var/log/syslog)" = 0 ] || fail "rsyslog has a second copy"
}
has_burst() { [ "$(lurus logs shop web-1 --since 1h | grep -c ' burst$')" = 50000 ]; }

data_disk() {
    local host folder
    for host in node-1:/var/lib/docker node-2:/srv/docker; do
        folder=${host#*:}/volumes host=${host%:*}
        on "$host" sh -c "echo '/missing.img $folder ext4 nofail 0 0' >/etc/fstab"
        "$machines" reboot "$host"
        refuses "dependency" on "$host" systemctl start docker
    done
}

run_scenarios "$@"
