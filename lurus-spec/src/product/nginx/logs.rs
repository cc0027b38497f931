//! Where the access log is, and how large it may get.
//!
//! Nginx logs to files, because its workers would block on the container's output whenever nobody reads that. A loop beside it
//! (`logs.sh`) keeps the files within their limits, and copies errors to the output.

use crate::component::{Check, Rule, View};
use crate::literal::Size;
use crate::product::nginx::Nginx;
use crate::product::nginx::directives::CustomDirective;
use crate::report::Report;

pub(super) const SAFE_LOGGING: Rule = Rule {
    code: "L1261",
    ensures: "Ensure logging cannot stop Nginx.",
    explain: r#"While the container runtime restarts, nobody reads the output of a container, and a worker that logs there blocks after a few hundred
requests. So the access log is a file of limited size, which `cargo xtask logs` reads. With `.buffer_in_memory()`, that file shares the memory
for request bodies.

To ship the log, send it over UDP, which never blocks:

    .directive("access_log syslog:server=127.0.0.1:514 main;")"#,
    source: "pipe(7): a write to a full pipe blocks; seen with nginx 1.30",
    check: Check::Described(check_safe_logging),
};

impl Nginx {
    pub(super) fn access_log_path(&self) -> String {
        format!("{}/access.log", self.buffer_folder())
    }

    pub(super) fn access_log_limit(&self) -> Size {
        match (&self.access_log, self.buffers_on_disk()) {
            (Some(set), _) => set.value,
            (None, true) => Size::mib(256),
            (None, false) => Size::of_bytes(self.body_buffer_size().bytes() / 16),
        }
    }
}

fn check_safe_logging(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        let max = Size::of_bytes(nginx.body_buffer_size().bytes() / 8);
        if let (Some(set), false) = (&nginx.access_log, nginx.buffers_on_disk())
            && set.value > max
        {
            report.push(
                SAFE_LOGGING
                    .error("the access log would take the memory for request bodies")
                    .primary(set.origin.clone(), format!("more than {max}"))
                    .help("remove `.buffer_in_memory()`, which moves both to the disk"),
            );
        }
        for block in CustomDirective::all(nginx) {
            for statement in block.statement.flattened() {
                if let [name @ ("access_log" | "error_log"), to, ..] = statement.words[..]
                    && !matches!(to, "off" | "/dev/null")
                    && !to.starts_with("syslog:")
                {
                    report.push(
                        SAFE_LOGGING
                            .warning(format!("this `{name}` can stop Nginx"))
                            .primary(block.origin.clone(), "can block, or grow without a limit")
                            .help("remove it, or send it to `syslog:server=ADDRESS`"),
                    );
                }
            }
        }
    }
}
