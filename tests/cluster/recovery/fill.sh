# Fills a master of a Redis Cluster to three quarters of what it may hold, and lets some keys expire soon. A replica stays as it is.
# Its argument is the port.
set -eu
port=$1
ask() { redis-cli -e -p "$port" "$@"; }
[ "$(ask role | head -n 1)" = master ] || exit 0
# A script writes to one slot, which has to be one of this master.
tag=1
until ask set "lurus_e2e:{$tag}:" "" EX 60 >/dev/null 2>&1; do
  [ "$tag" -lt 1000 ] || { echo "no key can be written to this master" >&2; exit 1; }
  tag=$((tag + 1))
done
write='
for key = ARGV[2], ARGV[3] do redis.call("SET", ARGV[1] .. key, string.rep("x", 1000)) end
for key = 1, 500 do redis.call("SET", ARGV[1] .. "short:" .. key, "x", "EX", 60) end'
first=1 all=$(($(ask config get maxmemory | tail -n 1) * 3 / 4 / 1100))
while [ "$first" -le "$all" ]; do
  ask eval "$write" 0 "lurus_e2e:{$tag}:" "$first" $((first + 9999)) >/dev/null
  first=$((first + 10000))
  # A replica is cut off if too much waits for it.
  ask wait 1 10000 >/dev/null
done
