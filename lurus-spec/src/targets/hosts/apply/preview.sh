
# Prints what the other steps would do. `changed`, `at` and `migrate` then run nothing.
preview() {
    verify
    is_preview=yes
    cmp -s rollout.sh "$home/rollout.sh" || changed "the system of $host is set up"
    find . -type f ! -path ./names.txt ! -path ./entry.txt ! -name '._*' | cut -c 3- | sort | while IFS= read -r file; do
        cmp -s "$file" "$home/$file" || changed "$file is installed"
    done
    migrations
    each_member preview_member
    for orphan in $(orphans); do changed "$orphan is removed"; done
    is_preview=''
}

preview_member() {
    [ "$kind" != scheduled ] || return 0
    if ! has_container || { [ "$kind" != task ] && ! is_running; }; then
        changed "$member starts"
        return
    fi
    is_outdated=''
    run_costs first
    run_costs restart
    if [ -n "$is_outdated" ] || is_redefined "$member" || [ "$(definition . "$member")" != "$(definition "$home" "$member")" ]; then
        changed "$member restarts"
    else
        run_costs reload
    fi
    run_costs last
}
