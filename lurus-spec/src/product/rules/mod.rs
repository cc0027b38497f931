//! Rules and facts that span products. They may use the front module of any product.

pub mod dangers;
mod exposed_endpoints;
mod external_addresses;
pub(crate) mod failover;
mod free_text;
mod guard_bypass;
pub(crate) mod limits;
mod published_sites;
mod values;

use crate::component::Rule;

/// Without [`limits::LIMITS`], which runs before all others.
pub(super) fn all() -> impl Iterator<Item = &'static Rule> {
    values::RULES
        .iter()
        .chain(free_text::RULES)
        .chain(exposed_endpoints::RULES)
        .chain(guard_bypass::RULES)
        .chain(&[external_addresses::EXTERNAL_ADDRESS])
}
