//! The restore procedures, as values. `cargo xtask restore` runs their steps, and the runbook prints them.
//!
//! Journals on hosts record the ID of each step. Keep an ID for as long as its step does the same; a title may change.

mod actions;
mod partial;
mod postgres;
mod site;
mod snapshot;
#[cfg(test)]
mod tests;
mod text;

use self::actions::{ActionLine, BACKUPS, manual_instruction, run};
use super::layout::{Layout, StoreLayout};
use crate::component::Client;
use crate::literal::Name;
use crate::localization::Words;
use crate::plan::automation::{AutomatedStep, Automation, Effect};
use crate::plan::{Instruction, Procedure, ProcedureKind};

pub(super) use self::site::site_restore;

/// A section of the runbook, and the commands that run it.
pub(super) struct Restore {
    pub(super) procedure: Procedure,
    pub(super) commands: Vec<Automation>,
}

/// The restores of each store, from the smallest to the whole store.
pub(super) fn store_restores(layout: &Layout<'_>) -> Vec<Restore> {
    let mut all = Vec::new();
    for store in &layout.stores {
        if store.groups.is_empty() {
            all.extend(snapshot::partial_restore(layout, store));
            all.push(snapshot::full_restore(layout, store));
            continue;
        }
        // Each of several groups has only a part of a table.
        if let [group] = &store.groups[..] {
            all.extend(partial::restores(layout, store, group));
        }
        all.push(postgres::full_restore(layout, store));
    }
    all
}

impl Restore {
    fn new(id: String, title: Words, explanation: Words) -> Self {
        Self {
            procedure: Procedure::new(ProcedureKind::Recovery, title, explanation).id(id),
            commands: Vec::new(),
        }
    }

    /// Begins a command, to which the following steps belong. `parameters` are written as in a `command` block.
    fn begin_command(&mut self, verb: &str, subject: &Name, parameters: &str) {
        let line = format!("{verb} {subject} {parameters}");
        let command = Automation::parse_declaration(&self.procedure.id, &line);
        self.commands.push(command.expect("valid parameters"));
    }

    /// Adds steps that only the command runs.
    fn automated_steps(&mut self, steps: impl IntoIterator<Item = AutomatedStep>) {
        let command = self.commands.last_mut().expect("a command");
        command.steps.extend(steps);
    }

    /// Adds a step that only the runbook has.
    fn manual_step(&mut self, instruction: Instruction) {
        self.procedure.steps.push(instruction);
    }

    /// Adds a step that the command runs and the runbook prints.
    fn step(&mut self, description: Words, step: AutomatedStep) {
        self.manual_step(manual_instruction(description, step.lines.clone()));
        self.automated_steps([step]);
    }

    /// The same, for commands that print nothing when they succeed.
    fn silent_step(&mut self, description: Words, step: AutomatedStep) {
        self.manual_step(manual_instruction(description, step.lines.clone()).expect(""));
        self.automated_steps([step]);
    }
}

/// The steps that all kinds of stores have.
impl StoreLayout<'_> {
    /// Its ID also names the store, because the restore of a site has the same step for several.
    fn step(&self, id: &str, effect: Effect, title: impl Into<String>) -> AutomatedStep {
        AutomatedStep::new(format!("{id}:{}", self.name), effect, title)
    }

    fn wait_until_healthy(&self) -> AutomatedStep {
        self.step(
            "healthy",
            Effect::Healthy,
            format!("{} is healthy", self.name),
        )
        .with_actions(self.members.iter().map(actions::logs))
    }

    /// A process that has seen the newer data must not write to the restored data.
    fn stop_clients(&self) -> Option<AutomatedStep> {
        let title = format!("stop the services that use {}", self.name);
        let step = self.step("stop-clients", Effect::StopClients, title);
        (!self.clients.is_empty()).then(|| step.with_actions(self.clients.iter().map(stop_client)))
    }

    /// Journals that have a restart in this place know it by this ID.
    fn start_clients(&self) -> Option<AutomatedStep> {
        let title = format!("start the services that use {}", self.name);
        let step = self.step("restart-clients", Effect::StartClients, title);
        (!self.clients.is_empty()).then(|| step.with_actions(self.clients.iter().map(start_client)))
    }

    fn new_backup(&self) -> AutomatedStep {
        self.step("new-backup", Effect::Change, "make a new backup")
            .with_actions([actions::repeat(&self.backup)])
    }

    fn run_setup_tasks(&self) -> Vec<ActionLine> {
        let tasks = self.setup_tasks.iter();
        tasks
            .flat_map(|task| [actions::start(task), actions::repeat(task)])
            .collect()
    }
}

fn stop_client(client: &Client<'_>) -> ActionLine {
    match client.is_scheduled {
        true => actions::pause(client.name),
        false => actions::stop(client.name),
    }
}

fn start_client(client: &Client<'_>) -> ActionLine {
    match client.is_scheduled {
        true => actions::resume(client.name),
        false => actions::start(client.name),
    }
}

/// Lists the times to which these stores can be restored.
fn list_times(layout: &Layout<'_>, stores: &[&StoreLayout<'_>]) -> Instruction {
    let arguments = match stores {
        [only] => format!("moments {}", only.name),
        _ => "moments".to_owned(),
    };
    let mut rows = Vec::new();
    for store in stores {
        if store.groups.is_empty() {
            rows.push(format!("{}  …", store.name));
        }
        for group in &store.groups {
            rows.push(format!("{}  … from … to …", group.name));
        }
    }
    manual_instruction(
        text::list_times(),
        [run(layout.repository, BACKUPS, arguments)],
    )
    .expect(rows.join("\n"))
}
