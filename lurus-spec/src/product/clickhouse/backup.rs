//! Backs up ClickHouse over HTTP, as the user that may create tables.

use crate::component::{
    Copied, Copier, Data, Endpoint, EndpointRef, Login, Means, Part, Reach, Site, Value,
};
use crate::model::Described as _;
use crate::plan::checked;
use crate::product::clickhouse::{ClickHouse, DATABASE, HTTP, HTTPS};

/// The endpoint for copies, and the name of its user.
const ADMIN: &str = "admin";

/// Where the logs are copied; `None` if nobody does that.
pub(super) fn endpoint(clickhouse: &ClickHouse, site: &Site<'_>) -> Option<Endpoint> {
    let meta = &clickhouse.meta;
    let name = &meta.name.value;
    site.backed_up_by(name)?;
    Some(Endpoint {
        login: Some(Login {
            user: ADMIN.to_owned(),
            password: meta.secret("admin-password"),
        }),
        ..Endpoint::new(ADMIN, "http", name.clone(), HTTP, Reach::Any)
            .with_tls_port(site.encryption(name), HTTPS)
    })
}

pub(super) fn backup_data(clickhouse: &ClickHouse, site: &Site<'_>) -> Data {
    let server = EndpointRef::new(&clickhouse.reference(), ADMIN);
    let mut copier = Copier {
        file: "copies.py",
        text: include_str!("copies.py").to_owned(),
        env: vec![
            (checked("CLICKHOUSE_SERVER"), server.clone().into()),
            (
                checked("CLICKHOUSE_USER"),
                Value::new([Part::User(server.clone())]),
            ),
            (
                checked("CLICKHOUSE_PASSWORD"),
                Value::new([Part::Password(server.clone())]),
            ),
            (checked("CLICKHOUSE_DATABASE"), DATABASE.into()),
        ],
    };
    let owned: Vec<&str> = clickhouse
        .owned_databases()
        .iter()
        .map(|name| name.as_str())
        .collect();
    if !owned.is_empty() {
        copier
            .env
            .push((checked("CLICKHOUSE_OWNED"), owned.join(" ").into()));
    }
    if site
        .encryption(&clickhouse.meta.name.value)
        .clients_use_tls()
    {
        copier
            .env
            .push((checked("CLICKHOUSE_AUTHORITY"), server.ca_file()));
    }
    Data::Copied(Copied {
        size: clickhouse.disk_or_default().value,
        means: Means::Program(copier),
    })
}
