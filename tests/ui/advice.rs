//! The commonest mistakes in the template: the code in their help compiles there, and leaves both clusters without a finding.

use std::process::Command;

use crate::{RUSTC, TEMPLATE};

/// Replaces the first occurrence of a text. In the replacement, `@` is that text, and `«…»` is code that the help has to offer.
pub(crate) type Edit = (&'static str, &'static str);

const WEB_HOSTS: &str = "images::WEB)\n            .on(hosts)";
const EDGE_HOSTS: &str = "Nginx::new(\"edge\")\n            .on(hosts.take(3))";
const PORT_FROM_ENV: &str = r#".env("PORT", Own::port("http"))"#;
const PORT: &str = r#".port("http", 8000)"#;
const USER: &str = ".user(10001)";
const BEFORE_WEB: &str = "let web =";
const CLAIM: &str = "Loss::of(1).hosts()";
const PROXY: &str = ".postgres(&pg)";
const API: Edit = (
    "let haproxy =",
    r#"let api = cluster.add(Service::new("api", images::WEB).on(hosts.take(2)).port("http", 7100)); @"#,
);
const LOG: Edit = (
    BEFORE_WEB,
    r#"let log = cluster.add(Service::new("log", images::WEB).on([hosts[0]]).port("http", 7100).readiness(Check::http("/"))); @"#,
);
const ROUTE_TO_LOG: Edit = (
    "VirtualHost::new(domain)",
    r#"@.route("/logs/", log.http())"#,
);
const PASSWORD: &str = r#".env("SMTP_PASS", "hunter2")"#;

/// The code of a finding, the mistake, and its fix.
#[rustfmt::skip]
const CASES: &[(&str, &[Edit], &[Edit])] = &[
    ("L0203", &[(WEB_HOSTS, "images::WEB)")], &[(PORT, "@«.on(hosts.take(3))»")]),
    ("L0204", &[(WEB_HOSTS, "images::WEB).on([hosts[0]])")], &[(".on([hosts[0]])", "«.on(hosts.take(2))»")]),
    ("L0204", &[(EDGE_HOSTS, r#"Nginx::new("edge").on([hosts[0]])"#)], &[(CLAIM, "@«.except(&edge)»")]),
    ("L0204", &[("hosts.take(2))", "hosts.take(1))")], &[(CLAIM, "@«.except(&prometheus)»")]),
    ("L0204", &[LOG, ROUTE_TO_LOG, (CLAIM, "@.except(&log)")], &[(".on([hosts[0]])", "«.on(hosts.take(2))»")]),
    ("L0301", &[(PORT, r#".port("http", 80)"#), (PORT_FROM_ENV, "")], &[(r#".port("http", 80)"#, r#"«.port("http", 8000).fixed_port("http", 80)»"#)]),
    ("L0406", &[(PORT, r#"@.env("A", secret!("mail"))"#)], &[(BEFORE_WEB, r#"«cluster.secret("mail")»; @"#)]),
    ("L0408", &[(".etcd(&etcd)", "")], &[(r#".database("app")"#, "@«.etcd(&etcd)»")]),
    (
        "L0418",
        &[API, (PORT, r#"@.env("A", api.url())"#)],
        &[(PROXY, r#"@«.balances(&api, "http", 8001)»"#), ("api.url()", r#"«haproxy.url("http", "http")»"#)],
    ),
    (
        "L0420",
        &[API, (PORT, r#"@.env("A", api.url() + "/v1")"#)],
        &[(PROXY, r#"@«.balances(&api, "http", 8001)»"#), ("api.url()", r#"«haproxy.url("http", "http")»"#)],
    ),
    ("L0702", &[(".trusts(networks::LAN)", "")], &[("production::inventory())", "@«.trusts(networks::LAN)»")]),
    ("L1213", &[(USER, r#"@.env("SMTP_PASS", "hunter2")"#)], &[(PASSWORD, r#"«.secret("SMTP_PASS", "smtp-pass")»"#)]),
    (
        "L1213",
        &[(USER, r#"@.env("SMTP_PASS", "hunter2")"#)],
        &[(BEFORE_WEB, r#"«cluster.secret("smtp-pass")»; @"#), (PASSWORD, r#"«.env("SMTP_PASS", secret!("smtp-pass"))»"#)],
    ),
    ("L1215", &[(PORT_FROM_ENV, ".replicas(2)")], &[(PORT, r#"@«.env("PORT", Own::port("http"))»"#)]),
    ("L1215", &[(PORT_FROM_ENV, ".replicas(2)")], &[(PORT, r#"@«.fixed_port("http", 8000)»"#)]),
    ("L1221", &[API, (".take(2)).port", ").port"), (PORT, r#"@.env("A", "http://api")"#)], &[(r#""http://api""#, "«api.url()»")]),
    ("L1221", &[(PORT, r#"@.env("PGHOST", "pg-1")"#)], &[(r#""pg-1""#, "«pg.primary().host()»")]),
    ("L1229", &[(PORT, r#"@.migrate(["true"]).migrate_timeout("1h")"#)], &[(PROXY, r#"@«.session_timeout("1h")»"#)]),
    (
        "L1252",
        &[(PORT, r#"@.env("A", pg.primary().host().to_string())"#)],
        &[("pg.primary().host().to_string()", r#"«pg.primary().host() + ":" + pg.primary().port()»"#)],
    ),
    (
        "L1252",
        &[(BEFORE_WEB, r#"cluster.secret("mail-token"); @"#), (PORT, r#"@.env("A", "Bearer mail-token")"#)],
        &[(r#""Bearer mail-token""#, r#"«Value::from("Bearer ") + secret!("mail-token")»"#)],
    ),
    ("L1253", &[(PORT, r#"@.env("A", "${B}")"#)], &[(PORT, r#"@«.accept("L1253", "the reason")»"#)]),
    ("L1254", &[(PORT, r#"@.env("JAVA_OPTS", "-Xmx512m")"#)], &[(PORT, r#"@«.memory("768MiB")»"#)]),
];

const PRINT: &str = r#"
extern crate std;

fn print(name: &str, clusters: Vec<Cluster>) {
    for cluster in &clusters {
        // Only staging is lowered, to save time.
        let (Ok(report) | Err(report)) = match cluster.development {
            true => compiler::compile_plans(cluster).map(|compiled| compiled.warnings),
            false => compiler::check::check(cluster).map(|checked| checked.warnings),
        };
        for it in report {
            std::println!("{name} {} {}: {}", it.code.unwrap().as_str(), it.title, it.help.unwrap_or_default());
        }
    }
}
"#;

#[test]
fn the_help_of_common_findings_works_in_the_template() {
    // One program has all versions of the template, so that it is linked once.
    let (head, functions) = TEMPLATE.split_at(TEMPLATE.find("\n/// ").unwrap());
    let (mut modules, mut main) = (String::new(), String::new());
    for (index, (_, mistake, fix)) in CASES.iter().enumerate() {
        let wrong = edited(functions, mistake);
        for (name, text) in [("fixed", edited(&wrong, fix)), ("wrong", wrong)] {
            modules += &format!("mod {name}{index} {{ use super::*; {text} }}\n");
            main += &format!("print(\"{name}{index}\", {name}{index}::clusters());\n");
        }
    }
    let folder = tempfile::tempdir().unwrap();
    let source = format!("{head}{modules}{PRINT}fn main() {{ {main} }}");
    RUSTC.compile_template(folder.path(), &source, &[]);
    let output = Command::new(folder.path().join("shop")).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let printed = String::from_utf8(output.stdout).unwrap();

    let left: Vec<&str> = printed
        .lines()
        .filter(|line| line.starts_with("fixed"))
        .collect();
    assert!(left.is_empty(), "{left:#?}");
    for (index, (code, _, fix)) in CASES.iter().enumerate() {
        let start = format!("wrong{index} {code} ");
        let help: String = printed
            .lines()
            .filter(|line| line.starts_with(&start))
            .collect();
        for (_, replacement) in *fix {
            let advice = replacement.split(['«', '»']).nth(1).unwrap();
            assert!(
                help.contains(&format!("`{advice}`")),
                "{code} does not offer {advice}: {help}"
            );
        }
    }
}

pub(crate) fn edited(text: &str, edits: &[Edit]) -> String {
    edits.iter().fold(text.to_owned(), |text, (old, new)| {
        assert!(text.contains(old), "the template has no {old}");
        text.replacen(old, &new.replace('@', old).replace(['«', '»'], ""), 1)
    })
}
