//! The configuration of one host of `lurus new`. It has TLS and ACME, which the committed example lacks.

use crate::compiled::SHOP;

#[test]
fn node_1() {
    let mut text = String::new();
    for (path, file) in SHOP.tree.iter() {
        let Some(path) = path.as_str().strip_prefix("shop/hosts/node-1/") else {
            continue;
        };
        // Programs and alerts are the same as in the example.
        let is_configuration = [".cfg", ".conf", ".nft", ".yml"]
            .iter()
            .any(|ending| path.ends_with(ending));
        if is_configuration && !path.contains("rules/") && !path.contains("promtool") {
            text += &format!("==> {path}\n{}\n", file.text);
        }
    }
    insta::assert_snapshot!(text);
}
