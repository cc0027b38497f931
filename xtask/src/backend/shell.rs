//! The shell in which lines run.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use camino::Utf8Path;
use lurus_spec::plan::Plan;
use lurus_spec::targets::hosts::shell_line;

use crate::backend::advice::Advisor;
use crate::system::remote;

/// The functions that lines may also call through `on_host`.
macro_rules! portable_functions {
    () => {
        concat!(
            include_str!("../system/remote/processes.sh"),
            include_str!("calls.sh"),
            include_str!("waits.sh"),
            include_str!("crashes.sh")
        )
    };
}

/// Functions that lines call. A shell cannot print its functions, so `host_functions` has the text of those that `on_host` sends.
pub(crate) const FUNCTIONS: &str = concat!(
    portable_functions!(),
    include_str!("functions.sh"),
    include_str!("lock.sh"),
    include_str!("served.sh"),
    include_str!("on_host.sh"),
    "host_functions() {\ncat <<'HOST_FUNCTIONS'\n",
    portable_functions!(),
    include_str!("on_host_prelude.sh"),
    "HOST_FUNCTIONS\n}\n"
);

/// How lines run.
pub(crate) struct Shell<'a> {
    /// The folder with `generated`.
    pub(crate) folder: &'a Utf8Path,
    /// What each shell reads first: functions that lines call.
    pub(crate) prelude: String,
    pub(crate) advisor: Advisor,
}

impl<'a> Shell<'a> {
    /// A shell that reaches the cluster of a plan.
    pub(crate) fn new(folder: &'a Utf8Path, plan: &Plan) -> Self {
        // Compose would prefer variables of this shell to the values in its `.env`.
        let secrets = plan.workloads.iter().flat_map(|group| group.secrets());
        let hidden = secrets.map(|(name, spelling)| format!(" {}", spelling.variable(name)));
        let hidden: String = hidden.collect::<BTreeSet<_>>().into_iter().collect();
        let prelude = format!(
            "{FUNCTIONS}{}unset time_limit{hidden}\n",
            remote::ssh_function(plan)
        );
        Self {
            folder,
            prelude,
            advisor: Advisor::of(plan),
        }
    }

    /// The same in another folder.
    pub(crate) fn in_folder<'f>(&self, folder: &'f Utf8Path) -> Shell<'f> {
        Shell {
            folder,
            prelude: self.prelude.clone(),
            advisor: self.advisor.clone(),
        }
    }

    /// What a line prints, or why it failed. It has to end soon.
    pub(crate) fn query(&self, line: &str) -> Result<String, String> {
        let folder = shell_line(&["cd", self.folder.as_str()]);
        let line = format!("{}{folder}\n{line}", self.prelude);
        remote::run_query(&line)
    }
}
