//! The statements in an author's directives.

use crate::model::Setting;
use crate::product::common::http::nginx_syntax::Statement;
use crate::product::nginx::{Nginx, NginxDirective, Route, VirtualHost};

/// The statements of these directives, without those inside their blocks.
pub(super) fn statements(directives: &[Setting<NginxDirective>]) -> Vec<Statement<'_>> {
    directives
        .iter()
        .flat_map(|set| Statement::parse(set.value.as_str()))
        .collect()
}

/// The statements at any depth that apply to a route.
pub(super) fn applicable_statements<'a>(
    nginx: &'a Nginx,
    host: &'a VirtualHost,
    route: &'a Route,
) -> Vec<Statement<'a>> {
    [&nginx.directives, &host.directives, &route.directives]
        .into_iter()
        .flat_map(|directives| statements(directives))
        .flat_map(|statement| statement.flattened())
        .collect()
}
