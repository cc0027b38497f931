//! Checks the settings of containers, and the names that `lower_details` uses. Its findings belong to other files' rules.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::plan::reference::SYMBOLS_RULE;
use crate::check::plan::storage::MOUNTS_RULE;
use crate::check::plan::workload_error;
use crate::component::did_you_mean;
use crate::plan::{CAPABILITIES, Container, Cost, FileMount, Plan, Workload};
use crate::report::Report;

pub(super) fn check(plan: &Plan, report: &mut Report) {
    for (name, origin) in &plan.unknown_workloads {
        let known = plan.workloads.iter().map(|workload| workload.name.as_str());
        report.push(
            SYMBOLS_RULE
                .warning(format!(
                    "there are details of `{name}`, but no such workload"
                ))
                .primary(origin.clone(), "has no effect")
                .help(did_you_mean(
                    name.as_str(),
                    known,
                    "name a workload that `lower` returns",
                )),
        );
    }
    for workload in &plan.workloads {
        let container = &workload.container;
        for name in container.capabilities() {
            if !CAPABILITIES.split(' ').any(|known| known == name) {
                let title = format!(
                    "`{}` asks for `{name}`, which is no Linux capability",
                    workload.name
                );
                let help = did_you_mean(
                    name,
                    CAPABILITIES.split(' '),
                    "write a name such as `NET_RAW`",
                );
                report.push(workload_error(&SYMBOLS_RULE, workload, title).help(help));
            }
        }
        single_files(workload, container, report);
    }
}

fn single_files(workload: &Workload, container: &Container, report: &mut Report) {
    let mut refuse = |problem: String, help: &str| {
        let title = format!("`{}` {problem}", workload.name);
        report.push(workload_error(&MOUNTS_RULE, workload, title).help(help.to_owned()));
    };
    let mut found = BTreeMap::new();
    for directory in &workload.config {
        let mounted = container.files_in(directory);
        let names = BTreeSet::from_iter(mounted.iter().map(|(_, file)| &file.name));
        for file in &directory.files {
            if !mounted.is_empty() && !names.contains(&file.name) {
                refuse(
                    format!(
                        "mounts single files of {}, but not `{}`",
                        directory.mount, file.name
                    ),
                    "call `mount_file` for it too, or move it to another `ConfigDir`",
                );
            }
        }
        for (mount, file) in mounted {
            found.insert((&mount.directory, &mount.path), file);
        }
    }
    let mut paths = BTreeSet::new();
    for mount in &container.files {
        let path = &mount.path;
        if !paths.insert(path) {
            refuse(
                format!("mounts two files at {path}"),
                "remove one call of `mount_file`",
            );
        }
        match found.get(&(&mount.directory, path)) {
            None => refuse(
                format!("has no file to mount at {path}"),
                &format!(
                    "add a file `{}` to the `ConfigDir` at {} in its `config`",
                    FileMount::stored_name(path),
                    mount.directory
                ),
            ),
            Some(file) if file.cost < Cost::Restart => refuse(
                format!("would not see a change of {path} while it runs"),
                "give the file `Cost::Restart`, or mount its whole directory",
            ),
            Some(_) => {}
        }
    }
}
