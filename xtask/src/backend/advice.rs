//! Names the line to add when the log of a service shows that it failed on a hardened default.

use std::collections::BTreeMap;

use lurus_spec::literal::AbsPath;
use lurus_spec::plan::Plan;

use crate::backend::docker as engine;

/// What scripts print before a log, followed by its subject and a colon.
const HEADING: &str = "the last lines of the log of ";

/// The services of a plan, by the names of their members and migrations. Stores have no such options.
#[derive(Clone, Debug, Default)]
pub(crate) struct Advisor(BTreeMap<String, String>);

impl Advisor {
    pub(crate) fn of(plan: &Plan) -> Self {
        let services = plan
            .workloads
            .iter()
            .filter(|workload| workload.connections.is_some());
        let subjects = services.flat_map(|service| {
            let members = service.members.iter().map(|member| member.name.to_string());
            let subjects = members.chain([format!("the migration of {}", service.name)]);
            subjects.map(|subject| (subject, service.name.to_string()))
        });
        Self(subjects.collect())
    }

    /// Indented lines for the logs in the output of a failed step.
    pub(crate) fn for_output(&self, output: &str) -> String {
        let logs = output
            .split(HEADING)
            .skip(1)
            .filter_map(|rest| rest.split_once(':'));
        logs.map(|(subject, log)| self.for_log(subject, log))
            .collect()
    }

    /// Indented lines for the log of a member; empty if it shows nothing known.
    pub(crate) fn for_log(&self, member: &str, log: &str) -> String {
        let Some(service) = self.0.get(member) else {
            return String::new();
        };
        let mut lines = Vec::new();
        for advice in log.lines().filter_map(advice) {
            let line = format!("  help: {service} {advice}\n");
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        lines.concat()
    }
}

/// The line that `show_log` adds to the log of a container that has reached its memory limit, for one on this machine.
pub(crate) fn oom_line(container: &str) -> Option<String> {
    let filter = format!("container={container}");
    let state = ["inspect", "--format", "{{.State.OOMKilled}}", container];
    let events = [
        "events",
        "--since",
        "10m",
        "--until",
        "0s",
        "--filter",
        &filter,
        "--filter",
        "event=oom",
        "--format",
        "true",
    ];
    let mut answers = [&state[..], &events].into_iter().flat_map(engine::query);
    answers
        .any(|answer| answer.contains("true"))
        .then(|| "(OOMKilled: it has reached its memory limit)".to_owned())
}

fn advice(line: &str) -> Option<String> {
    let lower = line.to_lowercase();
    let has = |needles: &[&str]| needles.iter().any(|word| lower.contains(word));
    let path = last_path(line);

    let is_forbidden = has(&["operation not permitted", "eperm"]);
    let is_denied = has(&["permission denied", "eacces"]);
    Some(if has(&["read-only file system", "erofs"]) {
        // For `/etc` and the like, a tmpfs is no cure.
        let directory = path
            .and_then(|path| path.parent())
            .filter(|own| own.parent().is_some() || own.as_str() == "/run");
        let scratch = directory
            .map(|path| format!(", or `.writes(\"{path}\")` if that directory may start empty"));
        format!(
            "writes to a read-only path: add `.writable_root()`{}",
            scratch.unwrap_or_default()
        )
    } else if has(&["only run as pid 1", "must be run as pid 1"]) {
        "brings its own init: add `.own_init()`".to_owned()
    } else if has(&["exec format error"]) {
        "has a program for another architecture, or a script without `#!`: build its image with `docker buildx build --platform linux/amd64,linux/arm64`".to_owned()
    } else if has(&["no new privileges"]) {
        "runs a setuid program: add `.allow_setuid().capabilities([\"SETUID\", \"SETGID\"])`"
            .to_owned()
    } else if has(&["failed to map segment", "noexec"])
        || is_denied && has(&["exec"]) && has(&[" /tmp/", " /run/"])
    {
        let scratch = if has(&["/run/"]) { "/run" } else { "/tmp" };
        format!(
            "runs code from a scratch directory: add `.writes_programs(\"{scratch}\")`, or the same with the directory that it uses"
        )
    } else if is_forbidden
        && has(&[
            "chown",
            "chmod",
            "owner",
            "uid",
            "gid",
            "group",
            "switching to",
            "permissions of",
        ])
    {
        "changes owners or its user: if the image starts as root, add `.drops_to_user(UID)` with the user that it becomes, and no `.user(…)`".to_owned()
    } else if is_forbidden {
        "may lack a capability: add the one that its manual names, as in `.capabilities([\"NET_BIND_SERVICE\"])`".to_owned()
    } else if is_denied && has(&["bind", "listen"]) && path.is_none() {
        "may not listen below port 1024: write `.port(\"http\", 8080).fixed_port(\"http\", 80)`, with its own port".to_owned()
    } else if let Some(path) = path.filter(|_| is_denied) {
        format!(
            "may not access {path}: write the image's user as `.user(UID)` and its groups as `.extra_group(GID)`, or `.drops_to_user(UID)` if it starts as root"
        )
    } else if has(&["no space left on device"]) {
        "has filled a disk or a scratch directory: for the latter, add `.writes_up_to(\"/tmp\", \"512MiB\")` with its path, and raise `.memory(…)`".to_owned()
    } else if has(&["oomkilled", "outofmemoryerror", "heap out of memory"]) {
        "ran out of memory: raise its limit, as in `.memory(\"1GiB\")`".to_owned()
    } else {
        return None;
    })
}

/// The first path of a line may be the program's.
fn last_path(line: &str) -> Option<AbsPath> {
    let mut words = line.rsplit(|c: char| c.is_whitespace() || "\"'`‘’():,".contains(c));
    words.find_map(|word| word.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn advice_for(member: &str, log: &str) -> String {
        let advisor = Advisor([("web-1".to_owned(), "web".to_owned())].into());
        advisor.for_output(&format!(
            "{HEADING}{member}:\n{log}\n{log}\n{member} keeps crashing"
        ))
    }

    #[test]
    fn a_start_error_gets_its_line_once() {
        for (log, line) in [
            ("exec /app/server: exec format error", "--platform"),
            (
                "/start.sh: line 3: can't create /app/tmp/pid: Read-only file system",
                ".writes(\"/app/tmp\")",
            ),
            (
                "touch: /etc/motd: Read-only file system",
                "`.writable_root()`\n",
            ),
            (
                "nginx: [emerg] chown(\"/data/body\", 65534) failed (1: Operation not permitted)",
                ".drops_to_user(",
            ),
            (
                "s6-overlay-suexec: fatal: can only run as pid 1",
                ".own_init()",
            ),
            (
                "/tmp/libnative.so: failed to map segment from shared object",
                ".writes_programs(\"/tmp\")",
            ),
            (
                "exec caddy failed: Operation not permitted",
                ".capabilities(",
            ),
            ("(OOMKilled: it has reached its memory limit)", ".memory("),
            ("listen tcp :80: bind: permission denied", ".fixed_port("),
            ("touch: /data/x: Permission denied", ".user(UID)"),
        ] {
            let told = advice_for("web-1", log);
            assert!(
                told.contains(line) && told.lines().count() == 1,
                "{log}: {told}"
            );
        }
    }

    #[test]
    fn stores_and_other_errors_get_no_advice() {
        assert_eq!(
            advice_for("pg-1", "/data/base/1: Read-only file system"),
            ""
        );
        assert_eq!(
            advice_for("web-1", "permission denied for table orders"),
            ""
        );
    }
}
