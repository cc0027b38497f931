//! Backups of NATS streams, with their consumers.

use crate::component::{Copied, Copier, Data, EndpointRef, Means, Part, Site, Value};
use crate::literal::Size;
use crate::model::Described as _;
use crate::plan::checked;
use crate::product::nats::Nats;

/// The streams and buckets of the description, and those on disk that programs create themselves, which nobody knows the size of.
pub(super) fn backup_data(nats: &Nats, site: &Site<'_>) -> Data {
    let state = site.encryption(&nats.meta.name.value);
    let names = nats.stream_names();
    let mut size = Size::of_bytes(0);
    let mut described = Vec::new();
    for asset in nats.assets() {
        let asset = asset.value;
        size = size.saturating_add(asset.size());
        let keys = Vec::from_iter(asset.settings().into_iter().map(|(key, _)| key));
        described.push(format!("{}:{}", asset.stream, keys.join(",")));
    }
    let servers = EndpointRef::new(&nats.reference(), nats.direct_endpoint(site));
    let ca = state
        .clients_use_tls()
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
            (checked("NATS_DESCRIBED"), described.join(" ").into()),
        ],
    };
    copier.env.extend(ca);
    Data::Copied(Copied {
        size,
        means: Means::Program(copier),
    })
}
