# forget.sh GROUP 'IP…' CLIENT…: makes this Sentinel forget the dead servers at other addresses than these. Their Sentinels would count
# toward the majority for ever.
set -eu
group=$1 described=$2
shift 2
client=$*
# A single server that is getting replicas has no Sentinel until it restarts. Until then, the server itself is process 1.
if grep -q -e -server /proc/1/comm; then exit 0; fi
# shellcheck disable=SC2086
sentinel() { timeout 5 $client -e --user admin sentinel "$1" "$group" </dev/null; }

replicas=$(sentinel replicas)
known=$(echo "$replicas" && sentinel sentinels)
for address in $(echo "$known" | awk 'key == "ip" { ip = $0 } key == "flags" && /down|disconnected/ { print ip } { key = $0 }'); do
  case " $described " in *" $address "*) continue ;; esac
  sentinel reset >/dev/null
  echo "Sentinel knew $address, and is discovering its peers again"
  exit 1
done
# A master lists a silent replica for a minute. Sentinel learns of it again, and takes some seconds to find it down.
for address in $(echo "$known" | awk 'key == "ip" { ip = $0 } key == "runid" && $0 == "" { print ip } { key = $0 }'); do
  case " $described " in *" $address "*) continue ;; esac
  echo "Sentinel knows $address, which has not answered yet"
  exit 1
done
if [ -z "$replicas" ]; then
  echo 'Sentinel has not discovered a replica yet'
  exit 1
fi
sentinel ckquorum
