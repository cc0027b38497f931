//! The defaults that 0.8.0 has changed under running servers.

use std::borrow::Cow;

use super::{Discard, Nats};
use crate::component::{ChangedDefault, Cluster};

const SYNC: ChangedDefault = ChangedDefault {
    option: "sync_interval",
    since: "0.8.0",
    before: "10s",
    after: "always",
    keep_call: Some(Cow::Borrowed(r#".sync_interval("10s")"#)),
    effect: "each message is then flushed to disk before it is acknowledged, so publishing is slower",
    needs_consent: false,
};

// The task refuses this for a stream that is nearly full.
const DISCARD: ChangedDefault = ChangedDefault {
    option: "discard",
    since: "0.8.0",
    before: "old",
    after: "new",
    keep_call: Some(Cow::Borrowed(".discard(Discard::Old)")),
    effect: "a stream without `.max_bytes(…)` then rejects messages at 1GiB, instead of deleting the oldest",
    needs_consent: false,
};

const DIRECT_READS: ChangedDefault = ChangedDefault {
    option: "direct_reads",
    since: "0.8.0",
    before: "true",
    after: "false",
    keep_call: Some(Cow::Borrowed(".direct_reads(true)")),
    effect: "reads of a bucket then see every acknowledged write, but fail in clients that have it open until they are restarted",
    needs_consent: true,
};

pub(super) fn applicable_changes(nats: &Nats, cluster: &Cluster) -> Vec<ChangedDefault> {
    let mut streams = nats.streams.iter().map(|set| &set.value);
    let mut buckets = nats.buckets.iter().map(|set| &set.value);
    let now_refuses =
        streams.any(|it| it.discard.is_none() && !it.is_queue() && it.discards() == Discard::New);
    let all = [
        (SYNC, !cluster.may_lose_data(&nats.meta)),
        (DISCARD, now_refuses),
        (DIRECT_READS, buckets.any(|it| it.direct_reads.is_none())),
    ];
    let changed = all.into_iter().filter(|(_, applies)| *applies);
    changed.map(|(default, _)| default).collect()
}
