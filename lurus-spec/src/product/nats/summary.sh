# summary.sh ADDRESS NAME OTHERWISE: the role of this server in JetStream, or the last word if there is no meta leader.
set -eu
state=$(wget -q -T 5 -O - "http://$1/jsz")
case $(field meta_cluster.leader "$state") in
"$2") echo 'meta leader' ;;
?*) echo follower ;;
*) echo "$3" ;;
esac
