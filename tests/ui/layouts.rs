//! Each layout of `lurus new` compiles without a finding, also with the application of `docs/production.md`, and after growing.

#[path = "../../xtask/lurus/src/layout.rs"]
mod layout;

use std::fs;
use std::process::Command;

use lurus_inventory::File;

use crate::RUSTC;
use layout::Layout;

const MAIN: &str = r#"
extern crate std;

fn main() {
    for cluster in clusters() {
        let (Ok(report) | Err(report)) = compiler::compile_plans(&cluster).map(|compiled| {
            let plans = compiled.plans.iter().map(|(name, plan)| (*name, plan));
            let mut report = compiler::check::check_deployed(&cluster, plans);
            report.extend(compiled.warnings);
            report
        });
        for it in report {
            std::println!("{}: {} {:?} {:?}", cluster.name.value, it.title, it.notes, it.help);
        }
    }
}
"#;

#[track_caller]
fn assert_valid(description: &str, site: Layout) {
    assert_eq!(findings(description, site), "");
}

/// Fails at a warning of rustc. The inventory is that of `site`.
#[track_caller]
fn findings(description: &str, site: Layout) -> String {
    let files = ["images", "production", "staging"].map(|name| {
        let path = format!("spec/{name}.toml");
        let text = fs::read_to_string(format!("../xtask/lurus/template/{path}")).unwrap();
        let bytes = site.apply(&path, &text).into_bytes();
        File { path, bytes }
    });
    let folder = tempfile::tempdir().unwrap();
    let inventory = lurus_inventory::compile(&files).unwrap();
    fs::write(folder.path().join("inventory.rs"), inventory).unwrap();
    let mut rustc = RUSTC.template_command(folder.path(), &format!("{description}{MAIN}"));
    rustc.env("OUT_DIR", folder.path());
    let built = rustc.args(["--allow", "dead_code"]).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&built.stderr), "");
    let output = Command::new(folder.path().join("shop")).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn one_server_needs_only_its_service_edited_and_grows_to_three() {
    let layout = Layout {
        one_server: true,
        postgres_only: false,
    };
    let description = layout.description();
    assert_valid(description, layout);

    let page = include_str!("../../docs/production.md");
    let (_, block) = page.split_once("```rust\n").unwrap();
    let (service, _) = block.split_once("```").unwrap();
    let (before, rest) = description.split_once("    let web = ").unwrap();
    let after = &rest[rest.find("    let edge = ").unwrap()..];
    let edited = format!("{before}{service}{after}");
    assert_valid(&edited, layout);
    assert_valid(&edited, Layout::default());
}

#[test]
fn postgres_alone_fits_three_servers_and_one_with_a_bucket() {
    let [three, one] = [false, true].map(|one_server| Layout {
        one_server,
        postgres_only: true,
    });
    assert_valid(three.description(), three);
    let found = findings(one.description(), one);
    assert!(
        found.lines().count() == 1 && found.contains(".offsite("),
        "{found}"
    );
    assert_valid(&one.description().replace("// .offsite(", ".offsite("), one);
}
