# Prints a line for each client that is connected to this server without TLS.
set -eu
host=$(awk '$1 == "bind" { print $2 }' /etc/redis/redis.conf)
port=$(sed -n 's/^port //p' /etc/redis/redis.conf)
clients=$(timeout 10 redis-cli -e -h "$host" -p "$port" client list)
echo "$clients" | awk -v own=":$port$" '
  { for (f = 1; f <= NF; f++) { cut = index($f, "="); is[substr($f, 1, cut - 1)] = substr($f, cut + 1) } }
  # The link to its master has any port here, and the master names it.
  is["laddr"] !~ own && is["flags"] !~ /M/ { print is["addr"], "user=" is["user"], "name=" is["name"], "cmd=" is["cmd"] }'
