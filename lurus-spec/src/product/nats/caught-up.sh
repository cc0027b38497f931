# caught-up.sh MONITOR NAME STORE: succeeds if the meta group and all streams and consumers are current on this server.
set -eu
if [ -d "$3/jetstream-former" ]; then
  # It is the beginning of a new cluster, so nobody has more.
  exec wget -q -T 10 -O /dev/null "http://$1/healthz?js-enabled-only=true"
fi
if ! wget -q -T 10 -O /dev/null "http://$1/healthz"; then
  state=$(wget -q -T 10 -O - "http://$1/jsz?acc=APP&streams=true&config=true" "http://$1/routez")
  printf '%s\n' "$state" | json 'function fail(reason) { print reason; exit 1 }
  END {
    if (text(".1.meta_cluster.leader") == "") fail("it has no meta leader")
    streams = ".1.account_details.1.stream_detail"
    for (i = 1; i <= size[streams]; i++) {
      stream = child(streams, i)
      if (text(stream ".cluster.leader") != "") continue
      # Two replicas have no leader until the server that is down has been replaced.
      waits = value[stream ".config.num_replicas"] == 2 && value[".2.num_routes"] + 1 < value[".1.meta_cluster.cluster_size"] + 0
      if (!waits) fail("stream " text(stream ".name") " has no leader")
    }
    if (!waits) fail("a stream or consumer is not current")
  }'
fi
# A new replica takes itself for current until it has heard its leader. Earlier releases lack this script.
[ -e /etc/nats/check.sh ] || exit 0
! sh /etc/nats/check.sh replicas | grep -F ": $2 is "
