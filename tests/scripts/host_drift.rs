//! Runs the script with which a host names what somebody changed by hand. The programs that it asks are doubles.

use std::fs;

use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};
use crate::doubles::{folder, shell};
use crate::rules::site::{NODES, empty};

/// An engine that knows where the files are, their services, and its containers.
const MOCK_DOCKER: &str = r#"#!/bin/sh
case $* in
    compose*) cat services ;;
    *working_dir*) echo 'name: lurus-test' > test/docker-compose.yml; echo "$PWD/test" ;;
    *) cat containers ;;
esac
"#;

/// Reads files with what the real one prints for a certificate, and refuses others.
const MOCK_OPENSSL: &str = r#"#!/bin/sh
for file; do :; done
grep notAfter "$file"
"#;

#[test]
fn a_host_reports_what_was_changed_by_hand() {
    let mut cluster = empty();
    cluster.omit(TargetFeature::Hosts, "local");
    cluster.add(NodeExporter::new("hosts").on(NODES));
    let compiled = compiled(&cluster);
    let host = |path: &str| read(&compiled, &format!("test/hosts/node-1/{path}"));

    let [same, other] = ["a", "b"].map(|digit| digit.repeat(64));
    let services = ["a-1", "b-1", "c-1", "form"].map(|name| format!("{name} {same}\n"));
    let services = services.concat();
    let containers = [
        ("a-1", "running", "store:7", &same),
        ("b-1", "running", "store:6", &other),
        ("c-1", "running", "sha256:c", &same),
        ("d-1", "running", "store:7", &same),
        // A task that ended, and was started without the members that it needs.
        ("form", "exited", "store:7", &other),
    ];
    let containers = containers
        .map(|(name, state, image, digest)| format!("1\t{name}\t{state}\t\t{image}\t{digest}\t\n"));
    let containers = containers.concat();
    let folder = folder(&[
        ("docker", MOCK_DOCKER),
        ("nft", "#!/bin/sh\ncat loaded\n"),
        ("unshare", "#!/bin/sh\ncat described\n"),
        ("openssl", MOCK_OPENSSL),
        ("loaded", "table {\n\t\tiifname \"eth9\" accept\n}\n"),
        ("described", "table {\n\ttcp dport 22 accept\n}\n"),
        ("services", services.as_str()),
        ("containers", containers.as_str()),
    ]);
    let root = folder.path().display().to_string();
    let own = folder.path().join("test");
    for path in [
        "system/etc",
        "provided/old",
        "provided/web",
        "provided/tls.d/a-1",
    ] {
        fs::create_dir_all(own.join(path)).expect("a folder");
    }
    let drift_script = host("system/etc/lurus-test/tell-differences");
    let drift_script = drift_script.replace("/var/lib/lurus-test", &root);
    for (path, text) in [
        ("test/docker-compose.yml", ""),
        ("test/differences.sh", host("differences.sh")),
        ("test/system/etc/nftables.conf", "# of the test\n"),
        ("test/provided/old/tls.crt", "nothing\n"),
        (
            "test/provided/web/tls.crt",
            "notAfter=Jan  2 03:04:05 2030 GMT\n",
        ),
        (
            "test/provided/tls.d/a-1/ca.crt",
            "notAfter=Jan  2 03:04:07 2030 GMT\n",
        ),
        (
            "test/provided/tls.d/a-1/tls.crt",
            "notAfter=Jan  2 03:04:06 2030 GMT\n",
        ),
        ("tell", drift_script.as_str()),
    ] {
        fs::write(folder.path().join(path), text).expect("a file");
    }
    let output = shell(&folder, "tell").output().expect("a shell");
    assert!(output.status.success(), "{output:?}");
    let metrics_file = folder.path().join("described_differences.prom");
    let metrics_file = fs::read_to_string(metrics_file).expect("what it told");
    let expected = r#"# TYPE described_differences gauge
described_differences{what="/etc/nftables.conf differs from the committed one"} 1
described_differences{what="b-1 (store:6) was not made from the files on this host"} 1
described_differences{what="c-1 runs an image whose tag has moved since"} 1
described_differences{what="d-1 is no longer described"} 1
described_differences{what="the firewall has `iifname \"eth9\" accept`, which is not described"} 1
described_differences{what="the firewall lacks `tcp dport 22 accept`"} 1
"#;
    let (differences, certificates) = metrics_file.split_at(expected.len());
    assert_eq!(differences, expected);
    // 2030-01-02 03:04:05 in UTC. What is no certificate hides no other one.
    let expected = r#"# TYPE certificate_expiry_timestamp_seconds gauge
certificate_expiry_timestamp_seconds{certificate="web"} 1893553445
certificate_expiry_timestamp_seconds{certificate="tls.d/a-1/ca.crt",of="authority"} 1893553447
certificate_expiry_timestamp_seconds{certificate="tls.d/a-1/tls.crt",of="certificates"} 1893553446
"#;
    assert_eq!(certificates, expected);
}
