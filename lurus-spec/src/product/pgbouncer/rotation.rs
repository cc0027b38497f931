//! Rotation of the password for PgBouncer's `auth_user`.

use crate::component::Lowering;
use crate::localization::Words;
use crate::plan::Rotation;
use crate::product::pgbouncer::PgBouncer;
use crate::product::postgres;

/// The steps for the role at the server. The other secret is read by the instances and their exporters only.
pub(super) fn rotations(pgbouncer: &PgBouncer, lowering: &Lowering<'_>) -> Vec<Rotation> {
    let servers = pgbouncer.postgres.as_ref();
    let servers = servers.and_then(|set| postgres::rotation_servers(&set.value, lowering));
    let explains = Words::new(
        "Applications reconnect within seconds when their PgBouncer is recreated.",
        "重建某个 PgBouncer 时，使用它的应用会在数秒内重新连接。",
    );
    let secret = pgbouncer.meta.secret("lookup-password");
    let rotation =
        servers.map(|servers| servers.client_rotation(secret, "ROLE_POOLER_PASSWORD", &explains));
    rotation.into_iter().collect()
}
