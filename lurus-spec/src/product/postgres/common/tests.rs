//! Tests of what all schemes have in common.

use crate::check::check;
use crate::component::{Cluster, Lowering, Value};
use crate::fixture::{NODES, cluster, file, plan, target};
use crate::literal::Name;
use crate::plan::checked;
use crate::product::haproxy::HaProxy;
use crate::product::postgres::common::scripts::{
    ClusterSql, DatabaseSql, MemberScriptValues, RoleLogin,
};
use crate::product::postgres::common::server::UserLookupValues;
use crate::product::postgres::common::{
    Postgres as _, SqlName, SqlUser, archive, quote_identifier,
};
use crate::product::postgres::streaming::Streaming;
use crate::template::check_against;

/// A value as members of a group get it on a target, with its holes shown.
pub(in crate::product) fn resolved(
    cluster: &Cluster,
    on: &str,
    group: &str,
    value: &Value,
) -> String {
    let checked = check(cluster).unwrap();
    let lowering = Lowering::new(checked.site, target(on), &checked.declarations);
    let text = value.resolve(&group.parse().unwrap(), &lowering);
    text.resolve(|symbol| format!("<{symbol:?}>"))
}

#[test]
fn the_templates_read_what_they_are_given() {
    let of_member = MemberScriptValues {
        logins: vec![RoleLogin::default()],
        ..MemberScriptValues::default()
    };
    let mut errors = check_against(include_str!("files/member.sh.hbs"), &of_member);
    let lookup = UserLookupValues::default();
    errors.extend(check_against(include_str!("user_lookup.sql.hbs"), &lookup));
    let in_cluster = include_str!("files/cluster.sql.hbs");
    errors.extend(check_against(in_cluster, &ClusterSql::default()));
    let in_database = include_str!("files/database.sql.hbs");
    errors.extend(check_against(in_database, &DatabaseSql::default()));
    let member = include_str!("archive/member.conf.hbs");
    errors.extend(check_against(member, &archive::MemberConfValues::default()));
    assert!(errors.is_empty(), "{errors:?}");
}

/// Citus 12 sends `DROP OWNED` to its workers, but not the `REASSIGN OWNED` before it: they would delete the tables.
#[test]
fn drop_owned_is_never_proposed_with_citus() {
    let lines = include_str!("files/privileges.sql").lines();
    // That one is only for databases that are not sharded.
    let lines = lines.filter(|line| !line.contains("concat(format('REASSIGN OWNED"));
    let statements: Vec<&str> = lines.filter(|line| line.contains("OWNED BY %I")).collect();
    assert_eq!(statements.len(), 2);
    for statement in statements {
        let condition = "CASE WHEN NOT EXISTS (SELECT FROM pg_extension WHERE extname = 'citus')";
        assert!(statement.contains(condition), "{statement}");
    }
}

/// Each has a password of its own, and a new one at the end takes nobody's.
#[test]
fn users_may_differ_only_in_case_and_punctuation() {
    let passwords = |users: &[&'static str]| {
        let mut cluster = cluster();
        let pg = Streaming::new("pg").on(NODES).database("orders");
        let users = users.iter().map(|name| SqlUser::new(*name).reads("orders"));
        cluster.add(users.fold(pg, Streaming::user));
        let member = file(&cluster, "hosts/node-1/config/pg-1/postgresql/member.sh");
        let lines = member.lines().filter(|line| line.contains(" USER_"));
        let variables: Vec<String> = lines.map(str::to_owned).collect();
        let plan = plan(&cluster, "hosts");
        let secrets = plan.secrets.iter().map(|secret| secret.name.to_string());
        let secrets = secrets.filter(|name| name.starts_with("pg-user-"));
        (variables, secrets.collect::<Vec<_>>())
    };
    let (variables, secrets) = passwords(&["MyApp", "my-app-2", "my-app", "my.app", "myapp"]);
    assert_eq!(
        variables,
        [
            "MyApp USER_MYAPP_PASSWORD",
            "my-app-2 USER_MY_APP_2_PASSWORD",
            "my-app USER_MY_APP_PASSWORD",
            "my.app USER_MY_APP_3_PASSWORD",
            "myapp USER_MYAPP_2_PASSWORD",
        ]
    );
    assert_eq!(
        secrets,
        [
            "pg-user-my-app-2-password",
            "pg-user-my-app-3-password",
            "pg-user-my-app-password",
            "pg-user-myapp-2-password",
            "pg-user-myapp-password",
        ]
    );
    // The names of secrets are shorter than those of users.
    let long = ["a".repeat(60), "a".repeat(61)].map(|name| &*name.leak());
    assert_eq!(passwords(&long).1.len(), 2);
}

/// Nobody else sees it.
#[test]
fn each_member_is_asked_about_itself() {
    let mut cluster = cluster();
    cluster.add(Streaming::new("pg").on(NODES).database("orders"));
    let plan = plan(&cluster, "hosts");
    let comparisons = &plan.drift_checks[&checked::<Name>("pg")];
    for member in ["pg-1", "pg-2", "pg-3"] {
        let script = ["sh", "/etc/postgresql/own.sh", member];
        let mut comparison_query = comparisons
            .iter()
            .filter(|comparison_query| comparison_query.command == script);
        let comparison_query = comparison_query.next().expect("a question for the member");
        assert_eq!(comparison_query.members, [checked::<Name>(member)]);
    }
}

#[test]
fn a_right_in_one_schema_reaches_the_server() {
    let mut cluster = cluster();
    let anna = SqlUser::new("anna").writes_schema("orders", "reports");
    let pg = Streaming::new("pg").on(NODES).database("orders").user(anna);
    let pg = cluster.add(pg);
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let folder = "hosts/node-1/config/pg-1/postgresql";
    let described = file(&cluster, &format!("{folder}/contents.json"));
    let described: String = described.split_whitespace().collect();
    let right = r#""schemas":[{"role":"anna","schema":"reports","writes":true}]"#;
    assert!(described.contains(right), "{described}");
    let list = file(&cluster, &format!("{folder}/pg_hba.conf"));
    assert!(list.contains("host orders anna "), "{list}");
}

#[test]
fn names_are_taken_as_they_exist_and_smuggle_nothing() {
    for good in [
        "lurus_billing",
        "_x",
        "a",
        "1c",
        "my-app",
        "MyApp",
        "anna.smith@example.com",
    ] {
        assert!(good.parse::<SqlName>().is_ok(), "{good}");
    }
    let long = "a".repeat(64);
    for bad in [
        "",
        "-x",
        ".x",
        "@x",
        "x y",
        "x;drop table t",
        "x'",
        "x\"",
        "x,all",
        "x/y",
        "$(id)",
        "x\nhost all all 0.0.0.0/0 trust",
        "ö",
        "all",
        "All",
        "replication",
        "postgres",
        "monitor",
        "pgbouncer",
        "pg_stats",
        &long,
    ] {
        assert!(bad.parse::<SqlName>().is_err(), "{bad}");
    }
    let roles = "pg_read_all_data".parse::<SqlName>().unwrap_err();
    assert!(roles.to_string().contains("`.reads(…)`"), "{roles}");
}

#[test]
fn a_statement_has_quotes_where_sql_needs_them() {
    for (name, quoted) in [
        ("orders", "orders"),
        ("_1", "_1"),
        ("MyApp", "\"MyApp\""),
        ("my-app", "\"my-app\""),
        ("1c", "\"1c\""),
        ("order", "\"order\""),
        ("table", "\"table\""),
        ("tables", "tables"),
    ] {
        assert_eq!(quote_identifier(name), quoted);
    }
}

#[test]
fn people_outside_the_cluster_log_in_from_their_network_only() {
    let mut cluster = cluster();
    let analysts = SqlUser::new("analysts").reads("orders");
    let pg = Streaming::new("pg").on(NODES).database("orders");
    let pg = cluster.add(pg.user(analysts).open_to("10.9.0.0/16"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let list = file(&cluster, "hosts/node-1/config/pg-1/postgresql/pg_hba.conf");
    let lines = list.lines().filter(|line| line.contains("10.9.0.0/16"));
    let logins = lines.filter_map(|line| line.split(' ').nth(2));
    assert_eq!(logins.collect::<Vec<_>>(), ["app", "analysts"], "{list}");
}

/// The server reads each of these files in its own way.
#[test]
fn names_as_they_exist_reach_every_file() {
    let mut cluster = cluster();
    let anna = SqlUser::new("Anna.Smith").reads("my-app");
    let copies = SqlUser::new("barman").replicates();
    let tenants = SqlUser::new("tenants").creates_databases();
    let pg = Streaming::new("pg").on(NODES).role("web@shop");
    let pg = pg.database("my-app").user(anna).user(copies).user(tenants);
    let pg = cluster.add(pg);
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let folder = "hosts/node-1/config/pg-1/postgresql";
    let read = |name: &str| file(&cluster, &format!("{folder}/{name}"));
    let list = read("pg_hba.conf");
    for line in [
        "host my-app web@shop ",
        "host my-app Anna.Smith ",
        "host all tenants ",
        "host postgres,replication barman ",
    ] {
        assert!(list.contains(line), "{line}{list}");
    }
    assert!(read("member.sh").contains("\nAnna.Smith USER_ANNA_SMITH_PASSWORD\n"));
    let described = read("contents.json");
    assert!(
        described.contains("\"database.my-app.web@shop\": true"),
        "{described}"
    );
    assert!(described.contains("\"replication\": true"), "{described}");
    let resolve = |value| resolved(&cluster, "hosts", "haproxy", &value);
    let anna = resolve(pg.primary().user("Anna.Smith").dsn("my-app"));
    let password = "<Secret(SecretName(\"pg-user-anna-smith-password\"))>";
    assert!(
        anna.starts_with(&format!("postgresql://Anna.Smith:{password}@")),
        "{anna}"
    );
    let web = resolve(pg.primary().dsn("my-app"));
    assert!(web.starts_with("postgresql://web%40shop:"), "{web}");
    assert!(web.ends_with("/my-app?sslmode=disable"), "{web}");
}
