//! The settings with which a host's journal keeps the logs of members.

use crate::file_tree::{File, header};
use crate::plan::{Member, Plan, Workload};
use crate::targets::compose::logging;
use crate::targets::upload_cost;

/// The identifier of a member's lines in the journal of its host; `None` if its container does not log there.
pub fn journal_tag(plan: &Plan, workload: &Workload, member: &Member) -> Option<String> {
    logging::is_journaled(plan, workload).then(|| logging::journal_tag(plan, member.name.as_str()))
}

/// The system files, by their paths below the root.
pub(super) fn files(plan: &Plan) -> Vec<(String, File)> {
    let Some(size) = plan.journal_size else {
        return Vec::new();
    };
    let (project, header) = (plan.identity().project(), header(&plan.cluster));
    let journald = format!(
        "# {header}\n\
         [Journal]\n\
         Storage=persistent\n\
         SystemMaxUse={}M\n\
         # The limit counts all containers as one program, and would drop their lines just when an incident causes many.\n\
         RateLimitIntervalSec=0\n",
        size.bytes() >> 20
    );
    let rsyslog = format!(
        "# {header}\n\
         # Where rsyslog is installed, it would copy the logs of members into a file without a size limit.\n\
         :syslogtag, startswith, \"{}\" stop\n",
        logging::journal_tag(plan, "")
    );
    let file = |text: String, command| {
        File::text(text).with_reader("the host's journal", upload_cost(command))
    };
    vec![
        (
            format!("etc/systemd/journald.conf.d/60-{project}.conf"),
            file(journald, "systemctl restart systemd-journald"),
        ),
        (
            format!("etc/rsyslog.d/40-{project}.conf"),
            file(rsyslog, "systemctl try-restart rsyslog"),
        ),
    ]
}
