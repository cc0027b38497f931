# summary.sh IP: the role of this server.
set -eu
leader=$(curl -fsS --max-time 5 "http://$CONSUL_HTTP_ADDR/v1/status/leader")
case $leader in
"\"$1:"*) echo leader ;;
*:*) echo follower ;;
*) echo 'no leader' ;;
esac
