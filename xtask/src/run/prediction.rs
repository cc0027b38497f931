//! Writes down what the checker expects of each stage, if `LURUS_PREDICTIONS` names a file. Its format is only for the sequence test.

use std::io::Write as _;

use fs_err::OpenOptions;

use crate::safety::CheckedPlan;
use crate::system::outcome::Failure;

/// Appends a line of JSON. It comes before its stage, so that after a kill only the last line is in doubt.
pub(super) fn record(plan: &CheckedPlan, stage: usize) -> Result<(), Failure> {
    let Some(path) = std::env::var_os("LURUS_PREDICTIONS") else {
        return Ok(());
    };
    let line = serde_json::to_string(&plan.prediction(stage))? + "\n";
    let mut file = OpenOptions::new().create(true).append(true).open(path)?;
    Ok(file.write_all(line.as_bytes())?)
}
