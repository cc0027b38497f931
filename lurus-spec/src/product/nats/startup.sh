# shellcheck shell=sh
# Succeeds once this server's streams are current. Without a meta leader there is nobody to catch up with, and a recovery needs it started.
# usage: startup.sh MONITORING_URL
ask() { wget -q -T 3 -O - "$1" 2>/dev/null; }
end=$(($(date +%s) + 30))
while [ "$(date +%s)" -lt "$end" ]; do
  ask "$1/healthz" >/dev/null && exit 0
  sleep 1
done
state=$(ask "$1/jsz") && ! echo "$state" | grep -q '"leader": *"[^"]'
