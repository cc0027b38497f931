#!/bin/sh
# Usage: has-quorum.sh MEMBERS URL...
# Fails if no primary answers, and at most half of that many members do. They may then never elect one, and new members would wait for it.
set -eu
described=$1
shift
for rest; do
  if cluster=$(curl -fs --max-time 4 "$rest/cluster"); then break; fi
done
# Without etcd there is no answer, and its recovery comes first.
[ -n "$cluster" ] || exit 0
urls=$(echo "$cluster" | python3 -c 'import json, sys
print(*[one["api_url"].rsplit("/", 1)[0] for one in json.load(sys.stdin)["members"] if "api_url" in one])')
codes=$(for url in $urls; do curl -s -o /dev/null -w '%{http_code}\n' --max-time 4 "$url/leader" & done; wait)
case $codes in *200*) exit 0 ;; esac
[ $(($(echo "$codes" | grep -c 503) * 2)) -le "$described" ] || exit 0
case $cluster in *'"role": "leader"'*)
  echo 'the primary does not answer, and its lock has yet to expire'
  exit 75
  ;;
esac
exit 1
