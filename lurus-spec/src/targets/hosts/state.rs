//! What tells how a host differs from the folder that is generated for it.
//!
//! In: a plan and the names of the folder's system files. Out: lines that ask a host as root, and change nothing there.

use crate::plan::Plan;
use crate::targets::compose::{ObservedContainer, batch_commands};
use crate::targets::hosts::queries::Queries;
use crate::targets::hosts::{Hosts, task};
use crate::targets::shell;

/// Functions that print something about `$folder`. No generated file is large, and a database dump that somebody left there would take
/// minutes to read.
const FOLDER_FUNCTIONS: &str = r#"files() {
    cd "$folder" && find . -type f -size -16384k -exec sha256sum {} + || return
    for file in ./provided/*/tls.*; do [ ! -L "${file%/*}" ] || sha256sum "$file"; done
}
secrets() {
    grep -sE '^[A-Z0-9_]+=.' "$folder/.env" | while IFS= read -r line; do
        sum=$(printf %s "$line" | sha256sum) || exit
        printf '%s  %s\n' "${sum%% *}" "${line%%=*}"
    done
}
"#;

/// Functions that tell whether containers are up to date, whichever version of Compose has made them.
pub(super) const HASH_FUNCTIONS: &str = include_str!("hashes.sh");

/// A function that tells whether the members have loaded the files of their host.
pub(super) const APPLIED_FUNCTION: &str = include_str!("applied.sh");

/// Functions that run the health checks of containers.
pub(super) const HEALTH_FUNCTIONS: &str = include_str!("health.sh");

/// The call of [`HASH_FUNCTIONS`] that prints the hash of each service in a folder, which is a word of a shell.
pub(super) fn service_hashes(plan: &Plan, folder: &str) -> String {
    let (project, state) = (plan.identity().project(), Hosts::state_folder(plan));
    format!("service_hashes {project} {folder} {state}")
}

/// A function that prints the files with secrets in `$folder`.
const SECRET_FILES_FUNCTION: &str = r#"contents() {
    for file in "$folder"/.env "$folder"/provided/*/tls.* "$folder"/provided/tls.d/*/*; do
        [ -f "$file" ] || continue
        bytes=$(od -An -v -tx1 "$file") || return
        printf '%s %s\n' "$(printf %s "$bytes" | tr -d ' \n')" "${file#"$folder"/}"
    done
}
"#;

impl Queries<'_> {
    /// `containers`, as [`ObservedContainer::parse`] reads them.
    pub fn add_containers(&mut self) {
        let list = ObservedContainer::list_command(self.plan.identity());
        self.define_functions(HEALTH_FUNCTIONS);
        self.add_query("containers", &format!("with_current_health {list}"));
    }

    /// `services`: the hash of each service in the host's Compose file.
    pub fn add_service_hashes(&mut self) {
        self.define_functions(HASH_FUNCTIONS);
        self.add_query("services", &service_hashes(self.plan, r#""$folder""#));
    }

    /// `applied`: an error, unless another tool has replaced the files. Then it is what a command prints.
    pub fn add_applied_check(&mut self, command: &str) {
        self.define_functions(APPLIED_FUNCTION);
        let condition = r#"is_replaced "$folder" "$state""#;
        self.add_query("applied", &[condition, command].join(" && "));
    }

    /// `files` and `secrets`: the digest of each file and of each line of `.env`, as `sha256sum` prints them.
    pub fn add_digests(&mut self) {
        self.define_functions(FOLDER_FUNCTIONS);
        self.add_query("files", "files");
        self.add_query("secrets", "secrets");
    }

    /// `described` and `loaded`: the firewall rules that a command prints, and those of the kernel.
    pub fn add_firewall(&mut self, print_rules: &str) {
        let [described, loaded] = packet_filters(self.plan);
        self.add_query("described", &format!("{print_rules} | {described}"));
        self.add_query("loaded", &loaded);
    }

    /// `system`: the digests of these files; `tasks`: the units of scheduled tasks; `restarts`: the counts of young containers.
    pub fn add_drift(&mut self, system: &[&str]) {
        self.add_query("system", &shell::line(["sha256sum"].iter().chain(system)));
        self.add_query(
            "restarts",
            &ObservedContainer::restart_counts_command(self.plan.identity()),
        );
        if let Some(query) = task::status_query(self.plan, self.host) {
            self.add_query("tasks", &query);
        }
    }
}

impl Hosts {
    /// The line that asks a host what runs there and which files it has. [`answers`](crate::targets::compose::answers) reads the
    /// output. The line reads the generated firewall rules from its standard input. `system` has the paths of system files on the
    /// host.
    ///
    /// | answer | has |
    /// |---|---|
    /// | `described`, `loaded` | the firewall rules of the input and of the host |
    /// | `folder` | what [`find_folder`](Self::find_folder) found |
    /// | `files`, `system` | what `sha256sum` prints; paths in the folder begin with `./` |
    /// | `secrets` | in the same format, the digest of each line of `.env` with the name of its variable |
    /// | `brought`, `left-alone`, `lock`, `maintenance` | these files of the [state folder](Self::state_folder); an error if there is none |
    /// | `pending`, `before`, `reboot` | no error while a set-up, a rollout or a reboot is unfinished |
    /// | `tasks`, `containers`, `restarts`, `services` | what systemd, Docker and Compose say |
    pub fn state_query(plan: &Plan, host: &str, system: &[&str]) -> String {
        let mut queries = Queries::for_host(plan, host);
        queries.add_containers();
        queries.add_service_hashes();
        queries.add_digests();
        queries.add_firewall("cat <&4");
        queries.add_drift(system);
        for (name, command) in [
            ("folder", r#"printf %s "$folder""#),
            ("brought", "cat $state/brought"),
            ("left-alone", "cat $state/left-alone"),
            ("lock", "cat $state/lock/by"),
            ("maintenance", "cat $state/maintenance"),
            ("reboot", "test -e $state/reboot"),
            ("pending", "test -e $state/pending"),
            ("before", "test -e $state/before -o -e $state/first"),
        ] {
            queries.add_query(name, command);
        }
        queries.ssh_command()
    }

    /// The line that prints a host's `.env`, certificates and keys. Its answer `contents` has a line for each file: the bytes in
    /// hexadecimal, a space, and the path in the folder.
    pub fn secret_files_query(plan: &Plan, host: &str) -> String {
        // Unlike other answers, these must not pass through a temporary file.
        let command = batch_commands(&[("contents", "contents".to_owned())]);
        let script = [&Hosts::find_folder(plan), SECRET_FILES_FUNCTION, &command].concat();
        let line = shell::line(["sudo", "-n", "sh", "-c", &script]);
        shell::remote_command(host, &line, shell::Terminal::None)
    }
}

/// What prints the packet filter that its input describes, and the one that the host has loaded. Both need root.
pub(super) fn packet_filters(plan: &Plan) -> [String; 2] {
    let table = plan.identity().project();
    let loaded = shell::line(["nft", "list", "table", "inet", &table]);
    // The kernel prints rules in a form of its own. So the generated file is loaded too, in a network where it filters
    // nothing.
    let load = format!("nft -f - && {loaded}");
    let described = shell::line(["unshare", "--net", "sh", "-c", &load]);
    [described, loaded]
}
