//! Routes from domain names and paths to endpoints.
//!
//! In: domain names and paths as an author wrote them, and endpoints of other components. Out: checked virtual hosts. This
//! module does not write configuration.

use std::fmt;

use crate::component::{
    Endpoint, EndpointRef, ForwardedRoute, HttpRoute, HttpSite, PathPattern, RoutePattern,
};
use crate::literal::{DomainName, Duration, Input, LiteralError, literal};
use crate::model::leaves::{Leaves, Nested};
use crate::model::{CertificateName, Refused, Setting, accept, accept_corrected, set_once};
use crate::plan::{self, checked};
use crate::product::common::http::literals::{
    HeaderName, HeaderValue, LoginName, NginxDirective, Page,
};
use crate::report::Origin;

const ONE_LOGIN: &str = "share one login; a `Route` can have a login of its own";

literal! {
    /// The beginning of the paths that a route matches: `/`, or segments of letters, digits and `.`, `_`, `~`, `-`, `@` after
    /// slashes, up to 255 characters.
    ///
    /// Good: `/`, `/v1/`, `/api/realtime`. Bad: `v1`, `/v1//x`, `/../x`, `/v1/*`, `/a b`, `/%2e`, `/v1;`.
    ///
    /// The path is written without quotes into a server's configuration, where a brace or a semicolon would end it. Servers
    /// compare it with decoded paths, so characters that a client must encode would never match.
    pub struct RoutePath(check_route_path);
}

fn check_route_path(text: &str) -> Result<(), LiteralError> {
    let refuse = |why: &str| Err(LiteralError::not_a("the path of a route", text, why));
    if text.starts_with(['~', '^']) {
        return refuse("for a regular expression, write `.with(Route::matching(r\"^/…\", …))`");
    }
    let Some(rest) = text.strip_prefix('/') else {
        return refuse("it does not begin with `/`; write one such as `/v1/`");
    };
    let is_allowed =
        |c: char| c.is_ascii_alphanumeric() || matches!(c, '/' | '.' | '_' | '~' | '-' | '@');
    if text.ends_with('*') {
        let beginning = text.trim_end_matches(['*', '/']).trim_start_matches('/');
        return refuse(&format!(
            "`*` is not allowed; write `/{}`, which matches every path that begins so",
            beginning.escape_debug()
        ));
    }
    if let Some(bad) = text.chars().find(|&c| !is_allowed(c)) {
        return refuse(&format!(
            "`{}` is not allowed; write letters, digits and `.`, `_`, `~`, `-`, `@` between slashes",
            bad.escape_debug()
        ));
    }
    if text.contains("//") {
        return refuse("servers merge two slashes into one; write one");
    }
    if rest.split('/').any(|segment| matches!(segment, "." | "..")) {
        return refuse(
            "servers resolve `.` and `..` before they compare paths; write the resolved path",
        );
    }
    if text.len() > 255 {
        return refuse("it has more than 255 characters");
    }
    Ok(())
}

/// A domain name that Nginx serves, and the routes for its requests.
///
/// ```
/// # use lurus_spec::component::EndpointRef;
/// use lurus_spec::product::nginx::{Route, VirtualHost};
///
/// # let (api, gateway): (EndpointRef, EndpointRef) = todo();
/// VirtualHost::new("ai.lurus.cn")
///     .route("/", api)
///     .with(Route::new("/v1/", gateway).streaming().timeout("20m"));
/// # fn todo() -> (EndpointRef, EndpointRef) {
/// #     let endpoint = |name: &str| EndpointRef { component: name.parse().unwrap(), endpoint: "http".into() };
/// #     (endpoint("api"), endpoint("gateway"))
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct VirtualHost {
    pub(in crate::product) name: DomainName,
    pub(in crate::product) includes_subdomains: bool,
    pub(in crate::product) routes: Vec<Route>,
    pub(in crate::product) denied: Vec<Setting<RoutePath>>,
    pub(in crate::product) redirect: Option<Setting<DomainName>>,
    pub(in crate::product) login: Option<Setting<LoginName>>,
    pub(in crate::product) headers: Vec<Setting<(HeaderName, HeaderValue)>>,
    pub(in crate::product) maintenance: Option<Setting<Page>>,
    pub(in crate::product) directives: Vec<Setting<NginxDirective>>,
    pub(in crate::product) refused: Vec<Refused>,
}

/// Sends requests whose path begins with `path` to an endpoint. If several routes match, the longest path gets the request.
/// A route `/api/` also takes `/api`. A route inherits the password, the allow list and the `auth_request` of the shorter ones.
/// A route to a port named `grpc` forwards gRPC: `Route::new("/shop.Orders/", api.port("grpc"))`.
#[derive(Clone, Debug)]
pub struct Route {
    /// The beginning of all its paths.
    pub(in crate::product) path: RoutePath,
    /// With this, it takes only the paths that match.
    pub(in crate::product) pattern: Option<PathPattern>,
    pub(in crate::product) to: EndpointRef,
    pub(in crate::product) streaming: bool,
    pub(in crate::product) unbuffered: bool,
    pub(in crate::product) sticky: bool,
    pub(in crate::product) assets: bool,
    pub(in crate::product) public: bool,
    pub(in crate::product) timeout: Option<Setting<Duration>>,
    pub(in crate::product) login: Option<Setting<LoginName>>,
    pub(in crate::product) directives: Vec<Setting<NginxDirective>>,
    pub(in crate::product) origin: Origin,
    pub(in crate::product) refused: Vec<Refused>,
}

#[lurus_macros::manual]
impl VirtualHost {
    /// A domain name without routes.
    #[track_caller]
    pub fn new(name: impl Into<Input<DomainName>>) -> Self {
        let mut refused: Vec<Refused> = Vec::new();
        let name = accept_corrected(
            &mut refused,
            "VirtualHost::new",
            name.into(),
            Origin::caller(),
        );
        for refused in &mut refused {
            let parent = refused.text.strip_prefix("*.");
            if let Some(parent) = parent.filter(|parent| parent.parse::<DomainName>().is_ok()) {
                refused.why = format!(
                    "a virtual host has one name; to serve all names below it too, write `VirtualHost::new(\"{parent}\").below()`"
                );
            }
        }
        Self {
            name: name.unwrap_or_else(|| checked("unnamed.invalid")),
            includes_subdomains: false,
            routes: Vec::new(),
            denied: Vec::new(),
            redirect: None,
            login: None,
            headers: Vec::new(),
            maintenance: None,
            directives: Vec::new(),
            refused,
        }
    }

    /// Serves all names below this one as well: for `shop.example.com` also `anna.shop.example.com`. A virtual host of their own
    /// takes precedence. The certificate has to cover `*.shop.example.com` too.
    #[must_use]
    pub fn below(mut self) -> Self {
        self.includes_subdomains = true;
        self
    }

    /// Sends requests whose path begins with `path` to an endpoint.
    #[track_caller]
    #[must_use]
    pub fn route(self, path: impl Into<Input<RoutePath>>, to: impl Into<EndpointRef>) -> Self {
        let route = Route::new(path, to);
        self.with(route)
    }

    /// Refuses requests whose path begins with `path`, whatever the routes say. The path of a service's `.metrics(…)` is refused
    /// without this, unless a route has exactly that path.
    #[track_caller]
    #[must_use]
    pub fn deny(mut self, path: impl Into<Input<RoutePath>>) -> Self {
        let origin = Origin::caller();
        let path = accept_corrected(&mut self.refused, "deny", path.into(), origin.clone());
        self.denied
            .extend(path.map(|path| Setting::new(path, origin)));
        self
    }

    /// Redirects every request permanently to the same path and query at another domain name, in place of routes.
    #[track_caller]
    #[must_use]
    pub fn redirects_to(mut self, name: impl Into<Input<DomainName>>) -> Self {
        let origin = Origin::caller();
        let name = accept_corrected(
            &mut self.refused,
            "redirects_to",
            name.into(),
            origin.clone(),
        );
        self.redirect = name.map(|name| Setting::new(name, origin));
        self
    }

    /// Asks for this user and a password on every route. The password is generated, as the secret `<edge>-<user>-password`. Adding a user
    /// recreates the edge.
    #[track_caller]
    #[must_use]
    pub fn basic_auth(mut self, user: impl Into<Input<LoginName>>) -> Self {
        let origin = Origin::caller();
        let user = accept_corrected(&mut self.refused, "basic_auth", user.into(), origin.clone());
        if let Some(user) = user {
            let new = Setting::new(user, origin);
            set_once(
                &mut self.refused,
                "basic_auth",
                &mut self.login,
                new,
                ONE_LOGIN,
            );
        }
        self
    }

    /// Sets a header on every response, in place of the service's own: `.header("X-Frame-Options", "DENY")`. Each call adds one.
    #[track_caller]
    #[must_use]
    pub fn header(
        mut self,
        name: impl Into<Input<HeaderName>>,
        value: impl Into<Input<HeaderValue>>,
    ) -> Self {
        let origin = Origin::caller();
        let name = accept(&mut self.refused, "header", name.into(), origin.clone());
        let value = accept(&mut self.refused, "header", value.into(), origin.clone());
        self.headers
            .extend(name.zip(value).map(|both| Setting::new(both, origin)));
        self
    }

    /// Answers every route with this page and the status 503, and leaves the services running: `.maintenance("<h1>Back at 14:00</h1>")`.
    #[track_caller]
    #[must_use]
    pub fn maintenance(mut self, page: impl Into<Input<Page>>) -> Self {
        let origin = Origin::caller();
        let page = accept(
            &mut self.refused,
            "maintenance",
            page.into(),
            origin.clone(),
        );
        self.maintenance = page.map(|page| Setting::new(page, origin));
        self
    }

    /// A directive of your own in its `server` block: `.directive("limit_rate 1m;")`. Nginx validates it before a rollout changes anything.
    #[track_caller]
    #[must_use]
    pub fn directive(mut self, directive: impl Into<Input<NginxDirective>>) -> Self {
        let origin = Origin::caller();
        let directive = accept(
            &mut self.refused,
            "directive",
            directive.into(),
            origin.clone(),
        );
        self.directives
            .extend(directive.map(|directive| Setting::new(directive, origin)));
        self
    }

    /// Adds a route with further settings, such as a timeout.
    #[must_use]
    pub fn with(mut self, mut route: Route) -> Self {
        self.refused.append(&mut route.refused);
        self.routes.push(route);
        self
    }
}

#[lurus_macros::manual]
impl Route {
    /// A route that sends requests whose path begins with `path` to an endpoint.
    #[track_caller]
    pub fn new(path: impl Into<Input<RoutePath>>, to: impl Into<EndpointRef>) -> Self {
        let origin = Origin::caller();
        let mut refused = Vec::new();
        let path = accept_corrected(&mut refused, "route", path.into(), origin.clone());
        Self {
            path: path.unwrap_or_else(|| checked("/")),
            pattern: None,
            to: to.into(),
            streaming: false,
            unbuffered: false,
            sticky: false,
            assets: false,
            public: false,
            timeout: None,
            login: None,
            directives: Vec::new(),
            origin,
            refused,
        }
    }

    /// A route that sends requests whose path matches a regular expression to an endpoint. It wins over routes by prefix, and keeps their
    /// guards. If several expressions match, the first gets the request. Only Nginx can do this.
    #[track_caller]
    pub fn matching(pattern: impl Into<Input<RoutePattern>>, to: impl Into<EndpointRef>) -> Self {
        let mut route = Self::new("/", to);
        let origin = route.origin.clone();
        let pattern = accept(&mut route.refused, "matching", pattern.into(), origin);
        let pattern = PathPattern::new(pattern.unwrap_or_else(|| checked("^/refused$")));
        let path = pattern.directories().find_map(|path| path.parse().ok());
        Self {
            path: path.unwrap_or(route.path),
            pattern: Some(pattern),
            ..route
        }
    }

    /// Sends every part of an answer to the client at once, as server-sent events need. Otherwise, parts are collected until a
    /// buffer is full.
    #[must_use]
    pub fn streaming(mut self) -> Self {
        self.streaming = true;
        self
    }

    /// Passes uploads on as they arrive, and reads a download only as fast as its client does. A slow client then holds a worker of the
    /// service. Caddy always does this.
    #[must_use]
    pub fn unbuffered(mut self) -> Self {
        self.unbuffered = true;
        self
    }

    /// Sticky sessions: sends all requests of a client to the same instance, on every route to this endpoint. The client's
    /// address picks the instance. A platform's own edge sets a cookie instead.
    #[must_use]
    pub fn sticky(mut self) -> Self {
        self.sticky = true;
        self
    }

    /// For files with a hash in their name, which only some instances have during a release: after a 404, Nginx asks the others.
    #[must_use]
    pub fn assets(mut self) -> Self {
        self.assets = true;
        self
    }

    /// The longest pause between two parts of a request or an answer, in seconds; the timeout of the server unless set.
    #[track_caller]
    #[must_use]
    pub fn timeout(mut self, timeout: impl Into<Input<Duration>>) -> Self {
        let origin = Origin::caller();
        let timeout = accept(&mut self.refused, "timeout", timeout.into(), origin.clone());
        self.timeout = timeout.map(|timeout| Setting::new(timeout, origin));
        self
    }

    /// Asks for this user and a generated password on this route and the longer ones, in place of an inherited one. Only Nginx can do this. Adding a
    /// user recreates the edge.
    #[track_caller]
    #[must_use]
    pub fn basic_auth(mut self, user: impl Into<Input<LoginName>>) -> Self {
        let origin = Origin::caller();
        let user = accept_corrected(&mut self.refused, "basic_auth", user.into(), origin.clone());
        if let Some(user) = user {
            let new = Setting::new(user, origin);
            set_once(
                &mut self.refused,
                "basic_auth",
                &mut self.login,
                new,
                ONE_LOGIN,
            );
        }
        self
    }

    /// Opens this path on purpose, as a webhook needs: the route inherits no password, allow list or `auth_request`. Its own still apply.
    /// A regular expression is then as open as the routes whose requests it takes.
    #[must_use]
    pub fn public(mut self) -> Self {
        self.public = true;
        self
    }

    /// An Nginx directive of your own in its `location` block: `.directive("limit_req zone=logins burst=5;")`.
    #[track_caller]
    #[must_use]
    pub fn directive(mut self, directive: impl Into<Input<NginxDirective>>) -> Self {
        let origin = Origin::caller();
        let directive = accept(
            &mut self.refused,
            "directive",
            directive.into(),
            origin.clone(),
        );
        self.directives
            .extend(directive.map(|directive| Setting::new(directive, origin)));
        self
    }
}

impl VirtualHost {
    pub(in crate::product) fn site(&self) -> HttpSite {
        let of_routes = self.routes.iter().flat_map(|route| &route.directives);
        let patterns = self.routes.iter().filter(|route| !route.is_prefix());
        HttpSite {
            name: Some(self.name.clone()),
            routes: self.routes.iter().map(Route::http_route).collect(),
            denied_prefixes: self
                .denied
                .iter()
                .map(|path| path.value.to_string())
                .collect(),
            has_login: self.login.is_some(),
            proxy_only_settings: (self.logins().map(|set| ("basic_auth", &set.origin)))
                .chain(self.headers.iter().map(|set| ("header", &set.origin)))
                .chain(
                    self.maintenance
                        .iter()
                        .map(|set| ("maintenance", &set.origin)),
                )
                .chain(self.directives.iter().map(|set| ("directive", &set.origin)))
                .chain(of_routes.map(|set| ("directive", &set.origin)))
                .chain(patterns.map(|route| ("with(Route::matching(…))", &route.origin)))
                .map(|(option, origin)| (option, origin.clone()))
                .collect(),
        }
    }

    pub(in crate::product) fn prefix_routes(&self) -> impl Iterator<Item = &Route> + Clone {
        self.routes.iter().filter(|route| route.is_prefix())
    }

    /// Its own user of basic authentication, and those of its routes.
    pub(in crate::product) fn logins(&self) -> impl Iterator<Item = &Setting<LoginName>> {
        let of_routes = self.routes.iter().flat_map(|route| &route.login);
        self.login.iter().chain(of_routes)
    }

    /// The names that it serves: its own and, if it has them, all below it.
    pub(in crate::product) fn names(&self) -> Vec<CertificateName> {
        let below = self
            .includes_subdomains
            .then(|| checked(&format!("*.{}", self.name)));
        [checked(self.name.as_str())]
            .into_iter()
            .chain(below)
            .collect()
    }
}

impl Route {
    pub(in crate::product) fn http_route(&self) -> HttpRoute {
        HttpRoute {
            path: self.path.to_string(),
            pattern: self.pattern.clone(),
            to: self.to.clone(),
            assets: self.assets,
            is_public: self.public,
            origin: self.origin.clone(),
        }
    }

    /// Whether it takes all paths that begin with its own.
    pub(in crate::product) fn is_prefix(&self) -> bool {
        self.pattern.is_none()
    }

    /// Its prefix, or `~` and its regular expression.
    pub(in crate::product) fn paths(&self) -> String {
        match &self.pattern {
            Some(pattern) => format!("~{}", pattern.text),
            None => self.path.to_string(),
        }
    }

    /// Whether its requests are gRPC calls.
    pub(in crate::product) fn is_grpc(&self) -> bool {
        self.to.endpoint == plan::Route::GRPC
    }

    /// How long its balancer waits for the next part of an answer: as the route says, or else as the balancer does.
    pub(in crate::product) fn idle_timeout(
        &self,
        of_balancer: Option<&Setting<Duration>>,
        default: Duration,
    ) -> Setting<Duration> {
        let set = self.timeout.as_ref().or(of_balancer);
        set.cloned()
            .unwrap_or_else(|| Setting::new(default, self.origin.clone()))
    }

    /// The route as its balancer declares it. `idle_timeout` is how long the balancer waits for the next part of an answer.
    pub(in crate::product) fn forwarded(&self, timeout: Setting<Duration>) -> ForwardedRoute {
        ForwardedRoute {
            path: self.path.to_string(),
            to: self.to.clone(),
            idle_timeout: timeout,
            origin: self.origin.clone(),
        }
    }

    /// The longest time that a request of this route may have to wait for the next part of an answer from an endpoint. If the
    /// endpoint forwards requests to other services, paths that a longer route in `routes` matches do not count.
    pub(in crate::product) fn max_response_time<'e, 'r>(
        &self,
        endpoint: &'e Endpoint,
        routes: impl Iterator<Item = &'r Route> + Clone,
    ) -> Option<&'e Setting<Duration>> {
        let own_path = self.path.as_str();
        let is_routed_here = |path: &str| {
            let competitors = routes
                .clone()
                .filter(|route| self.is_prefix() && route.is_prefix());
            let mut competing_path = competitors.map(|route| route.path.as_str());
            path.starts_with(own_path)
                && !competing_path.any(|competing_path| {
                    competing_path.len() > own_path.len() && path.starts_with(competing_path)
                })
        };
        let onward_routes = &endpoint.forwarded_routes;
        let whole = onward_routes
            .iter()
            .filter(|onward_route| own_path.starts_with(&onward_route.path));
        let parts = onward_routes
            .iter()
            .filter(|onward_route| is_routed_here(&onward_route.path));
        whole
            .max_by_key(|onward_route| onward_route.path.len())
            .into_iter()
            .chain(parts)
            .map(|onward_route| &onward_route.idle_timeout)
            .chain(&endpoint.patience)
            .max_by_key(|timeout| timeout.value)
    }
}

impl fmt::Display for VirtualHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let redirect = self.redirect.iter();
        let redirect = redirect.map(|to| format!("redirects to {}", to.value));
        let routes = self.routes.iter().map(ToString::to_string);
        let denied = self
            .denied
            .iter()
            .map(|path| format!("denies {}", path.value));
        let mut routes: Vec<String> = routes.chain(denied).chain(redirect).collect();
        routes.extend(
            self.login
                .iter()
                .map(|set| format!("basic auth for {}", set.value)),
        );
        let headers = self.headers.iter().map(|set| &set.value);
        routes.extend(headers.map(|(name, value)| format!("{name}: {value}")));
        routes.extend(self.maintenance.iter().map(|_| "in maintenance".to_owned()));
        routes.extend(self.directives.iter().map(|set| set.value.to_string()));
        let below = if self.includes_subdomains {
            " and below"
        } else {
            ""
        };
        write!(f, "{}{below} ({})", self.name, routes.join(", "))
    }
}

impl Nested for VirtualHost {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            name,
            includes_subdomains,
            routes,
            denied,
            redirect,
            login,
            headers,
            maintenance,
            directives,
            refused: _,
        } = self;
        leaves.name(name);
        leaves.flag("below", *includes_subdomains);
        for route in routes {
            leaves.add_nested("route", &|leaves| route.leaves(leaves));
        }
        leaves.settings("deny", denied);
        leaves.setting("redirects_to", redirect);
        leaves.setting("basic_auth", login);
        for header in headers {
            let (name, value) = &header.value;
            leaves.entry("header", name, value, &header.origin);
        }
        if let Some(page) = maintenance {
            leaves.digest("maintenance", page.value.as_str());
        }
        leaves.settings("directive", directives);
    }
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} to {} of {}",
            self.paths(),
            self.to.endpoint,
            self.to.component
        )?;
        if self.streaming {
            write!(f, ", streaming")?;
        }
        if self.unbuffered {
            write!(f, ", unbuffered")?;
        }
        if self.sticky {
            write!(f, ", sticky")?;
        }
        if self.assets {
            write!(f, ", assets")?;
        }
        if self.public {
            write!(f, ", public")?;
        }
        if let Some(timeout) = &self.timeout {
            write!(f, ", {}", timeout.value)?;
        }
        if let Some(user) = &self.login {
            write!(f, ", basic auth for {}", user.value)?;
        }
        for directive in &self.directives {
            write!(f, ", {}", directive.value)?;
        }
        Ok(())
    }
}

impl Nested for Route {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            path: _,
            pattern,
            to,
            streaming,
            unbuffered,
            sticky,
            assets,
            public,
            timeout,
            login,
            directives,
            origin,
            refused: _,
        } = self;
        leaves.set_origin(origin);
        leaves.key(&self.paths());
        leaves.value("", to);
        // The key has its brackets escaped.
        leaves.optional("regex", &pattern.as_ref().map(|pattern| &pattern.text));
        leaves.flag("streaming", *streaming);
        leaves.flag("unbuffered", *unbuffered);
        leaves.flag("sticky", *sticky);
        leaves.flag("assets", *assets);
        leaves.flag("public", *public);
        leaves.setting("timeout", timeout);
        leaves.setting("basic_auth", login);
        leaves.settings("directive", directives);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_denied_path_has_its_own_line() {
        let site = VirtualHost::new("shop.example.com").deny("/admin");
        let leaves = Leaves::collect("serves", &|leaves| site.leaves(leaves));
        let denied = leaves.iter().find(|leaf| leaf.value == "/admin").unwrap();
        assert!(denied.origin.is_some());
    }
}
