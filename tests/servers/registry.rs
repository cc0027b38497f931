//! Logins and old images, with Docker and a real registry that asks for a password.

use std::fs;
use std::net::TcpListener;
use std::process::Command;

use lurus_spec::targets::hosts::Hosts;
use lurus_spec::targets::k3s::K3s;

use crate::compiled::{compiled, read};
use crate::compiler::logins::private_image_service;
use crate::doubles::folder;

const TAGS: [&str; 9] = ["1", "2", "3", "4", "5", "6", "7", "8", "missing"];

#[test]
#[ignore = "needs Docker, docker-registry and kubectl; .ci/run has them"]
fn hosts_log_in_to_pull_and_remove_only_their_old_images() {
    let free = TcpListener::bind("127.0.0.1:0").and_then(|socket| socket.local_addr());
    let registry = free.expect("a free port").to_string();
    let folder = folder(&[
        ("scenario.sh", include_str!("registry/scenario.sh")),
        (
            "ssh",
            "#!/bin/sh\nshift\necho \"$*\" >>arguments\nexec sh -c \"$*\"\n",
        ),
        ("sudo", "#!/bin/sh\necho \"$*\" >>arguments\nexec \"$@\"\n"),
        (
            "k3s",
            "#!/bin/sh\necho \"$*\" >>arguments\nprintf %s \"$CRICTL_CREDS\"\n",
        ),
    ]);
    let write = |path: &str, text: &str| {
        let path = folder.path().join(path);
        let root = folder.path().display();
        fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
        fs::write(path, text.replace("/opt/", &format!("{root}/opt/"))).expect("a file");
    };
    for tag in TAGS {
        let compiled = compiled(&private_image_service(&registry, tag));
        for name in ["rollout.sh", "docker-compose.yml"] {
            let text = read(&compiled, &format!("test/hosts/node-1/{name}"));
            write(&format!("releases/{tag}/{name}"), text);
        }
    }
    let compiled = compiled(&private_image_service(&registry, "1"));
    let (hosts, pods) = (&compiled.plans["hosts"], &compiled.plans["k3s"]);
    write(
        "pull.sh",
        &Hosts::prepare_images(hosts, "node-1", &["web-1"]),
    );
    write(
        "k3s-pull.sh",
        &K3s::pull_command(pods, "node-1", &pods.workloads[0].image),
    );
    let mut secrets = K3s::secrets(pods, "generated/test").into_iter();
    let secret = secrets.find(|given| !given.has_variables);
    // No Kubernetes is asked: what would be applied is printed.
    let print = "kubectl() { if [ \"$1\" = apply ]; then grep .; else command kubectl --kubeconfig /dev/null \"$@\"; fi; }";
    write(
        "secret.sh",
        &format!("{print}\n{}", secret.expect("a pull secret").apply_command),
    );
    let output = Command::new("bash")
        .arg("scenario.sh")
        .env("REGISTRY", &registry)
        .current_dir(folder.path())
        .output()
        .expect("bash is installed");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{stderr}");
}
