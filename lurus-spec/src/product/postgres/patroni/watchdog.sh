# watchdog.sh: gives up the lead if the postmaster hangs. Patroni does not notice that, because its own session keeps working.
set -u
here=${0%/*}
. "$here/member.sh"

# Sets `pid` and `faults` if this is a running primary. A postmaster has page faults with each fork, however busy the server is.
look() {
  [ ! -e "$data/standby.signal" ] || return
  { read -r pid && for _ in 2 3 4 5 6 7 8; do read -r state; done; } <"$data/postmaster.pid" && [ "$state" = ready ] &&
    read -r _ _ _ _ _ _ _ _ _ faults _ <"/proc/$pid/stat"
} 2>/dev/null

# A refusal for too many connections is an answer.
is_hung() {
  for _ in 1 2 3; do
    look && [ "$pid $faults" = "$seen" ] || return
    pg_isready --quiet --dbname=postgres --timeout=6
    [ $? = 2 ] || return
    sleep 2
  done
  look && [ "$pid $faults" = "$seen" ]
}

step_down() {
  cluster=$(curl -fsS --max-time 4 "$rest/cluster") || return
  case $cluster in *'"pause"'*) return ;; *'"streaming"'*) ;; *) return ;; esac
  member=$(sed -n 's/^name: "\{0,1\}\([^"]*\).*/\1/p' "$here/patroni.yml")
  # Patroni refuses at once if no member can take over. Otherwise it waits for a shutdown that cannot come.
  printf 'user = "patroni:%s"\n' "$(printf %s "$PATRONI_RESTAPI_PASSWORD" | sed 's/[\\"]/\\&/g')" |
    curl -s --config - --max-time 5 --data "{\"leader\": \"$member\"}" "$rest/switchover"
  [ $? = 28 ] && look && [ "$pid $faults" = "$seen" ] || return
  echo "The postmaster has accepted no connection for 30 s: it is killed, and another member takes over."
  # shellcheck disable=SC2046
  kill -KILL "$pid" $(cat /proc/[0-9]*/stat 2>/dev/null | awk -v parent="$pid" '$4 == parent { print $1 }')
}

seen=
while sleep 6; do
  if is_hung; then step_down; fi
  if look; then seen="$pid $faults"; fi
done
