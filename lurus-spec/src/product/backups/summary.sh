#!/bin/sh
# Usage: summary.sh URL
# From the repository's metrics: the age of each store's last backup and last restore test.
metrics=$(curl -fsS -m 8 "$1") || exit
echo "$metrics" | awk -F '[" ]' -v now="$(date +%s)" '
function age(time) { return !time ? "never" : now - time < 7200 ? int((now - time) / 60) " min ago" : int((now - time) / 3600) " h ago" }
/^backup_last_success/ { made[$2] = $NF }
/^backup_last_proven/ { print "last backup of " $2 " " age(made[$2] + 0) ", last restore test " age($NF + 0) }'
