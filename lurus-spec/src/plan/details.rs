//! What components add to a plan once all workloads exist.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use super::automation::Automation;
use super::client_access::ClientRoute;
use super::temporary_login::TemporaryLogin;
use super::{ClientProbe, Resources, Workload, checked};
use crate::guarantees::{Fact, Kind, Writer};
use crate::literal::{Name, SecretName, Size};
use crate::report::Origin;

/// The argument of `Component::lower_details`. All that it collects becomes a part of the [`Plan`](super::Plan).
#[derive(Debug, Default)]
pub struct Details {
    /// Those of all components, sorted by name.
    pub(crate) workloads: Vec<Workload>,
    /// For each name that is none of theirs, where it was first used, and a workload that is thrown away.
    pub(crate) unknown_workloads: BTreeMap<Name, (Origin, Workload)>,
    pub(crate) automations: BTreeMap<Name, Vec<Automation>>,
    pub(crate) probes: Vec<ClientProbe>,
    pub(crate) temporary_logins: BTreeMap<SecretName, TemporaryLogin>,
    pub(crate) facts: Vec<Fact>,
    pub(crate) data_settings: Vec<(Name, &'static str, String)>,
    pub(crate) client_routes: Vec<ClientRoute>,
}

impl Details {
    /// Adds a line to `guarantees.txt`. Ports, mounts, secrets, alerts, survival and RPO are there without it.
    pub fn guarantee(&mut self, fact: Fact) {
        self.facts.push(fact);
    }

    pub(crate) fn fact_writer(&mut self, subject: impl fmt::Display, kind: Kind) -> Writer<'_> {
        Writer::new(&mut self.facts, subject, kind)
    }

    /// Lets `cargo xtask` run procedures of a component. `english` and `data` are those of its [`runbook`](super::runbook()).
    ///
    /// ````markdown
    /// ```command
    /// restore store to:time only:text?
    /// ```
    /// ```auto check: a backup covers that time
    /// run any:store-1 store covers <to>
    /// ```
    ///
    /// Load the backup:
    /// ```destroy: load the backup
    /// run primary:store-1 store load <to> <only>
    /// ```
    /// ````
    ///
    /// A `command` block has a verb, a subject and typed parameters. The blocks with an effect and a title below it are its steps. They
    /// are also the manual steps, unless they begin with `auto`. A step that was interrupted runs again, so it has to be safe to
    /// repeat. Its output is shown, and its input is closed.
    ///
    /// # Parameters
    ///
    /// | written | meaning |
    /// |---|---|
    /// | `NAME:text` | any text |
    /// | `NAME:time` | a time, which arrives as `2026-12-20 14:05:00+00` |
    /// | `NAME:member` | a member of the subject |
    /// | `NAME:flag` | a flag, which arrives as `yes` |
    /// | `NAME:found` | a value that a step prints as `set NAME=VALUE`. It is kept for a resumed run |
    /// | `?` after the type | the parameter is optional, and empty if it is not given |
    /// | `<NAME>` in a step | its value, inside one word. Pass it to `sh -c` as an argument, never inside the script |
    ///
    /// A step that has restored a store prints `set restored.STORE=TIME`, for the closing line about that store. This needs no parameter.
    ///
    /// # Members
    ///
    /// | written | the command runs in |
    /// |---|---|
    /// | `primary:MEMBER` | the primary of that member's group |
    /// | `any:MEMBER` | the primary, or else any running member, or else a container in place of this member |
    /// | `at:MEMBER` | this member, or a container in its place if it does not run |
    /// | `running:MEMBER` | this member if it runs and its host answers, and else nowhere |
    /// | `stopped:MEMBER` | this member if its host answers and has its stopped container, and else nowhere. A platform with pods has no such container |
    /// | `past:MEMBER` | for a PostgreSQL with backups, the member that has the recovered server, or is to get it |
    ///
    /// # Effects
    ///
    /// | effect | the step |
    /// |---|---|
    /// | `check` | changes nothing. Checks at the beginning run before the operator is asked, and refuse by failing |
    /// | `check-fails` | is a `check` whose commands all have to fail |
    /// | `scratch` | changes only data that no client uses. Such steps at the beginning run without the lock |
    /// | `change` | changes the cluster |
    /// | `destroy` | overwrites or deletes data. The operator first has to type the cluster's name |
    /// | `try` | is a precaution. With `--anyway`, the procedure continues if it fails |
    /// | `wait` | is repeated for five minutes until it succeeds |
    /// | `restart` | is a rolling restart of the instances of services that it names |
    /// | `healthy` | waits for the gates of their component |
    ///
    /// With `attached` before the effect, the step's input stays open while `cargo xtask` runs. It gets the line `lifeline`, and then a
    /// newline every 10 s.
    ///
    /// Once a `destroy` step has begun, a failed procedure stays unfinished, and blocks other changes until it is resumed or abandoned.
    /// There is one exception. If the first `destroy` step is a single command, and fails before any member was stopped, that counts as
    /// a refusal, and nothing is left to resume. So write that command to change either everything or nothing.
    ///
    /// # Blocks about the step above them
    ///
    /// | block | content |
    /// |---|---|
    /// | `auto id` | the step's ID in the journal. Without one, an unfinished run resumes if the title or the commands change, but not both |
    /// | `auto formerly` | the step's earlier title, so that a run that began with that title can resume |
    /// | `auto until` | on hosts, the text after which the program of an `instead` is stopped |
    ///
    /// # Panics
    /// The template is wrong.
    #[track_caller]
    pub fn automate(&mut self, component: &Name, english: &str, data: &impl Serialize) {
        self.add_automations(component, super::runbook::automations(english, data));
    }

    pub(crate) fn add_automations(&mut self, component: &Name, automations: Vec<Automation>) {
        let known = self.automations.entry(component.clone()).or_default();
        known.extend(automations);
    }

    /// A workload that `lower` has returned. With any other name, changes have no effect, and `check` warns.
    #[track_caller]
    pub fn workload_mut(&mut self, name: &Name) -> &mut Workload {
        let origin = Origin::caller();
        let at = self
            .workloads
            .partition_point(|workload| workload.name < *name);
        if let Some(workload) = self
            .workloads
            .get_mut(at)
            .filter(|workload| workload.name == *name)
        {
            return workload;
        }
        let unknown = self
            .unknown_workloads
            .entry(name.clone())
            .or_insert_with(|| {
                let resources = Resources::memory(Size::mib(0), origin.clone());
                let image = checked("unknown:0.0.0");
                (origin, Workload::new(name, name, image, resources))
            });
        &mut unknown.1
    }
}
