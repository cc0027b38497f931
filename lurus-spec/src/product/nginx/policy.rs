//! Who may request which path of a virtual host, by the rules of Nginx. Checks, guarantees and the configuration all read this.
//!
//! A seeded test, `tests/servers/edge/directives/access.rs`, compares this model with the real Nginx.

use std::collections::BTreeSet;

use super::directives::location::Location;
use super::directives::statements;
use super::guards::{self, Guards};
use super::{LoginName, Nginx, Route, VirtualHost, bare_path, patterns};
use crate::guarantees::{Addresses, Admission, Clients};
use crate::model::Setting;
use crate::product::common::http::nginx_syntax::Statement;

/// Where `nginx.sh` writes a password file for each user of `.basic_auth(…)`.
pub(super) const USERS: &str = "/tmp/users/";

/// The access rules that apply in a block.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Policy {
    /// Whether each entry allows, and whom. The first one that matches a client decides.
    pub(super) list: Vec<(bool, Addresses)>,
    pub(super) asks_for_password: bool,
    pub(super) password_file: Option<String>,
    pub(super) auth_request: Option<String>,
    pub(super) satisfies_any: bool,
    /// The directives of a route that restrict it in ways that Lurus does not evaluate.
    pub(super) conditions: BTreeSet<String>,
}

impl Policy {
    pub(super) fn of_edge(nginx: &Nginx) -> Self {
        Self::default().inner(None, &statements(&nginx.directives))
    }

    pub(super) fn of_site(nginx: &Nginx, host: &VirtualHost) -> Self {
        Self::of_edge(nginx).inner(host.login.as_ref(), &statements(&host.directives))
    }

    fn of_route(&self, route: &Route, inherited: &[String]) -> Self {
        let own = statements(&route.directives);
        let mut policy = self.after(inherited).inner(route.login.as_ref(), &own);
        let conditions = own.iter().filter(|statement| restricts(statement));
        policy.conditions = conditions.map(as_fact).collect();
        policy
    }

    fn after(&self, generated: &[String]) -> Self {
        self.inner(None, &Statement::parse(&generated.concat()))
    }

    /// A block inside this one. It inherits each rule that it does not have, and the list only as a whole.
    fn inner(&self, login: Option<&Setting<LoginName>>, own: &[Statement<'_>]) -> Self {
        let mut inner = self.clone();
        if let Some(user) = login {
            inner.asks_for_password = true;
            inner.password_file = Some(format!("{USERS}{}", user.value));
        }
        let list = list(own);
        if !list.is_empty() {
            inner.list = list;
        }
        for statement in own {
            match statement.words[..] {
                ["auth_basic", realm] => inner.asks_for_password = realm != "off",
                ["auth_basic_user_file", file] => inner.password_file = Some(file.to_owned()),
                ["auth_request", to] => inner.auth_request = (to != "off").then(|| to.to_owned()),
                ["satisfy", how] => inner.satisfies_any = how == "any",
                _ => {}
            }
        }
        inner
    }

    /// The file of the password for which it asks. Without a file, Nginx asks for none.
    pub(super) fn password(&self) -> Option<&str> {
        let file = self.password_file.as_deref();
        file.filter(|_| self.asks_for_password)
    }

    /// The password and the subrequest.
    pub(super) fn logins(&self) -> Vec<String> {
        let password = self.password().map(|file| match file.strip_prefix(USERS) {
            Some(user) => format!("the password of {user}"),
            None => format!("a password in {file}"),
        });
        let subrequest = self
            .auth_request
            .as_ref()
            .map(|to| format!("auth_request {to}"));
        password.into_iter().chain(subrequest).collect()
    }

    /// Whom it admits.
    pub(super) fn clients(&self) -> Vec<Clients> {
        let logins = self.logins();
        let is_any = self.satisfies_any && !logins.is_empty();
        let clients = |from, but, logins: &[String]| Clients {
            from,
            but,
            with: self.conditions.iter().chain(logins).cloned().collect(),
        };
        // A client that no entry matches passes the list, but that does not stand in for a login.
        let others = (!is_any).then_some((true, Addresses::ANYONE));
        let (mut all, mut denied) = (Vec::<Clients>::new(), Vec::<Addresses>::new());
        for (allows, from) in self.list.iter().copied().chain(others) {
            let but = denied.iter().copied().filter(|other| other.overlaps(from));
            let more = clients(from, but.collect(), if is_any { &[] } else { &logins });
            if !more.are_among(&all) {
                match allows {
                    true => all.push(more),
                    false => denied.push(from),
                }
            }
        }
        if is_any {
            all.extend(
                logins
                    .chunks(1)
                    .map(|one| clients(Addresses::ANYONE, Vec::new(), one)),
            );
        }
        all
    }

    pub(super) fn has_login_or_list(&self) -> bool {
        let is_anybody =
            |clients: &Clients| clients.from.is_unlimited() && clients.with == self.conditions;
        !self.clients().iter().any(is_anybody)
    }

    /// Whether it admits everybody that another one admits.
    pub(super) fn admits_all_of(&self, other: &Self) -> bool {
        self == other || {
            let own = self.clients();
            other
                .clients()
                .iter()
                .all(|clients| clients.are_among(&own))
        }
    }
}

/// The entries of a block's own list.
pub(super) fn list(block: &[Statement<'_>]) -> Vec<(bool, Addresses)> {
    let entries = block
        .iter()
        .filter_map(|statement| match statement.words[..] {
            [verb @ ("allow" | "deny"), "all"] => Some((verb == "allow", Addresses::ANYONE)),
            [verb @ ("allow" | "deny"), network] => {
                Some((verb == "allow", Addresses::parse(network)?))
            }
            _ => None,
        });
    entries.collect()
}

/// Whether a list refuses the clients that it does not name.
pub(super) fn is_closed(list: &[(bool, Addresses)]) -> bool {
    let last = list.iter().find(|(_, from)| *from == Addresses::ANYONE);
    last.is_some_and(|(allows, _)| !allows)
}

/// Whether a statement that a [`Policy`] has no field for may refuse requests.
pub(super) fn restricts(statement: &Statement<'_>) -> bool {
    let is_evaluated = statement.block.is_none() && statement.name() != "return";
    match statement.name() {
        "internal" | "ssl_verify_client" => statement.word(1) != "off",
        _ if is_evaluated => false,
        _ => statement.flattened().iter().any(|one| match one.name() {
            "deny" | "auth_basic" | "auth_request" => one.word(1) != "off",
            "return" => one.word(1).starts_with('4'),
            _ => false,
        }),
    }
}

/// `directive "limit_except GET { deny all; }"`
pub(super) fn as_fact(statement: &Statement<'_>) -> String {
    let words = statement.text.trim_end_matches(';').split_whitespace();
    format!("directive {:?}", Vec::from_iter(words).join(" "))
}

/// Whom a route admits, for the rules that compare sites.
pub(in crate::product) struct RouteAccess {
    policy: Policy,
    /// For a regular expression, the route by prefix whose requests this is about. Empty if they have none.
    pub(in crate::product) taken_from: String,
    /// Whether it has just the rules of its virtual host.
    pub(in crate::product) is_site_wide: bool,
    /// Whether the route itself says who gets in.
    pub(in crate::product) is_stated: bool,
}

impl RouteAccess {
    /// A route of a proxy that has no guards.
    pub(in crate::product) fn open(is_public: bool) -> Self {
        Self {
            policy: Policy::default(),
            taken_from: String::new(),
            is_site_wide: true,
            is_stated: is_public,
        }
    }

    pub(in crate::product) fn has_login_or_list(&self) -> bool {
        self.policy.has_login_or_list()
    }

    pub(in crate::product) fn is_guarded(&self) -> bool {
        !self.policy.conditions.is_empty() || self.has_login_or_list()
    }

    pub(in crate::product) fn admits_all_of(&self, other: &Self) -> bool {
        self.policy.admits_all_of(&other.policy)
    }
}

/// A route with its rules.
pub(super) struct Guarded<'a> {
    pub(super) route: &'a Route,
    pub(super) policy: Policy,
    /// Whether the list that its own would replace refuses the clients that it does not name.
    pub(super) is_in_closed_list: bool,
    /// The statements by which it differs from its site, beside its own: what it inherits, or what `.public()` lifts.
    pub(super) generated: Vec<String>,
    handed_down: Guards<'a>,
    /// The index of the route that would get its requests without it.
    pub(super) parent: Option<usize>,
}

/// The routes by prefix of a virtual host, each after those from which it takes requests.
pub(super) struct Routes<'a> {
    pub(super) host: &'a VirtualHost,
    pub(super) site: Policy,
    pub(super) all: Vec<Guarded<'a>>,
}

impl<'a> Routes<'a> {
    pub(super) fn of(nginx: &Nginx, host: &'a VirtualHost) -> Self {
        let site = Policy::of_site(nginx, host);
        let mut routes = Vec::from_iter(host.prefix_routes());
        routes.sort_by_key(|route| &route.path);
        let mut all: Vec<Guarded<'a>> = Vec::new();
        for route in routes {
            let mut earlier = std::iter::successors(all.len().checked_sub(1), |at| all[*at].parent);
            let parent = earlier.find(|at| {
                route
                    .path
                    .as_str()
                    .starts_with(all[*at].route.path.as_str())
            });
            let inherited = parent.map(|at| all[at].handed_down.clone());
            let inherited = inherited.unwrap_or_default();
            let generated = match route.public {
                true => guards::lifted(&site, route),
                false => inherited.for_route(host, route),
            };
            let policy = site.of_route(route, &generated);
            let is_in_closed_list = inherited.has_closed_list || is_closed(&site.list);
            all.push(Guarded {
                route,
                handed_down: inherited.with(route, &policy, is_in_closed_list),
                policy,
                is_in_closed_list,
                generated,
                parent,
            });
        }
        Self { host, site, all }
    }

    pub(super) fn parent(&self, one: &Guarded<'a>) -> Option<&Guarded<'a>> {
        one.parent.map(|at| &self.all[at])
    }

    /// The rules of a route. A regular expression may have several.
    pub(super) fn policies(&self, route: &Route) -> Vec<Policy> {
        if route.is_prefix() {
            return vec![self.get(route).policy.clone()];
        }
        let overlaps = patterns::overlaps(self, route).into_iter();
        overlaps.map(|one| one.policy).collect()
    }

    /// The guards that a route hands down to another, and the rules that follow from them.
    pub(super) fn below(&self, shorter: &Guarded<'_>, route: &Route) -> (Vec<String>, Policy) {
        let guards = shorter.handed_down.for_route(self.host, route);
        let policy = Policy {
            conditions: shorter.policy.conditions.clone(),
            ..self.site.after(&guards)
        };
        (guards, policy)
    }

    /// A route by prefix of its virtual host.
    pub(super) fn get(&self, route: &Route) -> &Guarded<'a> {
        &self.all[self.all.partition_point(|one| one.route.path < route.path)]
    }

    /// Whether a route admits fewer clients because of what it inherits from a shorter one.
    pub(super) fn is_closed_by_inheritance(&self, one: &Guarded<'a>) -> bool {
        let alone = self.site.of_route(one.route, &[]);
        !one.route.public && !one.policy.admits_all_of(&alone)
    }

    /// In the order of the description. A regular expression has one for each route whose requests it may take.
    pub(super) fn access(&self) -> Vec<Vec<RouteAccess>> {
        let is_stated = |route: &Route| {
            let own = statements(&route.directives);
            let names = ["auth_basic", "auth_request"];
            route.public
                || route.login.is_some()
                || is_closed(&list(&own))
                || own.iter().any(|one| names.contains(&one.name()))
        };
        let access = |policy: Policy, taken_from: &str, is_stated| RouteAccess {
            is_site_wide: policy == self.site,
            is_stated,
            taken_from: taken_from.to_owned(),
            policy,
        };
        let each = self.host.routes.iter().map(|route| {
            if route.is_prefix() {
                return vec![access(self.get(route).policy.clone(), "", is_stated(route))];
            }
            let overlaps = patterns::overlaps(self, route).into_iter();
            let each = overlaps.map(|one| {
                let is_stated = route.public || one.from.is_some_and(|from| is_stated(from.route));
                let prefix = one.prefix();
                access(one.policy, prefix, is_stated)
            });
            each.collect()
        });
        each.collect()
    }

    fn patterns(&self, route: &Route) -> Vec<String> {
        let bare = bare_path::of(self.host, route).map(str::to_owned);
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
            let theirs = Vec::from_iter(below.iter().map(|other| other.policy.clients()));
            for clients in one.policy.clients() {
                let mut stricter: Vec<&Route> = Vec::new();
                for (other, admitted) in below.iter().zip(&theirs) {
                    if !stricter
                        .last()
                        .is_some_and(|last| is_below(other.route, last))
                        && !clients.are_among(admitted)
                    {
                        stricter.push(other.route);
                    }
                }
                all.push(Admission {
                    clients,
                    to: self.patterns(one.route),
                    except: stricter
                        .into_iter()
                        .flat_map(|route| self.patterns(route))
                        .collect(),
                });
            }
        }
        for route in &self.host.routes {
            all.extend(self.beside_prefixes(route));
        }
        Self::add_locations(&self.site, &statements(&self.host.directives), &mut all);
        for one in &self.all {
            Self::add_locations(&one.policy, &statements(&one.route.directives), &mut all);
        }
        all
    }

    /// Who may request the paths that only a regular expression has a route for. It stands for all paths with its beginning.
    fn beside_prefixes(&self, route: &Route) -> Vec<Admission> {
        let overlaps = patterns::overlaps(self, route);
        if overlaps.iter().all(|one| one.from.is_some()) {
            return Vec::new();
        }
        let routed = self.all.iter().filter(|one| {
            one.parent.is_none() && one.route.path.as_str().starts_with(route.path.as_str())
        });
        let except = Vec::from_iter(routed.flat_map(|one| self.patterns(one.route)));
        let each = self.site.clients().into_iter().map(|clients| Admission {
            clients,
            to: vec![format!("{}*", route.path)],
            except: except.clone(),
        });
        each.collect()
    }

    /// The author's own locations that pass requests on. Their patterns are not evaluated, so each stands for itself.
    fn add_locations(outer: &Policy, block: &[Statement<'_>], all: &mut Vec<Admission>) {
        for statement in block {
            let Some(location) = Location::of(statement) else {
                continue;
            };
            let children = statement.children();
            let policy = outer.inner(None, &children);
            if children.iter().any(|child| child.name().ends_with("_pass")) {
                let name = format!(
                    "location({}{})",
                    location.modifier,
                    location.path.replace(' ', "_")
                );
                all.extend(policy.clients().into_iter().map(|clients| Admission {
                    clients,
                    to: vec![name.clone()],
                    except: Vec::new(),
                }));
            }
            Self::add_locations(&policy, &children, all);
        }
    }
}
