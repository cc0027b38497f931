# push.sh SEGMENT: sends a part of the log to the repository. While the repository is away, only one call in half a minute waits for it: a
# member that rejoins first tries every part that it still has, one after the other.
set -eu
away=/tmp/archive-away
# With the code 45, the repository has answered.
[ -z "$(find "$away" -mmin -0.5 2>/dev/null)" ] || grep -qs '^45 ' "$away" || exit 1
code=0
said=$(pgbackrest archive-push "$1" 2>&1) || code=$?
[ -z "$said" ] || echo "$said" >&2
# Another member may have sent its own version of a file of a former timeline: a longer last segment, or the history in place of a placeholder.
if [ "$code" = 45 ]; then
  segment=${1##*/} newest=$(cd "${1%/*}" && find . -name '*.history' | sort | tail -n 1)
  newest=${newest#./}
  [ "$((0x$(printf %.8s "$segment")))" -ge "$((0x0${newest%.history}))" ] || code=0
fi
case $code:$said in
  0:*) rm -f "$away" ;;
  # The first backup makes the archive, and then waits for the log.
  *archive.info*) ;;
  # For own.sh.
  *) printf '%s %.300s\n' "$code" "$(printf %s "${said#*ERROR: }" | tr -s '[:space:]' ' ')" >"$away" ;;
esac
exit "$code"
