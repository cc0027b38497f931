//! Where backups are kept, and for how long.

use super::{Backups, Bucket};
use crate::guarantees::Kind;
use crate::plan::Details;

/// These are facts of each store, so that removing the whole component weakens too.
pub(super) fn describe(backups: &Backups, details: &mut Details) {
    let address = |bucket: &Bucket| format!("{}/{}", bucket.store(), bucket.name());
    let backup = backups.schedule_or_default().value.longest_pause();
    let test = backups.restore_tests_or_default().value.longest_pause();
    for store in &backups.of {
        let mut writer = details.fact_writer(&store.value, Kind::Recovery);
        let keep = backups.keep_or_default().value;
        writer.ensures(&format!("backup retention >= {keep}"));
        writer.ensures(&format!("backup interval <= {backup}"));
        writer.ensures(&format!("restore test interval <= {test}"));
        if let Some(bucket) = &backups.s3 {
            writer.ensures(&format!("backup bucket = {}", address(&bucket.value)));
        }
        if let Some(bucket) = &backups.offsite {
            let keep = backups.offsite_keep_or_default().value;
            let months = backups.offsite_months_or_default().value;
            writer.ensures(&format!("off-site copy = {}", address(&bucket.value)));
            writer.ensures(&format!("off-site retention >= {keep}"));
            if months > 0 {
                writer.ensures(&format!("monthly off-site copies >= {months}"));
            }
        }
    }
}
