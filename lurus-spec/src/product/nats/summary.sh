# summary.sh ADDRESS NAME: the role of this server in JetStream.
set -eu
state=$(wget -q -T 5 -O - "http://$1/jsz")
case $state in
*"\"leader\": \"$2\""*) echo 'meta leader' ;;
*'"leader": "'*) echo follower ;;
*'"meta_cluster"'*) echo 'no meta leader' ;;
*) echo standalone ;;
esac
