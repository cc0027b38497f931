//! How durable keys are.

use super::{AppendSync, Eviction, RedisDirective, directive};
use crate::guarantees::Kind;
use crate::literal::Name;
use crate::model::Setting;
use crate::plan::Details;

pub(in crate::product) fn describe(
    name: &Name,
    append_sync: AppendSync,
    policy: Option<&Setting<Eviction>>,
    directives: &[Setting<RedisDirective>],
    details: &mut Details,
) {
    let mut durability = details.fact_writer(name, Kind::Durability);
    durability.ensures("an append-only file");
    if directive::last_directive(directives, directive::NO_FSYNC)
        .is_none_or(|set| set.value.value() == "no")
    {
        durability.ensures(match append_sync {
            AppendSync::Always => "fsync after <= 0ms",
            AppendSync::EverySecond => "fsync after <= 1s",
        });
    }
    let policy = policy.map_or(Eviction::NoEviction, |set| set.value);
    if matches!(policy, Eviction::NoEviction) {
        durability.ensures("that keys with a TTL are not evicted");
    }
    if !matches!(
        policy,
        Eviction::AllKeysLru | Eviction::AllKeysLfu | Eviction::AllKeysRandom
    ) {
        durability.ensures("that keys without a TTL are not evicted");
    }
}
