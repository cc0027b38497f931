# temporary-login.sh create|check|remove ROLE TEMPORARY: a login that acts as ROLE while the password of ROLE changes. The first line of
# the input is its password.
set -eu
# shellcheck source=/dev/null
. "${0%/*}/member.sh"
IFS= read -r NEW
export NEW
role=$2 temporary=$3
run() { sql --set=ON_ERROR_STOP=1 --set=role="$role" --set=temporary="$temporary" --set=mark="temporary login of $role" --file=-; }

# `ours`, `foreign`, or nothing.
owner() {
  run <<'SQL'
SELECT CASE shobj_description(oid, 'pg_authid') WHEN :'mark' THEN 'ours' ELSE 'foreign' END FROM pg_roles WHERE rolname = :'temporary'
SQL
}

create() {
  run <<'SQL'
\getenv password NEW
BEGIN;
SELECT format('CREATE ROLE %I IN ROLE %I', :'temporary', :'role') WHERE to_regrole(quote_ident(:'temporary')) IS NULL \gexec
COMMENT ON ROLE :"temporary" IS :'mark';
SELECT format('ALTER ROLE %I LOGIN CONNECTION LIMIT %s VALID UNTIL %L PASSWORD %L', :'temporary', rolconnlimit, coalesce(rolvaliduntil, 'infinity'), :'password')
FROM pg_roles WHERE rolname = :'role' \gexec
-- A member of a role does not inherit its settings, and ALTER ROLE would quote a list such as search_path a second time.
INSERT INTO pg_db_role_setting
SELECT setdatabase, quote_ident(:'temporary')::regrole, setconfig FROM pg_db_role_setting WHERE setrole = quote_ident(:'role')::regrole
AND NOT EXISTS (SELECT FROM pg_db_role_setting WHERE setrole = quote_ident(:'temporary')::regrole);
SELECT format('ALTER ROLE %I SET role = %L', :'temporary', :'role')
WHERE NOT EXISTS (
  SELECT FROM pg_db_role_setting, unnest(setconfig) AS setting
  WHERE setrole = quote_ident(:'temporary')::regrole AND setdatabase = 0 AND setting LIKE 'role=%'
) \gexec
COMMIT;
SQL
}

remove() {
  # A session that has run SET ROLE NONE may have created objects.
  databases=$(run <<'SQL'
SELECT DISTINCT datname FROM pg_shdepend JOIN pg_database ON dbid = pg_database.oid WHERE refobjid = quote_ident(:'temporary')::regrole
SQL
  )
  printf '%s\n' "$databases" | while IFS= read -r database; do
    [ -n "$database" ] || continue
    export database
    run <<'SQL'
\getenv database database
\connect :"database"
REASSIGN OWNED BY :"temporary" TO :"role";
SQL
  done
  run <<'SQL'
SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE usename = :'temporary';
DROP ROLE :"temporary";
SQL
}

found=$(owner) is_standby=$(sql --command='SELECT pg_is_in_recovery()')
case $1:$found:$is_standby in
  *:foreign:*) echo "somebody else has created the role $temporary, which the rotation needs: rename it" >&2 && exit 1 ;;
  create:*:f) create ;;
  remove:ours:f) remove ;;
  check:*)
    waited=0
    until [ "$(owner)" = ours ]; do
      [ $((waited += 1)) -le 60 ] || { echo "the role $temporary has not arrived from the primary" >&2 && exit 1; }
      sleep 1
    done
    ;;
esac
