# probe.sh STREAM…: logs in as applications do, and asks the meta leader and the leader of each stream. It publishes to no stream,
# because consumers would get the message.
set -u

# expect WHO CALL FIELD: prints the reason unless the answer has the field.
expect() {
  if ! answer=$(sh /etc/nats/ask.sh app "\$JS.API.$2" 2>&1); then
    echo "$1: $answer"
    return
  fi
  printf '%s\n' "$answer" | json 'END {
    if (size[".1.error"]) print who ": " text(".1.error.description")
    else if (value[".1." wanted] == "") print who ": the answer has no " wanted
    else if (size[".1.cluster"] && text(".1.cluster.leader") == "") print who ": no leader"
  }' "who=$1" "wanted=$3" || echo "$1: the answer is incomplete"
}

# Each request takes two seconds.
failures=$(
  expect JetStream STREAM.NAMES total &
  for stream; do
    expect "stream $stream" "STREAM.INFO.$stream" state &
  done
  wait
)
[ -n "$failures" ] || exit 0
echo "$failures" | sort
exit 1
