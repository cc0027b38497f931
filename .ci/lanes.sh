#!/usr/bin/env bash
# How `run` does its steps: in lanes, side by side. The first step that fails ends all of them.

logs=$(mktemp -d)
touch "$logs/passed" "$logs/groups"
finish() {
    local group
    while read -r group; do kill -- "-$group" 2>/dev/null || true; done <"$logs/groups"
    wait
    # Tests outlive their lane while they remove their clusters. What they leave behind would fail the next run.
    local deadline=$((SECONDS + 180))
    while read -r group; do
        while kill -0 -- "-$group" 2>/dev/null && [ "$SECONDS" -lt "$deadline" ]; do sleep 1; done
    done <"$logs/groups"
    rm -rf "$logs"
}
trap finish EXIT

steps_of() { declare -f "$1" | sed -n 's/^ *step \([a-z_]*\) .*/\1/p'; }

# The steps of this run, each between spaces.
chosen=" "
is_chosen() { [[ $chosen == *" $1 "* ]]; }

# Adds a step, and those that `needs` names for it. PREPARED leaves out those whose results outlast a run.
add() {
    local needed
    if is_chosen "$1"; then return; fi
    chosen+="$1 "
    for needed in $(needs "$1"); do
        if [ -z "${PREPARED:-}" ] || ! is_lasting "$needed"; then add "$needed"; fi
    done
}

# choose [NAME...]: the lanes and steps to run, out of the array `all_lanes`; without a name, those of `default_lanes`.
# shellcheck disable=SC2154
choose() {
    local name lane one is_known
    [ $# -gt 0 ] || set -- "${default_lanes[@]}"
    for name; do
        is_known=
        for lane in "${all_lanes[@]}"; do
            for one in $(steps_of "$lane"); do
                if [ "$name" = "$lane" ] || [ "$name" = "$one" ]; then add "$one" && is_known=yes; fi
            done
        done
        [ -z "$is_known" ] || continue
        echo "there is no lane or step '$name'. The lanes, and their steps:" >&2
        for lane in "${all_lanes[@]}"; do echo "  $lane: $(steps_of "$lane" | xargs)" >&2; done
        exit 2
    done
}

# consent WHAT: ends the run unless the contributor allows these changes to their system.
consent() {
    local answer=
    [ -z "${CI:-}" ] || return 0
    echo "These steps may $1." >&2
    if [ -t 0 ]; then read -r -p "Continue? [y/N] " answer; fi
    [[ $answer == [yY]* ]] || { echo "Nothing was changed. To allow it without a question, set CI=1." >&2 && exit 2; }
}

skip_patterns=() skip_reasons=()

# allow_skip PATTERN REASON: accepts the skips whose `STEP: WHAT (WHY)` matches this extended regular expression.
allow_skip() { skip_patterns+=("$1") && skip_reasons+=("$2"); }

# check_skips STEP: prints what the step has skipped, and fails unless all of it is allowed.
# A test reports a skip as `  left out: WHAT (WHY)`. Cargo may have begun that line.
check_skips() {
    local skip index status=0
    while IFS= read -r skip; do
        for index in "${!skip_patterns[@]}"; do
            [[ "$1: $skip" =~ ${skip_patterns[index]} ]] || continue
            echo "    skipped: $skip: ${skip_reasons[index]}"
            continue 2
        done
        echo "    SKIPPED: $skip: make it run, or give the reason with allow_skip in .ci/run"
        status=1
    done < <(sed -n 's/^.*  left out: \(.*)\)$/\1/p' "$logs/$1.log" | sort -u)
    return $status
}

# step NAME COMMAND...: runs it if it is chosen, and says how long it took, what it counted and what it skipped. All else that it prints
# is shown if it fails.
step() {
    local name=$1 begin=$SECONDS code user system TIMEFORMAT='%0U %0S'
    shift
    is_chosen "$name" || return 0
    # As a condition, a function would go on after a failure.
    set +e
    { time { (set -e; "$@") >"$logs/$name.log" 2>&1 </dev/null; }; } 2>"$logs/$name.cpu"
    code=$?
    set -e
    check_skips "$name" >"$logs/$name.skips" || code=1
    if [ "$code" -ne 0 ]; then
        tail -n 300 "$logs/$name.log"
        grep '^  FAIL ' "$logs/$name.log" || true
        grep -A 6 -m 10 ' panicked at ' "$logs/$name.log" || true
        cat "$logs/$name.skips"
        printf '==> %s: FAILED after %d s\n\n%d passed, 1 failed\n' "$name" $((SECONDS - begin)) "$(wc -l <"$logs/passed")"
        exit 1
    fi
    echo "$name" >>"$logs/passed"
    # Without that of containers and hosts, which are not its children.
    read -r user system <"$logs/$name.cpu"
    printf '==> %s: passed after %d s, at %d s, with %d s of CPU time\n' "$name" $((SECONDS - begin)) "$SECONDS" $((user + system))
    sed -En 's/^((\w+: )?[0-9]+ (passed|confirmed writes), |figures: |(scenario|case) \S+ passed |test result: ok. [1-9])/    &/p' "$logs/$name.log"
    cat "$logs/$name.skips"
}

# after STEP...: waits until other lanes have passed those of these steps that are chosen.
after() {
    local name
    for name; do
        is_chosen "$name" || continue
        until grep -qx "$name" "$logs/passed"; do sleep 1; done
    done
}

# idle COMMAND...: runs it with the least share of the processors. Clusters wait much of the time, and the compiler takes what they leave.
idle() {
    # shellcheck disable=SC2016
    setsid --wait sh -c 'echo $$ >>"$0"; echo 19 >/proc/self/autogroup; exec nice -n 19 "$@"' "$logs/groups" "$@"
}

# lanes FUNCTION...: runs them side by side, until all have ended or one has failed.
lanes() {
    local lane
    for lane; do
        # With job control it is the leader of a process group, which can be ended whole.
        set -m
        "$lane" &
        set +m
        echo $! >>"$logs/groups"
    done
    for lane; do wait -n; done
    printf '\nall steps after %d s\n\n%d passed, 0 failed\n' "$SECONDS" "$(wc -l <"$logs/passed")"
}
