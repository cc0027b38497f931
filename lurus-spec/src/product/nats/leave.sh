# Removes the server $0 from JetStream, and waits up to an hour until its replicas have moved. 10044 means it is already removed.
sh /etc/nats/ask.sh sys '$JS.API.SERVER.REMOVE' "{\"peer\":\"$0\"}" | tee /dev/stderr | tr -d '[:space:]' | grep -qE '"success":true|"err_code":10044' || exit;
for _ in $(seq 1800); do
    streams=$(sh /etc/nats/ask.sh app '$JS.API.STREAM.LIST' | tr -d '[:space:]');
    case $streams in
        *'"error":{'* | *'"current":false'* | *'"offline":true'* | *'"missing":['* | *"\"name\":\"$0\""* | *"\"leader\":\"$0\""*) echo "waiting for stream replicas" ;;
        *'"streams":'*) exit 0 ;;
    esac;
done;
exit 1
