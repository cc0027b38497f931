//! Runs one check. Input: a case, and where its program is. Output: how the program ended, and its messages. A check has a
//! time limit, and no network if it runs in a container.

use std::process::{Child, Command};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use camino::Utf8Path;
use fs_err as fs;

use super::case::{Case, CheckPaths, Source, Termination};
use super::locate::AvailablePrograms;
use super::service::Service;

/// The time limit of a check. Most take a second; the tests of a hundred alerts may take minutes on a small, busy machine.
const CHECK_TIMEOUT: Duration = Duration::from_secs(900);
/// How often the state of a running program is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Runs a check. It fails if the program cannot be started, or does not end in time.
pub(super) fn run(
    case: &Case,
    source: &Source,
    programs: &AvailablePrograms,
) -> Result<Termination, String> {
    static NUMBER: AtomicU32 = AtomicU32::new(0);
    let number = NUMBER.fetch_add(1, Ordering::Relaxed);
    let scratch = programs.scratch().join(number.to_string());
    let text = |error: std::io::Error| error.to_string();
    fs::create_dir(&scratch).map_err(text)?;
    let container = format!("lurus-verify-{}-{number}", std::process::id());
    let mut command = command(case, source, programs, &scratch, &container).map_err(text)?;
    let words = scratch.join("words");
    let out = fs::File::create(&words).map_err(text)?.into_parts().0;
    let err = out.try_clone().map_err(text)?;
    command.stdout(out).stderr(err);
    let name = command.get_program().to_string_lossy().into_owned();
    let mut child = command
        .spawn()
        .map_err(|error| format!("cannot start {name}: {error}"))?;
    let end = wait_for_exit(&mut child, case.validator.ready_text, &words).map_err(text)?;
    if !matches!(end, Some(Termination::Exited(..))) {
        stop(&mut child, source, &container);
    }
    end.ok_or_else(|| {
        let words = fs::read_to_string(&words).unwrap_or_default();
        format!("did not end within {} s\n{words}", CHECK_TIMEOUT.as_secs())
    })
}

/// Waits until the program ends; `None` if it does not end in time.
fn wait_for_exit(
    child: &mut Child,
    until: Option<&str>,
    output_file: &Utf8Path,
) -> Result<Option<Termination>, std::io::Error> {
    let read = || fs::read(output_file).map(String::from_utf8_lossy_owned);
    let start = Instant::now();
    while start.elapsed() < CHECK_TIMEOUT {
        if let Some(until) = until
            && read()?.contains(until)
        {
            return Ok(Some(Termination::Printed));
        }
        if let Some(status) = child.try_wait()? {
            return Ok(Some(Termination::Exited(status, read()?)));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(None)
}

/// Stops a running program. A container does not stop with the client that started it.
fn stop(child: &mut Child, source: &Source, container: &str) {
    if matches!(source, Source::Image(_)) {
        let mut kill = Command::new("docker");
        // It may have ended already; then there is nothing to kill.
        let _ = kill.args(["kill", container]).output();
    }
    let _ = child.kill();
    let _ = child.wait();
}

fn command(
    case: &Case,
    source: &Source,
    programs: &AvailablePrograms,
    scratch: &Utf8Path,
    container: &str,
) -> Result<Command, std::io::Error> {
    let input = scratch.join("input");
    let (config, scratch) = match source {
        Source::Image(_) => (
            case.container_path.clone().unwrap_or_default(),
            "/tmp".into(),
        ),
        Source::Path => (case.file.to_string(), scratch.to_owned()),
    };
    let paths = CheckPaths {
        case,
        config,
        scratch,
        env_file: programs.env_file(),
    };
    let words = (case.validator.check_command)(&paths);
    fs::write(&input, (case.validator.input)(&paths).unwrap_or_default())?;
    let mut command = match (source, case.service) {
        (Source::Image(image), Some(service)) => image_command(service, image, &words, container),
        (Source::Image(_) | Source::Path, service) => {
            let mut command = Command::new(&words[0]);
            command.args(&words[1..]);
            command.envs(service.iter().flat_map(|service| &service.environment));
            command
        }
    };
    command.stdin(fs::File::open(input)?.into_parts().0);
    Ok(command)
}

/// Runs the service's container as compose would, but with another command, without a network and read-only.
fn image_command(service: &Service, image: &str, args: &[String], container: &str) -> Command {
    let mut command = Command::new("docker");
    command.args(["run", "--rm", "-i", "--pull", "never", "--name", container]);
    command.args(["--network", "none", "--read-only", "--tmpfs", "/tmp"]);
    // In place of the volume that members have there. `nginx -t` creates its buffer folders in it.
    command.args(["--tmpfs", "/var/tmp:mode=1777"]);
    command.args(["--cap-drop", "ALL", "--security-opt", "no-new-privileges"]);
    // The kernel refuses to start a program that has this file capability, such as Caddy, if the container lacks it.
    command.args(["--cap-add", "NET_BIND_SERVICE"]);
    // Some programs open the address that they will listen on, which belongs to the host and does not exist here.
    command.args(["--sysctl", "net.ipv4.ip_nonlocal_bind=1"]);
    for mount in &service.mounts {
        command.arg(format!(
            "--volume={}:{}:ro",
            mount.host_path, mount.container_path
        ));
    }
    for (name, value) in &service.environment {
        command.arg(format!("--env={name}={value}"));
    }
    if let Some(user) = &service.user {
        command.arg(format!("--user={user}"));
    }
    command.arg(format!("--entrypoint={}", args[0]));
    command.arg(image).args(&args[1..]);
    command
}
