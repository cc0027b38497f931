//! The ACME state that the client of 0.4.0 left in its volume.

use std::path::Path;
use std::process::Command;

use fs_err as fs;
use tempfile::TempDir;

use crate::descriptions::V0_4;
use crate::repository::{Repository, printed, unpack};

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
    let (repository, root) = (Repository::of(V0_4), TempDir::new().unwrap());
    unpack("87ff35ca-acme", root.path());
    let run = || run_acme_client(&repository.path("generated"), root.path());
    let served = root.path().join("tls/web/served.pem");
    let issued = fs::read(&served).unwrap();

    repository.upgrade();
    assert_eq!(run(), "");
    assert_eq!(fs::read(&served).unwrap(), issued);
    // Only a client that finds certbot's folder, with the account, can write it again.
    fs::remove_file(&served).unwrap();
    assert_eq!(run(), "");
    assert_eq!(fs::read(&served).unwrap(), issued);
}
