//! The ssh settings of the inventory, as a file for `Include` in `~/.ssh/config`.

use std::fmt::Write as _;

use crate::file_tree::{File, header};
use crate::plan::Plan;

/// The file's name in the folder of the target.
pub(super) const FILE_NAME: &str = "ssh_config";

/// A block for each host that has ssh settings; `None` if no host has any.
pub(super) fn file(plan: &Plan) -> Option<File> {
    let mut blocks = String::new();
    for host in plan.inventory.hosts() {
        let options = host.ssh_options();
        if !options.is_empty() {
            let _ = writeln!(blocks, "\nHost {}", host.name);
        }
        for option in options {
            let _ = writeln!(blocks, "    {}", option.replacen('=', " ", 1));
        }
    }
    (!blocks.is_empty()).then(|| {
        File::text(format!(
            "# {}\n# Add `Include` and the absolute path of this file at the top of ~/.ssh/config.\n{blocks}",
            header(&plan.cluster)
        ))
    })
}
