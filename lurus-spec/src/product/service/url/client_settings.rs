//! Checks what a service gets beside the address of a store: a password, a TLS setting and the CA.

use crate::component::{EndpointRef, FreeText, Part, Transport};
use crate::plan::Tls;
use crate::product::service::url::{Endpoints, URLS};
use crate::report::Diagnostic;

/// How the variables of a driver begin, by its protocol.
const DRIVER_PREFIXES: [(&str, &[&str]); 4] = [
    ("postgresql", &["PG", "POSTGRES", "DATABASE", "DB"]),
    ("redis", &["REDIS", "VALKEY"]),
    ("nats", &["NATS"]),
    ("clickhouse", &["CLICKHOUSE"]),
];

/// The variables, files and commands of one service.
pub(super) struct ClientSettings<'a> {
    pub(super) endpoints: &'a Endpoints<'a>,
    pub(super) texts: &'a [FreeText],
}

impl ClientSettings<'_> {
    pub(super) fn parts(&self) -> impl Iterator<Item = &Part> {
        self.texts.iter().flat_map(|typed| typed.value.parts())
    }

    /// Each complete address with its text. `L0420` reports a host without its port.
    pub(super) fn addresses(&self) -> Vec<(&EndpointRef, &FreeText)> {
        let has_port = |to: &EndpointRef| {
            self.parts()
                .any(|part| matches!(part, Part::Port(of) if of == to))
        };
        let mut found = Vec::new();
        for typed in self.texts {
            for part in typed.value.parts() {
                if let Part::Addresses(to) = part {
                    found.push((to, typed));
                } else if let Part::Host(to) = part
                    && has_port(to)
                {
                    found.push((to, typed));
                }
            }
        }
        found
    }

    fn is_same_store(&self, one: &EndpointRef, other: &EndpointRef) -> bool {
        self.endpoints.owner(one) == self.endpoints.owner(other)
    }

    pub(super) fn has_password(&self, to: &EndpointRef) -> bool {
        let Some(server) = self.endpoints.server(to) else {
            return false;
        };
        let logins = || server.login.iter().chain(&server.logins);
        self.parts().any(|part| {
            if let Part::Password(of)
            | Part::PasswordOf { endpoint: of, .. }
            | Part::Urls { endpoint: of, .. } = part
            {
                return self.is_same_store(of, to);
            }
            matches!(part, Part::Secret(name) if logins().any(|login| login.password == *name))
        })
    }

    /// Whether a value changes when the store turns TLS on, or a text has the path of the CA.
    fn is_tls_aware(&self, to: &EndpointRef) -> bool {
        self.parts().any(|part| {
            if let Part::IfTls { endpoint, .. }
            | Part::WithTls { endpoint, .. }
            | Part::Transport { endpoint, .. }
            | Part::Urls { endpoint, .. }
            | Part::CaFile(endpoint) = part
            {
                return self.is_same_store(endpoint, to);
            }
            matches!(part, Part::Text(text) if text.contains(Tls::AUTHORITY))
        })
    }

    /// All stores have one CA, so that of another store counts, unless it is in a variable of that store's driver.
    pub(super) fn has_ca(&self, to: &EndpointRef) -> bool {
        self.texts.iter().any(|typed| {
            let is_usable = |of: &EndpointRef| {
                let is_shared = self.is_same_store(of, to) || !self.is_for_other_driver(typed, of, to);
                is_shared && self.endpoints.transport(of).uses_cluster_ca()
            };
            typed.value.parts().iter().any(|part| {
                matches!(part, Part::CaFile(of) if is_usable(of))
                    || matches!(part, Part::Text(text) | Part::IfTls { with: text, .. } if text.contains(Tls::AUTHORITY))
            })
        })
    }

    fn is_for_other_driver(&self, typed: &FreeText, of: &EndpointRef, to: &EndpointRef) -> bool {
        let protocol = self.endpoints.protocol(of);
        let variable = typed.variable().unwrap_or_default().to_ascii_uppercase();
        let driver = DRIVER_PREFIXES.iter().filter(|(own, _)| *own == protocol);
        let mut prefixes = driver.flat_map(|(_, prefixes)| prefixes.iter());
        protocol != self.endpoints.protocol(to)
            && prefixes.any(|prefix| variable.split('_').any(|word| word.starts_with(prefix)))
    }

    pub(super) fn missing_password(
        &self,
        to: &EndpointRef,
        typed: &FreeText,
    ) -> Option<Diagnostic> {
        self.endpoints.server(to)?.login.as_ref()?;
        // Redis has a default user.
        let help = match self.endpoints.protocol(to).starts_with("redis") {
            true => "pass its `.password()` in the variable that the program reads",
            false => {
                "pass its `.user_name()` and `.password()` in the variables that the program reads"
            }
        };
        (!self.has_password(to)).then(|| {
            URLS.warning(format!(
                "the address in {} comes without a password",
                typed.location
            ))
            .primary(
                typed.origin.clone(),
                format!("`{}` asks for one", to.component),
            )
            .help(help)
        })
    }

    pub(super) fn missing_tls(&self, to: &EndpointRef, typed: &FreeText) -> Option<Diagnostic> {
        let (store, transport) = (&to.component, self.endpoints.transport(to));
        let warning = |what: &str, why: String| {
            URLS.warning(format!(
                "the address in {} comes without {what}",
                typed.location
            ))
            .primary(typed.origin.clone(), why)
        };
        if transport != Transport::Plaintext && !self.is_tls_aware(to) {
            let switch = match self.endpoints.protocol(to) {
                "postgresql" => "`.ssl_mode()`",
                _ => "`.tls()`",
            };
            let help = format!(
                "pass its {switch} and its `.ca_file()` in the variables that the program reads"
            );
            let finding = warning("a TLS setting", format!("`{store}` expects TLS there"));
            return Some(
                finding
                    .note("a setting that is typed as text does not follow the store")
                    .help(help),
            );
        }
        (transport.uses_cluster_ca() && !self.has_ca(to)).then(|| {
            warning(
                "the cluster's CA",
                format!("no variable has the CA of `{store}`"),
            )
            .help("pass its `.ca_file()` in the variable that the program reads")
        })
    }
}
