//! Who may request which path of a virtual host, by the rules of Nginx. Checks, guarantees and the configuration all read this.
//!
//! A seeded test, `tests/servers/edge/directives/access.rs`, compares this model with the real Nginx.

use std::collections::BTreeSet;

use super::parsed::statements;
use super::{LoginName, Nginx, Route, VirtualHost};
use crate::guarantees::{AddressRange, Clients};
use crate::model::Setting;
use crate::product::common::http::nginx_syntax::Statement;

/// Where `nginx.sh` writes a password file for each user of `.basic_auth(…)`.
pub(super) const PASSWORD_DIR: &str = "/tmp/users/";

/// The access rules that apply in a block.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Policy {
    /// Whether each entry allows, and whom. The first one that matches a client decides.
    pub(super) access_list: Vec<(bool, AddressRange)>,
    pub(super) requires_password: bool,
    pub(super) password_file: Option<String>,
    pub(super) auth_request: Option<String>,
    pub(super) satisfies_any: bool,
    /// The directives of a route that restrict it in ways that Lurus does not evaluate.
    pub(super) conditions: BTreeSet<String>,
}

impl Policy {
    pub(super) fn of_edge(nginx: &Nginx) -> Self {
        Self::default().nested_block(None, &statements(&nginx.directives))
    }

    pub(super) fn of_site(nginx: &Nginx, host: &VirtualHost) -> Self {
        Self::of_edge(nginx).nested_block(host.login.as_ref(), &statements(&host.directives))
    }

    pub(super) fn of_route(&self, route: &Route, inherited: &[String]) -> Self {
        let own = statements(&route.directives);
        let mut policy = self
            .with_generated(inherited)
            .nested_block(route.login.as_ref(), &own);
        let conditions = own.iter().filter(|statement| may_restrict(statement));
        policy.conditions = conditions.map(as_fact).collect();
        policy
    }

    pub(super) fn with_generated(&self, generated: &[String]) -> Self {
        self.nested_block(None, &Statement::parse(&generated.concat()))
    }

    /// A block inside this one. It inherits each rule that it does not have, and the list only as a whole.
    pub(super) fn nested_block(
        &self,
        login: Option<&Setting<LoginName>>,
        statements: &[Statement<'_>],
    ) -> Self {
        let mut inner = self.clone();
        if let Some(user) = login {
            inner.requires_password = true;
            inner.password_file = Some(format!("{PASSWORD_DIR}{}", user.value));
        }
        let list = access_entries(statements);
        if !list.is_empty() {
            inner.access_list = list;
        }
        for statement in statements {
            match statement.words[..] {
                ["auth_basic", realm] => inner.requires_password = realm != "off",
                ["auth_basic_user_file", file] => inner.password_file = Some(file.to_owned()),
                ["auth_request", to] => inner.auth_request = (to != "off").then(|| to.to_owned()),
                ["satisfy", how] => inner.satisfies_any = how == "any",
                _ => {}
            }
        }
        inner
    }

    /// The file of the password for which it asks. Without a file, Nginx asks for none.
    pub(super) fn required_password_file(&self) -> Option<&str> {
        let file = self.password_file.as_deref();
        file.filter(|_| self.requires_password)
    }

    /// The password and the subrequest.
    pub(super) fn logins(&self) -> Vec<String> {
        let password =
            self.required_password_file()
                .map(|file| match file.strip_prefix(PASSWORD_DIR) {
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
    pub(super) fn admitted_clients(&self) -> Vec<Clients> {
        let logins = self.logins();
        let is_any = self.satisfies_any && !logins.is_empty();
        let clients = |from, excluded, logins: &[String]| Clients {
            sources: from,
            excluded,
            conditions: self.conditions.iter().chain(logins).cloned().collect(),
        };
        // A client that no entry matches passes the list, but that does not stand in for a login.
        let others = (!is_any).then_some((true, AddressRange::ANYONE));
        let (mut all, mut denied) = (Vec::<Clients>::new(), Vec::<AddressRange>::new());
        for (allows, from) in self.access_list.iter().copied().chain(others) {
            let excluded = denied.iter().copied().filter(|other| other.overlaps(from));
            let more = clients(from, excluded.collect(), if is_any { &[] } else { &logins });
            if !more.is_subset_of(&all) {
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
                    .map(|one| clients(AddressRange::ANYONE, Vec::new(), one)),
            );
        }
        all
    }

    pub(super) fn has_login_or_list(&self) -> bool {
        let is_anybody = |clients: &Clients| {
            clients.sources.is_unlimited() && clients.conditions == self.conditions
        };
        !self.admitted_clients().iter().any(is_anybody)
    }

    /// Whether it admits everybody that another one admits.
    pub(super) fn admits_all_of(&self, other: &Self) -> bool {
        self == other || {
            let own = self.admitted_clients();
            other
                .admitted_clients()
                .iter()
                .all(|clients| clients.is_subset_of(&own))
        }
    }
}

/// The entries of a block's own list.
pub(super) fn access_entries(block: &[Statement<'_>]) -> Vec<(bool, AddressRange)> {
    let entries = block
        .iter()
        .filter_map(|statement| match statement.words[..] {
            [verb @ ("allow" | "deny"), "all"] => Some((verb == "allow", AddressRange::ANYONE)),
            [verb @ ("allow" | "deny"), network] => {
                Some((verb == "allow", AddressRange::parse(network)?))
            }
            _ => None,
        });
    entries.collect()
}

/// Whether a list refuses the clients that it does not name.
pub(super) fn denies_by_default(list: &[(bool, AddressRange)]) -> bool {
    let last = list.iter().find(|(_, from)| *from == AddressRange::ANYONE);
    last.is_some_and(|(allows, _)| !allows)
}

/// Whether a statement that a [`Policy`] has no field for may refuse requests.
pub(super) fn may_restrict(statement: &Statement<'_>) -> bool {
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
    pub(super) policy: Policy,
    /// For a regular expression, the route by prefix whose requests this is about. Empty if they have none.
    pub(in crate::product) prefix_route: String,
    /// Whether it has just the rules of its virtual host.
    pub(in crate::product) is_site_wide: bool,
    /// Whether the route itself says who gets in.
    pub(in crate::product) is_explicit: bool,
}

impl RouteAccess {
    /// A route of a proxy that has no guards.
    pub(in crate::product) fn unguarded(is_public: bool) -> Self {
        Self {
            policy: Policy::default(),
            prefix_route: String::new(),
            is_site_wide: true,
            is_explicit: is_public,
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
