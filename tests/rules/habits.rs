//! Habits from Compose files and from Rust either work or get a finding. Each test also has the nearest correct description.

use lurus_spec::model::Described as _;
use lurus_spec::prelude::*;
use lurus_spec::product::postgres::SqlEndpoint;

use super::site::{NODE_1, NODE_2, NODES, empty};
use crate::compiled::{compiled, described, read};

fn service(name: &str) -> Service {
    Service::new(name, ImageRef::new("app")).on(NODES)
}

fn web() -> Service {
    service("web")
}

fn pg() -> Patroni {
    Patroni::new("pg").on(NODES).database("app")
}

fn db() -> SqlEndpoint {
    pg().reference().primary()
}

fn api() -> Service {
    service("api").on([NODE_1, NODE_2]).port("http", 7100)
}

fn cluster_of(pg: Patroni, web: Service) -> Cluster {
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(pg.etcd(&etcd));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(api());
    cluster.add(web);
    cluster
}

fn with(web: Service) -> Cluster {
    cluster_of(pg(), web)
}

/// The cluster has exactly one finding, which has these words and does not repeat the secret `hunter2`.
#[track_caller]
pub(super) fn finds(cluster: Cluster, expected: &str, words: &str) {
    let report = described(&cluster);
    let found = report
        .iter()
        .map(|it| format!("{:?} {}", it.severity, it.code.unwrap().as_str()));
    let shown = super::drawn(&report);
    assert_eq!(found.collect::<Vec<_>>(), [expected], "{shown}");
    assert!(
        shown.contains(words) && !shown.contains("hunter2"),
        "{shown}"
    );
}

#[track_caller]
pub(super) fn is_fine(cluster: Cluster) {
    let report = described(&cluster);
    assert!(report.is_empty(), "{}", super::drawn(&report));
}

#[test]
fn every_kind_of_value_is_refused_as_text() {
    let api = api().reference();
    let own = [
        Own::Name,
        Own::Host,
        Own::Address,
        Own::Bind,
        Own::port("http"),
        Own::first_else("a", "b"),
    ];
    let values = [
        db().host(),
        db().port(),
        db().user_name(),
        db().password(),
        db().user("anna").password(),
        db().dsn("app"),
        db().ssl_mode(),
        db().ca_file(),
        db().tls(),
        api.url(),
        api.http().into(),
    ];
    for value in values.into_iter().chain(own.map(Value::from)) {
        finds(
            with(web().env("A", format!("<{value}>"))),
            "Error L1252",
            "with `+`",
        );
    }
    finds(
        with(web().env("A", format!("{:?}", db().host()))),
        "Error L1252",
        "`A`",
    );
    finds(
        with(web().env("A", api.http().to_string())),
        "Warning L1252",
        "`api http`",
    );
    let url = format!("http://{}/v1", api.http());
    let said = super::drawn(&described(&with(web().env("A", url))));
    assert!(said.contains("error[L1252]"), "{said}");
    let mut cluster = empty();
    let key = cluster.key("cookies", Key::hex(64));
    cluster.add(web().env("COOKIE_SECRET", key.to_string()));
    finds(cluster, "Error L1252", "{secret cookies}");
    is_fine(with(web().env(
        "GREETING",
        "{host of the show}, {secret santa}, {\"port\": 1}",
    )));
}

/// Puts a text into each kind of option that takes any text.
fn everywhere(text: &str) -> Vec<Cluster> {
    let services = [
        web().env("ARGUMENTS", text),
        web().file("/etc/web/web.conf", text),
        web().command(["serve", text]),
        web().file("/etc/web/web.conf", "@A@").fill("@A@", text),
        web().entrypoint(["start", text]),
        web().setup(["prepare", text]),
        web().migrate(["migrate", text]),
        web().probe_with(ProbeTool::command(["probe", text])),
    ];
    services.map(with).into()
}

#[test]
fn rules_read_variables_files_and_commands_alike() {
    for (text, expected) in [
        (&*db().host().to_string(), "Error L1252"),
        ("--password=hunter2", "Warning L1213"),
        ("--upstream=http://api:7100", "Warning L1221"),
        ("-Xmx2g", "Warning L1254"),
    ] {
        for cluster in everywhere(text) {
            finds(cluster, expected, "`web`");
        }
    }
    everywhere("--verbose").into_iter().for_each(is_fine);
}

#[test]
fn every_command_takes_values_but_no_secret() {
    let commands = |value: Value| {
        let words = || args!["run", &value];
        let services = [
            web().command(words()),
            web().entrypoint(words()),
            web().setup(words()),
            web().migrate(words()),
            web().migrate(["up"]).migrate_entrypoint(words()),
            web().probe_with(ProbeTool::command(words())),
        ];
        services.map(|web| with(web.port("http", 8000).env("PG_DSN", db().dsn("app"))))
    };
    let address = "--listen=" + Own::Bind + ":" + Own::port("http");
    commands(address).into_iter().for_each(is_fine);
    for (value, expected) in [
        (db().dsn("app"), "Error L1285"),
        (Own::port("admin").into(), "Error L1214"),
        (Value::from("text").host(), "Error L0102"),
    ] {
        for cluster in commands(value) {
            finds(cluster, expected, "");
        }
    }

    let mut cluster = empty();
    let cache = cluster.add(Redis::new("cache").on([NODE_1]));
    cluster.add(web().command(args!["serve", cache.url()]));
    finds(cluster, "Error L1285", "the URL of `cache`");
}

#[test]
fn only_what_starts_an_instance_tells_it_its_port() {
    let two = || web().replicas(2).port("http", 8000);
    let words = || args!["run", Own::port("http")];
    is_fine(with(two().command(words())));
    finds(with(two().setup(words())), "Error L1215", "`http`");
}

#[test]
fn options_of_other_components_are_read_too() {
    let set = |name: &str, value: &str| cluster_of(pg().parameter(name, value), web());
    finds(
        set("app.jwt_secret", "hunter2"),
        "Warning L1213",
        "`.parameter` of `pg`",
    );
    finds(
        set("app.peer", &db().host().to_string()),
        "Error L1252",
        "`.parameter` of `pg`",
    );
    let hook = |url: &str| alerts(Receiver::webhook("ops", url).token());
    finds(
        hook("https://example.com/hook?token=hunter2"),
        "Warning L1213",
        "`.token()`",
    );
    is_fine(hook("https://example.com/hook?token="));

    let mut cluster = empty();
    let prometheus = super::collected::prometheus(&mut cluster);
    let prometheus = cluster.add(prometheus);
    let grafana = Grafana::new("grafana").on(NODES).datasource(&prometheus);
    let json =
        r#"{"uid": "crm", "title": "CRM", "panels": [], "links": [{"url": "/?api_key=hunter2"}]}"#;
    cluster.add(grafana.dashboard("crm", json));
    finds(cluster, "Warning L1213", "`.dashboard` of `grafana`");
}

fn alerts(receiver: Receiver) -> Cluster {
    let mut cluster = empty();
    cluster.add(Alertmanager::new("alerts").on(NODES).receiver(receiver));
    cluster
}

#[test]
fn a_guessed_secret_is_a_warning_that_can_be_accepted() {
    let named = [
        "SECRET_KEY_BASE",
        "SMTP_PASS",
        "DBPASS",
        "MYSQL_PWD",
        "STRIPE_KEY",
        "mail.password",
        "Jwt__SigningKey",
    ];
    let token = format!("glpat-{}", "hunter2".repeat(3));
    let texts = [
        "jdbc:mysql://crm.example.com/crm?user=web&password=hunter2",
        "Server=crm.example.com;Password=hunter2;Encrypt=true",
        "{\"clientSecret\": \"hunter2\"}",
        "mail:\n  password: hunter2\n",
        "'dbpassword' => 'hunter2',",
        "--api-key hunter2",
        "requirepass hunter2",
        &token,
    ];
    let named = named.map(|name| web().env(name, "hunter2"));
    for service in named
        .into_iter()
        .chain(texts.map(|text| web().env("A", text)))
    {
        finds(with(service.clone()), "Warning L1213", "cluster.secret(");
        is_fine(with(service.accept("L1213", "it protects nothing")));
    }
    let joined = "smtp://" + db().user_name() + ":hunter2@mail.example.com";
    finds(with(web().env("A", joined)), "Warning L1213", "this URL");
    let key = "-----BEGIN PRIVATE KEY-----\nhunter2\n";
    finds(with(web().env("A", key)), "Error L1213", "private key");
}

#[test]
fn public_values_and_references_to_secrets_are_no_secrets() {
    let references = "url = postgres://web:${DB_PASSWORD}@crm.example.com\npassword: <%= ENV['A'] %>\nSECRET_KEY = os.environ['A']\n\
                      password = \"\"\ntoken:\n  ttl: 1h\nsort_key: name\nsite: http://example.com:80\nadmin: ops@example.com\n";
    is_fine(with(
        web()
            .env("VAPID_PUBLIC_KEY", "BOnlyThePublicHalf")
            .env("ALLOW_EMPTY_PASSWORD", "True")
            .env("CACHE_BYPASS", "admin")
            .env("MASTER_KEY", "os.environ/KEY")
            .file(
                "/etc/web/models.yml",
                "api_key: os.environ/A\ntoken: \"os.environ/B\"\n",
            )
            .env("DB_PASSWORD", db().password())
            .env(
                "JDBC_URL",
                db().jdbc("app") + "&password=" + db().password(),
            )
            .file("/etc/web/web.conf", references),
    ));
}

#[test]
fn an_address_has_a_host_and_a_port() {
    let host = || web().env("PGHOST", db().host());
    finds(with(host()), "Error L0420", "`.port()`");
    finds(with(host().env("PGPORT", 5432)), "Error L0420", "`.port()`");
    finds(
        with(web().env("PGPORT", db().port())),
        "Warning L0420",
        "`.host()`",
    );
    let whole = host().env("PGPORT", db().port());
    is_fine(with(whole.env("PGPASSWORD", db().password())));
}

#[test]
fn text_is_joined_to_one_address_only() {
    let api = api().reference();
    let orders = || web().env("ORDERS", api.url() + "/orders");
    finds(
        with(orders()),
        "Error L0420",
        ".balances(&api, \"http\", 8001)",
    );
    finds(
        with(web().env("A", "http://" + api.http())),
        "Warning L0420",
        "2 addresses",
    );
    is_fine(with(orders().on([NODE_2])));
    // No text is joined to one address here, and a client that reads the list can accept the warning.
    finds(
        with(web().env("A", api.url() + ",http://spare.example.com")),
        "Warning L0418",
        "a list of 2 addresses",
    );
}

#[test]
fn a_typed_address_of_any_component_is_found() {
    for text in [
        "http://api:7100",
        "http://api:80/",
        "http://api",
        "api-2:7100",
        "10.0.1.11:7100",
    ] {
        finds(with(web().env("A", text)), "Warning L1221", "`api.url()`");
    }
    finds(with(web().env("db.host", "pg")), "Warning L1221", "`pg`");
    finds(
        with(web().env("A", "localhost:5432")),
        "Warning L1221",
        "`pg`",
    );
    for text in [
        "https://api.example.com",
        "api:4,mail:1",
        "http://localhost:7100",
    ] {
        is_fine(with(web().env("A", text)));
    }
}

#[test]
fn nothing_is_substituted_and_no_shell_is_implied() {
    for text in ["${LANG:-C}", "$HOME/cache", "$(hostname)", "$$2y$$10$$abc"] {
        finds(
            with(web().env("A", text)),
            "Warning L1253",
            "nothing is substituted",
        );
    }
    for text in ["^/admin$", "$2y$10$Nabc", "$5", "$remote_addr"] {
        is_fine(with(web().env("A", text)));
    }
    let wrong: [&[&str]; 6] = [
        &["migrate", "--url", "$PG_DSN"],
        &["migrate", "&&", "seed"],
        &["sh", "-c", "migrate", "&&", "seed"],
        &["rake db:migrate"],
        &["MODE=quiet", "migrate"],
        &["CMD-SHELL", "true"],
    ];
    for words in wrong {
        let words = || words.iter().copied();
        for service in [
            web().command(words()),
            web().entrypoint(words()),
            web().migrate(words()),
            web().setup(words()),
            web().probe_with(ProbeTool::command(words())),
        ] {
            finds(with(service), "Warning L1253", "[\"sh\", \"-c\", ");
        }
    }
    finds(
        with(web().command(["sh", "-c", "exec serve $$PORT"])),
        "Warning L1253",
        "one `$`",
    );
    is_fine(with(web().migrate([
        "/bin/bash",
        "-ec",
        "migrate $PG_DSN && echo $$",
    ])));
}

#[test]
fn a_file_is_not_a_path_and_has_no_placeholder_left() {
    let file = |text| web().file("/etc/app/app.conf", text);
    let zone = "zone=${ZONE}";
    for (service, words) in [
        (file("./app.conf"), "include_str!"),
        (file("a=@ONE@ b=@TWO@").fill("@ONE@", "1"), "add a `.fill"),
        (file(zone), "replace it with `.fill"),
    ] {
        finds(with(service), "Warning L1253", words);
    }
    is_fine(with(file(zone).env("ZONE", "UTC")));
    is_fine(with(file(zone).fill("${ZONE}", "UTC")));
}

#[test]
fn a_variable_has_to_fit_the_limit_of_linux() {
    let half = "a".repeat(64 * 1024);
    let joined = |less: usize| with(web().env("A", Value::from(&*half) + &half[less..]));
    finds(joined(2), "Error L0102", "`.file(…)`");
    is_fine(joined(3));
}

#[test]
fn a_heap_has_to_fit() {
    for (name, text) in [
        ("JAVA_OPTS", "-Xms64m -Xmx2G"),
        ("NODE_OPTIONS", "--max_old_space_size=2048"),
        ("GOMEMLIMIT", "2GiB"),
    ] {
        finds(
            with(web().env(name, text)),
            "Warning L1254",
            ".memory(\"3GiB\")",
        );
        is_fine(with(web().env(name, text).memory("3GiB")));
    }
}

#[test]
fn a_migration_needs_the_owner_on_the_primary_for_long_enough() {
    let at = |db: SqlEndpoint| web().env("PG_DSN", db.dsn("app")).migrate(["migrate"]);
    let replica = || at(pg().reference().replica());
    finds(with(replica()), "Warning L1229", "only a replica");
    is_fine(with(replica().env("OWNER_DSN", db().dsn("app"))));

    let as_user = |user: SqlUser| cluster_of(pg().user(user), at(db().user("anna")));
    finds(
        as_user(SqlUser::new("anna").writes("app")),
        "Warning L1229",
        "cannot create tables",
    );
    is_fine(as_user(SqlUser::new("anna").member_of("app")));

    finds(
        with(at(db()).migrate_timeout("45m")),
        "Warning L1229",
        ".session_timeout(\"45m\")",
    );
    is_fine(with(at(db()).migrate_timeout("30m")));
}

#[test]
fn a_database_does_not_move_in_from_its_own_server() {
    let from = |address: &str| {
        let crm = SqlDatabase::new("crm").source(format!("postgresql://old@{address}/crm"));
        cluster_of(pg().database(crm), web())
    };
    for address in ["10.0.1.12", "10.0.1.13:5000", "localhost"] {
        finds(from(address), "Error L1418", "another port");
    }
    finds(from("127.0.0.1:6543"), "Warning L1418", "its own host");
    is_fine(from("10.0.1.12:6543"));
}

fn behind_caddy(web: Service, domain: &str) -> Cluster {
    let mut cluster = empty();
    let web = cluster.add(web);
    let edge = Caddy::new("edge").on([NODE_1]).domain(domain);
    cluster.add(edge.with(Route::new("/", web.http())));
    cluster
}

#[test]
fn an_image_on_a_taken_port_is_offered_a_mapping() {
    for (port, expected) in [(80, "Error L0301"), (22, "Warning L0301")] {
        let help = format!(".port(\"http\", 8000).fixed_port(\"http\", {port})");
        finds(
            behind_caddy(web().port("http", port), "example.com"),
            expected,
            &help,
        );
        is_fine(behind_caddy(
            web().port("http", 8000).fixed_port("http", port),
            "example.com",
        ));
    }
}

#[test]
fn caddy_needs_a_public_name() {
    let serving = |domain| behind_caddy(web().port("http", 8000), domain);
    for domain in ["wiki.internal", "wiki.local", "wiki"] {
        finds(serving(domain), "Warning L1255", "Nginx");
    }
    is_fine(serving("internal.example.com"));
}

/// The text of the generated file on node-1 whose path ends like this.
fn generated(cluster: &Cluster, end: &str) -> String {
    let compiled = compiled(cluster);
    let mut paths = compiled.tree.iter().map(|(path, _)| path.to_string());
    let path = paths.find(|path| path.contains("/hosts/node-1/") && path.ends_with(end));
    read(&compiled, &path.expect(end)).to_owned()
}

#[test]
fn a_mail_login_is_any_word() {
    let mail = Receiver::email(
        "ops",
        "a@example.com",
        "b@example.com",
        "mail.example.com",
        587,
    );
    let file = generated(&alerts(mail.clone().login("AKID/7")), "/alertmanager.yml");
    assert!(
        file.replace('"', "").contains("auth_username: AKID/7\n"),
        "{file}"
    );
    finds(alerts(mail.login("two words")), "Error L0102", "one word");
}

#[test]
fn a_region_is_spelled_as_its_store_spells_it() {
    let bucket = Bucket::new("https://s3.example.com", "backups").region("RegionOne");
    assert!(bucket.to_string().contains("(RegionOne)"), "{bucket}");
}

#[test]
fn predefined_roles_are_granted() {
    let member_of = |role| {
        cluster_of(
            pg().user(SqlUser::new("anna").reads("app").member_of(role)),
            web(),
        )
    };
    is_fine(member_of("pg_monitor"));
    let file: String = generated(&member_of("pg_monitor"), "/contents.json")
        .split_whitespace()
        .collect();
    assert!(
        file.contains(r#""name":"anna","login":true,"member_of":["pg_monitor"]"#),
        "{file}"
    );
    finds(member_of("pg_monitoring"), "Error L0102", "`pg_monitor`");
}

#[test]
fn numbers_domains_and_borrowed_keys_are_values() {
    let domain = Domain::new("example.com");
    let mut cluster = empty();
    let key = cluster.key("cookies", Key::hex(64));
    let web = web()
        .env("WORKERS", 4)
        .env("DEBUG", false)
        .env("SITE", "https://" + domain + "/");
    let web = cluster.add(
        web.env("A", &key)
            .env("B", "hex:" + &key)
            .reaches(domain, 443),
    );
    cluster.connection_files(&web);
    let file = generated(&cluster, "/web.env");
    let expected = "A=\"${COOKIES}\"\nB=\"hex:${COOKIES}\"\nDEBUG=false\nSITE=https://example.com/\nWORKERS=4\n";
    assert!(file.ends_with(expected), "{file}");
}
