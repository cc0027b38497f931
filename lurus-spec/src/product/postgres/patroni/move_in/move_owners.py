"""What follows from one described role owning everything in the cluster."""

from __future__ import annotations

from collections.abc import Iterator

from move_database import Database, array, literal
from move_findings import Finding, note

# For each table with row security and each role: whether policies bind it now, and whether some of them are only for certain roles.
BOUND = """, bound AS (
  SELECT name AS protected, relations.oid AS id, pg_roles.oid AS role, rolname, rolcanlogin, relforcerowsecurity AS binds_owner,
    NOT (rolsuper OR rolbypassrls) AND (relforcerowsecurity OR NOT pg_has_role(pg_roles.oid, relowner, 'USAGE')) AS binds,
    EXISTS (SELECT FROM pg_policy WHERE polrelid = relations.oid AND (polroles <> '{0}'
      OR concat(pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid)) ~ '(CURRENT|SESSION)_(USER|ROLE)')) AS is_by_role
  FROM relations, pg_roles WHERE relrowsecurity
)
"""
# Views, rules and functions that act with their owner's rights. Which tables a function reads is not recorded.
DEFINERS = """
SELECT name FROM changed JOIN pg_depend ON (classid, refclassid, refobjid) = ('pg_rewrite'::regclass, 'pg_class'::regclass, id)
  JOIN pg_rewrite ON pg_rewrite.oid = objid JOIN relations ON relations.oid = ev_class AND relowner = role
  WHERE NOT EXISTS (SELECT FROM pg_options_to_table(reloptions) WHERE CASE option_name WHEN 'security_invoker' THEN option_value::bool END)
UNION SELECT name FROM changed JOIN functions ON prosecdef AND proowner = role ORDER BY 1
"""


def findings(source: Database, target: Database, owner: str, *, is_accepted: bool) -> Iterator[Finding]:
    roles = dict(target.run(f"SELECT rolname, pg_has_role(oid, {literal(owner)}, 'USAGE') FROM pg_roles"))
    for role in source.column(f"""{source.own} SELECT rolname FROM relations JOIN pg_policy ON polrelid = relations.oid
            JOIN pg_roles ON pg_roles.oid = ANY (polroles)"""):
        if role not in roles:
            yield Finding(f'a row security policy names the role {role}: roll out `.user(SqlUser::new("{role}"))`')
    changed = f"""{source.own} {BOUND}, changed AS (
        SELECT * FROM bound WHERE binds <> binds_owner OR binds AND is_by_role AND rolname <> {literal(owner)})"""
    for name in source.column(changed + DEFINERS):
        text = (
            f"row security would show other rows through these, once {owner} owns them and the tables: make views `security_invoker` "
            "and functions `SECURITY INVOKER`; or add --other-owner, and set their owners in the cluster before clients use it"
        )
        yield Finding(text, name, is_note=is_accepted)
    for role, table, binds in source.run(f"""{changed} SELECT rolname, protected, binds FROM changed
            WHERE rolcanlogin AND rolname <> current_user AND has_any_column_privilege(role, id, 'SELECT, INSERT, UPDATE') ORDER BY 1, 2"""):
        if not binds:
            yield note("row security binds every described role on these tables, also clients that bypass it on the source", table)
        elif roles.get(role) is False:
            yield note(f"clients of {role} must keep that login: row security shows {owner} other rows of these tables", table)
        else:
            text = (
                f"row security shows {owner} other rows of these tables than {role}: "
                f'roll out `.user(SqlUser::new("{role}"))` for those clients, and not as the owner; or accept that with --other-owner'
            )
            yield Finding(text, table, is_note=is_accepted)
    for name in source.column(f"""{source.own} SELECT name FROM functions, pg_database
            WHERE prosecdef AND datname = current_database() AND (proowner <> datdba OR proowner IN (SELECT oid FROM pg_roles WHERE rolsuper))"""):
        yield note(f"these SECURITY DEFINER functions will have the rights of {owner}, which owns everything and is no superuser", name)
    for name in source.relations("oid IN (SELECT adrelid FROM pg_attrdef WHERE pg_get_expr(adbin, adrelid) ~ '(CURRENT|SESSION)_(USER|ROLE)')"):
        yield note("defaults of these tables store the name of the login, which changes unless you describe the same", name)
    for role in source.column(f"""{source.own} SELECT grantee::regrole::text FROM relations, LATERAL (
            SELECT relacl UNION ALL SELECT attacl FROM columns WHERE attrelid = relations.oid) AS it (acl), aclexplode(acl)
            WHERE grantee NOT IN (0, relowner, quote_ident(current_user)::regrole) GROUP BY 1"""):
        yield note("grants on tables and columns are not copied: describe these roles with `SqlUser` if you need them", role)


def restrictions(source: Database, target: Database) -> str:
    """The statements that protect functions as on the source. Without them, every role could call every function."""
    roles = array(target.column("SELECT rolname FROM pg_roles"))
    return "".join(source.column(f"""{source.own} SELECT concat(format('REVOKE ALL ON ROUTINE %s FROM PUBLIC;', name), (
          SELECT string_agg(format('GRANT EXECUTE ON ROUTINE %s TO %I;', name, rolname), '') FROM pg_roles
          WHERE rolname = ANY ({roles}) AND NOT rolsuper AND has_function_privilege(pg_roles.oid, functions.oid, 'EXECUTE')))
        FROM functions WHERE NOT has_function_privilege('public', oid, 'EXECUTE')"""))


def owners_restrictions(source: Database) -> str:
    """The statements that keep append-only tables so. Replication needs these rights until the switch."""
    return "".join(source.column(f"""{source.own} SELECT format('REVOKE %s ON %s FROM CURRENT_USER;', it, name)
        FROM relations, unnest(ARRAY['INSERT', 'UPDATE', 'DELETE', 'TRUNCATE']) AS it WHERE relkind IN ('r', 'p')
          AND NOT EXISTS (SELECT FROM aclexplode(coalesce(relacl, acldefault('r', relowner)))
            WHERE privilege_type = it AND (grantee = relowner OR grantee <> quote_ident(current_user)::regrole))
          AND NOT EXISTS (SELECT FROM columns, aclexplode(attacl) WHERE attrelid = relations.oid AND privilege_type = it)"""))
