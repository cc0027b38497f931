//! One secret of a rotation: how far it has come, and who gets its new value in which order. The values stay in the store.

use std::collections::BTreeSet;

use lurus_spec::plan::{Kind, Plan, Secret};

use super::steps::{Phase, Recreation, Task, client_impact, stages};
use super::temporary;
use crate::system::target::On;
use crate::system::terminal::{HEADING, WIDTH, wrap};

#[derive(Clone)]
pub(crate) struct Change<'p> {
    pub(crate) secret: &'p Secret,
    /// Its variable.
    pub(crate) variable: String,
    /// Whether an application may have encrypted stored data with it.
    pub(crate) is_encryption_key: bool,
    /// Whether an earlier run has stored the new value.
    pub(crate) is_resumed: bool,
    /// Whether that run has also copied it, which it does only after the data store has accepted it.
    pub(crate) is_distributed: bool,
    /// The members that it has recreated with it.
    pub(crate) finished_members: BTreeSet<String>,
    pub(super) stages: Vec<Phase<'p>>,
    /// What clients notice.
    client_impact: String,
}

impl<'p> Change<'p> {
    pub(crate) fn new(plan: &'p Plan, on: On, secret: &'p Secret) -> Self {
        let usual = stages(plan, secret);
        let (mut explains, stages) = match plan.temporary_logins.get(&secret.name) {
            Some(login) if on == On::Hosts => temporary::phases(secret, login, &usual),
            Some(_) | None => (client_impact(plan, secret), usual),
        };
        let variable = secret.name.env_name().to_string();
        let is_encryption_key = plan.data_secrets.keys.contains(&variable);
        if is_encryption_key {
            explains += " The new key cannot decrypt what the application has encrypted with the old one, which is kept in the secrets file.";
        }
        Self {
            secret,
            variable,
            is_encryption_key,
            is_resumed: false,
            is_distributed: false,
            finished_members: BTreeSet::new(),
            stages,
            client_impact: explains,
        }
    }

    pub(super) fn restarts_as_usual(&self) -> bool {
        self.tasks()
            .all(|task| task.recreation == Recreation::Usual)
    }

    pub(super) fn tasks(&self) -> impl Iterator<Item = &Task<'p>> {
        self.stages.iter().flat_map(|stage| &stage.steps)
    }

    /// What happens, in which order, and what clients notice.
    pub(crate) fn text(&self) -> String {
        let Self {
            secret, variable, ..
        } = self;
        let mut text = format!("{HEADING}{variable}{HEADING:#}: {}\n", secret.purpose);
        text += &wrap(&self.client_impact, "  ", WIDTH);
        for (number, Phase { description, steps }) in (1..).zip(&self.stages) {
            let members = steps.iter().map(|step| match step.workload.kind {
                Kind::Service | Kind::Task { .. } => step.member.name.to_string(),
                Kind::Scheduled(_) => format!("{} at its next run", step.member.name),
            });
            let members: Vec<String> = members.collect();
            let line = format!("{number}. {description}: {}", members.join(", "));
            text += &wrap(&line, "  ", WIDTH);
        }
        text + "\n"
    }
}
