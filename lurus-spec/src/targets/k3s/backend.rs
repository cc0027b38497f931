//! The Services to which an Ingress routes.
//!
//! Traefik reads the protocol and the stickiness of a backend from annotations of its Service, for all ports alike. So a route
//! that needs either gets another Service than the group's ordinary one.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::Name;
use crate::plan::{Destination, Plan, PortName, Route};
use crate::targets::k3s::address::{any_member_service, namespace};
use crate::targets::k3s::fields::service_ports;
use crate::targets::k3s::metadata::{object_head, selector_labels};
use crate::yaml::{Node, map};

/// A kind of route that needs a Service of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum BackendKind {
    Grpc,
    Sticky,
}

impl BackendKind {
    fn of(route: &Route, port: &PortName) -> Option<Self> {
        match port == Route::GRPC {
            true => Some(Self::Grpc),
            false => route.sticky.then_some(Self::Sticky),
        }
    }

    fn service(self, group: &Name) -> String {
        match self {
            Self::Grpc => format!("{}-grpc", any_member_service(group)),
            Self::Sticky => format!("{}-sticky", any_member_service(group)),
        }
    }

    fn annotations(self) -> Node {
        let annotations: &[(&str, &str)] = match self {
            Self::Grpc => &[("serversscheme", "h2c")],
            Self::Sticky => &[
                ("sticky.cookie", "true"),
                ("sticky.cookie.httponly", "true"),
                ("sticky.cookie.secure", "true"),
            ],
        };
        let prefix = "traefik.ingress.kubernetes.io/service";
        map(annotations
            .iter()
            .map(|(key, value)| (format!("{prefix}.{key}"), *value)))
    }
}

/// The backend of a route in an Ingress; `None` if it leads to no group.
pub(super) fn route_backend(route: &Route) -> Option<Node> {
    let Destination::Group { group, port } = &route.to else {
        return None;
    };
    let name = BackendKind::of(route, port)
        .map_or_else(|| any_member_service(group), |kind| kind.service(group));
    let service = map([("name", name)]).with("port", map([("name", port.as_ref())]));
    Some(map([("service", service)]))
}

/// The names of the Services that a group may get here.
pub(super) fn service_names(group: &Name) -> [String; 2] {
    [BackendKind::Grpc, BackendKind::Sticky].map(|kind| kind.service(group))
}

/// The Services for gRPC and for sticky routes.
pub(super) fn services(plan: &Plan) -> Vec<Node> {
    let mut needed: BTreeMap<(&Name, BackendKind), BTreeSet<&PortName>> = BTreeMap::new();
    let names = plan.edges.iter().flat_map(|edge| &edge.names);
    for route in names.flat_map(|name| &name.routes) {
        if let Destination::Group { group, port } = &route.to
            && let Some(kind) = BackendKind::of(route, port)
        {
            needed.entry((group, kind)).or_default().insert(port);
        }
    }
    let services = needed.into_iter().filter_map(|((group, kind), routed)| {
        let metadata = map([("name", kind.service(group))])
            .with("namespace", namespace(plan.identity()))
            .with("annotations", kind.annotations());
        let spec = map([("selector", selector_labels(plan, group))])
            .with("ports", service_ports(plan.workload(group)?, Some(&routed)));
        let service = object_head("v1", "Service", metadata).with("spec", spec);
        Some(super::middleware::with_transport(plan, group, service))
    });
    services.collect()
}
