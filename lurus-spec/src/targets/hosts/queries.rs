//! The script that asks a host many things in one call. [`answers`](crate::targets::compose::answers) reads its output.

use crate::plan::{Index, Member, Plan, Text};
use crate::targets::hosts::{Hosts, probes};
use crate::targets::shell;

/// Questions to one host. It answers them side by side, each within its own time limit, and changes nothing.
#[derive(Debug)]
pub struct Queries<'p> {
    pub(super) plan: &'p Plan,
    pub(super) host: &'p str,
    functions: String,
    calls: String,
}

impl<'p> Queries<'p> {
    /// The usual time limit. A busy host must not be reported as down.
    pub const DEFAULT_TIMEOUT_SECONDS: u64 = 60;

    /// None yet.
    pub fn for_host(plan: &'p Plan, host: &'p str) -> Self {
        let find = Hosts::find_folder(plan);
        Self {
            plan,
            host,
            functions: ["find_folder() {\n", &find, "echo \"$folder\"\n}\n"].concat(),
            calls: String::new(),
        }
    }

    /// Adds shell functions for the commands.
    pub fn define_functions(&mut self, functions: &str) {
        if !self.functions.contains(functions) {
            self.functions += functions;
        }
    }

    /// Adds a command, which has the variables `project`, `home`, `state` and `folder`.
    pub fn add_query(&mut self, name: &str, command: &str) {
        self.add_with_timeout(name, Self::DEFAULT_TIMEOUT_SECONDS, command);
    }

    /// The same with another time limit.
    pub fn add_with_timeout(&mut self, name: &str, seconds: u64, command: &str) {
        self.calls += &shell::line(["ask", name, &seconds.to_string(), command]);
        self.calls.push('\n');
    }

    /// The command that runs these words in a member.
    pub fn exec_in_member(&self, index: &Index<'_>, member: &Member, args: &[Text]) -> String {
        probes::exec_in_member(self.plan, index, member, args)
    }

    /// The script for root. The braces keep a shell from running half of it.
    pub fn script(&self) -> String {
        let variables = [
            ("project", self.plan.identity().project()),
            ("home", Hosts::folder(self.plan)),
            ("state", Hosts::state_folder(self.plan)),
            ("functions", self.functions.clone()),
        ];
        let variables = variables.map(|(name, value)| format!("{name}={}\n", shell::line([value])));
        [
            "{\n",
            &variables.concat(),
            include_str!("questions.sh"),
            &self.calls,
            "reply\n} 4<&0 </dev/null\n",
        ]
        .concat()
    }

    /// The script as one line with `ssh`. Commands find its input at the descriptor 4.
    pub(super) fn ssh_command(&self) -> String {
        let line = shell::line(["sudo", "-n", "sh", "-c", &self.script()]);
        shell::remote_command(self.host, &line, shell::Terminal::None)
    }
}
