# Debian writes `reboot-required` only with unattended-upgrades installed, so a kernel that is newer than the boot counts too.
needs_reboot() {
    [ -e /run/reboot-required ] ||
        [ -n "$(find /boot -maxdepth 1 -name 'vmlinuz-*' -newerct "@$(sed -n 's/^btime //p' /proc/stat)" 2> /dev/null)" ]
}

# pending_reboot MARK: prints the metric. Each further update rewrites `reboot-required`, so the mark keeps the first time.
pending_reboot() {
    needs_reboot || return 0
    [ -s "$1" ] || date +%s > "$1" || return 0
    echo '# TYPE reboot_required_since_seconds gauge'
    echo "reboot_required_since_seconds $(cat "$1")"
}
