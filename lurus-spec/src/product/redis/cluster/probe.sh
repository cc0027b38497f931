# probe.sh CLIENT…: sends a write that changes nothing to each shard, and follows redirections as a cluster client does.
set -eu

# Gives a command two seconds. BusyBox's `timeout` would leave a zombie in each run.
briefly() {
  { "$@" <&3 2>&1 & } 3<&0
  for _ in $(seq 40); do
    kill -0 $! 2>/dev/null || break
    sleep 0.05
  done
  if kill $! 2>/dev/null; then echo 'no answer'; fi
  wait $! 2>/dev/null
}

fail() {
  echo "$1"
  exit 1
}

nodes=$(briefly "$@" -e cluster nodes) || fail "$nodes"
# Slots move, so the keys are chosen each time, among enough candidates to hit every shard.
candidates=$(($(echo "$nodes" | grep -c master) * 16))
slots=$(seq "$candidates" | sed 's/^/cluster keyslot client-probe:/' | briefly "$@") || fail "$slots"
printf '%s\n' "$nodes" "$slots" | awk '
  NF > 1 {
    sub(/@.*/, "", $2)
    for (field = 9; field <= NF; field++) if ($field ~ /^[0-9]/) masters[$field] = $2
  }
  NF == 1 {
    key++
    master = "no master"
    for (range in masters) {
      last = split(range, ends, "-")
      if ($1 + 0 >= ends[1] + 0 && $1 + 0 <= ends[last] + 0) master = masters[range]
    }
    if (!seen[master]++) print key, master
  }
  END { if (!key) print 1, "this member" }' | while read -r key master; do
  reply=$(briefly "$@" -c del "client-probe:$key" </dev/null) || true
  [ "$reply" = 0 ] || fail "$master: $reply"
done
