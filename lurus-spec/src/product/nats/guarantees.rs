//! How durable messages are, and how long streams keep them.

use super::Nats;
use super::asset::{Asset, Expiry};
use crate::component::Site;
use crate::guarantees::{Kind, Writer};
use crate::literal::Duration;
use crate::plan::Details;

pub(super) fn describe(nats: &Nats, site: &Site<'_>, details: &mut Details) {
    let name = &nats.meta.name.value;
    let sync = nats.unsynced_window(site).unwrap_or(Duration::secs(0));
    let mut writer = details.fact_writer(name, Kind::Durability);
    writer.ensures(&format!("fsync after <= {sync}"));
    for stream in nats.streams.iter().map(|set| &set.value) {
        let asset = stream.asset();
        let mut writer = details.fact_writer(format!("{name}/{}", asset.stream), Kind::Durability);
        describe_limits(&asset, stream.expiry, &mut writer);
        if !stream.is_queue() {
            writer.ensures("that consumed messages stay");
        }
    }
    for bucket in nats.buckets.iter().map(|set| &set.value) {
        let asset = bucket.asset();
        let mut writer = details.fact_writer(format!("{name}/{}", asset.stream), Kind::Durability);
        describe_limits(&asset, bucket.expiry, &mut writer);
        writer.ensures(&format!("history >= {}", bucket.history.unwrap_or(1)));
        if bucket.direct_reads != Some(true) {
            writer.ensures("that reads see every acknowledged write");
        }
    }
}

fn describe_limits(asset: &Asset, expiry: Option<Expiry>, writer: &mut Writer<'_>) {
    writer.ensures(&format!("replicas >= {}", asset.replicas));
    writer.ensures(&format!("size limit >= {}", asset.size()));
    match expiry.and_then(Expiry::limit) {
        Some(age) => writer.ensures(&format!("age limit >= {age}")),
        None => writer.ensures("age limit >= unlimited"),
    }
    if asset.refuses_when_full {
        writer.ensures("that nothing is dropped when it is full");
    }
}
