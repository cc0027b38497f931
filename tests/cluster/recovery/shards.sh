# shards.sh PORT…: a Redis Cluster with a master at each PORT, and no replicas. It keeps everything in memory.
set -eu
address=$(hostname -i)
for port; do
  mkdir -p "/tmp/$port"
  redis-server --port "$port" --dir "/tmp/$port" --requirepass "$REDISCLI_AUTH" --cluster-enabled yes --save '' --daemonize yes
done
set -- $(printf "$address:%s " "$@")
until redis-cli --cluster create "$@" --cluster-yes; do sleep 1; done
exec tail -f /dev/null
