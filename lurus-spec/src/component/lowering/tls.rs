//! Which connections use TLS, and which files they need.

use crate::component::{Endpoint, EndpointRef, Lowering, Speaks, Transport};
use crate::literal::Name;
use crate::plan::{Cost, ServerCertificate, Tls, sorted_unique};

impl Lowering<'_> {
    /// How the members of a group protect their traffic to an endpoint.
    pub(crate) fn transport(&self, consumer: &Name, endpoint: &EndpointRef) -> Transport {
        let passthrough = self
            .endpoint(endpoint)
            .and_then(Endpoint::passthrough_backend);
        match self.endpoint(passthrough.unwrap_or(endpoint)) {
            Some(found)
                if !(found.transport.uses_cluster_ca() && self.is_plaintext_only(consumer)) =>
            {
                found.transport.clone()
            }
            Some(_) | None => Transport::Plaintext,
        }
    }

    /// Whether only TLS is spoken at a port of a group.
    pub(crate) fn is_tls(&self, group: &Name, port: &str) -> bool {
        let group = self.declarations.group(group);
        group.is_some_and(|group| group.tls_ports.iter().any(|candidate| candidate == port))
    }

    /// The files of a group that asks the members of all components, with the cost of a new CA. It has them one step before
    /// any port needs them.
    pub(crate) fn observer_tls(&self, trust: Cost) -> Option<Tls> {
        let mut all = self.declarations.keys();
        let is_served = all.any(|component| self.site.encryption(component).is_served());
        is_served.then(|| Tls::client(trust))
    }

    /// The files of a group that serves TLS, for [`Workload::tls`](crate::plan::Workload::tls), with the costs of a new certificate
    /// and of a new CA. While its component serves none, those of a client if it is one.
    pub fn certified(&self, group: &Name, renewal_cost: Cost, trust: Cost) -> Option<Tls> {
        let (component, declaration) = self.declarations.owner_of_group(group)?;
        if !self.site.encryption(component).is_served() {
            return self
                .client_tls(component, group)
                .map(|_| Tls::client(trust));
        }
        let fronts = self.declarations.values().flat_map(|other| &other.fronts);
        let fronts = fronts.map(|front| (&front.group, &front.endpoint));
        let balanced = self
            .declarations
            .values()
            .flat_map(|other| &other.endpoints);
        let balanced =
            balanced.filter_map(|item| Some((item.group()?.0, item.passthrough_backend()?)));
        let fronts = fronts.chain(balanced).filter(|(_, endpoint)| {
            let served = self.endpoint(endpoint).and_then(Endpoint::group);
            served.is_some_and(|(served, _)| served == group)
        });
        let serves = ServerCertificate {
            renewal_cost,
            passthrough_proxies: sorted_unique(fronts.map(|(front, _)| front.clone())),
            names: Vec::new(),
            advertises_peers: false,
            ports: declaration.group(group)?.tls_ports.clone(),
            other_ports: Vec::new(),
        };
        Some(Tls {
            trust,
            server_certificate: Some(serves),
        })
    }

    /// The files of a group that speaks TLS to the members of its own component, or to an endpoint that it needs.
    pub(super) fn client_tls(&self, component: &Name, group: &Name) -> Option<Tls> {
        let needs = self.declaration(component)?.needs.iter();
        let mut needs = needs.filter(|need| &need.group == group);
        let verifies = self.site.encryption(component).clients_use_tls()
            || needs.any(|need| self.transport(group, &need.endpoint).uses_cluster_ca());
        verifies.then(|| Tls::client(Cost::Restart))
    }

    /// Whether the programs of a group cannot speak TLS.
    pub(super) fn is_plaintext_only(&self, group: &Name) -> bool {
        let owner = self.declarations.owner_of_group(group);
        owner.is_some_and(|(_, declaration)| declaration.speaks == Speaks::Plain)
    }
}
