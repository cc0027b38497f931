//! Checks what a team requires of a cluster's guarantees.

use crate::component::Cluster;
use crate::guarantees::Guarantees;
use crate::report::{Diagnostic, Report};

pub(crate) fn check_requirements(cluster: &Cluster, guarantees: &Guarantees, report: &mut Report) {
    if cluster.is_variant {
        return;
    }
    for requirement in &cluster.requirements {
        let violations = (requirement.violations)(guarantees);
        if violations.is_empty() {
            continue;
        }
        let (cluster, name) = (&cluster.name.value, &requirement.name);
        let title = format!("`{cluster}` does not meet the requirement {name:?}");
        let finding = Diagnostic::error(None, title)
            .primary(requirement.origin.clone(), "required here")
            .help("undo the change, or ask the owners of this requirement to change it");
        report.push(violations.into_iter().fold(finding, Diagnostic::note));
    }
}
