//! The routes of a virtual host, each with the policy that applies to it.

use std::collections::BTreeSet;

use crate::component::ChangedDefault;
use crate::guarantees::Admission;
use crate::product::common::http::nginx_syntax::Statement;
use crate::product::nginx::guards::{self, Guards};
use crate::product::nginx::location::Location;
use crate::product::nginx::parsed::statements;
use crate::product::nginx::policy::{Policy, RouteAccess, access_entries, denies_by_default};
use crate::product::nginx::{Nginx, Route, VirtualHost, bare_path, headers};

/// A route with its rules.
pub(super) struct GuardedRoute<'a> {
    pub(super) route: &'a Route,
    pub(super) policy: Policy,
    /// Whether the list that its own would replace refuses the clients that it does not name.
    pub(super) is_in_closed_list: bool,
    /// The statements by which it differs from its site, beside its own: what it inherits, or what `.public()` lifts.
    pub(super) generated: Vec<String>,
    inherited: Guards<'a>,
    /// The index of the route that would get its requests without it.
    pub(super) parent: Option<usize>,
}

/// The routes by prefix of a virtual host, each after those from which it takes requests.
pub(super) struct Routes<'a> {
    pub(super) host: &'a VirtualHost,
    pub(super) site: Policy,
    pub(super) all: Vec<GuardedRoute<'a>>,
}

impl<'a> Routes<'a> {
    pub(super) fn of(nginx: &Nginx, host: &'a VirtualHost) -> Self {
        let site = Policy::of_site(nginx, host);
        let mut routes = Vec::from_iter(host.prefix_routes());
        routes.sort_by_key(|route| &route.path);
        let mut all: Vec<GuardedRoute<'a>> = Vec::new();
        for route in routes {
            let mut earlier = std::iter::successors(all.len().checked_sub(1), |at| all[*at].parent);
            let parent = earlier.find(|at| {
                route
                    .path
                    .as_str()
                    .starts_with(all[*at].route.path.as_str())
            });
            let inherited = parent.map(|at| all[at].inherited.clone());
            let inherited = inherited.unwrap_or_default();
            let generated = match route.public {
                true => guards::guard_removal_statements(&site, route),
                false => inherited.for_route(host, route),
            };
            let policy = site.of_route(route, &generated);
            let is_in_closed_list =
                inherited.has_closed_list || denies_by_default(&site.access_list);
            all.push(GuardedRoute {
                route,
                inherited: inherited.with_route(route, &policy, is_in_closed_list),
                policy,
                is_in_closed_list,
                generated,
                parent,
            });
        }
        Self { host, site, all }
    }

    pub(super) fn parent(&self, one: &GuardedRoute<'a>) -> Option<&GuardedRoute<'a>> {
        one.parent.map(|at| &self.all[at])
    }

    /// The rules of a route. A regular expression may have several.
    pub(super) fn policies(&self, route: &Route) -> Vec<Policy> {
        if route.is_prefix() {
            return vec![self.get(route).policy.clone()];
        }
        let overlaps = overlaps(self, route).into_iter();
        overlaps.map(|one| one.policy).collect()
    }

    /// The guards that a route hands down to another, and the rules that follow from them.
    pub(super) fn inherited_guards(
        &self,
        shorter: &GuardedRoute<'_>,
        route: &Route,
    ) -> (Vec<String>, Policy) {
        let guards = shorter.inherited.for_route(self.host, route);
        let policy = Policy {
            conditions: shorter.policy.conditions.clone(),
            ..self.site.with_generated(&guards)
        };
        (guards, policy)
    }

    /// A route by prefix of its virtual host.
    pub(super) fn get(&self, route: &Route) -> &GuardedRoute<'a> {
        &self.all[self.all.partition_point(|one| one.route.path < route.path)]
    }

    /// Whether a route admits fewer clients because of what it inherits from a shorter one.
    pub(super) fn is_closed_by_inheritance(&self, one: &GuardedRoute<'a>) -> bool {
        let without_inheritance = self.site.of_route(one.route, &[]);
        !one.route.public && !one.policy.admits_all_of(&without_inheritance)
    }

    /// In the order of the description. A regular expression has one for each route whose requests it may take.
    pub(super) fn access(&self) -> Vec<Vec<RouteAccess>> {
        let is_explicit = |route: &Route| {
            let route_statements = statements(&route.directives);
            let names = ["auth_basic", "auth_request"];
            route.public
                || route.login.is_some()
                || denies_by_default(&access_entries(&route_statements))
                || route_statements
                    .iter()
                    .any(|one| names.contains(&one.name()))
        };
        let access = |policy: Policy, taken_from: &str, is_explicit| RouteAccess {
            is_site_wide: policy == self.site,
            is_explicit,
            prefix_route: taken_from.to_owned(),
            policy,
        };
        let each = self.host.routes.iter().map(|route| {
            if route.is_prefix() {
                return vec![access(
                    self.get(route).policy.clone(),
                    "",
                    is_explicit(route),
                )];
            }
            let overlaps = overlaps(self, route).into_iter();
            let each = overlaps.map(|one| {
                let is_explicit =
                    route.public || one.prefix_route.is_some_and(|from| is_explicit(from.route));
                let prefix = one.prefix();
                access(one.policy, prefix, is_explicit)
            });
            each.collect()
        });
        each.collect()
    }

    fn patterns(&self, route: &Route) -> Vec<String> {
        let bare = bare_path::for_route(self.host, route).map(str::to_owned);
        bare.into_iter()
            .chain([format!("{}*", route.path)])
            .collect()
    }

    /// Who may request what. A route with the rules of its parent adds nothing.
    pub(super) fn admissions(&self) -> Vec<Admission> {
        let mut all = Vec::new();
        for (at, one) in self.all.iter().enumerate() {
            if self
                .parent(one)
                .is_some_and(|parent| parent.policy == one.policy)
            {
                continue;
            }
            let is_below =
                |route: &Route, above: &Route| route.path.as_str().starts_with(above.path.as_str());
            let below = Vec::from_iter(
                self.all[at + 1..]
                    .iter()
                    .take_while(|other| is_below(other.route, one.route)),
            );
            let theirs = Vec::from_iter(below.iter().map(|other| other.policy.admitted_clients()));
            for clients in one.policy.admitted_clients() {
                let mut stricter: Vec<&Route> = Vec::new();
                for (other, admitted) in below.iter().zip(&theirs) {
                    if !stricter
                        .last()
                        .is_some_and(|last| is_below(other.route, last))
                        && !clients.is_subset_of(admitted)
                    {
                        stricter.push(other.route);
                    }
                }
                all.push(Admission {
                    clients,
                    paths: self.patterns(one.route),
                    excluded_paths: stricter
                        .into_iter()
                        .flat_map(|route| self.patterns(route))
                        .collect(),
                });
            }
        }
        for route in &self.host.routes {
            all.extend(self.outside_prefixes(route));
        }
        Self::add_locations(&self.site, &statements(&self.host.directives), &mut all);
        for one in &self.all {
            Self::add_locations(&one.policy, &statements(&one.route.directives), &mut all);
        }
        all
    }

    /// Who may request the paths that only a regular expression has a route for. It stands for all paths with its beginning.
    fn outside_prefixes(&self, route: &Route) -> Vec<Admission> {
        let overlaps = overlaps(self, route);
        if overlaps.iter().all(|one| one.prefix_route.is_some()) {
            return Vec::new();
        }
        let routed = self.all.iter().filter(|one| {
            one.parent.is_none() && one.route.path.as_str().starts_with(route.path.as_str())
        });
        let except = Vec::from_iter(routed.flat_map(|one| self.patterns(one.route)));
        let each = self
            .site
            .admitted_clients()
            .into_iter()
            .map(|clients| Admission {
                clients,
                paths: vec![format!("{}*", route.path)],
                excluded_paths: except.clone(),
            });
        each.collect()
    }

    /// The author's own locations that pass requests on. Their patterns are not evaluated, so each stands for itself.
    fn add_locations(outer: &Policy, block: &[Statement<'_>], all: &mut Vec<Admission>) {
        for statement in block {
            let Some(location) = Location::parse_public(statement) else {
                continue;
            };
            let children = statement.children();
            let policy = outer.nested_block(None, &children);
            if children.iter().any(|child| child.name().ends_with("_pass")) {
                let name = format!(
                    "location({}{})",
                    location.modifier,
                    location.path.replace(' ', "_")
                );
                all.extend(
                    policy
                        .admitted_clients()
                        .into_iter()
                        .map(|clients| Admission {
                            clients,
                            paths: vec![name.clone()],
                            excluded_paths: Vec::new(),
                        }),
                );
            }
            Self::add_locations(&policy, &children, all);
        }
    }
}

/// The statements of a password, an allow list and `auth_request`.
pub(super) const GUARD_DIRECTIVES: [&str; 6] = [
    "allow",
    "auth_basic",
    "auth_basic_user_file",
    "auth_request",
    "deny",
    "satisfy",
];

/// The requests that a regular expression may take from one route by prefix.
pub(super) struct Overlap<'r, 'a> {
    /// `None` for the paths that have no such route.
    pub(super) prefix_route: Option<&'r GuardedRoute<'a>>,
    /// The statements by which they differ from their site.
    pub(super) guards: Vec<String>,
    pub(super) policy: Policy,
}

impl<'a> Overlap<'_, 'a> {
    /// Empty for the paths without a route.
    pub(super) fn prefix(&self) -> &'a str {
        self.prefix_route
            .map_or("", |from| from.route.path.as_str())
    }
}

/// The overlaps of a route, each before those with a shorter prefix. A route by prefix has none.
pub(super) fn overlaps<'r, 'a>(routes: &'r Routes<'a>, route: &Route) -> Vec<Overlap<'r, 'a>> {
    let paths = || routes.all.iter().map(|one| one.route.path.as_str());
    let mut found = BTreeSet::new();
    for beginning in route.pattern.iter().flat_map(|it| &it.prefixes) {
        found.insert(paths().rposition(|path| beginning.starts_with(path)));
        let longer = paths()
            .enumerate()
            .filter(|(_, path)| path.starts_with(beginning));
        found.extend(longer.map(|(at, _)| Some(at)));
    }
    let each = found.into_iter().rev().map(|at| {
        let from = at.map(|at| &routes.all[at]);
        let (guards, policy) = match from {
            Some(from) => inherited_statements(routes, from, route),
            None => (Vec::new(), routes.site.clone()),
        };
        Overlap {
            prefix_route: from,
            guards,
            policy,
        }
    });
    each.collect()
}

/// The guards and rate limits of a route by prefix. If that opens its paths, it does so for its own service only.
fn inherited_statements(
    routes: &Routes<'_>,
    from: &GuardedRoute<'_>,
    route: &Route,
) -> (Vec<String>, Policy) {
    let (theirs, route_statements) = (
        statements(&from.route.directives),
        statements(&route.directives),
    );
    let texts = |is_wanted: &dyn Fn(&str) -> bool| {
        let wanted = theirs.iter().filter(|one| is_wanted(one.name()));
        Vec::from_iter(wanted.map(|one| one.text.to_owned()))
    };
    let limits = texts(&|name| {
        matches!(name, "limit_req" | "limit_conn")
            && route_statements.iter().all(|one| one.name() != name)
    });
    let (passed_guards, closed) = routes.inherited_guards(from, route);
    let is_stricter = from.policy.admits_all_of(&closed) && !closed.admits_all_of(&from.policy);
    if is_stricter && !route.public && route.to != from.route.to {
        return ([passed_guards, limits].concat(), closed);
    }
    let login = headers::basic_auth_statements(routes.host, from.route);
    let guard_statements = texts(&|name| GUARD_DIRECTIVES.contains(&name));
    (
        [from.generated.clone(), login, guard_statements, limits].concat(),
        from.policy.clone(),
    )
}

/// Before 0.8.0, a route inherited nothing from a shorter one.
pub(super) fn changed_default(nginx: &Nginx) -> Option<ChangedDefault> {
    let mut calls = Vec::new();
    for host in &nginx.virtual_hosts {
        let routes = Routes::of(nginx, &host.value);
        let all = routes.all.iter();
        for one in all.filter(|one| routes.is_closed_by_inheritance(one)) {
            let path = one.route.path.as_str();
            calls.push(format!("Route::new({path:?}, …).public()"));
        }
    }
    (!calls.is_empty()).then(|| ChangedDefault {
        option: "public",
        since: "0.8.0",
        before: "open",
        after: "guarded",
        keep_call: Some(calls.join(", ").into()),
        effect: "a route below a guarded one then inherits its guards, and refuses clients such as a webhook's sender",
        needs_consent: true,
    })
}
