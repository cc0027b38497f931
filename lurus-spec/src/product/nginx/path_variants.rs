//! The paths of a virtual host whose other spellings Nginx refuses.

use crate::plan::DeniedPath;
use crate::plan::ambiguous_paths::{AmbiguousPaths, RejectedRequests};
use crate::product::nginx::routes::Routes;

pub(super) fn rejected_requests(
    routes: &Routes<'_>,
    denied: &[DeniedPath],
) -> Vec<RejectedRequests> {
    let mut spellings = AmbiguousPaths::of(routes.all.iter().map(|one| one.route.path.as_str()));
    for path in denied {
        spellings.add_denied_path(path);
    }
    for one in &routes.all {
        let (path, parent) = (one.route.path.as_str(), routes.parent(one));
        let parent_policy = parent.map(|parent| &parent.policy);
        let is_stricter = match parent_policy {
            Some(parent_policy) => !one.policy.admits_all_of(parent_policy),
            None => one.policy != routes.site,
        };
        if is_stricter {
            spellings.add_guarded_route(path);
        }
        if one.route.public
            || !parent_policy
                .unwrap_or(&routes.site)
                .admits_all_of(&one.policy)
        {
            spellings.add_open_route(path);
        } else if parent.is_none_or(|parent| parent.route.to != one.route.to) {
            spellings.add_nested_service(path);
        }
    }
    spellings.refusals()
}
