# shellcheck shell=sh

# stop_tree PID: ends a process and all its descendants. A process group would take the terminal from programs that ask for a passphrase.
stop_tree() {
    # Slim container images have no ps.
    tree=$({ ps -A -o pid= -o ppid= || cat /proc/[0-9]*/stat | sed 's/(.*) . //'; } 2>/dev/null | awk -v root="$1" '
        function visit(pid, count, own) {
            print pid
            for (count = split(children[pid], own); count > 0; count--) visit(own[count])
        }
        { children[$2] = children[$2] " " $1 }
        END { visit(root) }')
    # shellcheck disable=SC2086
    kill $tree 2>/dev/null || true
}

# end_run: closes the shared connections, and removes the folder with their sockets.
end_run() {
    for socket in "${LURUS_RUN_DIR:?}"/*; do
        [ ! -S "$socket" ] || command ssh -F /dev/null -S "$socket" -O exit shared
    done
    rm -rf "$LURUS_RUN_DIR"
}

