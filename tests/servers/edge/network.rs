//! Containers in one network namespace without a route outside, in which every address of the test is local.

use std::fs;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use lurus_spec::Compiled;
use tempfile::TempDir;

use crate::compiled::read;
use crate::rules::site::images;

/// Nginx in the foreground. Its words are separated by spaces, so the directive has a tab.
pub(super) const NGINX: &str = "nginx -c /etc/test.conf -g daemon\toff;";

/// The containers of a test, which are removed with it. The first one is the backend, and has the namespace.
pub(super) struct Network {
    folder: TempDir,
    containers: Vec<String>,
    /// Those of Compose, which may have named volumes.
    projects: Vec<String>,
    programs: Vec<Child>,
    process: String,
}

/// The image that the tests pin under this name.
pub(super) fn pinned_image(name: &str) -> String {
    let pin = images().into_iter().find(|pin| pin.name.as_str() == name);
    pin.expect("a pin").image.to_string()
}

#[track_caller]
pub(super) fn output(command: &mut Command) -> String {
    let output = command.output().expect("the program");
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8_lossy(&output.stdout).trim().to_owned()
}

impl Network {
    pub(super) fn new() -> Self {
        let mut network = Self {
            folder: TempDir::new().expect("a folder"),
            containers: Vec::new(),
            projects: Vec::new(),
            programs: Vec::new(),
            process: String::new(),
        };
        let certificate = "mkdir -p tls/shop && cd tls/shop && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 \
                           -nodes -subj /CN=test -keyout tls.key -out tls.crt && cat tls.crt tls.key | tee served.pem > both.pem && chmod 644 *";
        output(
            Command::new("sh")
                .args(["-c", certificate])
                .current_dir(&network.folder),
        );
        let backend = include_str!("backend.conf");
        network.start(&pinned_image("nginx"), backend, NGINX);
        let inspect_args = [
            "inspect",
            "--format",
            "{{.State.Pid}}",
            &network.containers[0],
        ];
        network.process = output(Command::new("docker").args(inspect_args));
        for range in ["10.0.1.0/24", "198.51.100.0/24", "203.0.113.0/24"] {
            output(
                network
                    .inside("ip")
                    .args(["route", "add", "local", range, "dev", "lo"]),
            );
        }
        network
    }

    /// Starts a container that has this text at `/etc/test.conf`.
    pub(super) fn start(&mut self, image: &str, config: &str, command: &str) {
        let folder = self.folder.path().display();
        let file = format!("{folder}/config-{}", self.containers.len());
        fs::write(&file, config).expect("a file");
        let shared = self
            .containers
            .first()
            .map(|first| format!("container:{first}"));
        let mut docker = Command::new("docker");
        docker.args(["run", "--detach", "--user", "0", "--entrypoint", ""]);
        docker.args(["--network", shared.as_deref().unwrap_or("none")]);
        docker.args(["--volume", &format!("{file}:/etc/test.conf:ro")]);
        docker.args(["--volume", &format!("{folder}/tls:/etc/tls:ro")]);
        self.containers
            .push(output(docker.arg(image).args(command.split(' '))));
    }

    /// Starts the generated Nginx of the first host.
    pub(super) fn start_nginx(&mut self, image: &str, compiled: &Compiled) {
        let config = read(compiled, "test/hosts/node-1/config/edge-1/nginx/nginx.conf");
        self.start(image, config, NGINX);
    }

    /// Starts a member of the first host by its Compose file, so with its own user, limits and scripts. Returns its container.
    pub(super) fn start_member(
        &mut self,
        compiled: &Compiled,
        name: &str,
        secrets: &str,
    ) -> String {
        self.compose(compiled, name, secrets, "")
    }

    /// The same with its output in the pipe `/tmp/output`, which nobody reads, as when Docker's daemon is stopped.
    pub(super) fn start_unread_member(&mut self, compiled: &Compiled, name: &str) -> String {
        let key =
            r#"entrypoint: [sh, -c, 'mkfifo /tmp/output; exec "$$@" 1<> /tmp/output 2>&1', sh]"#;
        self.compose(compiled, name, "", key)
    }

    fn compose(&mut self, compiled: &Compiled, name: &str, secrets: &str, key: &str) -> String {
        let folder = self
            .folder
            .path()
            .join(format!("host-{}", self.containers.len()));
        let shared = format!(
            "network_mode: \"container:{}\"\n    {key}",
            self.containers[0]
        );
        for (path, file) in compiled.tree.iter() {
            if let Some(path) = path.as_str().strip_prefix("test/hosts/node-1/") {
                let path = folder.join(path);
                fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
                let text = file.text.replace("network_mode: host", &shared);
                // This machine may have no journal.
                let text = text.replace("driver: journald", "driver: json-file");
                fs::write(path, text).expect("a file");
            }
        }
        fs::write(folder.join(".env"), secrets).expect("a file");
        std::os::unix::fs::symlink("../tls", folder.join("provided")).expect("a link");
        let project = format!(
            "lurus-test-{:.12}-{}",
            self.containers[0],
            self.containers.len()
        );
        let compose = |args: &[&str]| {
            let mut docker = Command::new("docker");
            docker
                .args(["compose", "--project-name", &project])
                .args(args);
            output(docker.arg(name).current_dir(&folder))
        };
        compose(&["up", "--detach", "--no-deps"]);
        let container = compose(&["ps", "--all", "--quiet"]);
        self.containers.push(container.clone());
        self.projects.push(project);
        container
    }

    /// A path in its temporary folder.
    pub(super) fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Starts a program of this machine in the namespace. It is killed with the test.
    pub(super) fn spawn(&mut self, args: &[&str]) {
        let mut command = self.inside(args[0]);
        command.args(&args[1..]).env("PYTHONDONTWRITEBYTECODE", "1");
        self.programs.push(
            command
                .current_dir("servers/edge")
                .spawn()
                .expect("the program"),
        );
    }

    /// Starts the generated Caddy of a host.
    pub(super) fn start_caddy(&mut self, image: &str, compiled: &Compiled, host: u32) {
        let path = format!("test/hosts/node-{host}/config/caddy-{host}/caddy/Caddyfile");
        let command = "caddy run --adapter caddyfile --config /etc/test.conf";
        self.start(image, read(compiled, &path), command);
    }

    /// Runs a command in the first container, which has the image of Nginx.
    pub(super) fn exec(&self) -> Command {
        let mut command = Command::new("docker");
        command.args(["exec", &self.containers[0]]);
        command
    }

    pub(super) fn inside(&self, program: &str) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--target", &self.process, "--net", program]);
        command
    }

    /// A request from one address to another, whatever name its URL has. It prints the body, the status and any redirect.
    pub(super) fn request(&self, from: &str, to: &str, arguments: &[&str]) -> Command {
        let mut curl = self.inside("curl");
        curl.args([
            "--silent",
            "--insecure",
            "--noproxy",
            "*",
            "--max-time",
            "20",
        ]);
        curl.args(["--interface", from, "--connect-to", &format!("::{to}:")]);
        curl.args(["--write-out", "|%{http_code} %{redirect_url}"]);
        curl.args(arguments)
            .current_dir(&self.folder)
            .stdin(Stdio::null());
        curl
    }

    /// The body of a response with status 200; otherwise the status and any redirect.
    pub(super) fn fetch(&self, from: &str, to: &str, arguments: &[&str]) -> String {
        let output = self
            .request(from, to, arguments)
            .output()
            .expect("curl")
            .stdout;
        let output = String::from_utf8_lossy(&output);
        match output.trim_end().rsplit_once('|').expect("a status") {
            (body, "200") => body.to_owned(),
            (_, status) => status.to_owned(),
        }
    }

    /// Repeats a request until its answer has this text: programs take a while to start.
    #[track_caller]
    pub(super) fn wait_for(&self, wanted: &str, from: &str, to: &str, arguments: &[&str]) {
        let mut response = String::new();
        for _ in 0..200 {
            response = self.fetch(from, to, arguments);
            if response.contains(wanted) {
                return;
            }
            sleep(Duration::from_millis(300));
        }
        let logs = self.containers.iter().map(|container| {
            let logs = Command::new("docker")
                .args(["logs", "--tail", "8", container])
                .output();
            String::from_utf8_lossy(&logs.expect("Docker").stderr).into_owned()
        });
        panic!(
            "{arguments:?}: {response:?} lacks {wanted:?}\n{}",
            logs.collect::<String>()
        );
    }

    /// Writes a file that requests can send.
    pub(super) fn write(&self, name: &str, bytes: &[u8]) {
        fs::write(self.folder.path().join(name), bytes).expect("a file");
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for program in &mut self.programs {
            // Gunicorn ends its workers only at this signal.
            let _ = Command::new("kill")
                .args(["-INT", &program.id().to_string()])
                .status();
            let _ = program.wait();
        }
        let mut docker = Command::new("docker");
        let _ = docker
            .args(["rm", "--force", "--volumes"])
            .args(&self.containers)
            .output();
        for project in &self.projects {
            let args = ["compose", "--project-name", project, "down", "--volumes"];
            let _ = Command::new("docker").args(args).output();
        }
    }
}
