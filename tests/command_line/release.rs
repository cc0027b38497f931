//! How many ssh calls a release makes one after the other.
//!
//! Each mock call waits until the command can do nothing else. All that wait then go on together, as one round.

use std::fs::{self, File};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use crate::safeguards::{Rig, flags};

/// The entries of a folder, sorted. That of a process may just have gone.
fn entries(folder: impl AsRef<Path>) -> Vec<std::path::PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut paths = Vec::from_iter(entries.map(|entry| entry.path()));
    paths.sort();
    paths
}

/// The threads of a command and the processes of its group; `None` unless all of them sleep.
fn sleeping_threads(command: u32) -> Option<Vec<String>> {
    let all = [entries("/proc"), entries(format!("/proc/{command}/task"))];
    let mut found = Vec::new();
    for path in all.concat() {
        let stat = fs::read_to_string(path.join("stat")).unwrap_or_default();
        let (name, fields) = stat.rsplit_once(") ").unwrap_or_default();
        if let [state, _parent, group, ..] = Vec::from_iter(fields.split(' '))[..]
            && group == command.to_string()
        {
            found.push((state == "S").then(|| name.to_owned())?);
        }
    }
    Some(found)
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_release_on_three_hosts_makes_at_most_30_calls_in_sequence() {
    let rig = Rig::of("RELEASE");
    let root = rig.0.root.path();
    let waiting = root.join("waiting");
    fs::create_dir(&waiting).unwrap();
    let mut rounds = 0;
    let status = rig.with_files(&flags("outdated", "web-1 web-2 web-3"), || {
        let output = File::create(root.join("said")).unwrap();
        let mut command = rig.mocked_command(rig.0.command("rollout shop --yes"));
        command.stdout(output.try_clone().unwrap()).stderr(output);
        let mut child = command.process_group(0).spawn().unwrap();
        loop {
            if let Some(status) = child.try_wait().unwrap() {
                return status;
            }
            sleep(Duration::from_millis(25));
            let snapshot = || Some((entries(&waiting), sleeping_threads(child.id())?));
            if !entries(&waiting).is_empty()
                && let Some(first) = snapshot()
                && snapshot().as_ref() == Some(&first)
            {
                rounds += 1;
                for call in first.0 {
                    fs::write(&call, "\n").unwrap();
                    fs::remove_file(&call).unwrap();
                }
            }
        }
    });
    let printed = rig.0.read("../said");
    assert!(status.success(), "{printed}");
    assert_eq!(
        rig.take_changes().matches(" up -d --no-deps web-").count(),
        3
    );
    for step in ["the migration of web", "web-3 has not crashed"] {
        assert!(printed.contains(step), "{printed}");
    }
    let calls = rig.0.read("../calls");
    for (word, count) in [("nginx.sh drain ", 9), ("nginx.sh enable ", 9)] {
        assert_eq!(calls.matches(word).count(), count, "{calls}");
    }
    assert!(calls.matches("promtool").count() >= 3, "{calls}");
    assert_eq!(rig.0.read("../polls.node-3").lines().count(), 3);
    assert!(rounds <= 30, "{rounds} in sequence:\n{calls}");
}
