#!/bin/sh
# Usage: leads.sh URL...
# Exits with 0 in the leader, with 1 in any other member, and with 75 if Patroni answers at none of the URLs.
for rest; do
  case $(curl -sS -o /dev/null -w '%{http_code}' --max-time 4 "$rest/leader") in
    200) exit 0 ;;
    503) exit 1 ;;
  esac
done
exit 75
