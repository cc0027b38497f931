//! What the operator prepares and types for each operation.

use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use fs_err as fs;

use crate::debian;
use crate::description::STAGING_ADDRESS;
use crate::intent::Intent;
use crate::machines::{Host, output};
use crate::one_server;
use crate::output::named_by_diff;
use crate::requests::now;
use crate::site::{ROLLOUT, Site};
use crate::step::{Operation, Scope};

pub(crate) fn prepare(site: &mut Site, operation: &Operation) -> Result<Intent> {
    let mut next = site.description.clone();
    let unused = site.machines.next_host().0;
    match operation {
        Operation::Upgrade | Operation::UpgradePlaintext => {
            ensure!(site.is_released, "begin the list with `start-released`");
            site.is_released = false;
            if *operation == Operation::UpgradePlaintext {
                next.encryption = Some("off".to_owned());
            }
            site.machines.remove_built_image()?;
            site.switch_clone()?;
        }
        Operation::Release | Operation::BadRelease => {
            next.release = site.history.len();
            next.is_bad_release = *operation == Operation::BadRelease;
        }
        Operation::Single => next.has_single_pg = true,
        Operation::Options => next.options += 1,
        Operation::ShorterBackups => {
            site.description.backup_days = Some(next.backup_days.unwrap_or(14) - 2);
            return write_with_consent(site);
        }
        Operation::Pins => {
            ensure!(next.is_light, "begin the list with `start-light`");
            site.description.has_older_pins = false;
            return write_with_consent(site);
        }
        Operation::Debian => return debian::describe(site),
        Operation::Revert => next = site.previous.clone().context("nothing has changed yet")?,
        Operation::Grow => {
            ensure!(next.hosts.len() <= 3, "the cluster has grown already");
            next.hosts.extend([Host(unused), Host(unused + 1)]);
            next.has_more_replicas = next.is_light;
        }
        Operation::Shrink => {
            ensure!(next.hosts.len() > 3, "the cluster has not grown");
            next.hosts.truncate(3);
        }
        Operation::Move { .. } if next.hosts.len() == 1 => return one_server::prepare_move(site),
        Operation::Move { host } => next.hosts[site.host_index(host)?] = Host(unused),
        Operation::Separate => {
            ensure!(next.is_light, "begin the list with `start-light`");
            next.store_hosts = Vec::from_iter((unused..unused + 3).map(Host));
        }
        Operation::StoppedMajority | Operation::EarlyStop => {
            ensure!(next.is_light, "begin the list with `start-light`");
            return Ok(Intent::default());
        }
        Operation::PowerCuts { hosts } => {
            let hosts = hosts
                .iter()
                .map(|host| Ok(next.hosts[site.host_index(host)?]));
            return Ok(Intent {
                hosts: hosts.collect::<Result<_>>()?,
                ..Intent::default()
            });
        }
        Operation::Replace { host } => {
            return Ok(Intent {
                hosts: vec![next.hosts[site.host_index(host)?]],
                ..Intent::from_command("rollout shop")
            });
        }
        Operation::Survive { host } => {
            next.hosts.remove(site.host_index(host)?);
            return Ok(Intent {
                hosts: next.hosts,
                ..Intent::default()
            });
        }
        Operation::Reclone { host } => {
            return Ok(Intent::from_command(&format!(
                "run shop rebuild pg-{}",
                site.host_index(host)? + 1
            )));
        }
        Operation::Recall => {
            let (time, _) = site.first_state.context("no step has passed yet")?;
            return Ok(Intent::from_command(&format!(
                "restore shop --table ledger --to {}",
                timestamp(time)?
            )));
        }
        Operation::Rotate { what } => return Ok(rotate(what)),
        Operation::Restart { component } => {
            return Ok(Intent::from_command(&format!("restart shop {component}")));
        }
        Operation::Reboot { host } => return reboot(site, host),
        Operation::Switchover => return Ok(Intent::from_command("switchover shop pg")),
        Operation::FailBack => return Ok(Intent::from_command("switchover shop pg --to pg-1")),
        Operation::Backup => return Ok(Intent::from_command("backup shop pg")),
        Operation::Restore { scope } => return restore(site, *scope),
        Operation::Copy => return copy(site),
        Operation::Idle
        | Operation::HastyRestarts { .. }
        | Operation::TimelineTwice
        | Operation::Starve
        | Operation::StopDocker => return Ok(Intent::default()),
        // These have run before the clients.
        Operation::Start
        | Operation::StartReleased
        | Operation::StartPlaintext
        | Operation::StartPooled
        | Operation::StartRented
        | Operation::StartAlone
        | Operation::Fill { .. }
        | Operation::Destroy
        | Operation::StartLight
        | Operation::StartLightReleased
        | Operation::Rebuild => {
            return Ok(Intent::default());
        }
    }
    Ok(Intent {
        command_line: Some(ROLLOUT.to_owned()),
        named_by_diff: Some(named_by_diff(&site.commit_description(next)?)),
        ..Intent::default()
    })
}

/// Writes a description that `gen` has to refuse until it is allowed.
fn write_with_consent(site: &mut Site) -> Result<Intent> {
    site.write_description()?;
    let diff = site.run_read_only("cargo xtask diff shop --summary")?.text;
    let allow = "cargo xtask gen --allow-danger=shop";
    let refusal = site.run_read_only("cargo xtask gen")?;
    ensure!(
        !refusal.succeeded() && refusal.text.contains(allow),
        "`gen` has not refused the danger:\n{}",
        refusal.text
    );
    site.run_ok(allow)?;
    site.commit()?;
    // Neither another `gen` nor another commit may lose the consent.
    site.run_ok("cargo xtask gen")?;
    fs::write(site.folder().join("notes.txt"), now().to_string())?;
    site.commit()?;
    Ok(Intent {
        command_line: Some(ROLLOUT.to_owned()),
        named_by_diff: Some(named_by_diff(&diff)),
        ..Intent::default()
    })
}

fn rotate(what: &str) -> Intent {
    let what = match what {
        "passwords" => String::new(),
        "certificates" | "ca" => format!(" --{what}"),
        name => format!(" {name}"),
    };
    Intent::from_command(&format!("secrets rotate shop{what} --on hosts"))
}

fn reboot(site: &Site, host: &str) -> Result<Intent> {
    let hosts = match host {
        "all" => site.description.hosts.clone(),
        _ => vec![site.description.hosts[site.host_index(host)?]],
    };
    for &host in &hosts {
        site.machines
            .exec(host, &["touch", "/run/reboot-required"])?;
    }
    Ok(Intent {
        hosts,
        ..Intent::from_command("reboot shop --needed --update")
    })
}

fn timestamp(time: f64) -> Result<String> {
    output(Command::new("date").args(["--utc", &format!("--date=@{time}"), "+%FT%T.%6NZ"]))
}

fn restore(site: &mut Site, scope: Scope) -> Result<Intent> {
    let mut target = now();
    if let Some(before) = site.before_debian.take() {
        (target, site.acknowledged) = before;
    }
    let time = timestamp(target)?;
    let what = match scope {
        Scope::Table => "--table ledger --swap",
        Scope::Database => "--database app --swap",
        Scope::Store => "pg",
    };
    Ok(Intent {
        restore_target: Some(target),
        ..Intent::from_command(&format!("restore shop {what} --to {time}"))
    })
}

fn copy(site: &mut Site) -> Result<Intent> {
    if !std::mem::replace(&mut site.has_staging, true) {
        let host = format!("staging={STAGING_ADDRESS}");
        output(&mut site.machines.command(&["up", "--docker", &host]))?;
        let scrub = "UPDATE ledger SET id = 'scrubbed-' || id;";
        fs::write(site.folder().join("scrub.sql"), scrub)?;
        site.commit_description(site.description.clone())?;
        site.run_ok("cargo xtask rollout shop-staging --yes")?;
        site.run_ok("cargo xtask secrets seal shop-staging")?;
        site.commit()?;
    }
    Ok(Intent::from_command(
        "copy shop shop-staging --scrub scrub.sql",
    ))
}

/// Drops what a swap has kept, as the manual tells its reader to.
pub(crate) fn drop_swap_leftovers(site: &Site, operation: &Operation) -> Result<()> {
    if let Operation::Restore { scope } = operation {
        match scope {
            Scope::Table => drop(site.sql("DROP TABLE ledger_before")?),
            Scope::Database => drop(site.sql("DROP DATABASE app_before")?),
            Scope::Store => {}
        }
        if site.history.iter().any(|step| step.starts_with("debian")) {
            debian::amcheck(site)?;
        }
    } else if *operation == Operation::Debian {
        debian::reindex(site)?;
    } else if *operation == Operation::Recall {
        let rows: usize = site
            .sql("SELECT count(*) FROM ledger_restored; DROP TABLE ledger_restored")?
            .parse()?;
        ensure!(
            site.first_state.is_some_and(|(_, had)| had == rows),
            "{rows} rows are back, in place of {:?}",
            site.first_state
        );
    }
    Ok(())
}
