//! Scheduled tasks: a systemd timer on their host starts them.
//!
//! In: a plan. Out: a systemd unit and a timer for each task, and the commands for operators. systemd never runs a unit twice
//! at the same time, keeps its output and its result, and catches up on a run that was missed while the host was off. It takes a
//! time that was changed for a missed one, so a script starts each timer.

use std::collections::BTreeSet;

use crate::file_tree::{File, header};
use crate::localization::Words;
use crate::plan::{
    Cost, CronField, EXIT_STATUS_SERIES, Kind, Member, MemberAction, Plan, Schedule, TaskRuns,
    Workload, task_metrics_dir,
};
use crate::targets::hosts::Hosts;
use crate::targets::hosts::machine::Machine;
use crate::targets::{shell, upload_cost};

#[derive(Clone, Copy)]
struct Task<'a> {
    plan: &'a Plan,
    workload: &'a Workload,
    member: &'a Member,
    runs: &'a TaskRuns,
}

fn tasks(plan: &Plan) -> impl Iterator<Item = Task<'_>> {
    plan.workloads.iter().flat_map(move |workload| {
        let runs = match &workload.kind {
            Kind::Scheduled(runs) => Some(&**runs),
            Kind::Service | Kind::Task { .. } => None,
        };
        runs.into_iter().flat_map(move |runs| {
            workload.members.iter().map(move |member| Task {
                plan,
                workload,
                member,
                runs,
            })
        })
    })
}

fn tasks_on<'a>(plan: &'a Plan, machine: &'a Machine<'_>) -> impl Iterator<Item = Task<'a>> {
    let members = machine.members.iter();
    members.filter_map(move |&(workload, member)| match &workload.kind {
        Kind::Scheduled(runs) => Some(Task {
            plan,
            workload,
            member,
            runs,
        }),
        Kind::Service | Kind::Task { .. } => None,
    })
}

pub(super) fn timers(plan: &Plan, machine: &Machine<'_>) -> BTreeSet<String> {
    let tasks = tasks_on(plan, machine);
    tasks.map(|task| format!("{}.timer", task.unit())).collect()
}

/// The timer of a member; `None` if it has no schedule.
pub(super) fn member_timer(plan: &Plan, member: &Member) -> Option<String> {
    let task = tasks(plan).find(|task| task.member.name == member.name)?;
    Some(format!("{}.timer", task.unit()))
}

/// The files for the scheduled tasks of a host, by their paths below the root.
pub(super) fn files(plan: &Plan, machine: &Machine<'_>) -> Vec<(String, File)> {
    let tasks: Vec<Task<'_>> = tasks_on(plan, machine).collect();
    if tasks.is_empty() {
        return Vec::new();
    }
    let project = plan.identity().project();
    let file = |text: String, readers: &[Task<'_>], cost: Cost| {
        let file = File::text(format!("# {}\n{text}", header(&plan.cluster)));
        let names = readers.iter().map(|task| task.member.name.as_str());
        names.fold(file, |file, name| file.with_reader(name, cost.clone()))
    };
    let tmpfiles_cost = upload_cost("systemd-tmpfiles --create");
    // Each run reads them again.
    let mut files = vec![
        (
            format!("etc/{project}/run-task"),
            file(run_script(plan), &tasks, Cost::Nothing),
        ),
        (
            format!("etc/{project}/{START_TIMERS_SCRIPT}"),
            file(start_timers_script(plan), &tasks, Cost::Nothing),
        ),
        (
            format!("etc/tmpfiles.d/{project}.conf"),
            file(init_result_files(plan, &tasks), &tasks, tmpfiles_cost),
        ),
    ];
    for task in tasks {
        let unit = task.unit();
        let path = format!("etc/systemd/system/{unit}");
        let line = format!("sh /etc/{project}/{START_TIMERS_SCRIPT} {unit}.timer");
        let [reload, start] = unit_costs(&line);
        let service = file(task.service(), &[task], reload);
        files.push((format!("{path}.service"), service));
        let timer = file(task.timer(), &[task], start);
        files.push((format!("{path}.timer"), timer));
    }
    files
}

/// The costs of a change in a unit that a timer starts, and in its timer, which this command starts.
pub(super) fn unit_costs(start: &str) -> [Cost; 2] {
    let service = Words::new(
        "copy it to the host and run `systemctl daemon-reload`: it applies from the next run on",
        "复制到主机并运行 `systemctl daemon-reload`：从下一次运行起生效",
    );
    let timer = Words::new(
        format!("copy it to the host, run `systemctl daemon-reload`, then `{start}`"),
        format!("复制到主机，先 `systemctl daemon-reload`，再 `{start}`"),
    );
    [service, timer].map(Cost::Procedure)
}

/// Lines of a script that set `file` to the compose file on the host, wherever it was copied to.
pub(super) fn find_files(plan: &Plan) -> String {
    format!(
        "{}file=$folder/docker-compose.yml\n",
        Hosts::find_folder(plan)
    )
}

/// The script that runs a task once.
fn run_script(plan: &Plan) -> String {
    let project = plan.identity().project();
    let folder = task_metrics_dir(plan.identity());
    let find = find_files(plan);
    format!(
        r#"# Runs a task of the cluster once, and records its exit status. Its unit calls this: `systemctl start {project}-TASK`.
task=$1
told={folder}/$task.prom

# A run that times out gets SIGTERM, and that result is recorded too.
trap : TERM
{find}if [ ! -f "$file" ]; then
    echo "the files of {project} are not on this host: deploy them first" >&2
    status=1
elif ! services=$(docker compose --file "$file" config --services); then
    status=1
elif echo "$services" | grep -qxF "$task"; then
    docker compose --file "$file" run --rm --no-deps -T --name "{project}-$task" "$task"
    status=$?
else
    echo "$task is no longer described on this host: disabling its timer"
    rm -f "$told"
    # Else each boot would create the file again, and an alert would wait for a run.
    sed -i "\|^f {folder}/$task[.]prom |d" /etc/tmpfiles.d/{project}.conf
    systemctl disable --now "{project}-$task.timer"
    # If the task returns to this host, its timer starts afresh.
    systemctl clean --what=state "{project}-$task.timer"
    exit
fi
printf '{EXIT_STATUS_SERIES}{{task="%s"}} %s\n' "$task" "$status" > "$told.new"
# The file's modification time is that of the last successful run.
[ "$status" -eq 0 ] || touch -r "$told" "$told.new"
mv "$told.new" "$told"
exit "$status"
"#
    )
}

/// The name of the script that starts timers.
pub(super) const START_TIMERS_SCRIPT: &str = "start-timers";

/// The script that starts timers with the times that they have now.
fn start_timers_script(plan: &Plan) -> String {
    let project = plan.identity().project();
    format!(
        r#"# Starts timers of the cluster with their current schedules: `sh /etc/{project}/{START_TIMERS_SCRIPT} {project}-TASK.timer`.
for timer; do
    # A timer that has run and is no longer enabled was paused by an operator.
    if [ -e "/var/lib/systemd/timers/stamp-$timer" ] && ! systemctl --quiet is-enabled "$timer"; then
        echo "$timer stays paused"
        continue
    fi
    systemctl stop "$timer"
    # systemd would treat a new time that has already passed as a missed run, and start it at once.
    systemctl clean --what=state "$timer" && systemctl enable --now "$timer" || exit
done
"#
    )
}

/// Creates the result files before the first run, so that a missing first run is noticed too.
fn init_result_files(plan: &Plan, tasks: &[Task<'_>]) -> String {
    let folder = task_metrics_dir(plan.identity());
    let mut out = format!("d {folder} 0755 root root -\n");
    for task in tasks {
        let name = &task.member.name;
        out += &format!(
            "f {folder}/{name}.prom 0644 root root - {EXIT_STATUS_SERIES}{{task=\"{name}\"}}\\x200\\n\n"
        );
    }
    out
}

impl Task<'_> {
    /// The name of its unit and of its container.
    fn unit(&self) -> String {
        format!("{}-{}", self.plan.identity().project(), self.member.name)
    }

    fn service(&self) -> String {
        let (unit, project) = (self.unit(), self.plan.identity().project());
        let stop = self.workload.stop.grace.as_secs() + 10;
        let out = Hosts::maintenance_marker(self.plan);
        format!(
            "[Unit]\n\
             Description={} of {project}\n\
             Wants=docker.service\n\
             After=docker.service\n\
             ConditionPathExists=!{out}\n\
             \n\
             [Service]\n\
             Type=oneshot\n\
             ExecStart=/bin/sh /etc/{project}/run-task {}\n\
             # Removes a container that ignored SIGTERM.\n\
             ExecStopPost=-/bin/sh -c \"exec > /dev/null 2>&1; docker stop {unit}; docker rm --force {unit}\"\n\
             TimeoutStartSec={}\n\
             TimeoutStopSec={stop}\n",
            self.member.name,
            self.member.name,
            self.runs.timeout.as_secs().max(1),
        )
    }

    fn timer(&self) -> String {
        format!(
            "[Unit]\n\
             Description={} of {}: {}\n\
             \n\
             [Timer]\n\
             OnCalendar={}\n\
             AccuracySec=1s\n\
             # Catches up on a run that was missed while the host was off.\n\
             Persistent=true\n\
             \n\
             [Install]\n\
             WantedBy=timers.target\n",
            self.member.name,
            self.plan.identity().project(),
            self.runs.schedule,
            on_calendar(&self.runs.schedule),
        )
    }
}

/// A schedule as systemd reads it: `Mon,Fri *-*-* 03:00:00 UTC`.
fn on_calendar(schedule: &Schedule) -> String {
    const DAYS: [&str; 7] = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
    let weekdays = match &schedule.weekdays {
        CronField::Any => String::new(),
        CronField::Of(numbers) => {
            let names = numbers.iter();
            let names = names.filter_map(|day| DAYS.get(usize::from(*day)).copied());
            format!("{} ", names.collect::<Vec<_>>().join(","))
        }
    };
    let numbers = |choice: &CronField| match choice {
        CronField::Any => "*".to_owned(),
        CronField::Of(numbers) => {
            let numbers = numbers.iter().map(|number| format!("{number:02}"));
            numbers.collect::<Vec<_>>().join(",")
        }
    };
    let (months, days) = (numbers(&schedule.months), numbers(&schedule.days));
    let (hours, minutes) = (numbers(&schedule.hours), numbers(&schedule.minutes));
    let zone = schedule.zone();
    format!("{weekdays}*-{months}-{days} {hours}:{minutes}:00 {zone}")
}

/// What somebody has to look after in a scheduled task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TaskProblem {
    /// Its last run since the host was started.
    Failed,
    /// Its schedule.
    Paused,
}

impl Hosts {
    /// The tasks with a trouble, by what systemd said about the units of [`status_query`].
    pub fn task_problems<'p>(plan: &'p Plan, answer: &str) -> Vec<(&'p Member, TaskProblem)> {
        let has = |unit: &str, is_selected: &dyn Fn(&str) -> bool| {
            let mut units = answer.split("\n\n").map(str::lines);
            let id = format!("Id={unit}");
            let unit = units.find(|lines| lines.clone().any(|line| line == id));
            unit.is_some_and(|mut lines| lines.any(is_selected))
        };
        let is_failed = |line: &str| line.starts_with("Result=") && line != "Result=success";
        let problems = tasks(plan).flat_map(|task| {
            let unit = task.unit();
            let failed = has(&format!("{unit}.service"), &is_failed);
            let paused = has(&format!("{unit}.timer"), &|line| {
                line == "UnitFileState=disabled"
            });
            let failed = failed.then_some((task.member, TaskProblem::Failed));
            let paused = paused.then_some((task.member, TaskProblem::Paused));
            failed.into_iter().chain(paused)
        });
        problems.collect()
    }
}

/// The command that asks systemd about the tasks of a host; `None` if it has none.
pub(super) fn status_query(plan: &Plan, host: &str) -> Option<String> {
    let host_tasks = tasks(plan).filter(|task| task.member.host.as_str() == host);
    let units = host_tasks
        .flat_map(|task| ["service", "timer"].map(|end| format!("{}.{end}", task.unit())));
    let units: Vec<String> = units.collect();
    let show = ["systemctl", "show", "--property=Id,Result,UnitFileState"].map(str::to_owned);
    (!units.is_empty()).then(|| shell::line(show.into_iter().chain(units)))
}

/// The command that prints the log of a scheduled task on its host; `None` for other members.
pub(super) fn log_command(
    plan: &Plan,
    member: &Member,
    lines: u32,
    follow: bool,
) -> Option<String> {
    let task = tasks(plan).find(|task| task.member.name == member.name)?;
    let (unit, follow) = (task.unit(), if follow { " --follow" } else { "" });
    Some(format!(
        "sudo journalctl --no-pager -n {lines} -u {unit}{follow}"
    ))
}

/// The command that acts on a task on its host; `None` if the member is not a scheduled task, or if a task is treated like any
/// other member.
pub(super) fn command(plan: &Plan, member: &Member, action: &MemberAction) -> Option<String> {
    let task = tasks(plan).find(|task| task.member.name == member.name)?;
    let unit = task.unit();
    let timer = format!("{unit}.timer");
    let system = |args: &[&str]| shell::line(["sudo", "systemctl"].iter().chain(args));
    match action {
        MemberAction::Rerun => Some(system(&["start", &unit])),
        MemberAction::Logs => log_command(plan, member, 50, false),
        MemberAction::LastRun => Some(system(&["--no-pager", "status", &timer, &unit])),
        MemberAction::Pause => Some(system(&["disable", "--now", &timer])),
        // `clean` deletes the time of the last run, so that the timer does not catch up on missed runs.
        MemberAction::Resume => Some(format!(
            "{} && {}",
            system(&["clean", "--what=state", &timer]),
            system(&["enable", "--now", &timer])
        )),
        MemberAction::Run(_)
        | MemberAction::OnHost(_)
        | MemberAction::Stop
        | MemberAction::Start
        | MemberAction::Restart
        | MemberAction::AbandonRuns
        | MemberAction::EraseVolumes
        | MemberAction::ClearElectionState
        | MemberAction::RunOneOff(_)
        | MemberAction::PortForward(_) => None,
    }
}
