//! Logins to private registries: the pull secret of the pods, and the pull before a rollout.
//!
//! In: a plan. Out: shell lines that read passwords from the environment or the cluster's `.env`. Only pipes, variables and the shell's own `printf`
//! carry them, so that no process has one among its arguments.

use std::collections::BTreeSet;

use crate::literal::Image;
use crate::model::RegistryLogin;
use crate::plan::{Plan, Workload};
use crate::targets::k3s::K3s;
use crate::targets::k3s::address::namespace_of;
use crate::targets::shell;
use crate::yaml::{Node, map, seq};

/// The Secret with all logins.
const SECRET: &str = "registry-logins";

/// The `imagePullSecrets` of a group's ServiceAccount. In the template of its pods, a new login would restart them.
pub(super) fn pull_secrets(plan: &Plan, workload: &Workload) -> Option<Node> {
    needs_secret(plan, workload).then(|| seq([map([("name", SECRET)])]))
}

/// Any pod of the main namespace may need a login, also for its init container. Other namespaces get passwords only if they must.
fn needs_secret(plan: &Plan, workload: &Workload) -> bool {
    match workload.is_per_host() {
        true => plan.login_for(&workload.image).is_some(),
        false => !plan.registry_logins.is_empty(),
    }
}

/// For each namespace that needs the Secret: the file with the passwords, and the command that prints it.
pub(super) fn secret_creation_commands(plan: &Plan, folder: &str) -> Vec<(String, String)> {
    let file = format!("{folder}/.env");
    let groups = plan.workloads.iter();
    let groups = groups.filter(|group| needs_secret(plan, group));
    let spaces = groups.map(|group| namespace_of(plan.identity(), group));
    let spaces: BTreeSet<String> = spaces.collect();
    let lines = spaces.into_iter().map(|space| {
        let create = format!(
            "kubectl -n {space} create secret generic {SECRET} --type=kubernetes.io/dockerconfigjson \
             --from-file=.dockerconfigjson=/dev/stdin --dry-run=client -o yaml"
        );
        (file.clone(), format!("{} | {create}", docker_config_command(plan, &file)))
    });
    lines.collect()
}

/// The command that prints all logins as Docker's `config.json`. It fails if a password is missing.
fn docker_config_command(plan: &Plan, file: &str) -> String {
    let (mut guards, mut entries, mut values) = (String::new(), Vec::new(), String::new());
    for login in &plan.registry_logins {
        guards += &format!("{} >/dev/null && ", shell::password_command(login, file));
        let server = match login.registry.as_str() {
            "docker.io" => "https://index.docker.io/v1/",
            other => other,
        };
        entries.push(format!(r#""{server}":{{"auth":"%s"}}"#));
        values += &format!(
            " \"$({} | base64 | tr -d '\\n')\"",
            credentials_command(login, file)
        );
    }
    format!(
        r#"{guards}printf '{{"auths":{{{}}}}}'{values}"#,
        entries.join(",")
    )
}

/// The command that prints `USER:PASSWORD`.
fn credentials_command(login: &RegistryLogin, file: &str) -> String {
    let user = shell::line([
        "sed",
        &format!("s/^/{}:/", login.user.as_str().replace('/', r"\/")),
    ]);
    format!(
        "{} | {user} | tr -d '\\n'",
        shell::password_command(login, file)
    )
}

impl K3s {
    /// The command with which a host pulls an image, logged in if its registry has a login.
    pub fn pull_command(plan: &Plan, host: &str, image: &Image) -> String {
        let Some(login) = plan.login_for(image) else {
            return format!("ssh {host} sudo k3s crictl pull {image}");
        };
        let file = format!("generated/{}/.env", plan.folder);
        let pull = format!("CRICTL_CREDS=$(cat) k3s crictl pull {image}");
        let pull = shell::line(["sudo", "sh", "-c", &pull]);
        let pull = shell::remote_command(host, &pull, shell::Terminal::None);
        let advice = format!(
            "{host} cannot pull {image} as {}: if the login has expired, write a new password after {}= in {file}",
            login.user,
            login.password.env_name()
        );
        let advice = shell::line(["echo", &advice]);
        format!(
            "{} | {pull} || {{ {advice} >&2; false; }}",
            credentials_command(login, &file)
        )
    }
}
