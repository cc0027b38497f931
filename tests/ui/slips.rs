//! Slips in the template that rustc has to report: the first error has the line and the fix, and the fix compiles without a warning.

use serde_json::Value;

use crate::advice::{Edit, edited};
use crate::{RUSTC, TEMPLATE};

const PLACE: &str = "// Monitoring and alerts.";
const WORKER: &str = r#"Service::new("worker", images::WEB).on(hosts)"#;
const NEVER_ADDED: &str = "inside `cluster.add(…)`";

/// A line with a slip, a part of its message, and the fix. `WORKER` stands for a service.
#[rustfmt::skip]
const MISTAKES: &[(&str, &str, Edit)] = &[
    ("cluster.add(WORKER.memory(512));", r#""512MiB""#, ("512", r#""512MiB""#)),
    ("cluster.add(WORKER.memory(2 * 256));", "`Size::mib(n)`", ("2 * 256", "Size::mib(@)")),
    ("cluster = cluster.journal(1.5);", r#""2GiB""#, ("1.5", r#""2GiB""#)),
    ("cluster.add(WORKER.migrate_timeout(30));", r#""30s""#, ("30", r#""30s""#)),
    (r#"cluster.add(Redis::new("r").on(["node-2"]));"#, "`.on([hosts[1]])`", (r#""node-2""#, "hosts[1]")),
    (r#"cluster.add(Redis::new("r").on(vec!["node-2"]));"#, "`.on([hosts[1]])`", (r#"vec!["node-2"]"#, "[hosts[1]]")),
    (r#"cluster.add(Redis::new("r").on("node-2"));"#, "[production::hosts::NODE_2]", (r#""node-2""#, "[production::hosts::NODE_2]")),
    (r#"cluster.add(WORKER.network("lan"));"#, "`production::networks::LAN`", (r#""lan""#, "production::networks::LAN")),
    (
        r#"cluster.add(Service::new("w", "acme.example:5000/web:1.0"));"#,
        r#"`images::WEB`, with `web = "acme.example:5000/web:1.0"` in spec/images.toml"#,
        (r#""acme.example:5000/web:1.0""#, "images::WEB"),
    ),
    (r#"cluster.add(NodeExporter::new("n").image("node-exporter"));"#, "`images::NODE_EXPORTER`", (r#""node-exporter""#, "images::NODE_EXPORTER")),
    (r#"cluster.add(Service::new("w", images::MAIL_ROBOT));"#, r#"add `mail-robot = "IMAGE:TAG"`"#, ("MAIL_ROBOT", "WEB")),
    (r#"cluster.add(NodeExporter::new("n").image(images::NODE));"#, "spec/images.toml has no image `node`", ("NODE)", "NODE_EXPORTER)")),
    (r#"let _host = VirtualHost::new("a.example.com").route("/", &web);"#, "`web.http()`", ("&web", "web.http()")),
    (r#"let _route = Route::new("/", web);"#, "`web.http()`", ("web", "web.http()")),
    (r#"cluster.add(WORKER.env("A", std::env::var("A").unwrap()));"#, "write the value here", (r#"std::env::var("A").unwrap()"#, r#""a""#)),
    ("WORKER;", NEVER_ADDED, ("WORKER", "cluster.add(@)")),
    ("let worker = WORKER;", NEVER_ADDED, ("WORKER", "cluster.add(@)")),
    ("if hosts.len() == 1 { let worker = WORKER; }", NEVER_ADDED, ("WORKER", "cluster.add(@)")),
    ("let base = || WORKER; let worker = base();", NEVER_ADDED, ("base()", "cluster.add(@)")),
    (r#"cluster.operators("10.9.0.0/16");"#, "`cluster = `", ("cluster", "cluster = @")),
    (r#"let w = cluster.add(WORKER); w.env("A", "b");"#, "move `.env(…)` into", (r#"); w.env("A", "b")"#, r#".env("A", "b"))"#)),
    (
        r#"cluster.add(WORKER.env("A", api.url())); let api = cluster.add(WORKER);"#,
        "move `let api = cluster.add(…);` above",
        ("cluster", "let api = cluster.add(WORKER); @"),
    ),
    (r#"cluster.add(WORKER.memory("1GiB").replicas(2).memory("2GiB"));"#, "`.memory(…)` is set twice", (r#".memory("1GiB")"#, "")),
];

/// Lines that only resemble a slip.
const VALID_LINES: &[&str] = &[
    r#"let base = || WORKER.memory("1GiB"); cluster.add(base().memory("2GiB"));"#,
    "let worker = WORKER; if hosts.len() == 1 { cluster.add(worker); }",
    "let worker = WORKER; let all = vec![worker; 2]; for one in all { cluster.add(one); }",
    "let _later = WORKER;",
    r#"cluster.accept("L0511", "slow"); cluster.secret("token");"#,
    r#"let _ = cluster.inventory.image("web");"#,
    "cluster = cluster.image(images::WEB, images::WEB).image(images::REDIS, images::WEB);",
    "let mut list = Vec::new(); list.push(|| 1);",
    "{ let mut web = Vec::new(); web.push(WORKER); }",
    r#"let api = WORKER; let api = cluster.add(api.env("A", "b"));"#,
    "#[cfg(any())] missing();",
    "let _port = lurus::authoring::Input::from(80);",
];

#[test]
fn the_first_error_of_a_slip_has_its_line_and_its_fix() {
    let place = TEMPLATE.lines().position(|line| line.contains(PLACE));
    let line = place.expect("the template has this comment") + 1;
    let mut wrong = String::new();
    for (mistake, advice, _) in MISTAKES {
        let first = messages(mistake).into_iter().next().unwrap_or_default();
        let text = first["rendered"].as_str().unwrap_or_default();
        let is_placed = text.contains(&format!("shop.rs:{line}:"));
        if first["level"] != "error" || !is_placed || !text.contains(advice) {
            wrong += &format!("{mistake} should get {advice}\n{text}\n");
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn fixed_slips_and_sound_lines_get_no_message() {
    let fixed = MISTAKES
        .iter()
        .map(|(mistake, _, fix)| edited(mistake, &[*fix]));
    let lines = fixed.chain(VALID_LINES.iter().map(ToString::to_string));
    let code: String = lines.map(|line| format!("{{\n{line}\n}}\n")).collect();
    assert_eq!(rendered(&code), "");
}

#[test]
fn other_unused_values_keep_their_warning() {
    let text = rendered(r#"let orders = SqlDatabase::new("orders");"#);
    assert!(
        text.starts_with("warning: unused variable: `orders`"),
        "{text}"
    );
}

fn rendered(code: &str) -> String {
    let messages = messages(code);
    messages
        .iter()
        .filter_map(|message| message["rendered"].as_str())
        .collect()
}

/// What rustc says about the template with this code in `system`.
fn messages(code: &str) -> Vec<Value> {
    let code = code.replace("WORKER", WORKER);
    let source = TEMPLATE.replace(PLACE, &format!("{code}\n{PLACE}"));
    let folder = tempfile::tempdir().unwrap();
    let output = RUSTC
        .template_command(folder.path(), &source)
        .args(["--crate-type=lib", "--emit=metadata", "--error-format=json"])
        .output()
        .expect("rustc runs");
    let stderr = String::from_utf8(output.stderr).unwrap();
    stderr
        .lines()
        .map(|line| serde_json::from_str(line).expect(line))
        .collect()
}
