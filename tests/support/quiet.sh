#!/usr/bin/env bash
# quiet.sh COMMAND…: runs `cargo test`, and also fails if it prints a line that is neither Cargo's nor the test harness's.
set -euo pipefail
log=$(mktemp)
trap 'rm -f "$log"' EXIT

CARGO_TERM_COLOR=never "$@" 2>&1 | tee "$log"

cargo=' +(Blocking|Compiling|Doc-tests|Downloaded|Downloading|Finished|Running|Updating) .*'
harness='running [0-9]+ tests?|test .* \.\.\. (ok|ignored(, .*)?)|test .* has been running for over .*|test result: ok\. .*|all doctests ran in .*'
if noise=$(grep -avxE -e '' -e "$cargo" -e "$harness" "$log"); then
    printf '%s\n' "The tests pass, but print these lines. Capture the output of their child processes, and print with the macros." "$noise" >&2
    exit 1
fi
