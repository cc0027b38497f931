//! The defaults that releases have changed for all servers of the cluster.

use std::borrow::Cow;

use crate::component::ChangedDefault;
use crate::literal::Duration;
use crate::model::Setting;
use crate::product::postgres::common::{ServerParameter, SqlDatabase, extensions, settings};

const BOUND_VALUES: ChangedDefault = ChangedDefault {
    option: "log_parameter_max_length",
    since: "0.8.0",
    before: "-1",
    after: "0",
    keep_call: Some(Cow::Borrowed(
        ".parameter(\"log_parameter_max_length\", \"-1\")",
    )),
    effect: "slow statements are then logged without their bound values",
    needs_consent: false,
};

const SOURCE: ChangedDefault = ChangedDefault {
    option: "sslmode",
    since: "0.8.0",
    before: "require",
    after: "verify-full",
    keep_call: Some(Cow::Borrowed(".source(\"…?sslmode=require\")")),
    effect: "a move then stalls unless its source has a certificate from a public CA, or from that of `.source_ca(…)`",
    needs_consent: true,
};

const LOCK_QUEUE: ChangedDefault = ChangedDefault {
    option: "lock_queue_timeout",
    since: "0.8.0",
    before: "0s",
    after: "3s",
    keep_call: Some(Cow::Borrowed(".lock_queue_timeout(\"0s\")")),
    effect: "a statement such as `ALTER TABLE` is then canceled if it waits longer for a lock while queries queue up behind it",
    needs_consent: false,
};

const QUERY_STATISTICS: ChangedDefault = ChangedDefault {
    option: "query_statistics",
    since: "0.8.0",
    before: "false",
    after: "true",
    keep_call: Some(Cow::Borrowed(".query_statistics(false)")),
    effect: "the servers then load `pg_stat_statements`",
    needs_consent: false,
};

/// Patroni's, from three members on.
pub(in crate::product) const PATRONI_STRICT_MODE: ChangedDefault = ChangedDefault {
    option: "synchronous_strict",
    since: "0.8.0",
    before: "false",
    after: "true",
    keep_call: Some(Cow::Borrowed(".synchronous_strict(false)")),
    effect: "commits then wait while no standby streams",
    needs_consent: false,
};

/// That of streaming replication, from three members on.
pub(in crate::product) const STREAMING_SYNCHRONOUS: ChangedDefault = ChangedDefault {
    option: "synchronous",
    since: "0.8.0",
    before: "false",
    after: "true",
    keep_call: Some(Cow::Borrowed(".synchronous(false)")),
    effect: "each commit then waits for a standby, also while none streams",
    needs_consent: false,
};

/// Those on which a description relies. `replication` is that of its product, if it relies on it.
pub(in crate::product) fn changed_defaults(
    parameters: &[Setting<ServerParameter>],
    databases: &[Setting<SqlDatabase>],
    lock_queue_timeout: Option<&Setting<Duration>>,
    replication: Option<ChangedDefault>,
) -> Vec<ChangedDefault> {
    let mut names = parameters.iter().map(|set| set.value.name.as_str());
    let is_set = names.any(|name| name.eq_ignore_ascii_case(BOUND_VALUES.option));
    let without_ca = databases.iter().filter(|set| set.value.source_ca.is_none());
    let mut sources = without_ca.flat_map(|set| &set.value.source);
    let was_unverified = sources.any(|set| set.value.parts().ssl_mode.is_none());
    let described = databases.iter().flat_map(|set| &set.value.extensions);
    let named = settings::named_libraries(parameters).map(|(name, _)| name);
    let mut loaded = described.map(|set| set.value.as_str()).chain(named);
    let had_statistics = loaded.any(|name| name == extensions::STATISTICS_EXTENSION);
    let all = [
        (QUERY_STATISTICS, !had_statistics),
        (BOUND_VALUES, !is_set),
        (SOURCE, was_unverified),
        (LOCK_QUEUE, lock_queue_timeout.is_none()),
    ]
    .into_iter();
    all.filter_map(|(default, applies)| applies.then_some(default))
        .chain(replication)
        .collect()
}
