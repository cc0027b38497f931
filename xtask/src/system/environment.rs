//! Starts programs without the operator's personal settings.
//!
//! Variables that say how to reach something stay, such as `DOCKER_HOST`, `SSH_AUTH_SOCK` and proxies.

use std::process::Command;

/// What every shell reads first, also the script of `--plan FILE`.
pub(crate) const PRELUDE: &str = include_str!("environment.sh");

/// These override the name, the secrets or the services of a Compose project.
const COMPOSE_VARIABLES: [&str; 8] = [
    "COMPOSE_COMPATIBILITY",
    "COMPOSE_DISABLE_ENV_FILE",
    "COMPOSE_ENV_FILES",
    "COMPOSE_FILE",
    "COMPOSE_IGNORE_ORPHANS",
    "COMPOSE_PROFILES",
    "COMPOSE_PROJECT_NAME",
    "COMPOSE_REMOVE_ORPHANS",
];

pub(crate) fn docker() -> Command {
    command_without_env("docker", &COMPOSE_VARIABLES)
}

/// Bash, which is the `sh` of macOS, inherits options such as `errexit` and `noclobber`.
pub(crate) fn sh() -> Command {
    command_without_env(
        "sh",
        &[&COMPOSE_VARIABLES[..], &["BASHOPTS", "SHELLOPTS"]].concat(),
    )
}

/// Without the machine's configuration file, which can change defaults or name a missing module.
pub(crate) fn openssl() -> Command {
    let mut command = Command::new("openssl");
    command.env("OPENSSL_CONF", "/dev/null");
    // OpenSSL 3.0 would spend most of its time on reading the system's CAs, which nothing here needs.
    command.env("SSL_CERT_FILE", "/dev/null");
    command
}

/// In English, because its errors are parsed.
pub(crate) fn git() -> Command {
    let mut command =
        command_without_env("git", &["GIT_LITERAL_PATHSPECS", "GIT_NOGLOB_PATHSPECS"]);
    // Hooks get `GIT_DIR` alone, with which git takes any working directory for the root of the repository.
    if std::env::var_os("GIT_WORK_TREE").is_none() {
        command.env_remove("GIT_DIR");
    }
    command.env("LC_ALL", "C").env("GIT_TERMINAL_PROMPT", "0");
    command
}

fn command_without_env(program: &str, variables: &[&str]) -> Command {
    let mut command = Command::new(program);
    for name in variables {
        command.env_remove(name);
    }
    command
}
