# Takes the server $0 out of JetStream, and waits for at most an hour until others have its copies. 10044 says that it is out already.
sh /etc/nats/ask.sh sys '$JS.API.SERVER.REMOVE' "{\"peer\":\"$0\"}" | tee /dev/stderr | grep -qE '"success":true|"err_code":10044' || exit;
for _ in $(seq 1800); do
    streams=$(sh /etc/nats/ask.sh app '$JS.API.STREAM.LIST');
    case $streams in
        *'"current":false'* | *'"offline":true'* | *'"missing":['* | *"\"name\":\"$0\""* | *"\"leader\":\"$0\""*) echo "streams still lack copies" ;;
        *'"streams":'*) exit 0 ;;
    esac;
done;
exit 1
