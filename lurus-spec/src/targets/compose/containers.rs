//! Reads what `docker ps` and `docker logs` print about a project's containers.

use std::collections::BTreeMap;

use crate::model::Identity;
use crate::targets::compose::{ComposeService, Helper, ServiceKind};
use crate::targets::shell;

/// A container, as the engine lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Container {
    /// Its id.
    pub id: String,
    /// The service that it belongs to.
    pub service: String,
    /// `running`, `exited`, `created` and others.
    pub state: String,
    /// `healthy`, `unhealthy` or `starting`; empty when nothing checks its health.
    pub health: String,
    /// The status with which it ended.
    pub exit_code: i64,
}

/// The columns that [`Container::parse`] reads.
const FORMAT: &str = "{{.ID}}\t{{.Label \"com.docker.compose.service\"}}\t{{.State}}\t{{.Status}}";

/// When a container is ready: its kind, state and health. Its exit code must be 0.
const READY_STATES: [(ServiceKind, &str, &str); 3] = [
    (ServiceKind::Server, "running", ""),
    (ServiceKind::Server, "running", "healthy"),
    (ServiceKind::Task, "exited", ""),
];

impl Container {
    /// The `health` of a container whose check has timed out when it was repeated.
    pub const HEALTH_TIMED_OUT: &str = "not answering its health check";

    /// The format of `docker compose ps` in which scripts ask whether containers are ready.
    pub const STATES_FORMAT: &str = "{{.Service}}:{{.State}}:{{.Health}}:{{.ExitCode}}";

    /// An extended regular expression for what follows the service in [`Self::STATES_FORMAT`], if a container is ready as one of these kinds.
    pub fn ready_pattern(kinds: &[ServiceKind]) -> String {
        let ready = READY_STATES
            .iter()
            .filter(|(kind, ..)| kinds.contains(kind));
        let ready: Vec<String> = ready
            .map(|(_, state, health)| format!("{state}:{health}:0"))
            .collect();
        format!("({})", ready.join("|"))
    }

    /// The arguments of `docker` that list every container of a project, running or not. `docker compose ps` would read all
    /// files of the project first.
    pub fn list_args(project: &str) -> Vec<String> {
        Self::list_args_with_format(Some(project), FORMAT)
    }

    /// The same with other columns, and for all projects if none is named.
    pub fn list_args_with_format(project: Option<&str>, format: &str) -> Vec<String> {
        // An image that Compose has built has the labels of its project and service, and passes them on to whatever `docker run` starts
        // from it. Only the containers that Compose has made have this label.
        let made = "label=com.docker.compose.oneoff".to_owned();
        let project_filter =
            project.map(|project| format!("label=com.docker.compose.project={project}"));
        let filters = project_filter.into_iter().chain([made]);
        let filters = filters.flat_map(|filter| ["--filter".to_owned(), filter]);
        let list = ["ps", "--all", "--format", format].map(str::to_owned);
        list.into_iter().chain(filters).collect()
    }

    /// Parses the output of that command; `None` if it has another format.
    pub fn parse(text: &str) -> Option<Vec<Self>> {
        let lines = text.lines().filter(|line| !line.trim().is_empty());
        let mut all: Vec<Self> = lines.map(Self::line).collect::<Option<_>>()?;
        all.retain(|container| !Helper::is_helper_service(&container.service));
        Some(all)
    }

    fn line(line: &str) -> Option<Self> {
        let mut fields = line.split('\t').map(str::to_owned);
        let mut next = || fields.next();
        let (id, service, state, status) = (next()?, next()?, next()?, next()?);
        // `Up 5 minutes (healthy)`, `Exited (0) 4 minutes ago`
        let remark = status.split_once('(').map(|(_, rest)| rest);
        let remark = remark.and_then(|rest| rest.split_once(')'));
        let remark = remark.map_or("", |(remark, _)| remark);
        Some(Self {
            id,
            service,
            state,
            health: match remark {
                "health: starting" => "starting".to_owned(),
                "health: unknown" => Self::HEALTH_TIMED_OUT.to_owned(),
                "healthy" | "unhealthy" => remark.to_owned(),
                _ => String::new(),
            },
            exit_code: remark.parse().unwrap_or_default(),
        })
    }

    /// The arguments of `docker` that print the end of its log.
    pub fn log_args(&self) -> [&str; 5] {
        ["logs", "--timestamps", "--tail", "20", &self.id]
    }

    /// The lines of that command in the order in which they were written. Otherwise an old error would seem to be the last word.
    pub fn sort_log_lines<'t>(out: &'t str, errors: &'t str) -> Vec<&'t str> {
        // The engine pads its times, so they sort as text.
        let is_time = |word: &str| word.starts_with(char::is_numeric) && word.ends_with('Z');
        let lines = out.lines().chain(errors.lines()).map(|line| {
            let timed = line.split_once(' ').filter(|(time, _)| is_time(time));
            timed.unwrap_or(("", line))
        });
        let mut lines: Vec<(&str, &str)> = lines.collect();
        lines.sort_by_key(|(time, _)| *time);
        lines.into_iter().map(|(_, line)| line).collect()
    }

    /// Why it is not ready yet; `None` when it is ready.
    pub fn not_ready_reason(&self, kind: ServiceKind) -> Option<String> {
        let (state, health) = (self.state.as_str(), self.health.as_str());
        if self.exit_code == 0 && READY_STATES.contains(&(kind, state, health)) {
            return None;
        }
        Some(match (kind, state) {
            (ServiceKind::Server, "running") => health.to_owned(),
            (_, "exited") => format!("exited with {}", self.exit_code),
            (_, state) => state.to_owned(),
        })
    }
}

/// A container, and what it was made from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedContainer {
    /// The container.
    pub container: Container,
    /// Its image, as its file named it. If that name means another image by now, the digest of its own.
    pub image: String,
    /// The digest of its service, as compose computed it.
    pub service_digest: String,
    /// The digest of the files that it read when it started; empty if there are none.
    pub files_digest: String,
}

impl ObservedContainer {
    /// The command that lists the containers of a cluster with what they were made from. Those that somebody runs once, by hand
    /// or by a schedule, are left out.
    pub(in crate::targets) fn list_command(cluster: Identity<'_>) -> String {
        let project = format!("label=com.docker.compose.project={}", cluster.project());
        let files = cluster.label("config");
        let format = format!(
            "{FORMAT}\t{{{{.Image}}}}\t{{{{.Label \"com.docker.compose.config-hash\"}}}}\t{{{{.Label \"{files}\"}}}}"
        );
        shell::line([
            "docker",
            "ps",
            "--all",
            "--no-trunc",
            "--filter",
            &project,
            "--filter",
            "label=com.docker.compose.oneoff=False",
            "--format",
            &format,
        ])
    }

    /// The command that prints the ID and the restart count of each container that has run for less than two minutes.
    pub(in crate::targets) fn restart_counts_command(cluster: Identity<'_>) -> String {
        let script = r#"all=$(docker ps --filter "$0" --filter label=com.docker.compose.oneoff=False --format "{{.ID}} {{.Status}}") || exit; young=$(echo "$all" | sed -nE "s/ Up .*(second|a minute).*//p"); [ -z "$young" ] || docker inspect --format "{{.Id}} {{.RestartCount}}" $young"#;
        let project = format!("label=com.docker.compose.project={}", cluster.project());
        shell::line(["sh", "-c", script, &project])
    }

    /// Reads the output of `list`. Other lines, such as warnings, are skipped.
    pub fn parse(text: &str) -> Vec<Self> {
        let lines = text.lines().filter_map(|line| {
            let mut fields = line.split('\t').skip(4).map(str::to_owned);
            Some(Self {
                image: fields.next()?,
                service_digest: fields.next()?,
                files_digest: fields.next()?,
                container: Container::line(line)
                    .filter(|candidate| !Helper::is_helper_service(&candidate.service))?,
            })
        });
        lines.collect()
    }

    /// How it differs from its service; `None` if it was made from it. `digest` is the service's, as compose computes it now.
    pub fn difference(&self, service: &ComposeService, digest: Option<&str>) -> Option<String> {
        let described = service.image();
        let pin = |image: &str| image.split_once('@').map(|(_, digest)| digest.to_owned());
        if self.image.starts_with("sha256:") {
            return Some(format!("runs an image that is not {described} any more"));
        }
        if self.image != described
            && (pin(described).is_none() || pin(described) != pin(&self.image))
        {
            return Some(format!("runs {} instead of {described}", self.image));
        }
        // `up --no-deps` leaves the dependencies out of the digest, so that of a service with dependencies says nothing.
        let is_older = service.dependencies().is_empty()
            && digest.is_some_and(|digest| digest != self.service_digest);
        let is_older = is_older || service.files_digest().unwrap_or_default() != self.files_digest;
        is_older.then(|| "was made from older files".to_owned())
    }
}

/// Why each service is not ready yet. Services that are ready are left out.
pub fn not_ready_reasons<'s>(
    services: impl IntoIterator<Item = (&'s str, ServiceKind)>,
    containers: &[Container],
) -> BTreeMap<&'s str, String> {
    let not_ready_reason = |service: &str, kind| {
        let service_containers = containers.iter();
        let mut service_containers = service_containers
            .filter(|container| container.service == service)
            .peekable();
        if service_containers.peek().is_none() {
            return Some("not created".to_owned());
        }
        service_containers.find_map(|container| container.not_ready_reason(kind))
    };
    let services = services.into_iter();
    services
        .filter_map(|(service, kind)| Some((service, not_ready_reason(service, kind)?)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::targets::compose::ComposeFile;

    const READY_LINES: [&str; 4] = [
        "1\ta-1\trunning\tUp 5 minutes (healthy)",
        "2\ta-init\texited\tExited (0) 4 minutes ago",
        "3\tb-1\trunning\tUp 5 minutes",
        "4\tb-task\texited\tExited (0) 4 minutes ago",
    ];

    #[track_caller]
    fn check(lines: &[&str], expected: &[(&str, &str)]) {
        let services = [
            ("b-1", ServiceKind::Server),
            ("b-task", ServiceKind::Task),
            ("a-1", ServiceKind::Server),
            ("a-init", ServiceKind::Task),
        ];
        let found = not_ready_reasons(services, &Container::parse(&lines.join("\n")).unwrap());
        let found: Vec<(&str, &str)> = found.iter().map(|(name, why)| (*name, &**why)).collect();
        assert_eq!(found, expected);
    }

    #[test]
    fn a_container_is_not_listed_for_the_labels_of_its_image() {
        let filters = |project| Container::list_args_with_format(project, "")[4..].join(" ");
        let made = "--filter label=com.docker.compose.oneoff";
        assert_eq!(filters(None), made);
        let project_filter = format!("--filter label=com.docker.compose.project=a {made}");
        assert_eq!(filters(Some("a")), project_filter);
    }

    #[test]
    fn an_old_error_stands_before_later_output() {
        let out = "2026-12-26T06:03:40.100000000Z ready\n2026-12-26T06:09:53.000000000Z done\n";
        let errors = "2026-12-26T06:03:40.090000000Z no primary yet\n";
        let lines = Container::sort_log_lines(out, errors);
        assert_eq!(lines, ["no primary yet", "ready", "done"]);
        let refused = "Error: No such container: 1";
        assert_eq!(Container::sort_log_lines("", refused), [refused]);
    }

    /// As Docker 20.10 and Compose 2.26 print them, of a project with two services.
    const SAMPLE: &str = "\
009efbf47c15\tstore-1\trunning\tUp 2 minutes (healthy)\tstore:7.2.17-alpine\t6143f45365ae\t0e6007465eeefe9d
16bb1d69787c\tstore-form\texited\tExited (0) 2 minutes ago\tstore:7.2.17-alpine\tb484196d9302\tc150aac409378853
WARNING: Error loading config file: /root/.docker/config.json
";

    #[track_caller]
    fn differs(at: usize, change: (&str, &str), digest: &str) -> Option<String> {
        let file = "\
services:
  store-1:
    image: \"store:7.2.17-alpine\"
    labels: {lurus.config: \"0e6007465eeefe9d\"}
  store-form:
    image: \"store:7.2.17-alpine\"
    depends_on: {store-1: {condition: service_started}}
    labels: {lurus.config: \"c150aac409378853\"}
";
        let made = &ObservedContainer::parse(&SAMPLE.replace(change.0, change.1))[at];
        let file = ComposeFile::parse(file).unwrap();
        let service = &file.services[&made.container.service];
        made.difference(service, Some(digest))
    }

    #[test]
    fn a_container_is_compared_with_its_service() {
        assert_eq!(ObservedContainer::parse(SAMPLE).len(), 2);
        let same = ("", "");
        assert_eq!(differs(0, same, "6143f45365ae"), None);
        let older = Some("was made from older files".to_owned());
        // Another password, or another command.
        assert_eq!(differs(0, same, "39638ac6fb5f"), older);
        // Another file that it reads.
        let files = ("0e6007465eeefe9d", "0e6007465eeefe9c");
        assert_eq!(differs(0, files, "6143f45365ae"), older);
        // `up --no-deps` started it, and compose's digest has the dependencies.
        assert_eq!(differs(1, same, "93b3593d2d4a"), None);
        let files = ("c150aac409378853", "");
        assert_eq!(differs(1, files, "93b3593d2d4a"), older);
    }

    #[test]
    fn a_container_runs_the_described_image() {
        let image = |running: &str, described: &str| {
            let made = ObservedContainer {
                image: running.to_owned(),
                ..ObservedContainer::parse(SAMPLE).remove(0)
            };
            let file = format!("services: {{a: {{image: \"{described}\"}}}}");
            let service = &ComposeFile::parse(&file).unwrap().services["a"];
            let found = made.difference(service, None);
            found.unwrap_or_default()
        };
        let other = image("store:7.2.5-alpine", "store:7.2.17-alpine");
        assert_eq!(
            other,
            "runs store:7.2.5-alpine instead of store:7.2.17-alpine"
        );
        // What `docker ps` prints after the name was given to another image.
        let moved = image("sha256:a2b973892cf2", "store:7");
        assert_eq!(moved, "runs an image that is not store:7 any more");
        // The digest says which image it is, whatever it is called.
        let other = image("store:7@sha256:a2", "store:7@sha256:b3");
        assert_eq!(other, "runs store:7@sha256:a2 instead of store:7@sha256:b3");
        let same = image("store@sha256:a2", "store:7@sha256:a2");
        assert_eq!(same, "was made from older files");
    }

    #[test]
    fn servers_must_be_healthy_and_tasks_must_have_ended() {
        check(&READY_LINES, &[]);
        for (place, state, expected) in [
            (0, "running\tUp 2 seconds (health: starting)", "starting"),
            (0, "running\tUp 5 minutes (unhealthy)", "unhealthy"),
            (1, "running\tUp 4 minutes", "running"),
            (1, "exited\tExited (137) now", "exited with 137"),
            // A server that ended well is still gone.
            (2, "exited\tExited (0) now", "exited with 0"),
            (2, "created\tCreated", "created"),
        ] {
            let mut lines = READY_LINES;
            let service = lines[place].split('\t').nth(1).unwrap();
            let line = format!("9\t{service}\t{state}");
            lines[place] = &line;
            check(&lines, &[(service, expected)]);
        }
        check(&READY_LINES[..3], &[("b-task", "not created")]);
        assert_eq!(Container::parse("1\ta-1"), None);
    }
}
