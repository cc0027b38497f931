#!/usr/bin/env bash
# One PostgreSQL server and its repository, in a container of the backup image. /tmp/product is the compiler's folder of that name.
set -Eeuo pipefail
volume=/var/lib/postgresql/data
export PGDATA=$volume/pgdata PGBACKREST_STANZA=pg PGDATABASE=shop LINK_SECRET=secret LINK_ADDRESS=127.0.0.1
mkdir /tmp/program
cd /tmp/program
cp /tmp/product/postgres/common/archive/*.{sh,py} /tmp/product/postgres/common/files/{collations,databases}.sh /etc/pgbackrest/
cp /tmp/product/backups/files/*.py /etc/pgbackrest/{link.sh,recover.sh,{history,route,corruption,stanza,lifeline}.py} /tmp/product/postgres/common/files/*.sh .
sed '/{{#/,/{{\//d; s/{{[a-z_]*}}//' /tmp/product/postgres/common/files/member.sh.hbs >member.sh
files=/tmp/product/postgres/common/files
for name in cluster database; do
    sed -e "/{{privileges}}/r $files/privileges.sql" -e "/{{attributes}}/r $files/attributes.sql" \
        -e 's/{{#if locales}}//; s/{{else}}/--/; s/{{[/a-z]*}}//; /LOCALE ..C.. ENCODING/d' "$files/$name.sql.hbs" >$name.sql
done
echo '{"component": "pg", "roles": [{"name": "app", "login": true}, {"name": "monitor", "login": true}],
    "databases": [{"name": "shop", "owner": "app", "reads": ["monitor"]}]}' >contents.json
[ -z "${PROCESSES:-}" ] || sed -i "/^{{/d; s/{{processes}}/$PROCESSES/" /tmp/product/postgres/common/archive/member.conf.hbs
sed "/{{#/,/{{\//d; s/{{\(repository\|bind\)}}/127.0.0.1/; s/{{.*port}}/8432/; s/{{queue}}/1GiB/; s/{{stanza}}/pg/; s|{{folder}}|$PGDATA|; s/{{sql}}/5432/" \
    /tmp/product/postgres/common/archive/member.conf.hbs >/etc/pgbackrest/pgbackrest.conf
# Every backup is a full one, and only one is kept: retention by time begins at a day.
echo '{"cluster": "test", "target": "hosts", "s3": null, "s3_uri_style": null, "stores": {"pg": {"archives": ["pg"], "full_seconds": 0}}}' >backups.json
grep -v ^repo1-host /etc/pgbackrest/pgbackrest.conf |
    sed "1a repo1-path=$volume/pgbackrest\nrepo1-cipher-type=aes-256-cbc\nrepo1-bundle=y\nrepo1-retention-full=1\nstart-fast=y" >pgbackrest.conf

# Members have no passphrase, and reach the repository over TLS.
repository() { env -u PGBACKREST_STANZA PGBACKREST_CONFIG="$PWD/pgbackrest.conf" PGBACKREST_REPO1_CIPHER_PASS=one "$@"; }
backups() { repository python3 backups.py "$@"; }
metric() {
    repository python3 -c 'import archive, metrics
metrics.save("pg", "watch", archive.watch(["pg"])[0])
print(metrics.text({"stores": ["pg"]}, True))'
}
sql() { psql -qAtX -v ON_ERROR_STOP=1 "${@/#/--command=}"; }
labels() { pgbackrest info | sed -n 's/.* backup: //p'; }
start() { pg_ctl -s -t 600 -l /tmp/server.log start; }
stop() { pg_ctl -s -t 600 stop; }
trap 'echo "FAILED in line $LINENO ${BASH_LINENO[*]}: $(cat printed)" >&2' ERR
# expect_output CODE TEXT COMMAND...
expect_output() {
    local code=0
    "${@:3}" >printed 2>&1 || code=$?
    [[ $code == "$1" ]] && grep -F -- "$2" printed
}
# gives VALUE STATEMENT...
gives() { sql "${@:2}" >printed 2>&1 && [[ $(<printed) == "$1" ]]; }
restore() { python3 /etc/pgbackrest/restore.py "$@"; }
now() { sql 'SELECT now()'; }
# found NAME: the value that the last command has set for the runner.
found() { sed -n "s/^set $1=//p" printed; }

touch /tmp/kept
sh link.sh /tmp/link
repository pgbackrest server 2>/dev/null &
initdb --no-sync --data-checksums --auth=trust >/dev/null
printf '%s\n' fsync=off autovacuum=off archive_mode=on "archive_command='pgbackrest archive-push %p'" >>"$PGDATA/postgresql.conf"
# As Patroni writes them.
printf "recovery_target%s = ''\n" '' _lsn _name _time _xid >>"$PGDATA/postgresql.conf"
start
sh "$PWD/post_bootstrap.sh"
