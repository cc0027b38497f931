//! The script that prepares a host for K3S.
//!
//! In: a plan. Out: the script, which is the same for all hosts, and the lines that run it on one.

use serde::Serialize;

use crate::file_tree::header;
use crate::plan::Plan;
use crate::targets::k3s::K3s;
use crate::targets::k3s::topology::API_PORT;
use crate::targets::shell;
use crate::template;

/// Its path in the folder of the target.
pub(in crate::targets::k3s) const PATH: &str = "node.sh";

const TEMPLATE: &str = concat!(
    include_str!("head.sh.hbs"),
    include_str!("../../other_firewalls.sh.hbs"),
    include_str!("main.sh.hbs"),
);

#[derive(Debug, Default, Serialize)]
struct Script {
    header: String,
    project: String,
    /// The shell variable with the name of the host.
    host: &'static str,
    api: String,
    /// How many seconds before they expire K3S renews its certificates.
    renews: u64,
    /// The label of the images that this script has pinned.
    mark: String,
}

pub(in crate::targets::k3s) fn text(plan: &Plan) -> String {
    let script = Script {
        header: header(&plan.cluster),
        project: plan.identity().project(),
        host: "$host",
        api: API_PORT.to_string(),
        renews: K3s::RENEWAL_WINDOW_SECONDS,
        mark: plan.identity().kubernetes_label("image"),
    };
    template::render(PATH, TEMPLATE, &script)
}

/// The line that runs the script on a host.
pub(super) fn script_command(plan: &Plan, host: &str, args: &[&str]) -> String {
    let (args, folder) = (shell::line(args), &plan.folder);
    format!("ssh {host} sudo sh -s {args} < generated/{folder}/k3s/{PATH}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_template_reads_only_what_its_data_has() {
        let errors = template::check_against(TEMPLATE, &Script::default());
        assert!(errors.is_empty(), "{errors:?}");
    }
}
