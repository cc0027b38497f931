//! The inventories of the manual's page on rented servers compile with the template.

use std::process::Command;

use lurus_inventory::File;

use crate::{RUSTC, TEMPLATE};

const PAGE: &str = include_str!("../../docs/rented-servers.md");

const ONE_SERVER: &str = include_str!("../../xtask/lurus/template/layouts/one_server.rs");

const MAIN: &str = r#"
extern crate std;

fn main() {
    for cluster in [hetzner::clusters().remove(0), aws::clusters().remove(0)] {
        let compiled = lurus::compile(&cluster.without_target("local")).unwrap();
        std::println!("==== {:?}", Vec::from_iter(compiled.warnings.iter().map(|it| it.code.unwrap().as_str())));
        for (path, file) in compiled.tree.iter() {
            if ["/nginx.conf", "/nftables.conf", "acme/settings.json", "/edge.md"].iter().any(|name| path.as_str().ends_with(name)) {
                std::println!("{}", file.text);
            }
        }
    }
}
"#;

/// The template as a module, with the inventory below this heading.
fn template_at(provider: &str, template: &str) -> String {
    let section = PAGE.split_once(&format!("## {provider}\n")).unwrap().1;
    let block = section.split("```").nth(1).unwrap();
    let files = [
        ("production", block.strip_prefix("toml").unwrap()),
        ("staging", include_str!("../shop/spec/staging.toml")),
        ("images", include_str!("../shop/spec/images.toml")),
    ];
    let files = files.map(|(name, text)| File {
        path: format!("spec/{name}.toml"),
        bytes: text.into(),
    });
    let inventory = lurus_inventory::compile(&files).unwrap();
    let description = template.split_once("lurus::inventory!();").unwrap().1;
    format!(
        "mod {} {{ use lurus::prelude::*; mod inventory {{ {inventory} }} {description} }}",
        provider.to_lowercase()
    )
}

#[test]
fn the_edge_and_its_dns_advice_have_the_public_addresses() {
    let head = TEMPLATE.split_once("use inventory").unwrap().0;
    let source = [
        head,
        &template_at("Hetzner", ONE_SERVER),
        &template_at("AWS", TEMPLATE),
        MAIN,
    ]
    .concat();
    let folder = tempfile::tempdir().unwrap();
    RUSTC.compile_template(folder.path(), &source, &[]);
    let output = Command::new(folder.path().join("shop")).output().unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    let printed = String::from_utf8(output.stdout).unwrap();
    let [_, hetzner, aws] = Vec::from_iter(printed.split("==== "))[..] else {
        panic!("{printed}");
    };
    assert_eq!(hetzner.lines().next(), Some("[]"));
    assert_eq!(aws.lines().next(), Some("[]"));
    for (files, text) in [
        (hetzner, "listen [2001:db8:11::1]:443 ssl;"),
        (
            hetzner,
            "ip6 daddr 2001:db8:11::1 tcp dport { 80, 443 } accept",
        ),
        (
            hetzner,
            "its A records to 203.0.113.11, its AAAA records to 2001:db8:11::1",
        ),
        (
            aws,
            "its A records to 203.0.113.11, 203.0.113.12 and 203.0.113.13",
        ),
        (aws, "point the DNS to 203.0.113.11,"),
    ] {
        assert!(files.contains(text), "no file has `{text}`");
    }
    assert!(!aws.contains("listen 203."), "these hosts cannot bind it");
}
