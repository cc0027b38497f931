# Compares the streams of a server with those of the description. Prints one line per difference, then a tab and the fix.
# For each described stream it is given the name, the configuration, each setting as the server prints it, and an empty word.
set -u

differs() { # WHAT ACTION NAME [CONFIGURATION]
  printf "stream %s %s\tsh /etc/nats/ask.sh app '\$JS.API.STREAM.%s.%s'%s\n" "$3" "$1" "$2" "$3" "${4:+ '$4'}" |
    sed 's/\\u003e/>/g'
}

answer=$(sh /etc/nats/ask.sh app '$JS.API.STREAM.LIST')
complete=no
case $answer in
# An error, as without a quorum, comes with an empty list.
*'"missing":['* | *'"error":{'*) ;;
*'"streams":['*) complete=yes ;;
esac
if [ $complete = no ]; then
  printf 'some streams are unavailable: %.300s\n' "$answer" >&2
  exit 1
fi
# The configuration of each stream, on a line of its own.
there=$(printf '%s\n' "$answer" | sed 's/{"config":{/\n&/g' | sed -n 's/^{"config":\(.*\),"created":.*/\1/p')

while [ $# -gt 0 ]; do
  name=$1 configuration=$2
  shift 2
  own=$(printf '%s\n' "$there" | grep "^{\"name\":\"$name\",")
  [ -n "$own" ] || differs 'is not there' CREATE "$name" "$configuration"
  while [ -n "$1" ]; do
    case $own in
    '' | *"$1",* | *"$1}"*) ;;
    *)
      key=${1%%:*}
      now=$(printf '%s\n' "$own" | sed -n "s/.*$key:\(\[[^]]*\]\|[^,}]*\).*/\1/p")
      differs "has $key ${now:-unset} instead of ${1#*:}" UPDATE "$name" "$configuration"
      ;;
    esac
    shift
  done
  shift
done
