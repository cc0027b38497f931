# The part of differences.sh for what Citus needs in each group.
. "$here/groups.sh"

# login ROLE VARIABLE: compares the password with which this group logs in to the others.
login() {
  NEW=$(password "$2") citus --set=role="$1" --set=group="$group" --set=end="${end:-no}" --set=mend="$mend" <<'SQL'
\set VERBOSITY terse
\getenv password NEW
SELECT 'password=' || regexp_replace(:'password', '[\\''[:space:]]', '\\\&', 'g') AS wanted, :'end' = 'end' AS ends \gset
SELECT bool_or(authinfo = :'wanted') IS TRUE AS is_right, count(*) > 0 AND :group = 0 AS is_rotated
FROM pg_dist_authinfo WHERE nodeid = 0 AND rolename = :'role' \gset
\if :is_right
\elif :ends
  \set store 'INSERT INTO pg_dist_authinfo VALUES (0, :''role'', :''wanted'') ON CONFLICT (rolename, nodeid) DO UPDATE SET authinfo = excluded.authinfo'
  \if :is_rotated
    -- The workers get the password in the same transaction. That fails if one is down, and then each sets it when it is told.
    \set ON_ERROR_STOP off
    BEGIN;
    SET LOCAL citus.enable_ddl_propagation = on;
    SET LOCAL statement_timeout = '10s';
    SELECT format('ALTER ROLE %I PASSWORD %L', rolname, rolpassword) FROM pg_authid WHERE rolname = :'role' \gexec
    :store;
    COMMIT;
    \set ON_ERROR_STOP on
  \endif
  :store;
\else
  SELECT format('group %s logs in to the others with an outdated password of role %s%s', :group, :'role', :'mend');
\endif
SQL
}

# Patroni creates the database after the bootstrap.
exists=$(echo "SELECT 1 FROM pg_database WHERE datname = :'name'" | sql --set=name="$database")
if [ -n "$exists" ]; then
  unseen="$unseen -c citus.enable_ddl_propagation=off"
  compare "$database" citus.sql --set=ON_ERROR_STOP=1 --set=group="$group" --set=in_database="$(cat "$here/database.sql")" || failed=yes
  for role in $clients; do
    login "$role" "$(echo "$logins" | awk -v role="$role" '$1 == role { print $2 }')" || failed=yes
  done
fi
