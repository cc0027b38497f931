//! The paths of a virtual host whose other spellings Nginx refuses.

use crate::plan::DeniedPath;
use crate::plan::ambiguous_paths::{AmbiguousPaths, RejectedRequests};
use crate::product::nginx::routes::Routes;

pub(super) fn refusals(routes: &Routes<'_>, denied: &[DeniedPath]) -> Vec<RejectedRequests> {
    let mut spellings = AmbiguousPaths::of(routes.all.iter().map(|one| one.route.path.as_str()));
    for path in denied {
        spellings.deny(path);
    }
    for one in &routes.all {
        let (path, parent) = (one.route.path.as_str(), routes.parent(one));
        let around = parent.map(|parent| &parent.policy);
        let is_stricter = match around {
            Some(around) => !one.policy.admits_all_of(around),
            None => one.policy != routes.site,
        };
        if is_stricter {
            spellings.guard(path);
        }
        if one.route.public || !around.unwrap_or(&routes.site).admits_all_of(&one.policy) {
            spellings.open(path);
        } else if parent.is_none_or(|parent| parent.route.to != one.route.to) {
            spellings.enter(path);
        }
    }
    spellings.refusals()
}
