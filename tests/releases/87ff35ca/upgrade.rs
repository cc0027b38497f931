//! Today's commands, with the description of 0.4.0 and the files that 0.4.0 wrote. `command_line/sealed.rs` opens its sealed secrets.
//! It wrote `state/` in a rollout, and in a restore that failed halfway.

#[path = "../commands.rs"]
mod commands;
#[path = "../files.rs"]
mod files;
#[path = "../record.rs"]
mod record;

use lurus as compiler;

use std::path::Path;
use std::process::Command;

use fs_err as fs;
use tempfile::TempDir;

use crate::commands::{on_hosts, printed, xtask};

const GENERATED: &str = "../87ff35ca.tar.gz";

#[test]
fn a_cluster_keeps_its_data_and_its_edge_and_gets_no_new_finding() {
    commands::assert_upgrade_is_safe(GENERATED);
}

#[test]
fn an_unfinished_restore_keeps_other_procedures_out_and_resumes() {
    let restore = "restore shop pg --on hosts --to 2026-12-20T14:05:00Z";
    let refusal = on_hosts("backup shop --plan", 1);
    assert!(refusal.contains(restore), "{refusal}");
    let plan = on_hosts(&format!("{restore} --plan"), 0);
    for text in ["resuming", "(2 of ", "to: 2026-12-20 14:05:00 UTC"] {
        assert!(plan.contains(text), "no `{text}` in {plan}");
    }
}

#[test]
fn the_history_has_every_field_that_it_had() {
    let parse = |text: &str| -> Vec<serde_json::Value> {
        let lines = text.lines().filter(|line| line.starts_with('{'));
        lines.map(|line| line.parse().unwrap()).collect()
    };
    let released = parse(include_str!("state/history.jsonl"));
    let today = parse(&on_hosts("history shop --json", 0));
    assert_eq!((released.len(), today.len()), (2, 2));
    for (released, today) in released.iter().zip(&today) {
        for (field, value) in released.as_object().unwrap() {
            assert_eq!(today[field], *value, "{field}");
        }
    }
}

/// Runs the generated ACME client with its folders below `root`, and returns its warnings. It asks no CA for an example domain.
fn run_acme_client(generated: &Path, root: &Path) -> String {
    let source = generated.join("shop/hosts/node-1/config/edge-acme-1/acme");
    for file in fs::read_dir(source).unwrap() {
        let file = file.unwrap();
        let text = fs::read_to_string(file.path()).unwrap();
        let text = text.replace("\"/tmp/", "\"").replace("\"/etc/", "\"");
        fs::write(root.join(file.file_name()), text).unwrap();
    }
    let mut python = Command::new("python3");
    python.args(["-B", "client.py", "order"]).current_dir(root);
    printed(&python.output().unwrap(), 0)
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs OpenSSL 3")]
fn an_issued_certificate_is_served_and_not_ordered_again() {
    let (folder, root) = (files::unpack(GENERATED), TempDir::new().unwrap());
    let run = || run_acme_client(folder.path(), root.path());
    assert!(run().contains("the self-signed certificate web is served"));
    // In place of certbot.
    let issue = "cd tls/web/certbot/*; mkdir -p live/web; cd live/web
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=issued \
            -addext subjectAltName=DNS:shop.example.com -keyout privkey.pem -out fullchain.pem";
    let mut shell = Command::new("sh");
    shell.args(["-ec", issue]).current_dir(root.path());
    printed(&shell.output().unwrap(), 0);
    assert_eq!(run(), "");
    let served = root.path().join("tls/web/served.pem");
    let issued = fs::read(&served).unwrap();

    printed(&xtask(folder.path()).arg("gen").output().unwrap(), 0);
    assert_eq!(run(), "");
    assert_eq!(fs::read(&served).unwrap(), issued);
    // Only a client that finds certbot's folder, with the account, can write it again.
    fs::remove_file(&served).unwrap();
    assert_eq!(run(), "");
    assert_eq!(fs::read(&served).unwrap(), issued);
}

#[test]
fn only_the_version_differs_from_its_record() {
    let clusters = shop_0_4::clusters();
    let compiled = clusters.iter().map(|one| lurus::compile(one).unwrap());
    record::assert_no_change_is_invented("../87ff35ca.tar.gz", &Vec::from_iter(compiled));
}
