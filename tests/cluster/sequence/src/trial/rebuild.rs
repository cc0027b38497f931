//! Restores the site onto empty hosts, and compares it with the aged one. Two ways to one description have to give one cluster,
//! whatever `status` says about either.

use std::fs::File;

use anyhow::Result;

use crate::machines::{Facts, differences, output};
use crate::site::{Site, eventually};
use crate::trial::ensure_none;

pub(crate) fn run(site: &mut Site) -> Result<()> {
    let aged = facts(site)?;
    let (primary, host) = site.primary()?;
    // This archives the newest WAL, so that the restore may lose nothing.
    let machines = &mut site.machines;
    machines.exec(host, &["inside", &primary, "pgbackrest", "check"])?;

    let (repository, copy) = (site.description.hosts[2], machines.path("backups.tar"));
    output(
        machines
            .host_command(repository, &["save_backups"])
            .stdout(File::create(&copy)?),
    )?;
    machines.install(&site.description.hosts)?;
    output(
        machines
            .host_command(repository, &["load_backups"])
            .stdin(File::open(&copy)?),
    )?;
    site.switch_clone()?;
    site.run_ok("cargo xtask restore shop --site --confirm shop")?;

    eventually(60.0, || {
        let new = facts(site)?;
        let keys = differences(&aged, &new).into_iter();
        ensure_none(
            "the aged cluster differs from a new one",
            keys.map(|key| format!("{key}: {:?} and {:?}", aged.get(key), new.get(key))),
        )
    })
}

fn facts(site: &Site) -> Result<Facts> {
    let (primary, host) = site.primary()?;
    let mut facts = site.machines.facts(host, &["database", &primary])?;
    facts.extend(site.cache_settings()?);
    for &host in &site.description.hosts {
        for (key, value) in site.machines.facts(host, &["system"])? {
            facts.insert(format!("{host}: {key}"), value);
        }
    }
    Ok(facts)
}
