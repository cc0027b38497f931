//! What tells how a host differs from the folder that is generated for it.
//!
//! In: a plan and the names of the folder's system files. Out: lines that ask a host as root, and change nothing there.

use crate::plan::Plan;
use crate::targets::compose::{ObservedContainer, all_at_once};
use crate::targets::hosts::{Hosts, task};
use crate::targets::shell;

/// Functions that print something about `$folder`. No generated file is large, and a database dump that somebody left there would take
/// minutes to read.
const READERS: &str = r#"files() { cd "$folder" && find . -type f -size -16384k -exec sha256sum {} +; }
secrets() {
    grep -sE '^[A-Z0-9_]+=.' "$folder/.env" | while IFS= read -r line; do
        printf '%s  %s\n' "$(printf %s "$line" | sha256sum | cut -c 1-64)" "${line%%=*}"
    done
}
"#;

/// Functions that tell whether containers are up to date, whichever version of Compose has made them.
pub(super) const HASHES: &str = include_str!("hashes.sh");

/// Functions that run the health checks of containers.
pub(super) const HEALTH: &str = include_str!("health.sh");

fn containers(plan: &Plan) -> String {
    format!(
        "with_current_health {}",
        ObservedContainer::list(plan.identity())
    )
}

/// The call of [`HASHES`] that prints the hash of each service in a folder, which is a word of a shell.
pub(super) fn service_hashes(plan: &Plan, folder: &str) -> String {
    let (project, state) = (plan.identity().project(), Hosts::state_folder(plan));
    format!("service_hashes {project} {folder} {state}")
}

/// A function that prints the files with secrets in `$folder`.
const CONTENTS: &str = r#"contents() {
    for file in "$folder"/.env "$folder"/provided/*/tls.* "$folder"/provided/tls.d/*/*; do
        [ -f "$file" ] || continue
        bytes=$(od -An -v -tx1 "$file") || return
        printf '%s %s\n' "$(printf %s "$bytes" | tr -d ' \n')" "${file#"$folder"/}"
    done
}
"#;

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
    pub fn state(plan: &Plan, host: &str, system: &[&str]) -> String {
        let [described, loaded] = packet_filters(plan);
        let state = Hosts::state_folder(plan);
        let mut commands = vec![
            // The first, because it reads the input.
            ("described", described),
            ("loaded", loaded),
            ("folder", r#"printf %s "$folder""#.to_owned()),
            ("files", "files".to_owned()),
            ("secrets", "secrets".to_owned()),
            ("system", shell::line(["sha256sum"].iter().chain(system))),
            ("brought", format!("cat {state}/brought")),
            ("left-alone", format!("cat {}", Hosts::left_alone(plan))),
            ("lock", format!("cat {state}/lock/by")),
            (
                "maintenance",
                format!("cat {}", Hosts::maintenance_mark(plan)),
            ),
            ("reboot", format!("test -e {}", Hosts::reboot_mark(plan))),
            ("pending", format!("test -e {state}/pending")),
            (
                "before",
                format!("test -e {state}/before -o -e {state}/first"),
            ),
        ];
        commands.extend(task::question(plan, host).map(|question| ("tasks", question)));
        commands.push(("containers", containers(plan)));
        commands.push(("restarts", ObservedContainer::restarts(plan.identity())));
        commands.push(("services", service_hashes(plan, r#""$folder""#)));
        as_root(plan, host, &format!("{READERS}{HASHES}{HEALTH}"), &commands)
    }

    /// The same line with only the answers `containers` and `services`.
    #[doc(hidden)]
    pub fn containers(plan: &Plan, host: &str) -> String {
        let commands = [
            ("containers", containers(plan)),
            ("services", service_hashes(plan, r#""$folder""#)),
        ];
        as_root(plan, host, &format!("{HASHES}{HEALTH}"), &commands)
    }

    /// The line that prints a host's `.env`, certificates and keys. Its answer `contents` has a line for each file: the bytes in
    /// hexadecimal, a space, and the path in the folder.
    pub fn secret_files(plan: &Plan, host: &str) -> String {
        as_root(plan, host, CONTENTS, &[("contents", "contents".to_owned())])
    }
}

/// The line that runs these commands on a host as root, with `$folder` and these shell functions.
fn as_root(plan: &Plan, host: &str, functions: &str, commands: &[(&str, String)]) -> String {
    let (folder, commands) = (Hosts::find_folder(plan), all_at_once(commands));
    let script = format!("{folder}{functions}{commands}");
    let line = shell::line(["sudo", "-n", "sh", "-c", &script]);
    shell::remote(host, &line, shell::Terminal::None)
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
