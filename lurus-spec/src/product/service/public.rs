//! Ports of services that anyone may connect to, and their rule.

use crate::component::{Check, Own, Part, Rule, View, did_you_mean, name_of};
use crate::model::Setting;
use crate::plan::{ExternalClients, Ingress};
use crate::product::service::Service;
use crate::report::{Origin, Report};

pub(super) const PUBLIC: Rule = Rule {
    code: "L1222",
    ensures: "Ensure a public port of a service exists, and can be reached at the public addresses of its hosts.",
    explain: r#"`.port("smtp", 25).public("smtp")` opens that port in the firewall for anyone. On a host with `public = "…"`, the program has
to listen on that address too, so let it listen on `0.0.0.0`. `Own::Bind` is the private address only, and a service with
`.fixed_port(…)` is reached only there: give the program its port with `Own::port("smtp")` instead."#,
    source: "POSIX, bind(): a socket receives connections only for its own address",
    check: Check::Described(check_public_ports),
};

impl Service {
    /// Opens the port of this name to anyone.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn public(mut self, port: &'static str) -> Self {
        self.public.push(Setting::new(port, Origin::caller()));
        self
    }

    pub(super) fn ingress(&self) -> Vec<Ingress> {
        let open = self.public.iter().map(|set| Ingress {
            group: self.meta.name.value.clone(),
            port: set.value.into(),
            from: ExternalClients::Anyone,
        });
        open.collect()
    }
}

fn check_public_ports(view: &View<'_>, report: &mut Report) {
    for (service, _) in view.all::<Service>() {
        let name = name_of(service);
        let ports = || service.ports.iter().map(|set| set.value.name);
        let hosts = service.meta.hosts().iter();
        let mut hosts = hosts.filter_map(|host| view.site.host(*host));
        let has_address =
            hosts.any(|host| !view.site.inventory.bound_addresses(&host.name).is_empty());
        let bound = service
            .located_values()
            .filter(|(value, _)| value.parts().contains(&Part::Own(Own::Bind)));
        let fixed = service.fixed_ports.iter().map(|set| &set.origin);
        let private = fixed.chain(bound.map(|(_, origin)| origin)).next();
        for Setting { value, origin } in &service.public {
            let port = value.escape_debug();
            if !ports().any(|known| known == *value) {
                let add = format!("add `.port(\"{port}\", …)`");
                report.push(
                    PUBLIC
                        .error(format!("`{name}` has no port `{port}`"))
                        .primary(origin.clone(), "this opens it")
                        .help(did_you_mean(value, ports(), add)),
                );
            } else if let Some(private) = private.filter(|_| has_address) {
                report.push(
                    PUBLIC
                        .error(format!("`{name}` cannot be reached at the public address of its host"))
                        .primary(private.clone(), "with this, it listens on the private address only")
                        .secondary(origin.clone(), "this port is for anyone")
                        .help(format!(
                            "remove it, let the program listen on `0.0.0.0`, and pass `Own::port(\"{port}\")`"
                        )),
                );
            }
        }
    }
}
