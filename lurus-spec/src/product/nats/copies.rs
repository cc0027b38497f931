//! Backups of NATS streams, with their consumers.

use crate::component::{Copied, Copier, Data, Means, Part, Value};
use crate::literal::Size;
use crate::model::{Described as _, Encryption};
use crate::plan::checked;
use crate::product::nats::Nats;

/// The streams of the description, and those on disk that programs create themselves, which nobody knows the size of.
pub(super) fn data(nats: &Nats, state: Encryption) -> Data {
    let streams = || nats.streams.iter().map(|stream| &stream.value);
    let names: Vec<&str> = streams().map(|stream| stream.name.as_str()).collect();
    let size = streams().fold(Size::of_bytes(0), |sum, stream| {
        sum.saturating_add(stream.max_bytes)
    });
    let servers = nats.reference().servers();
    let authority = state
        .is_used()
        .then(|| (checked("NATS_AUTHORITY"), servers.clone().ca_file()));
    let mut copier = Copier {
        file: "copies.py",
        text: include_str!("copies.py").to_owned(),
        env: vec![
            (checked("NATS_SERVERS"), servers.clone().into()),
            (
                checked("NATS_USER"),
                Value::new([Part::User(servers.clone())]),
            ),
            (
                checked("NATS_PASSWORD"),
                Value::new([Part::Password(servers)]),
            ),
            (checked("NATS_STREAMS"), names.join(",").into()),
        ],
    };
    copier.env.extend(authority);
    Data::Copied(Copied {
        size,
        means: Means::Program(copier),
    })
}
