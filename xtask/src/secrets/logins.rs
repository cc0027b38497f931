//! Registry tokens that come from a variable or a command. The lines that log in read them there, so they are neither stored nor sealed.

use std::env;
use std::process::{Command, Stdio};

use lurus_spec::Compiled;
use lurus_spec::plan::{Plan, Secret};

use crate::system::outcome::Failure;

fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

/// Whether a secret is such a token.
pub(super) fn is_external(compiled: &Compiled, secret: &Secret) -> bool {
    let logins = compiled
        .plans
        .values()
        .flat_map(|plan| &plan.registry_logins);
    let matching_logins = logins.filter(|login| login.password == secret.name);
    matching_logins
        .flat_map(|login| login.variables())
        .any(|name| variable(&name).is_some())
}

/// Runs each command once, so that one which fails stops a rollout before its first step.
pub(crate) fn ensure_commands_work(plan: &Plan) -> Result<(), Failure> {
    for login in &plan.registry_logins {
        let [direct, command] = login.variables();
        let (source, token) = match (variable(&direct), variable(&command)) {
            (Some(token), _) => (direct, token),
            (None, Some(line)) => {
                let output = Command::new("sh")
                    .args(["-c", &line])
                    .stderr(Stdio::inherit())
                    .output()?;
                if !output.status.success() {
                    return Err(Failure::Machine(format!(
                        "nothing was changed, because the command in {command} failed ({}): it has to print the token for {}",
                        output.status, login.registry
                    )));
                }
                (
                    command,
                    String::from_utf8_lossy(&output.stdout).into_owned(),
                )
            }
            (None, None) => continue,
        };
        if token.trim().lines().count() != 1 {
            return Err(Failure::Machine(format!(
                "nothing was changed, because {source} does not give exactly one line: the token for {}",
                login.registry
            )));
        }
    }
    Ok(())
}
