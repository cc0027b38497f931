//! How a host reports whether its instances pass their readiness checks, so that a service needs no metrics of its own for an alert.
//!
//! In: a plan. Out: for each host, a script beside its files that runs the checks, and a systemd timer that records the results for the
//! metrics of the host. A host whose metrics nobody collects gets no timer.

use serde_json::json;

use crate::file_tree::{File, header};
use crate::literal::Duration;
use crate::plan::{Ask, Cost, Kind, Member, Plan, Probe, Workload, task_metrics_dir};
use crate::targets::hosts::unit_names::readiness_unit;
use crate::targets::hosts::{Hosts, task};
use crate::targets::shell;
use crate::template;

/// The name of the script in the folder of a host.
pub(super) const SCRIPT: &str = "readiness.sh";

/// How long a new container is not reported, unless its service sets a time to start.
pub(super) const STARTUP_GRACE: Duration = Duration::minutes(3);

/// Runs its arguments, which print where the answer redirects to. A redirect to the same path over HTTPS comes from a middleware, and
/// says nothing about the application.
const UNLESS_UPGRADED: &str = concat!(
    r#"to=$("$@") || exit; case $to in https://*) [ "/${to#https://*/}" != "$0" ] || "#,
    r#"{ echo "GET $0 redirects to HTTPS: let the application trust X-Forwarded-Proto" >&2; exit 1; } ;; esac"#
);

/// The readiness check of a member in words, and the command with which its host runs it. The member's image needs no tool for that.
pub(super) fn check(workload: &Workload, member: &Member) -> Option<[String; 2]> {
    let probe = workload.gate.as_ref()?;
    let (address, port) = (member.address, member.port(&probe.port)?);
    Some(match &probe.check {
        Ask::Http(path) => {
            let url = format!("http://{address}:{port}{path}");
            let address = address.to_string();
            let headers = workload
                .internal
                .probe_headers
                .iter()
                .map(|(name, value)| format!("{name}: {value}"));
            let headers: Vec<String> = headers.collect();
            let mut args = vec!["sh", "-c", UNLESS_UPGRADED, path];
            args.extend("curl -fsSg -m 4 -o /dev/null -w %{redirect_url}".split(' '));
            args.extend(headers.iter().flat_map(|header| ["-H", header]));
            args.extend(["--noproxy", &address, &url]);
            let line = shell::line(args);
            [format!("answer GET {path}"), line]
        }
        Ask::Tcp => {
            let connect = format!(": < /dev/tcp/{address}/{port}");
            let line = shell::line(["timeout", "4", "bash", "-c", &connect]);
            [format!("accept a connection on port {port}"), line]
        }
    })
}

/// The script of a host with these members; `None` if none of them has a check or is an application.
pub(super) fn script(plan: &Plan, members: &[(&Workload, &Member)]) -> Option<File> {
    let reports = members.iter().filter_map(|(workload, member)| {
        let [_, check] = check(workload, member)?;
        let starting = workload.start_timeout.unwrap_or(STARTUP_GRACE).as_secs();
        let (service, name) = (&workload.name, &member.name);
        Some(format!("report {service} {name} {starting} {check} &\n"))
    });
    let reports: String = reports.collect();
    let applications = members
        .iter()
        .filter(|(workload, _)| workload.connections.is_some() && workload.kind == Kind::Service);
    let counts = applications
        .map(|(workload, member)| format!("restarts {} {} &\n", workload.name, member.name));
    let counts: String = counts.collect();
    let (project, series) = (plan.identity().project(), Probe::SERIES);
    (!reports.is_empty() || !counts.is_empty()).then(|| {
        File::text(template::render(
            "readiness.sh",
            include_str!("readiness.sh.hbs"),
            &json!({
                "header": header(&plan.cluster),
                "project": project,
                "series": series,
                "restarts": Probe::RESTARTS_SERIES,
                "reports": reports,
                "counts": counts,
            }),
        ))
    })
}

impl Hosts {
    /// What a member has to answer before the next one is replaced, in words, and the command with which its host asks it.
    pub fn readiness_gate(workload: &Workload, member: &Member) -> Option<[String; 2]> {
        let [what, line] = check(workload, member)?;
        let host = member.host.as_str();
        Some([
            what,
            shell::remote_command(host, &line, shell::Terminal::None),
        ])
    }

    /// The command that succeeds if a member passes the readiness check of the files from before the rollout that is under way.
    pub fn passes_previous_check(plan: &Plan, member: &Member) -> String {
        let script = format!("{}/before/{SCRIPT}", Hosts::state_folder(plan));
        let run = shell::line(["sudo", "sh", &script]);
        let run = shell::remote_command(member.host.as_str(), &run, shell::Terminal::None);
        let passed = format!("^{}.*member=\"{}\"}} 1", Probe::SERIES, member.name);
        format!("{run} | {}", shell::line(["grep", "-q", &passed]))
    }
}

/// The system files of a host whose metrics are collected, by their paths below the root.
pub(super) fn files(plan: &Plan) -> [(String, File); 3] {
    let (unit, project) = (readiness_unit(plan), plan.identity().project());
    let file = |path: String, text: String, cost: Cost| {
        let file = File::text(format!("# {}\n{text}", header(&plan.cluster)));
        (path, file.with_reader("the host itself", cost))
    };
    let start = format!("systemctl enable {unit}.timer` and `systemctl restart {unit}.timer");
    let [service, timer] = task::unit_costs(&start);
    let path = format!("etc/systemd/system/{unit}");
    [
        file(
            format!("etc/{project}/record-readiness"),
            metrics_script(plan),
            Cost::Nothing,
        ),
        file(
            format!("{path}.service"),
            format!(
                "[Unit]\n\
                 Description=Readiness checks of {project}\n\
                 After=docker.service\n\
                 \n\
                 [Service]\n\
                 Type=oneshot\n\
                 ExecStart=/bin/sh /etc/{project}/record-readiness\n\
                 TimeoutStartSec=25\n\
                 SyslogLevel=notice\n\
                 LogLevelMax=notice\n"
            ),
            service,
        ),
        file(
            format!("{path}.timer"),
            format!(
                "[Unit]\n\
                 Description=Readiness checks of {project}: every 30 seconds\n\
                 \n\
                 [Timer]\n\
                 OnActiveSec=30s\n\
                 OnUnitActiveSec=30s\n\
                 AccuracySec=1s\n\
                 \n\
                 [Install]\n\
                 WantedBy=timers.target\n"
            ),
            timer,
        ),
    ]
}

/// The script that writes the results where the metrics of the host are collected.
fn metrics_script(plan: &Plan) -> String {
    let (folder, state) = (task_metrics_dir(plan.identity()), Hosts::state_folder(plan));
    template::render(
        "record-readiness.sh",
        include_str!("record-readiness.sh.hbs"),
        &json!({
            "unit": readiness_unit(plan),
            "home": Hosts::folder(plan),
            "state": state,
            "folder": folder.to_string(),
            "probes": super::probes::SCRIPT,
            "probed": crate::plan::ClientProbe::SERIES,
            "script": SCRIPT,
            "series": Probe::SERIES,
        }),
    )
}
