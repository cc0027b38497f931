# probe.sh STREAM…: logs in as applications do, and asks the meta leader and the leader of each stream. It publishes to no stream,
# because consumers would get the message.
set -u

# expect WHO CALL TEXT: prints the reason unless the answer has the text.
expect() {
  answer=$(sh /etc/nats/ask.sh app "\$JS.API.$2" 2>&1)
  case $answer in
  *'"error":{'*)
    answer=${answer#*'"description":"'}
    echo "$1: ${answer%%'"'*}"
    ;;
  *"$3"*) ;;
  '{'*) echo "$1: no leader" ;;
  *) echo "$1: $answer" ;;
  esac
}

# Each request takes two seconds.
failures=$(
  expect JetStream STREAM.NAMES '"total":' &
  for stream; do
    expect "stream $stream" "STREAM.INFO.$stream" '"leader":"' &
  done
  wait
)
[ -n "$failures" ] || exit 0
echo "$failures" | sort
exit 1
