//! Backups of Redis and Redis Cluster: one RDB file per master.

use crate::component::{Copied, Copier, Data, EndpointRef, Means, Part, Value};
use crate::literal::Size;
use crate::model::Encryption;
use crate::plan::checked;

/// The data of these servers, which hold at most so much together.
pub(in crate::product) fn backup_data(size: Size, servers: EndpointRef, state: Encryption) -> Data {
    let authority = state
        .clients_use_tls()
        .then(|| (checked("REDIS_AUTHORITY"), servers.clone().ca_file()));
    let mut copier = Copier {
        file: "copies.py",
        text: include_str!("copies.py").to_owned(),
        env: vec![
            (checked("REDIS_SERVERS"), servers.clone().into()),
            (
                checked("REDISCLI_AUTH"),
                Value::new([Part::Password(servers)]),
            ),
        ],
    };
    copier.env.extend(authority);
    Data::Copied(Copied {
        size,
        means: Means::Program(copier),
    })
}
