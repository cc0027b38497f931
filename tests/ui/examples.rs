//! The Rust examples of the manual, and the calls that `cargo xtask options` prints, compile at the end of the template's `system`.
//!
//! A block sees the template's variables, those of earlier blocks on its page, and [`READER_COMPONENTS`]. A block that begins with `.`
//! continues a `Service`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use lurus_spec::product::BUILT_IN;

use crate::{RUSTC, TEMPLATE};

/// Components that pages leave to the reader, or that the template has only in production.
const READER_COMPONENTS: &str = r#"
    let [chat, legacy, orders] = ["chat", "legacy", "orders"].map(|name| cluster.add(Service::new(name, images::WEB)));
    let backups = cluster.add(Backups::new("backups"));
    let grafana = cluster.add(Grafana::new("grafana"));
"#;

/// What a block may consume.
const CONSUMABLE_VALUES: &str = r#"
    let mut cluster = Cluster::new("shop", production::inventory());
    let service = Service::new("web", images::WEB);
"#;

#[test]
fn the_examples_of_the_manual_compile_in_the_template() {
    let docs = fs::read_dir("../docs")
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let readmes = ["../README.md", "../xtask/lurus/template/README.md"];
    let mut pages: BTreeSet<PathBuf> = docs.chain(readmes.map(PathBuf::from)).collect();
    // `tests/user_component` compiles the examples of that page, which are parts of components.
    pages.retain(|page| {
        page.extension() == Some("md".as_ref()) && !page.ends_with("own-component.md")
    });
    let code: String = pages.iter().map(|page| examples_of(page)).collect();
    assert!(
        code.matches(CONSUMABLE_VALUES).count() > 15,
        "too few examples:\n{code}"
    );
    assert_compiles(&format!(
        "{}{READER_COMPONENTS}{code}",
        pinned_images(&code)
    ));
}

#[test]
fn the_call_of_every_option_compiles_in_the_template() {
    // HAProxy's option needs a NATS, which the template lacks.
    let mut code = r#"let events = cluster.add(Nats::new("events"));"#.to_owned();
    code += READER_COMPONENTS;
    for manual in BUILT_IN.iter().map(|built_in| built_in.manual) {
        code += &format!("let it = {};\n", manual.constructor_syntax());
        for option in manual.all_options().filter(|option| !option.is_required()) {
            code += &format!("it.clone(){};\n", option.call_syntax());
        }
    }
    assert_compiles(&code);
}

/// The examples as one block of statements. Each line ends with its place, for the errors of rustc.
fn examples_of(page: &Path) -> String {
    let mut code = String::new();
    let mut indent = None;
    for (number, line) in (1..).zip(fs::read_to_string(page).unwrap().lines()) {
        if let Some(language) = line.trim_start().strip_prefix("```") {
            indent = line.find('`').filter(|_| language.starts_with("rust"));
            code += if indent.is_some() {
                CONSUMABLE_VALUES
            } else {
                ";"
            };
        } else if let Some(indent) = indent {
            let line = line.get(indent..).unwrap_or_default();
            if line.starts_with("//") {
                continue;
            } else if line.starts_with('.') && code.ends_with(CONSUMABLE_VALUES) {
                code += "service";
            } else if line.starts_with(|c: char| c.is_alphabetic() || c == '"') {
                // A block may list expressions without semicolons.
                code += ";";
            }
            code += &match line.ends_with('\\') {
                true => format!("{line}\n"),
                false => format!("{line} // {}:{number}\n", page.display()),
            };
        }
    }
    format!("{{{code}}}\n")
}

/// The images that the reader would add to `images.toml`.
fn pinned_images(code: &str) -> String {
    let names = code.split("images::").skip(1);
    let names = names.filter_map(|rest| {
        rest.split(|c: char| !c.is_alphanumeric() && c != '_')
            .next()
    });
    let constants = names.map(|name| format!("pub use crate::images::WEB as {name};"));
    format!(
        "mod images {{ {} }}",
        String::from_iter(constants.collect::<BTreeSet<_>>())
    )
}

fn assert_compiles(code: &str) {
    let folder = tempfile::tempdir().unwrap();
    for rest in code.split("include_str!(\"").skip(1) {
        let name = rest.split('"').next().unwrap();
        assert!(
            !name.contains("..") && !name.starts_with('/'),
            "{name} is outside spec/"
        );
        let file = folder.path().join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, "").unwrap();
    }
    let result = TEMPLATE
        .rfind("\n    cluster\n")
        .expect("`system` ends with its cluster");
    let (before, after) = TEMPLATE.split_at(result);
    // Examples show a component without adding it.
    let before = before.replace("#[lurus::description]", "");
    let source = format!("{before}\n{{{code}}}{after}");
    RUSTC.compile_template(
        folder.path(),
        &source,
        &["--crate-type=lib", "--emit=metadata"],
    );
}
