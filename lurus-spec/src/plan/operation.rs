//! Operating procedures of a component: checks, and steps for failures and maintenance.
//!
//! In: a component's knowledge of its product, with the names and addresses of its own members.
//! Out: procedures for the runbook. A step says what to do on which member; the target turns it
//! into a command.

use crate::literal::Name;
use crate::localization::Words;
use crate::plan::{Gate, PortName, Text};

/// The identifier of the procedure about a lost volume.
const VOLUME_LOST: &str = "volume-lost";

/// A procedure for operators, step by step.
///
/// ```
/// use lurus_spec::name;
/// use lurus_spec::plan::{Instruction, Procedure, ProcedureKind};
/// use lurus_spec::localization::Words;
///
/// let check = Procedure::new(
///     ProcedureKind::Check,
///     Words::new("All servers answer", "所有服务器都有应答"),
///     Words::new("A server answers once it has read its log.", "服务器读完日志后才会应答。"),
/// )
/// .step(
///     Instruction::run(
///         Words::new("Ask the first one:", "查询第一台："),
///         &name!("store-1"),
///         ["store", "ping"],
///     )
///     .expect("pong"),
/// );
/// assert_eq!(check.steps.len(), 1);
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Procedure {
    /// Its purpose.
    pub kind: ProcedureKind,
    /// Its name for programs, which stays when the title changes: `primary-fails`. A component has it once.
    pub id: String,
    /// Its heading: `The primary is lost`.
    pub title: Words,
    /// What happens automatically, how long it takes, and what is at risk; full sentences.
    pub explanation: Words,
    /// The steps, in order; empty if there is nothing to do.
    pub steps: Vec<Instruction>,
}

/// The purpose of a procedure. The runbook has a chapter for each, in this order. Without backups,
/// it has none about [`Recovery`](Self::Recovery).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ProcedureKind {
    /// A health check: after a deployment, and before and after every other procedure.
    Check,
    /// A kind of member has failed, or has lost its data.
    Failure,
    /// Restoring data that no member has any more from a backup.
    Recovery,
    /// A planned handover of a role to another member, before its host is taken down.
    Switchover,
    /// Moving roles back after a failover.
    FailBack,
    /// Adding or removing members, where that takes more than a change of the description.
    Resize,
    /// Giving members other addresses, where their peers remember the old ones.
    Move,
}

impl ProcedureKind {
    /// Every kind, in the order of the runbook.
    pub const ALL: [Self; 7] = [
        Self::Check,
        Self::Failure,
        Self::Recovery,
        Self::Switchover,
        Self::FailBack,
        Self::Resize,
        Self::Move,
    ];

    /// As runbooks write it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Check => "check",
            Self::Failure => "failure",
            Self::Recovery => "recovery",
            Self::Switchover => "switchover",
            Self::FailBack => "fail-back",
            Self::Resize => "resize",
            Self::Move => "move",
        }
    }
}

/// One step of a procedure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instruction {
    /// The instruction, as a sentence. It ends with a colon if a command follows.
    pub description: Words,
    /// The actions and their members, in order. The reader replaces words in capitals, such as `MEMBER_ID`.
    pub actions: Vec<(Name, MemberAction)>,
    /// The expected output as the program prints it, with `…` for omitted text.
    pub expect: Option<String>,
    /// What a program in the foreground prints before somebody interrupts it; `None` if it exits by
    /// itself.
    pub stop_marker: Option<String>,
    /// Set if a rollout waits for the expected output.
    pub gate: Option<Gate>,
}

/// Something that is done to one member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberAction {
    /// Runs a command inside it, word by word, without a shell. Never pass secrets as words: commands read them from
    /// the member's environment.
    Run(Vec<String>),
    /// Runs a command on its host as root, word by word. Targets without such hosts skip it.
    OnHost(Vec<String>),
    /// Shows the end of its log.
    Logs,
    /// Stops it, and it stays stopped.
    Stop,
    /// Starts it when it does not run, with the files and volumes that it has now.
    Start,
    /// Stops it and starts it again.
    Restart,
    /// Runs a task again, and waits for it to finish.
    Rerun,
    /// Shows when a task with a schedule ran last and with which result, and when it runs next.
    LastRun,
    /// Suspends the schedule of a task.
    Pause,
    /// Resumes the schedule; skipped runs are not caught up.
    Resume,
    /// Abandons a task's runs on a host that is down, if they block the next runs. Only a platform
    /// that moves tasks has such runs.
    AbandonRuns,
    /// Deletes the volumes of a stopped member, with all data in them.
    EraseVolumes,
    /// Deletes what the platform remembers of the elections of its group, all of whose members are stopped. Only a platform
    /// that stores elections can.
    ClearElectionState,
    /// Runs a stopped member with another command, in the foreground, until it is interrupted.
    RunOneOff(Vec<Text>),
    /// Forwards a port of it to the operator's own machine, until the command is interrupted. On
    /// `local`, the port is there already.
    PortForward(PortName),
}

impl Procedure {
    /// A procedure without steps. Its identifier is made of the English title, until [`Procedure::id`] gives it another.
    pub fn new(
        kind: ProcedureKind,
        title: impl Into<Words>,
        explanation: impl Into<Words>,
    ) -> Self {
        let title = title.into();
        let words = title.to_string().to_lowercase();
        let words = words.split(|character: char| !character.is_alphanumeric());
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        Self {
            kind,
            id: words.join("-"),
            title,
            explanation: explanation.into(),
            steps: Vec::new(),
        }
    }

    /// Whether it says what to do about a member that starts without its data.
    pub fn is_volume_lost(&self) -> bool {
        self.id == VOLUME_LOST
    }

    /// The procedure with another identifier.
    #[must_use]
    pub fn id(mut self, id: impl Into<String>) -> Self {
        self.id = id.into();
        self
    }

    /// The procedure with one step more.
    #[must_use]
    pub fn step(mut self, step: Instruction) -> Self {
        self.steps.push(step);
        self
    }
}

impl Instruction {
    /// An instruction without a command.
    pub fn text_only(description: impl Into<Words>) -> Self {
        Self {
            description: description.into(),
            actions: Vec::new(),
            expect: None,
            stop_marker: None,
            gate: None,
        }
    }

    /// A command in one member.
    pub fn run<T: Into<String>>(
        summary: impl Into<Words>,
        member: &Name,
        command: impl IntoIterator<Item = T>,
    ) -> Self {
        Self::text_only(summary).and_run(member, command)
    }

    /// Something else that is done to one member.
    pub fn act(summary: impl Into<Words>, member: &Name, action: MemberAction) -> Self {
        Self::text_only(summary).and_action(member, action)
    }

    /// Shows the log of a member that has exited.
    pub(crate) fn show_exit_log(member: &Name) -> Self {
        let description = Words::new("Read the log to find the cause:", "查看日志以确定原因：");
        Self::act(description, member, MemberAction::Logs)
    }

    /// A start of a member that may run already.
    pub fn start(member: &Name) -> Self {
        let description = Words::new("Start it if it is not running:", "如果没有运行，则启动它：");
        Self::act(description, member, MemberAction::Start)
    }

    pub(crate) fn stop_for_maintenance(member: &Name) -> Self {
        let description = Words::new(
            "Stop it and wait until it has stopped:",
            "停止它，并等待其结束：",
        );
        Self::act(description, member, MemberAction::Stop)
    }

    pub(crate) fn start_after_maintenance(member: &Name) -> Self {
        let description = Words::new(
            "Start it again after the maintenance:",
            "维护完成后启动它：",
        );
        Self::act(description, member, MemberAction::Start)
    }

    /// Opens a tunnel from the operator's own machine to a member's web interface.
    pub(crate) fn port_forward(member: &Name, port: impl Into<PortName>, number: u16) -> Self {
        let description = Words::new(
            format!(
                "While this command runs, the web interface is at <http://127.0.0.1:{number}> on \
                 your own machine. Stop it with Ctrl-C:"
            ),
            format!(
                "以下命令运行期间，可在本机通过 <http://127.0.0.1:{number}> 打开其页面，按 Ctrl-C 结束："
            ),
        );
        Self::act(description, member, MemberAction::PortForward(port.into()))
    }

    /// The step with one more command in a member.
    #[must_use]
    pub(crate) fn and_run<T: Into<String>>(
        self,
        member: &Name,
        command: impl IntoIterator<Item = T>,
    ) -> Self {
        let args = command.into_iter().map(Into::into);
        self.and_action(member, MemberAction::Run(args.collect()))
    }

    /// The step with something more that is done to a member.
    #[must_use]
    pub fn and_action(mut self, member: &Name, action: MemberAction) -> Self {
        self.actions.push((member.clone(), action));
        self
    }

    /// The step with its expected output.
    #[must_use]
    pub fn expect(mut self, output: impl Into<String>) -> Self {
        self.expect = Some(output.into());
        self
    }

    /// The step with the text after which somebody interrupts its program in the foreground.
    #[must_use]
    pub fn until(mut self, text: impl Into<String>) -> Self {
        self.stop_marker = Some(text.into());
        self
    }
}
