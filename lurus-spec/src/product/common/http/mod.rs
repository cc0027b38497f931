//! What the HTTP proxies share.

pub(in crate::product) mod balancer;
pub(in crate::product) mod edge;
pub(in crate::product) mod literals;
pub(in crate::product) mod nginx_syntax;
pub(in crate::product) mod route;
