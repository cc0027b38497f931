# shellcheck shell=sh
set -u
trap 'exit 1' TERM
# get GROUP RESOURCE [QUERY]: sets `answer` to compact JSON, in which quotes inside texts are escaped.
get() {
  answer=$(wget -q -T 10 -O - --no-check-certificate --header "Authorization: Bearer $(cat /kubernetes/token)" \
    "https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT/$1/v1/namespaces/$NAMESPACE/$2?pretty=false&${3:-}")
}
has() { case $answer in *"$1"*) ;; *) return 1 ;; esac; }
# serves DEPLOYMENT: its last rollout was complete, so this release is the only one left.
serves() {
  get apis/apps "deployments/$1" && has '"NewReplicaSetAvailable"' || return
  updated=${answer##*\"updatedReplicas\":}
  has "\"replicas\":${updated%%,*},\"updatedReplicas\":"
}
# migrated CONFIGMAP JOB [DEPLOYMENT]. Only pods of a new release wait.
migrated() {
  get api "configmaps/$1" || return
  if ! has "\"current-job\":\"$2\"" || has "\"$2\":\"passed\""; then return 0; fi
  get apis/batch jobs "fieldSelector=metadata.name=$2" || return
  if has '"succeeded":1' || has '"migration":"skipped"'; then return 0; fi
  has '"type":"Failed"' && [ -n "${3:-}" ] && serves "$3"
}
wait_for() {
  for condition; do
    echo "waiting until: $condition"
    until $condition; do sleep 3; done
  done
  echo started
}
