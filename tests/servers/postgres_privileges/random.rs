//! Drawn descriptions, one after the other. `SEED` chooses others, and `STEPS` how many.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;
use lurus_spec::prelude::*;

use super::{Server, patroni};
use crate::compiled::{compiled, read};
use crate::rules::site::{NODES, empty};

const ROLES: [&str; 5] = ["anna", "app", "ben", "staff", "web"];
const GROUP: &str = "staff";
const DATABASES: [&str; 2] = ["crm", "shop"];
const SCHEMAS: [&str; 2] = ["public", "reports"];

/// Tries each statement as each role, on each table, and undoes it. Prints those that succeed.
const PROBE: &str = "
CREATE FUNCTION pg_temp.may(role text, statement text) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
  PERFORM set_config('role', role, true);
  EXECUTE statement;
  RAISE no_data_found;
EXCEPTION
  WHEN no_data_found THEN RETURN true;
  WHEN insufficient_privilege THEN RETURN false;
END $$;
SELECT concat_ws(' ', rolname, verb, current_database(), schemaname, tablename)
FROM pg_roles, pg_tables, (VALUES ('SELECT', 'TABLE %I.%I'), ('INSERT', 'INSERT INTO %I.%I DEFAULT VALUES'), ('UPDATE', 'UPDATE %I.%I SET id = 1'),
  ('DELETE', 'DELETE FROM %I.%I'), ('ALTER', 'ALTER TABLE %I.%I ADD note text'), ('CREATE', 'CREATE VIEW %I.other AS SELECT')) AS it (verb, statement)
WHERE CASE WHEN pg_roles.oid >= 16384 AND schemaname IN ('public', 'reports') THEN pg_temp.may(rolname, format(statement, schemaname, tablename)) END;";

/// The limits of a role that cannot log in make no difference.
const ATTRIBUTES: &str = "
SELECT rolname || ' ' || what FROM pg_roles, LATERAL (VALUES (rolcanlogin, 'logs in'), (rolreplication, 'replicates'), (rolcreatedb, 'creates databases'),
  (has_function_privilege(oid, 'pg_switch_wal()', 'EXECUTE'), 'switches WAL'), (pg_has_role(oid, 'pg_checkpoint', 'USAGE'), 'checkpoints'),
  (rolcanlogin AND rolconnlimit = 7, 'is limited'), (rolcanlogin AND rolvaliduntil < 'infinity', 'expires')) AS it (has, what)
WHERE has AND rolname IN ('anna', 'app', 'ben', 'staff', 'web');";

#[derive(Debug, Default)]
struct Role {
    /// A database, one of its schemas or all, and whether it writes.
    scopes: Vec<(&'static str, Option<&'static str>, bool)>,
    member_of: Vec<&'static str>,
    attributes: BTreeSet<&'static str>,
}

#[derive(Debug)]
struct Description {
    application: &'static str,
    /// By database.
    owners: BTreeMap<&'static str, &'static str>,
    roles: BTreeMap<&'static str, Role>,
}

/// What exists apart from the description.
#[derive(Debug, Default)]
struct ExistingObjects {
    /// A database that leaves the description keeps its owner.
    owners: BTreeMap<&'static str, &'static str>,
    /// Each schema has each of these.
    tables: Vec<String>,
    /// A role, a verb, a database, and a table of `public`.
    manual_grants: Vec<(&'static str, &'static str, &'static str, String)>,
}

fn pick<T: Clone>(rng: &mut Rng, all: &[T]) -> T {
    all[rng.usize(..all.len())].clone()
}

impl Description {
    fn random(rng: &mut Rng, has_all_databases: bool) -> Self {
        let application = pick(rng, &["app", "app", "web"]);
        let mut names = ROLES.to_vec();
        names.retain(|name| *name == application || rng.u8(..5) > 0);
        rng.shuffle(&mut names);
        let databases = &DATABASES[usize::from(!has_all_databases && rng.u8(..5) == 0)..];
        let owners = databases.iter().map(|database| match rng.u8(..3) {
            0 => (*database, pick(rng, &names)),
            _ => (*database, application),
        });
        let owners = BTreeMap::from_iter(owners);
        let mut roles = BTreeMap::new();
        for (at, name) in names.iter().enumerate() {
            let mut role = Role::default();
            let groups = names[..at].iter();
            role.member_of.extend(groups.filter(|_| rng.u8(..5) == 0));
            // A role needs some database.
            let is_idle = role.member_of.is_empty() && owners.values().all(|owner| owner != name);
            for _ in 0..rng.u8(u8::from(is_idle)..3) {
                let schema = rng.bool().then(|| pick(rng, &SCHEMAS));
                role.scopes.push((pick(rng, databases), schema, rng.bool()));
            }
            role.member_of
                .extend((rng.u8(..8) == 0).then_some("pg_read_all_data"));
            if *name != GROUP {
                let attributes = ["replicates", "creates databases", "is limited", "expires"];
                role.attributes.insert("logs in");
                role.attributes
                    .extend(attributes.into_iter().filter(|_| rng.u8(..4) == 0));
            }
            roles.insert(*name, role);
        }
        Self {
            application,
            owners,
            roles,
        }
    }

    fn users(&self) -> impl Iterator<Item = SqlUser> {
        self.roles.iter().map(|(&name, role)| {
            let mut user = match name {
                GROUP => SqlUser::group(name),
                _ => SqlUser::new(name),
            };
            for &(database, schema, writes) in &role.scopes {
                user = match (schema, writes) {
                    (None, false) => user.reads(database),
                    (None, true) => user.writes(database),
                    (Some(schema), false) => user.reads_schema(database, schema),
                    (Some(schema), true) => user.writes_schema(database, schema),
                };
            }
            for &group in &role.member_of {
                user = user.member_of(group);
            }
            for &attribute in &role.attributes {
                user = match attribute {
                    "replicates" => user.replicates(),
                    "creates databases" => user.creates_databases(),
                    "is limited" => user.connections(7),
                    "expires" => user.until("2999-12-31"),
                    _ => user,
                };
            }
            user
        })
    }

    fn apply(&self, server: &Server, is_streaming: bool) {
        let databases = self.owners.iter();
        let databases = databases.map(|(&name, &owner)| SqlDatabase::new(name).owner(owner));
        if is_streaming {
            let pg = Streaming::new("pg").on(NODES).role(self.application);
            let pg = databases.fold(pg, |pg, database| pg.database(database));
            let mut cluster = empty().without_target("local");
            cluster.add(self.users().fold(pg, |pg, user| pg.user(user)));
            let compiled = compiled(&cluster);
            let folder = "test/hosts/node-1/config/pg-1/postgresql";
            server.install(|name| read(&compiled, &format!("{folder}/{name}")));
            server.converge();
        } else {
            server.apply(&patroni(|pg| {
                let pg = databases.fold(pg.role(self.application), |pg, one| pg.database(one));
                self.users().fold(pg, |pg, user| pg.user(user))
            }));
        }
    }

    /// The role, and all that it is a member of.
    fn groups(&self, name: &'static str) -> Vec<&'static str> {
        let direct = self.roles.get(name).into_iter();
        let direct = direct.flat_map(|role| &role.member_of);
        let inherited = direct.flat_map(|group| self.groups(group));
        inherited.chain([name]).collect()
    }

    /// Whether the role itself has this right, without its groups.
    fn has_direct_grant(&self, name: &str, verb: &str, database: &str, schema: &str) -> bool {
        let mut scopes = self.roles.get(name).into_iter().flat_map(|it| &it.scopes);
        name == "pg_read_all_data" && verb == "SELECT"
            || scopes.any(|&(within, only, writes)| {
                (within, only.unwrap_or(schema)) == (database, schema)
                    && (verb == "SELECT" || writes && !["ALTER", "CREATE"].contains(&verb))
            })
    }

    /// The lines that the probes should print.
    fn expected_probe_lines(&self, existing: &ExistingObjects) -> BTreeSet<String> {
        let mut lines = BTreeSet::new();
        for name in ROLES {
            for group in self.groups(name) {
                let attributes = self.roles.get(group).into_iter();
                for &attribute in attributes.flat_map(|role| &role.attributes) {
                    lines.extend((group == name).then(|| format!("{name} {attribute}")));
                    if attribute == "replicates" {
                        lines.insert(format!("{name} switches WAL"));
                        lines.insert(format!("{name} checkpoints"));
                    }
                }
                for (role, verb, database, table) in &existing.manual_grants {
                    let line = format!("{name} {verb} {database} public {table}");
                    lines.extend((*role == group).then_some(line));
                }
                let places = DATABASES.map(|database| SCHEMAS.map(|schema| (database, schema)));
                for (database, schema) in places.concat() {
                    for verb in ["SELECT", "INSERT", "UPDATE", "DELETE", "ALTER", "CREATE"] {
                        if existing.owners[database] == group
                            || self.has_direct_grant(group, verb, database, schema)
                        {
                            let line = |table| format!("{name} {verb} {database} {schema} {table}");
                            lines.extend(existing.tables.iter().map(line));
                        }
                    }
                }
            }
        }
        lines
    }
}

fn variable(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().expect("a number"))
}

#[test]
#[ignore = "needs PostgreSQL; .ci/run has it"]
fn each_user_can_do_exactly_what_the_last_description_allows() {
    let seed = variable("SEED", 1);
    let (mut rng, server) = (Rng::with_seed(seed), Server::start());
    let (mut existing, mut before) = (ExistingObjects::default(), None);
    for step in 0..variable("STEPS", 12) {
        let description = Description::random(&mut rng, step == 0);
        description.apply(&server, step % 2 == 1);
        existing.owners.extend(&description.owners);
        // PostgreSQL merges a role's privileges with those that it gets as an owner.
        let owners = &existing.owners;
        existing
            .manual_grants
            .retain(|(role, _, database, _)| owners[database] != *role);

        // A migration adds tables, which only default privileges reach.
        let table = format!("t{step}");
        for (database, owner) in owners {
            let tables = SCHEMAS.map(|it| format!("CREATE TABLE {it}.{table} (id serial);"));
            let schema = if step == 0 {
                "CREATE SCHEMA reports;"
            } else {
                ""
            };
            let statements = format!("SET ROLE {owner}; {schema} {}", tables.concat());
            server.run(database, &statements);
        }
        existing.tables.push(table);
        if step == 0 {
            server.converge();
        }

        let (role, verb, database) = (
            pick(&mut rng, &Vec::from_iter(description.roles.keys().copied())),
            pick(&mut rng, &["SELECT", "DELETE"]),
            pick(&mut rng, &DATABASES),
        );
        if !description.has_direct_grant(role, verb, database, "public") && owners[database] != role
        {
            let table = pick(&mut rng, &existing.tables);
            server.run(database, &format!("GRANT {verb} ON {table} TO {role}"));
            existing.manual_grants.push((role, verb, database, table));
        }

        let found = DATABASES.map(|database| server.run(database, PROBE));
        let found = [found.join("\n"), server.run("postgres", ATTRIBUTES)].join("\n");
        let found = BTreeSet::from_iter(found.lines().map(str::to_owned));
        let allowed = description.expected_probe_lines(&existing);
        assert!(
            found == allowed,
            "seed {seed}, step {step}\nbefore: {before:?}\nnow: {description:?}\n{existing:?}\nwrongly allowed: {:?}\nwrongly refused: {:?}",
            Vec::from_iter(found.difference(&allowed)),
            Vec::from_iter(allowed.difference(&found)),
        );
        before = Some(description);
    }
}
