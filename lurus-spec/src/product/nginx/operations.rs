//! The data for Nginx's runbook. Its text is in `runbook.md.hbs`.

use serde_json::{Value, json};

use crate::component::Lowering;
use crate::model::public::bracketed;
use crate::plan::{Content, Procedure, runbook};
use crate::product::nginx::access::Proxies;
use crate::product::nginx::{Nginx, STATUS, acme, dns};

pub(super) fn operations(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let group = &nginx.meta.name.value;
    let instances = lowering.peers(group, STATUS);
    let Some(first) = instances.first() else {
        return Vec::new();
    };
    let floating = lowering.floating_addresses(group);
    let fronts = Vec::from_iter(dns::addresses(nginx, lowering).into_iter().map(bracketed));
    let hosts = nginx.virtual_hosts.iter().map(|host| &host.value);
    let requests = hosts.clone().flat_map(|host| {
        let paths = host.routes.iter().map(|route| route.path.as_str());
        let path = paths.min_by_key(|path| path.len()).unwrap_or("/");
        let fronts = fronts.iter();
        fronts.map(move |front| json!({"name": host.name, "path": path, "front": front}))
    });
    let issued = acme::issued_certificates(nginx, &lowering.site);
    let certificates = nginx.all_certificates().map(|set| &set.value.name);
    let provided = certificates.filter(|name| issued.iter().all(|set| set.value.name != **name));
    let data = json!({
        "instances": instances,
        "first": first,
        "access_log": nginx.access_log_path(),
        "acme": lowering.members(&nginx.meta.derive("acme")).iter().map(|member| &member.name).collect::<Vec<_>>(),
        "proxy_protocol": Proxies::of(nginx, lowering).protocol,
        "floating": !floating.is_empty(),
        "records": Vec::from_iter(dns::records(nginx, lowering).iter().map(ToString::to_string)).join(", "),
        "requests": requests.collect::<Vec<Value>>(),
        "names": hosts.map(|host| &host.name).collect::<Vec<_>>(),
        "port": nginx.https_port_or_default().value,
        "certificates": provided.collect::<Vec<_>>(),
        "chain": Content::CHAIN,
        "key": Content::KEY,
        "cluster": lowering.site.folder,
        "drain": nginx.drain_or_default().value.to_string(),
        "most_requests": nginx.max_client_requests(),
        "room": nginx.body_buffer_size().to_string(),
        "on_disk": nginx.buffers_on_disk(),
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}
