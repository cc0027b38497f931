//! An author's directives beside the generated ones: how they are merged, and the rules about them.

pub(super) mod duplicates;
pub(super) mod inheritance;
pub(super) mod protection;
pub(super) mod routing;
pub(super) mod upstreams;

#[cfg(test)]
mod tests;

use crate::model::Setting;
use crate::product::common::http::nginx_syntax::Statement;
use crate::product::nginx::{Nginx, NginxDirective, Route, VirtualHost};
use crate::report::Origin;

/// A statement, and what it was written on.
pub(super) struct CustomDirective<'a> {
    pub(super) statement: Statement<'a>,
    pub(super) origin: &'a Origin,
    nginx: &'a Nginx,
    host: Option<&'a VirtualHost>,
    route: Option<&'a Route>,
}

impl<'a> CustomDirective<'a> {
    pub(super) fn all(nginx: &'a Nginx) -> Vec<Self> {
        let mut places = vec![(&nginx.directives, None, None)];
        for Setting { value: host, .. } in &nginx.virtual_hosts {
            places.push((&host.directives, Some(host), None));
            for route in &host.routes {
                places.push((&route.directives, Some(host), Some(route)));
            }
        }
        let mut all = Vec::new();
        for (directives, host, route) in places {
            for Setting { value, origin } in directives {
                for statement in Statement::parse(value.as_str()) {
                    all.push(Self {
                        statement,
                        origin,
                        nginx,
                        host,
                        route,
                    });
                }
            }
        }
        all
    }

    /// All directives of its block.
    fn block(&self) -> &'a Vec<Setting<NginxDirective>> {
        match (self.route, self.host) {
            (Some(route), _) => &route.directives,
            (None, Some(host)) => &host.directives,
            (None, None) => &self.nginx.directives,
        }
    }

    /// The virtual hosts to which it applies.
    fn hosts(&self) -> Vec<&'a VirtualHost> {
        match self.host {
            Some(host) => vec![host],
            None => Vec::from_iter(self.nginx.virtual_hosts.iter().map(|set| &set.value)),
        }
    }
}
