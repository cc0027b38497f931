//! The steps of a site on one server: its bucket, its move, and its loss.

use anyhow::{Result, ensure};

use crate::description::ENCRYPTION_KEY;
use crate::intent::Intent;
use crate::requests::Request;
use crate::site::{ROLLOUT, Site};

const RESTORE: &str = "cargo xtask restore shop --site --confirm shop";
const TAKE_OVER: &str =
    "cargo xtask exec shop backups-offsite-1 -- python3 /etc/backups/offsite.py take-over";

fn megabytes(site: &Site) -> Result<u64> {
    Ok(site
        .sql("SELECT pg_database_size('app') / 1000000")?
        .parse()?)
}

pub(crate) fn fill(site: &Site, wanted: u64) -> Result<()> {
    while let missing_megabytes @ 1.. = wanted.saturating_sub(megabytes(site)?) {
        let rows = missing_megabytes.min(100) * 500;
        site.sql(&format!(
            "INSERT INTO ballast (filler) SELECT repeat(md5(random()::text), 60) \
             FROM generate_series(1, {rows}); CHECKPOINT"
        ))?;
    }
    Ok(())
}

fn expect_refusal(site: &Site, line: &str, advice: &str) -> Result<()> {
    let outcome = site.run_read_only(line)?;
    ensure!(
        outcome.is_refusal() && outcome.text.contains(advice),
        "`{line}` is not refused with `{advice}`:\n{}",
        outcome.text
    );
    Ok(())
}

pub(crate) fn prepare_move(site: &mut Site) -> Result<Intent> {
    let mut next = site.description.clone();
    let old = std::mem::replace(&mut next.hosts[0], site.machines.next_host());
    site.commit_description(next)?;
    expect_refusal(site, ROLLOUT, "rollout shop --from ")?;
    Ok(Intent {
        command_line: Some(format!("{ROLLOUT} --from {old}")),
        hosts: vec![old],
        ..Intent::default()
    })
}

/// That is the longest time between two acknowledged writes.
pub(crate) fn print_downtime(site: &Site, requests: &[Request]) -> Result<()> {
    let writes = requests.iter().filter(|one| one.is_acknowledged_write());
    let mut times = Vec::from_iter(writes.map(|write| write.ended));
    times.sort_by(f64::total_cmp);
    let gaps = times.windows(2).map(|pair| pair[1] - pair[0]);
    let (downtime, size) = (gaps.fold(0.0, f64::max), megabytes(site)?);
    println!("figures: the site was down for {downtime:.0} s, with a database of {size} MB");
    Ok(())
}

/// The new clone gets only what the runbook says to keep. No client has written since the backup, so nothing may be lost.
pub(crate) fn destroy(site: &mut Site) -> Result<()> {
    ensure!(
        site.description.has_uploads,
        "begin the list with `start-alone`"
    );
    site.run_ok("cargo xtask backup shop")?;
    site.machines.install(&site.description.hosts)?;
    expect_refusal(site, ROLLOUT, "restore shop --site")?;

    let old = site.folder().join("generated/shop").display().to_string();
    site.switch_clone()?;
    let enter = |name: &str| {
        site.run_ok(&format!(
            "umask 077; grep ^{name}= {old}/.env >>generated/shop/.env"
        ))
    };
    for name in [
        "BACKUPS_PASS",
        "BACKUPS_OFFSITE_KEY",
        "BACKUPS_OFFSITE_KEY_SECRET",
    ] {
        enter(name)?;
    }
    // These hosts reach no CA, so the certificate is a provided one.
    site.run_ok(&format!(
        "install -D -m 600 -t generated/shop/provided/web {old}/provided/web/tls.*"
    ))?;
    expect_refusal(site, RESTORE, ENCRYPTION_KEY)?;
    enter(ENCRYPTION_KEY)?;
    println!("$ {RESTORE}");
    ensure!(
        site.shell(RESTORE).status()?.success(),
        "the restore failed"
    );
    site.run_ok(TAKE_OVER).map(drop)
}
