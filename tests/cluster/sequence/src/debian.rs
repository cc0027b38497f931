//! The step `debian`, as the runbook has it, with an index whose order differs between ICU 72 and 76.

use anyhow::{Context as _, Result, ensure};

use crate::intent::Intent;
use crate::output::{named_by_diff, with_confirmation};
use crate::requests::now;
use crate::site::{ROLLOUT, STATUS, Site};

/// The two releases sort the typographic apostrophe differently.
const TABLE: &str = r#"SET ROLE app;
    CREATE TABLE guests (surname text COLLATE "de-x-icu" PRIMARY KEY);
    INSERT INTO guests SELECT concat('O', mark, 'Hara ', number)
    FROM unnest(ARRAY['', chr(39), chr(8217)]) AS mark, generate_series(1, 1500) AS number"#;

const AMCHECK: &str = "BEGIN; CREATE EXTENSION amcheck;
    SELECT bt_index_parent_check('guests_pkey', true); ROLLBACK";

/// No client may be writing yet.
pub(crate) fn create_table(site: &mut Site) -> Result<()> {
    ensure!(
        site.description.has_older_debian && !site.is_released,
        "the list needs a start, and after `start-released` an `upgrade`"
    );
    site.sql(TABLE)?;
    site.run_ok(&with_confirmation("cargo xtask backup shop pg"))?;
    amcheck(site)?;
    site.before_debian = Some((now(), site.acknowledged.clone()));
    Ok(())
}

pub(crate) fn describe(site: &mut Site) -> Result<Intent> {
    site.description.has_older_debian = false;
    site.write_description()?;
    let diff = site.run_read_only("cargo xtask diff shop --summary")?.text;
    let gen_output = site.run_read_only("cargo xtask gen")?;
    ensure!(!gen_output.succeeded(), "`gen` has not refused the danger");
    site.run_ok("cargo xtask gen --allow-danger=shop")?;
    site.commit()?;
    Ok(Intent {
        command_line: Some(ROLLOUT.to_owned()),
        named_by_diff: Some(named_by_diff(&diff)),
        ..Intent::default()
    })
}

/// Follows the advice of `status`.
pub(crate) fn reindex(site: &Site) -> Result<()> {
    ensure!(amcheck(site).is_err(), "both images sort alike");
    let status = site.run_read_only(STATUS)?;
    let advice = status
        .advised_commands()
        .into_iter()
        .find(|it| it.contains("collations"));
    let advice = advice.with_context(|| format!("`status` misses the index:\n{}", status.text))?;
    println!("$ {advice}\n{}", site.run_ok(&advice)?);
    amcheck(site)
}

pub(crate) fn amcheck(site: &Site) -> Result<()> {
    site.sql(AMCHECK).map(drop)
}
