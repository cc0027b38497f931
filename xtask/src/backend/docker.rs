//! Runs a cluster on the local Docker host from its compose files, and reads the state of its containers.
//!
//! This module runs the `docker` command line, and must not depend on any product.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::io::{self, Read};
use std::process::{Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::compose::{ComposeFile, Container};
use lurus_spec::targets::local::Local;
use lurus_spec::targets::local::machine::CHECK_MACHINE;

use crate::repo::workspace::Workspace;
use crate::system::environment;
use crate::system::images;
use crate::system::outcome::Failure;
use crate::system::stray_files::is_stray;
use crate::system::terminal::eprint;

/// The compose project of a cluster.
#[derive(Clone, Debug)]
pub(crate) struct LocalProject {
    /// The file that includes every stack.
    pub(crate) file: Utf8PathBuf,
    /// The variables that its files require.
    variables: BTreeSet<String>,
}

/// The time limit for a request to the engine.
const QUERY_TIMEOUT: Duration = Duration::from_secs(30);

impl LocalProject {
    /// The generated project of a cluster, after a check that the engine answers.
    pub(crate) fn open(workspace: &Workspace, cluster: &str) -> Result<LocalProject, Failure> {
        let folder = workspace.generated.join(cluster).join(Local.name());
        let file = folder.join("docker-compose.distributed.yml");
        if !file.exists() {
            let described = (workspace.spec.clusters)();
            let mut without = described.iter().filter(|one| !one.is_for(&Local));
            if without.any(|one| one.name.value.as_str() == cluster) {
                return Err(Failure::Usage(format!(
                    "{cluster} is not described for local: name another cluster, or remove its `.without_target(\"local\")`"
                )));
            }
            return Err(Failure::Machine(format!(
                "there is no {}: run `cargo xtask gen`",
                workspace.display_path(&file)
            )));
        }
        let variables = required_variables(&folder)?;
        ensure_available()?;
        Ok(LocalProject { file, variables })
    }

    /// The failure of a command of compose, as a person would type it.
    pub(crate) fn compose_failure(&self, workspace: &Workspace, command: &str) -> Failure {
        let file = workspace.display_path(&self.file);
        Failure::Machine(format!(
            "`docker compose -f {file} {command}` failed; its output is above"
        ))
    }

    /// Fails if a port or an address range of the cluster is taken. The generated script prints which, and its warnings.
    pub(crate) fn ensure_ports_free(&self) -> Result<(), Failure> {
        let answer =
            run_with_timeout(environment::sh().arg(self.file.with_file_name(CHECK_MACHINE)))?;
        eprint(&answer.stderr);
        match answer.status.success() {
            true => Ok(()),
            false => Err(Failure::Machine(
                "no container was started or changed: fix the above, and run the command again"
                    .to_owned(),
            )),
        }
    }

    /// Starts services that are not running, and recreates those that have changed. Compose prints its progress. The members
    /// are named, so that it runs no migration.
    pub(crate) fn up(&self, files: &ComposeFile) -> Result<ExitStatus, Failure> {
        let mut up = vec![
            "up",
            "--detach",
            "--quiet-pull",
            "--remove-orphans",
            "--no-deps",
        ];
        up.extend(files.services.keys().map(String::as_str));
        self.with_secrets(&up)
    }

    /// Builds the images that have a Dockerfile.
    pub(crate) fn build(&self) -> Result<ExitStatus, Failure> {
        self.with_secrets(&["build"])
    }

    /// Pulls or builds those of them that Docker lacks. Only one service can build each, and it may not be the first to start.
    pub(crate) fn build_missing(&self) -> Result<ExitStatus, Failure> {
        let config = self.config()?;
        let services = config["services"].as_object().into_iter().flatten();
        let mut missing = Vec::new();
        for (name, service) in services.filter(|(_, service)| !service["build"].is_null()) {
            let image = service["image"].as_str().unwrap_or_default();
            let exists = || docker(["image", "inspect", image]).map(|it| it.status.success());
            if service["pull_policy"] != "never" && !exists()? {
                self.with_secrets(&["pull", "--quiet", name])?;
            }
            if !exists()? {
                missing.push(name.as_str());
            }
        }
        match missing.is_empty() {
            true => Ok(ExitStatus::default()),
            false => self.with_secrets(&[&["build"], &missing[..]].concat()),
        }
    }

    /// Recreates the members whose image [is replaced](images::is_replaced).
    pub(crate) fn recreate_replaced(&self, files: &ComposeFile) -> Result<ExitStatus, Failure> {
        let format = "{{.Label \"com.docker.compose.service\"}} {{.Image}}";
        let mut list = Container::list_args_with_format(files.name.as_deref(), format);
        list.extend(
            [
                "--no-trunc",
                "--filter=label=com.docker.compose.oneoff=False",
            ]
            .map(str::to_owned),
        );
        let text = docker(list)?.succeeded("docker ps")?;
        let members: Vec<&str> = text
            .lines()
            .filter_map(|line| line.split_once(' '))
            .filter(|(name, image)| {
                files.services.contains_key(*name) && images::is_replaced(image)
            })
            .map(|(name, _)| name)
            .collect();
        let up = ["up", "--detach", "--no-deps", "--force-recreate"];
        match members.is_empty() {
            true => Ok(ExitStatus::default()),
            false => self.with_secrets(&[&up, &members[..]].concat()),
        }
    }

    /// Runs Compose, which reads the secrets from the `.env` next to its files. Variables of the shell would override them without
    /// a warning.
    fn with_secrets(&self, arguments: &[&str]) -> Result<ExitStatus, Failure> {
        let mut command = self.command(arguments);
        for name in &self.variables {
            command.env_remove(name);
        }
        command.envs(images::REPRODUCIBLE_BUILD_ENV);
        command.status().map_err(spawn_failure)
    }

    /// What the engine answers to this line of the shell, without variables that Compose would prefer to the secrets.
    pub(crate) fn run_shell(&self, line: &str) -> Result<DockerOutput, Failure> {
        let mut command = environment::sh();
        command.args(["-c", line]);
        for name in &self.variables {
            command.env_remove(name);
        }
        run_with_timeout(&mut command)
    }

    /// Stops and removes every container and network. Compose prints its progress.
    pub(crate) fn down(&self, option: Option<&str>) -> Result<ExitStatus, Failure> {
        let mut command = self.command(&["down", "--remove-orphans"]);
        command.args(option).status().map_err(spawn_failure)
    }

    /// Deletes the project's volumes that no container has. `down --volumes` leaves those of members that are no longer described.
    pub(crate) fn remove_unused_volumes(&self) -> Result<(), Failure> {
        let Some(project) = self.files()?.name else {
            return Ok(());
        };
        let project_filter = format!("--filter=label=com.docker.compose.project={project}");
        let left = query(&[
            "volume",
            "ls",
            "--quiet",
            "--filter=dangling=true",
            &project_filter,
        ])?;
        left.lines()
            .try_for_each(|volume| query(&["volume", "rm", volume]).map(drop))
    }

    /// The combined content of the compose files.
    pub(crate) fn files(&self) -> Result<ComposeFile, Failure> {
        self.config().map(ComposeFile::from_config_json)
    }

    fn config(&self) -> Result<serde_json::Value, Failure> {
        let mut command = self.command(&["config", "--format", "json"]);
        let text = run_with_timeout(&mut command)?.succeeded("docker compose config")?;
        // The text is not printed, because it may contain values of secrets.
        serde_json::from_str(&text).map_err(|_| {
            let why =
                "cannot read the output of `docker compose config`: install version 2.20 or later";
            Failure::Machine(why.to_owned())
        })
    }

    /// Compose, with a made-up value for each secret, so that it also works if they are missing.
    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = environment::docker();
        command.args(["compose", "--file", self.file.as_str()]);
        command.args(arguments).stdin(Stdio::null());
        command.envs(self.variables.iter().map(|name| (name, "unused")));
        command
    }
}

/// Every container of the project that these files define, running or not.
pub(crate) fn containers(files: &ComposeFile) -> Result<Vec<Container>, Failure> {
    let project = files.name.as_deref().unwrap_or_default();
    // What an interrupted migration has left has the labels of an instance.
    let mut list = Container::list_args(project);
    list.extend(["--filter", "label=com.docker.compose.oneoff=False"].map(str::to_owned));
    let text = docker(list)?.succeeded("docker ps")?;
    Container::parse(&text)
        .ok_or_else(|| Failure::Machine("cannot read the output of `docker ps`".to_owned()))
}

/// The last line that the health check of a container printed.
pub(crate) fn last_health_output(container: &Container) -> Option<String> {
    let format = "{{if .State.Health}}{{range .State.Health.Log}}{{.Output}}\n{{end}}{{end}}";
    let answer = docker(["inspect", "--format", format, &container.id]).ok()?;
    let last = answer
        .stdout
        .lines()
        .rfind(|line| !line.trim().is_empty())?;
    Some(last.trim().to_owned())
}

pub(crate) fn last_lines(container: &Container) -> Vec<String> {
    let Ok(answer) = docker(container.log_args()) else {
        return Vec::new();
    };
    let lines = Container::sort_log_lines(&answer.stdout, &answer.stderr);
    lines.into_iter().map(str::to_owned).collect()
}

/// Whether a docker command succeeds in time; false if docker is not installed.
pub(crate) fn succeeds(arguments: &[&str]) -> bool {
    docker(arguments).is_ok_and(|answer| answer.status.success())
}

/// What a docker command prints, if it succeeds in time.
pub(crate) fn query(arguments: &[&str]) -> Result<String, Failure> {
    docker(arguments)?.succeeded(&format!("docker {}", arguments.join(" ")))
}

fn docker<T: AsRef<OsStr>>(
    arguments: impl IntoIterator<Item = T>,
) -> Result<DockerOutput, Failure> {
    run_with_timeout(environment::docker().args(arguments))
}

pub(crate) struct DockerOutput {
    pub(crate) status: ExitStatus,
    pub(crate) stdout: String,
    stderr: String,
}

impl DockerOutput {
    /// The standard output, if the command succeeded.
    fn succeeded(self, what: &str) -> Result<String, Failure> {
        if self.status.success() {
            return Ok(self.stdout);
        }
        Err(Failure::Machine(format!(
            "`{what}` failed:\n  {}",
            self.stderr.trim().replace('\n', "\n  ")
        )))
    }
}

/// Runs a command that should end soon, and kills it if it does not.
fn run_with_timeout(command: &mut Command) -> Result<DockerOutput, Failure> {
    let start = Instant::now();
    let mut child = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(spawn_failure)?;
    let (out, err) = (
        spawn_reader(child.stdout.take()),
        spawn_reader(child.stderr.take()),
    );
    loop {
        if let Some(status) = child.try_wait()? {
            let text = |thread: thread::JoinHandle<String>| thread.join().unwrap_or_default();
            return Ok(DockerOutput {
                status,
                stdout: text(out),
                stderr: text(err),
            });
        }
        if start.elapsed() > QUERY_TIMEOUT {
            child.kill().and_then(|()| child.wait())?;
            return Err(Failure::Machine(format!(
                "Docker did not answer within {} s: check it with `docker info`",
                QUERY_TIMEOUT.as_secs()
            )));
        }
        thread::sleep(Duration::from_millis(10));
    }
}

/// Reads a stream in its own thread, so that a full pipe does not block the command.
fn spawn_reader(stream: Option<impl Read + Send + 'static>) -> thread::JoinHandle<String> {
    thread::spawn(move || {
        let mut bytes = Vec::new();
        if let Some(mut stream) = stream {
            // If reading fails, the text that was read so far is used.
            let _ = stream.read_to_end(&mut bytes);
        }
        String::from_utf8_lossy_owned(bytes)
    })
}

/// Checks that docker, its compose plugin and the engine are available. The error says what to install or to start.
pub(crate) fn ensure_available() -> Result<(), Failure> {
    if !docker(["compose", "version"])?.status.success() {
        return Err(Failure::Machine(
            "docker has no compose plugin: install the package docker-compose-plugin (https://docs.docker.com/compose/install/)"
                .to_owned(),
        ));
    }
    let engine = docker(["version", "--format", "{{.Server.Version}}"])?;
    if !engine.status.success() {
        return Err(Failure::Machine(format!(
            "Docker does not answer: start it (`systemctl start docker`), and check that your user may use it\n  {}",
            engine.stderr.trim()
        )));
    }
    Ok(())
}

fn spawn_failure(error: io::Error) -> Failure {
    Failure::Machine(if error.kind() == io::ErrorKind::NotFound {
        "there is no `docker` on the PATH: install Docker Engine with its compose plugin (https://docs.docker.com/engine/install/)".to_owned()
    } else {
        format!("cannot run docker: {error}")
    })
}

/// The variables that the compose files of a folder require: `${NAME:?…}`.
fn required_variables(folder: &Utf8Path) -> Result<BTreeSet<String>, Failure> {
    let mut variables = BTreeSet::new();
    for entry in folder.read_dir_utf8()? {
        let path = entry?.into_path();
        if path.extension() == Some("yml") && !is_stray(&path) {
            let text = fs::read_to_string(&path)?;
            let parts = text.split("${").skip(1);
            let names = parts.filter_map(|rest| Some(rest.split_once(":?")?.0));
            let is_word = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
            let names = names.filter(|name| name.bytes().all(is_word));
            variables.extend(names.map(str::to_owned));
        }
    }
    Ok(variables)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_are_found_in_compose_files() {
        let folder = tempfile::tempdir().unwrap();
        let path = Utf8Path::from_path(folder.path()).unwrap();
        let text = "x: \"${A:?run it}:${B_2:?run it}\"\ny: \"$${NOT} ${DEFAULT:-d}\"\n";
        fs::write(path.join("docker-compose.a.yml"), text).unwrap();
        fs::write(path.join("notes.txt"), "${C:?no}").unwrap();
        let found: Vec<String> = required_variables(path).unwrap().into_iter().collect();
        assert_eq!(found, ["A", "B_2"]);
    }
}
