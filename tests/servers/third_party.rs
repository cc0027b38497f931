//! Images that were not made for Lurus, in Docker, from the generated files of a host. Containers get no network.

use std::fs;
use std::process::Command;

use lurus_spec::model::Described as _;
use lurus_spec::prelude::*;
use tempfile::TempDir;

use crate::compiled::compiled;
use crate::compiler::images::inventory;
use crate::rules::site::{DATA, NODES, images};

const BUSYBOX: &str = "busybox:1.37.0";

const FUNCTIONS: &str = r#"
up() { docker compose up --detach; }
inside() { docker compose exec -T web-1 "$@"; }
logged() { docker compose logs 2>&1 | grep "$1"; }
soon() { for _ in $(seq 60); do if "$@"; then return; fi; sleep 1; done; docker compose logs; return 1; }
"#;

/// A compose project with an image of its own. Both are removed when it is dropped.
struct Project {
    name: String,
    folder: TempDir,
}

impl Project {
    fn new(name: &str, dockerfile: &str) -> Self {
        let project = Self {
            name: format!("{name}-{}", std::process::id()),
            folder: TempDir::new().expect("a folder"),
        };
        project.write("image/Dockerfile", dockerfile);
        project.run(&format!(
            "docker build --quiet --network none --tag {} image",
            project.image()
        ));
        project
    }

    fn image(&self) -> String {
        format!("lurus-test/{}:1.0.0", self.name)
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.folder.path().join(path);
        fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
        // A new inode, as `gen` and `rollout` make it.
        let _ = fs::remove_file(&path);
        fs::write(path, text).expect("a file");
    }

    fn describe(&self, services: impl IntoIterator<Item = Service>) {
        let mut cluster = Cluster::new(self.name.as_str(), inventory(&[("app", &self.image())]))
            .network(DATA)
            .trusts(DATA)
            // This machine's Docker may have no journal.
            .journal("0B");
        cluster.secret("token");
        for service in services {
            cluster.add(service);
        }
        let host = format!("{}/hosts/node-1/", self.name);
        for (path, file) in compiled(&cluster).tree.iter() {
            if let Some(path) = path.as_str().strip_prefix(&host) {
                self.write(
                    path,
                    &file
                        .text
                        .replace("network_mode: host", "network_mode: none"),
                );
            }
        }
    }

    fn try_run(&self, script: &str) -> Result<String, String> {
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("{FUNCTIONS}{script}")]);
        let output = shell.current_dir(&self.folder).output().expect("a shell");
        let [out, err] =
            [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        match output.status.success() {
            true => Ok(out.into_owned()),
            false => Err(format!("{out}{err}")),
        }
    }

    #[track_caller]
    fn run(&self, script: &str) -> String {
        self.try_run(script).expect(script)
    }

    #[track_caller]
    fn assert_refuses(&self, script: &str, why: &str) -> String {
        let output = self.try_run(script).expect_err(script);
        assert!(output.contains(why), "{script}: {output}");
        output
    }
}

impl Drop for Project {
    fn drop(&mut self) {
        let _ =
            self.try_run("TOKEN=none docker compose down --volumes --remove-orphans --timeout 0");
        let _ = self.try_run(&format!("docker image rm {}", self.image()));
    }
}

fn pinned_image(name: &str) -> String {
    let pin = images().into_iter().find(|pin| pin.name.as_str() == name);
    pin.expect("a pin").image.to_string()
}

fn service(name: &str) -> Service {
    Service::new(name, ImageRef::new("app"))
        .on([NODES[0]])
        .timeout("1s")
        .stop_grace("2s")
}

/// An image with a user of its own, its directories, and a program.
fn application(name: &str, more: &str) -> Project {
    let setup = "mkdir -p /app/tmp /app/uploads && chown 1000:1000 /app/* && echo app:x:1000:1000::/app:/bin/sh >> /etc/passwd \
        && printf '#!/bin/sh\\nexec sleep 600\\n' > /app/serve && chmod 755 /app/serve";
    Project::new(
        name,
        &format!("FROM {BUSYBOX}\nRUN {setup}\nUSER app\nCMD [\"/app/serve\"]\n{more}"),
    )
}

#[test]
#[ignore = "needs Docker; .ci/run has it"]
fn nats_without_a_shell_reads_its_password_from_a_file_and_gets_a_new_one() {
    let project = Project::new(
        "password",
        &format!("FROM {}\nRUN rm /bin/sh\n", pinned_image("nats")),
    );
    let nats = |user: &str| {
        service("web")
            .user(1000)
            .port("client", 4300)
            .entrypoint(["nats-server", "--config", "/etc/bus.conf"])
            .file(
                "/etc/bus.conf",
                format!("port: PORT\nauthorization {{ user: {user}, password: 'TOKEN' }}\n"),
            )
            .fill("PORT", Own::port("client"))
            .fill("TOKEN", secret!("token"))
    };
    let log_in = |password: &str| {
        project.write(
            "request",
            &format!("CONNECT {{\"user\":\"app\",\"pass\":\"{password}\"}}\r\nPING\r\nBYE\r\n"),
        );
        project.run(&format!(
            "soon logged 'Server is ready'
             {{ cat request; sleep 1; }} | docker run --rm --interactive --network container:$(docker compose ps --quiet) {BUSYBOX} nc 127.0.0.1 4300"
        ))
    };
    project.describe([nats("app")]);
    project.write(".env", "TOKEN='first & $HOME'\n");
    project.assert_refuses("up", "fill-secrets.sh");
    project.run("sh fill-secrets.sh; sh check-images.sh web-1; up");
    assert!(log_in("first & $HOME").contains("PONG"));
    project.assert_refuses("inside sh -c true", "not found");
    let inspect = || project.run("docker inspect $(docker compose ps --quiet)");
    assert!(!inspect().contains("first &"), "{}", inspect());

    project.write(".env", "TOKEN=second\n");
    project.run("sh fill-secrets.sh; up");
    assert!(log_in("second").contains("PONG"));
    assert!(log_in("first & $HOME").contains("Authorization Violation"));

    project.describe([nats("other")]);
    project.assert_refuses("up", "fill-secrets.sh");
}

#[test]
#[ignore = "needs Docker; .ci/run has it"]
fn nginx_starts_as_root_changes_owners_and_drops_its_privileges() {
    let project = Project::new("root", &format!("FROM {}\n", pinned_image("nginx")));
    let config = "user nginx; events {} http { access_log off; client_body_temp_path /store/files;
        server { listen 8000; root /store/files; dav_methods PUT; } }";
    let nginx = || {
        service("web")
            .file("/etc/nginx/nginx.conf", config)
            .volume("data", "/store", "1GiB")
    };
    project.describe([nginx()]);
    project.run("up; soon logged 'chown.*Operation not permitted'");
    project.describe([nginx().drops_to_user(101)]);
    project.run("up; soon logged 'Read-only file system'");

    project.describe([nginx().drops_to_user(101).writable_root()]);
    project.write(
        "request",
        "PUT /note HTTP/1.0\r\nContent-Length: 2\r\n\r\nhi",
    );
    project.run(
        "sh check-images.sh web-1; up
         put() { { cat request; sleep 1; } | inside nc 127.0.0.1 8000 | grep '^HTTP/1.1 20'; }; soon put",
    );
    assert_eq!(
        project.run("inside stat -c %u /store/files /store/files/note"),
        "101\n101\n"
    );
}

#[test]
#[ignore = "needs Docker; .ci/run has it"]
fn scratch_stays_writable_and_a_file_hides_no_program() {
    let project = application("scratch", "");
    let web = |text| {
        let web = service("web")
            .user(1000)
            .writes("/app/tmp")
            .writes("/absent");
        web.file("/app/config.yml", text)
            .file("/app/tmp/seed", "")
            .file("/top", "")
    };
    project.describe([web("old")]);
    project.run("up; for _ in 1 2; do inside touch /app/tmp/x /absent/x /tmp/x; docker compose restart; done");
    project.describe([web("new")]);
    assert_eq!(
        project.run("up; inside cat /app/config.yml /app/tmp/seed /top"),
        "new"
    );
}

#[test]
#[ignore = "needs Docker; .ci/run has it"]
fn each_default_is_relaxed_by_its_line() {
    let project = application("relaxed", "");
    let inbox = project.folder.path().join("inbox").display().to_string();
    let abilities = [
        "grep -q ^sleep /proc/1/cmdline",
        "touch /app/tmp/x",
        "cp /bin/true /tmp/true && /tmp/true",
        "df -k /run | grep -qw 102400",
        "df -k /dev/shm | grep -qw 8192",
        "id -G | grep -qw 44",
        "hostname | grep -qx mail.example.com",
        "grep -q CapBnd.*2000 /proc/self/status",
        "grep -q NoNewPrivs.*0 /proc/self/status",
        "cat /sys/fs/cgroup/pids.max /sys/fs/cgroup/pids/pids.max | grep -qx 77",
        "touch /inbox/x && test -e /seen/x && ! touch /seen/y",
    ];
    project.write("abilities", &(abilities.join("\n") + "\n"));
    let read_capabilities = || {
        project.run(r#"up; inside sh -c 'while read -r line; do if sh -c "$line"; then echo "$line"; fi; done' < abilities"#)
    };
    project.describe([service("web")]);
    assert_eq!(read_capabilities(), "");
    project.describe([service("web")
        .entrypoint(["sleep", "600"])
        .own_init()
        .writable_root()
        .writes_programs("/tmp")
        .writes_up_to("/run", "100MiB")
        .shared_memory("8MiB")
        .extra_group(44)
        .hostname("mail.example.com")
        .capabilities(["cap_net_raw"])
        .allow_setuid()
        .pids_limit(77)
        .host_path_writable(inbox.as_str(), "/inbox")
        .host_path(inbox.as_str(), "/seen")]);
    project.assert_refuses("sh check-images.sh web-1", &format!("has no {inbox}"));
    project.run("mkdir -m 777 inbox; sh check-images.sh web-1");
    assert_eq!(Vec::from_iter(read_capabilities().lines()), abilities);
}

#[test]
#[ignore = "needs Docker; .ci/run has it"]
fn a_migration_bypasses_the_entrypoint_of_its_image() {
    let project = application("migration", "ENTRYPOINT [\"false\"]\n");
    project.describe([service("web")
        .migrate_entrypoint(["printf", "<%s>"])
        .migrate(["$ALL tables"])]);
    // Only the line that starts the container: the rest of the script needs a host with systemd.
    let output = project.run(
        r#"compose() { docker compose "$@"; }; name=migration-$$ limit=60
         eval "$(grep -A 1 'compose run' migrate-web.sh)"
         docker wait $name; docker logs $name; docker rm $name"#,
    );
    assert!(output.starts_with("0\n<$ALL tables>"), "{output}");
}

#[test]
#[ignore = "needs Docker; .ci/run has it"]
fn volumes_and_their_owners_are_compared_with_the_image() {
    const CHECK: &str = "sh check-images.sh web-1";
    let project = application("volumes", "VOLUME /app/uploads/\n");
    let web = || service("web").volume("uploads", "/app/uploads", "1GiB");
    project.describe([service("web")]);
    project.assert_refuses(CHECK, r#".volume("uploads", "/app/uploads", "#);
    project.describe([service("web").anonymous_volume("/app/uploads")]);
    project.run(CHECK);
    project.describe([web().volume("more", "/absent", "1GiB")]);
    project.assert_refuses(CHECK, "user 1000 cannot write to the volume at /absent");

    let reader = service("reader").shares_read_only(&web().reference(), "uploads", "/app/uploads");
    project.describe([web(), reader]);
    project.run(&format!(
        "{CHECK} reader-1; up; inside touch /app/uploads/photo"
    ));
    project.assert_refuses(
        "docker compose exec -T reader-1 rm /app/uploads/photo",
        "Read-only",
    );

    project.describe([web().user(1001)]);
    let output = project.assert_refuses(CHECK, "write `.user(1000)`");
    let chown = output.lines().rev().nth(1).expect("a command");
    project.run(&chown.replace("busybox", BUSYBOX));
    project.run(&format!("{CHECK}; up; inside touch /app/uploads/photo"));
}
