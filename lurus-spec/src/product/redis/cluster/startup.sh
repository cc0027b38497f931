# shellcheck shell=sh
# Succeeds once this member is a master, or has its master's data. If the master stays away, there is nobody to catch up with.
# usage: startup.sh CLIENT…
end=$(($(date +%s) + 30))
while [ "$(date +%s)" -lt "$end" ]; do
  state=$("$@" info)
  case $state in *loading:1*) ;; *role:master* | *master_link_status:up*) exit 0 ;; esac
  sleep 1
done
case $state in *loading:1* | *master_sync_in_progress:1*) exit 1 ;; *role:slave*) exit 0 ;; *) exit 1 ;; esac
