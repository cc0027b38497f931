//! Which requests an author's `location` takes, and what it does with them.

use crate::component::EndpointRef;
use crate::product::common::http::nginx_syntax::Statement;
use crate::product::nginx::parsed::statements;
use crate::product::nginx::{Nginx, VirtualHost};

/// A `location` that clients can request.
pub(in crate::product::nginx) struct Location<'a> {
    /// `=`, `^~`, `~` or `~*`; empty for a plain prefix.
    pub(in crate::product::nginx) modifier: &'a str,
    /// A path, or a regular expression.
    pub(in crate::product::nginx) path: &'a str,
    children: Vec<Statement<'a>>,
}

impl<'a> Location<'a> {
    pub(in crate::product::nginx) fn parse_public(statement: &Statement<'a>) -> Option<Self> {
        Self::parse(statement)
            .filter(|own| !own.path.starts_with('@') && !own.has_directive("internal"))
    }

    /// Also one that only Nginx itself can request.
    pub(in crate::product::nginx) fn parse(statement: &Statement<'a>) -> Option<Self> {
        let (modifier, path) = match statement.words[..] {
            ["location", modifier, path] => (modifier, path),
            ["location", both] => ["=", "~*", "~", ""]
                .into_iter()
                .find_map(|modifier| Some((modifier, both.strip_prefix(modifier)?)))?,
            _ => return None,
        };
        Some(Self {
            modifier,
            path,
            children: statement.children(),
        })
    }

    fn has_directive(&self, name: &str) -> bool {
        self.children.iter().any(|child| child.name() == name)
    }

    pub(in crate::product::nginx) fn is_pattern(&self) -> bool {
        self.modifier.starts_with('~')
    }

    /// Whether Nginx can choose it without trying the regular expressions before it, which deny paths.
    pub(super) fn skips_denials(&self) -> bool {
        matches!(self.modifier, "=" | "^~")
            || (!self.is_pattern() && self.has_directive("location"))
    }

    /// Whether it takes every request of the route with this path. Of regular expressions, only plain beginnings are understood.
    pub(super) fn covers(&self, route: &str) -> bool {
        if !self.is_pattern() {
            return self.modifier != "=" && self.path == route;
        }
        let pattern = self.path.trim_start_matches('^');
        let beginning = ["(.*)$", ".*$", "(.*)", ".*", ".+", "."]
            .into_iter()
            .find_map(|anything| pattern.strip_suffix(anything));
        route.starts_with(beginning.unwrap_or(pattern))
    }

    /// Whether it can take a request of the route with this path. Of a regular expression, only a plain beginning rules that out.
    pub(super) fn may_match(&self, route: &str) -> bool {
        if !self.is_pattern() {
            return self.path.starts_with(route) || route.strip_suffix('/') == Some(self.path);
        }
        let Some(anchored) = self.path.strip_prefix('^') else {
            return true;
        };
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "/_-".contains(c);
        let mut plain = anchored.find(|c| !is_plain(c)).unwrap_or(anchored.len());
        if anchored[plain..].starts_with(['?', '*', '{']) {
            plain = plain.saturating_sub(1);
        }
        // An alternative outside any group has a beginning of its own.
        let mut depth = 0;
        let has_alternatives = anchored.chars().any(|c| {
            depth += i32::from(c == '(') - i32::from(c == ')');
            c == '|' && depth <= 0
        });
        let mut both = anchored[..plain].chars().zip(route.chars());
        has_alternatives || both.all(|(own, other)| own.eq_ignore_ascii_case(&other))
    }

    /// Whether its requests get an answer. Otherwise Nginx looks for a file, and the edge has none.
    pub(super) fn has_handler(&self) -> bool {
        self.children.iter().any(|child| match child.name() {
            "return" | "rewrite" | "empty_gif" | "stub_status" => true,
            "deny" => child.word(1) == "all" && !self.has_directive("allow"),
            "try_files" => child.words.last().is_some_and(|to| to.starts_with('@')),
            name => name.ends_with("_pass") || name.starts_with("content_by"),
        })
    }
}

/// Whether a route or a directive has the `location` for all remaining paths.
pub(in crate::product::nginx) fn has_root(host: &VirtualHost) -> bool {
    let own = statements(&host.directives);
    let mut locations = own.iter().filter_map(Location::parse);
    host.prefix_routes().any(|route| route.path.as_str() == "/")
        || locations.any(|one| one.path == "/" && matches!(one.modifier, "" | "^~"))
}

/// For a `proxy_pass` to the service of a route, the path that it names, which is usually empty.
pub(super) fn passed_path<'a>(nginx: &Nginx, statement: &Statement<'a>) -> Option<&'a str> {
    let ["proxy_pass", url] = statement.words[..] else {
        return None;
    };
    let url = url.strip_prefix("http://")?;
    let (name, path) = url.split_at(url.find(['/', '$']).unwrap_or(url.len()));
    let is_own = nginx
        .routes()
        .any(|route| name.starts_with(&upstream(&route.to)));
    is_own.then_some(path)
}

/// Whether a block sends its requests to a server of the author's, which needs other headers than the services.
pub(super) fn has_custom_upstream(nginx: &Nginx, block: &Statement<'_>) -> bool {
    block
        .children()
        .iter()
        .any(|child| child.name() == "proxy_pass" && passed_path(nginx, child).is_none())
}

/// The upstream of an endpoint.
pub(super) fn upstream(endpoint: &EndpointRef) -> String {
    format!("{}.{}", endpoint.component, endpoint.endpoint)
}

/// The upstream of an endpoint for the requests that it forwards to one service.
pub(super) fn upstream_of(endpoint: &EndpointRef, service: &EndpointRef) -> String {
    format!("{}.{}", upstream(endpoint), upstream(service))
}

pub(super) fn asset_upstream(endpoint: &EndpointRef) -> String {
    format!("{}.assets", upstream(endpoint))
}
