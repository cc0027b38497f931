//! The script that runs a migration in a one-off container of a compose service.

use serde::Serialize;

use crate::file_tree::{File, header};
use crate::plan::{Plan, Symbol, Text, Workload};
use crate::targets::migration::MIGRATION;
use crate::targets::shell;
use crate::template;

const TEMPLATE: &str = include_str!("migrate.sh.hbs");

/// Values for `migrate.sh.hbs`.
#[derive(Debug, Default, Serialize)]
struct Script {
    header: String,
    service: String,
    /// The compose service whose settings the container gets.
    runs_as: String,
    container: String,
    image: String,
    /// The option of `compose run` with a space after it, or nothing.
    entrypoint: String,
    command: String,
    timeout: String,
    seconds: u64,
    file: String,
    /// The folder in which a host keeps notes between two runs of a rollout.
    state: Option<String>,
    /// The names of the container's labels.
    release: String,
    deadline: String,
    /// The formats in which Docker prints a container and the ID of an image.
    format: String,
    id: &'static str,
}

/// The script for the folder of the compose file `file`; `None` if the workload has no migration.
pub(in crate::targets) fn script(
    plan: &Plan,
    workload: &Workload,
    runs_as: &str,
    file: &str,
    state: Option<String>,
    fill: &dyn Fn(&Symbol) -> String,
) -> Option<File> {
    let migration = workload.migration.as_ref()?;
    let identity = plan.identity();
    let (release, deadline) = (identity.label("release"), identity.label("deadline"));
    let label = |name: &str| format!("{{{{index .Config.Labels \"{name}\"}}}}");
    let ended = "{{.State.Status}} {{.State.ExitCode}} {{.State.OOMKilled}}";
    let filled = |words: &[Text]| Vec::from_iter(words.iter().map(|word| word.resolve(fill)));
    let entrypoint = filled(&workload.container.migration_entrypoint);
    // Compose splits the option as a shell would, so it gets only the program, quoted for that.
    let (entrypoint, arguments) = match entrypoint.split_first() {
        Some((program, rest)) => (
            shell::line(["--entrypoint", &shell::line([program])]) + " ",
            rest,
        ),
        None => (String::new(), &[][..]),
    };
    let script = Script {
        header: header(&plan.cluster),
        service: workload.name.to_string(),
        runs_as: runs_as.to_owned(),
        // No name of a member has an underscore.
        container: format!("{}-{}_{MIGRATION}", identity.project(), workload.name),
        image: shell::line([workload.image.to_string()]),
        entrypoint,
        command: shell::line(arguments.iter().chain(&filled(&migration.command))),
        timeout: migration.timeout.to_string(),
        seconds: migration.seconds(),
        file: file.to_owned(),
        state,
        format: format!("{ended} {} {}", label(&deadline), label(&release)),
        release,
        deadline,
        id: "{{.Id}}",
    };
    Some(File::text(template::render(
        "migrate.sh",
        TEMPLATE,
        &script,
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_has_what_its_template_reads() {
        let script = Script {
            state: Some(String::new()),
            ..Script::default()
        };
        let errors = template::check_against(TEMPLATE, &script);
        assert!(errors.is_empty(), "{errors:#?}");
    }
}
