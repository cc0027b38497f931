//! Changes between Redis and Valkey, which share the file formats of Redis 7.2 and no later ones.

use crate::literal::Image;
use crate::model::Upgrade;
use crate::product::redis::common::server::UPGRADE;
use crate::versions::{is_valkey, program_name};

/// The rules against a change to Valkey, and against one from it.
pub(crate) static FORK_RULES: [Upgrade; 2] = [
    Upgrade {
        instead: "Valkey cannot load the data or the backups of Redis 7.4 or later: keep this image, \
                  add a second store with Valkey as its `.image(…)`, and move the clients to it",
        ..UPGRADE
    },
    Upgrade {
        instead: "Redis does not load all files that Valkey writes: to get from Valkey to Redis, \
                  add a second store with Redis as its `.image(…)`, and move the clients to it",
        ..UPGRADE
    },
];

/// The rule that forbids a change from one of the two programs to the other.
pub(crate) fn forbidden_fork_change(before: &Image, after: &Image) -> Option<&'static Upgrade> {
    let [to_valkey, to_redis] = &FORK_RULES;
    let is_redis = |image: &Image| program_name(image) == UPGRADE.image;
    if is_redis(before) && is_valkey(after) {
        let is_shared = matches!(before.version()[..], [0..=6, ..] | [7, 0..=2, ..]);
        return (!is_shared).then_some(to_valkey);
    }
    (is_valkey(before) && is_redis(after)).then_some(to_redis)
}
