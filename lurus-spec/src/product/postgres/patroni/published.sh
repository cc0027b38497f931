# published.sh DATABASE PUBLICATION…: waits until this member has these publications.
set -eu
here=${0%/*}
. "$here/member.sh"
database=$1 tries=0
shift
for name; do
  until [ "$(sql --dbname="$database" --command="SELECT count(*) FROM pg_publication WHERE pubname = '$name'" 2>/dev/null)" = 1 ]; do
    if [ $((tries += 1)) -gt 90 ]; then
      echo "database $database has no publication $name, so its slot was not created: the log of the primary says why" >&2
      exit 1
    fi
    sleep 1
  done
done
