#!/bin/sh
# Reports drift: one line per difference between the running servers and their description, then a tab and the command that fixes it.
# Each argument is a shard: `NAME=HOST:PORT` of its members, joined by commas, starting with the intended master. Shards after `-` should
# have no slots.
{
  sed -n 's/^[a-z][a-z-]* ./wanted &/p' /etc/redis/redis.conf
  kind=shard
  for shard in "$@"; do
    if [ "$shard" = - ]; then
      kind=emptied
      continue
    fi
    echo $kind
    for member in $(echo "$shard" | tr , ' '); do
      at=${member#*=}
      echo "member ${member%%=*} ${at%:*} ${at##*:}"
      printf 'CLUSTER INFO\nCLUSTER MYID\nCLUSTER NODES\nACL LIST\nFUNCTION LIST LIBRARYNAME unfilled\nECHO settings\nCONFIG GET *\n' |
        timeout 5 redis-cli -h "${at%:*}" -p "${at##*:}" 2>&1 | tr -d '\r'
    done
  done
} | awk '
  function quoted(text) { gsub(/\047/, "\047\\\\\047\047", text); return "\047" text "\047" }
  function at(m, command) { return "redis-cli -h " host[m] " -p " port[m] " " command }
  function differs(text, command) { print text (command == "" ? "" : "\t" command) }
  function size(list, parts, ends, i, all) {
    for (i = split(list, parts, " "); i > 0; i--) all += split(parts[i], ends, "-") == 2 ? ends[2] - ends[1] + 1 : 1
    return all + 0
  }

  # Addresses, ports and paths differ from member to member.
  $1 == "wanted" && !n {
    if ($2 ~ /^(port|bind|dir)$|^(cluster|replica)-announce|^cluster-(port|config)/) next
    if ($2 == "user") { described[$3] = 1; next }
    value = substr($0, length($1 $2) + 3)
    wanted[$2] = value == "\"\"" ? "" : value
    next
  }
  $0 == "shard" || $0 == "emptied" { emptied[++shards] = $0 == "emptied"; next }
  $1 == "member" && NF == 4 { name[++n] = $2; host[n] = $3; port[n] = $4; shard[n] = shards; part = ""; setting = ""; next }
  $0 == "settings" { part = $0; answered++; said[n] = ""; next }
  part == "settings" {
    if (setting == "") { setting = $0; next }
    if (setting in wanted) {
      # Redis prints the limits of all kinds of clients, and calls a replica by its old name.
      value = wanted[setting]; sub(/^replica /, "slave ", value)
      if (setting ~ /^client-output/ ? !index($0, value) : $0 != value)
        differs(name[n] " has " setting " " ($0 == "" ? "\"\"" : $0) " instead of " (wanted[setting] == "" ? "\"\"" : wanted[setting]), \
          at(n, "config set " setting " " quoted(wanted[setting])))
    }
    setting = ""
    next
  }
  /^cluster_state:/ { if ($0 != "cluster_state:ok") differs(name[n] " rejects commands: " $0); next }
  /^[0-9a-f]+$/ && length($0) == 40 { id[n] = $0; number[$0] = n; next }
  length($1) == 40 && $2 ~ /@/ {
    # All members see the same, sooner or later.
    if (viewed == "") viewed = n
    if (viewed != n) next
    address[$1] = $2; sub(/@.*/, "", address[$1]); leader[$1] = $3 ~ /master/ ? $1 : $4
    failed[$1] = $3 ~ /fail|noaddr/
    for (f = 9; f <= NF; f++) if ($f !~ /^\[/) slots[$1] = slots[$1] " " $f
    next
  }
  $1 == "user" {
    if ($2 in described) next
    if ($2 != "default") { differs("user " $2 " of " name[n] " is not described", at(n, "acl deluser " quoted($2))); next }
    passwords = gsub(/ #[0-9a-f]+/, "")
    if (passwords > 1) differs(name[n] " accepts " passwords " passwords: a password rotation is unfinished")
    if (!/ on / || !/ ~\* &\* \+@all( \+[a-z|]+)*$/) differs("user default of " name[n] " has different permissions: " $0, at(n, "acl setuser default on allkeys allchannels allcommands"))
    next
  }
  # As `form.sh` marks a shard that joins.
  $0 == "unfilled" && part == "" { waits[n] = 1; next }
  NF && part == "" && !(n in said) { said[n] = substr($0, 1, 100) }

  END {
    mark = "--quoted-input function load " quoted("\"#!lua name=unfilled\\nredis.register_function(\\\"unfilled\\\", function() end)\"")
    if (!answered) { print "no server answers: " said[n]; exit 1 }
    for (m = 1; m <= n; m++) if (said[m] != "" || !(m in said)) differs(name[m] " does not answer: " said[m])
    if (viewed == "") exit
    for (m = 1; m <= n; m++) everybody = everybody " " host[m] ":" port[m]
    for (one in address) {
      if (!failed[one]) served += size(slots[one])
      if (!(one in number) && answered == n) {
        if (slots[one] != "") differs(address[one] " is not described, but has the slots" slots[one])
        else differs(address[one] " is not described, but is still in the cluster", \
          "for m in" everybody "; do redis-cli -h \"${m%:*}\" -p \"${m##*:}\" cluster forget " one "; done")
      }
    }
    if (served < 16384) differs(16384 - served " slots are not served")
    for (m = 1; m <= n; m++) if (id[m] != "") {
      if (!(id[m] in address)) { differs(name[m] " does not belong to the cluster"); continue }
      lead = leader[id[m]]
      # The first member of a shard is its intended master.
      if (shard[m] != shard[m - 1] && lead != id[m] && shard[number[lead]] == shard[m])
        differs(name[number[lead]] " is the master of its shard instead of " name[m], at(m, "cluster failover"))
      if (lead != id[m]) continue
      if (waits[m]) differs(name[m] " waits for its share of the slots: run the task that forms the cluster")
      else if (emptied[shard[m]] && slots[lead] != "") differs(name[m] " is to be emptied, but has the slots" slots[lead] ": run the task that forms the cluster")
      else if (slots[lead] == "" && !emptied[shard[m]])
        differs(name[m] " has no slots; after this command, the task that forms the cluster gives it its share", at(m, mark))
    }
  }'
