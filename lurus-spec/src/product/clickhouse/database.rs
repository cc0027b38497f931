//! The databases of applications. Each has a user of the same name, who owns it.

use crate::component::{EndpointRef, Login, Part, Value};
use crate::literal::{Input, LiteralError, literal};
use crate::model::{ChangeCost, Meta, OptionCost, Refused, Setting, accept};
use crate::product::clickhouse::{ClickHouseRef, http_scheme, secure_parameter};
use crate::report::Origin;

literal! {
    /// The name of a ClickHouse database and of its owner. Good: `analytics`, `request_log`. Bad: `My-App`, `system`, `logs`.
    pub struct ClickHouseDatabase(check_name);
}

/// The databases and users of the server and of Lurus.
const RESERVED_NAMES: [&str; 8] = [
    "admin",
    "default",
    "information_schema",
    "logs",
    "logs_drill",
    "reader",
    "system",
    "writer",
];

/// The name is part of a secret's name.
const MAX_LENGTH: usize = 24;

fn check_name(text: &str) -> Result<(), LiteralError> {
    let is_word =
        |word: &str| !word.is_empty() && word.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9'));
    let why = if RESERVED_NAMES.contains(&text) {
        "the server has a database or a user of this name; write another, such as `analytics`"
    } else if !text.starts_with(char::is_alphabetic) || !text.split('_').all(is_word) {
        "write lower-case letters and digits, with `_` between words, as in `request_log`"
    } else if text.len() > MAX_LENGTH {
        &format!("write at most {MAX_LENGTH} characters")
    } else {
        return Ok(());
    };
    Err(LiteralError::not_a(
        "a name for a ClickHouse database",
        text,
        why,
    ))
}

impl ClickHouseDatabase {
    pub(super) fn secret_suffix(&self) -> String {
        format!("owner-{}-password", self.as_str().replace('_', "-"))
    }

    /// The prefix of the variables with the owner's password and its digest.
    pub(super) fn variable_prefix(&self) -> String {
        format!("CLICKHOUSE_OWNER_{}", self.as_str().to_ascii_uppercase())
    }

    pub(super) fn login(&self, meta: &Meta) -> Login {
        Login {
            user: self.to_string(),
            password: meta.secret(&self.secret_suffix()),
        }
    }
}

/// The login of a database's owner. Its host and port are those of `writer()` or `http()`.
#[derive(Clone, Debug)]
pub struct ClickHouseOwner {
    native: EndpointRef,
    http: EndpointRef,
    database: Option<Setting<ClickHouseDatabase>>,
    refused: Vec<Refused>,
}

impl ClickHouseOwner {
    pub(super) fn new(
        server: &ClickHouseRef,
        database: Input<ClickHouseDatabase>,
        origin: Origin,
    ) -> Self {
        let mut refused = Vec::new();
        let database = accept(&mut refused, "owner", database, origin.clone());
        Self {
            native: server.writer(),
            http: server.http(),
            database: database.map(|name| Setting::new(name, origin)),
            refused,
        }
    }

    fn name_at(&self, endpoint: &EndpointRef) -> Value {
        Value::new(self.database.iter().map(|set| Part::ResourceName {
            endpoint: endpoint.clone(),
            name: set.value.to_string(),
            origin: set.origin.clone(),
        }))
    }

    fn password_at(&self, endpoint: &EndpointRef) -> Value {
        let password = self.database.iter().map(|set| Part::PasswordOf {
            endpoint: endpoint.clone(),
            user: set.value.to_string(),
        });
        Value::new(password).with_refusals(self.refused.clone())
    }

    /// `user:password@address/database`
    fn location(&self, endpoint: &EndpointRef) -> Value {
        let login = self.name_at(endpoint) + ":" + self.password_at(endpoint);
        login + "@" + endpoint.clone() + "/" + self.name_at(endpoint)
    }
}

#[lurus_macros::manual]
impl ClickHouseOwner {
    /// The connection string for the native protocol: `clickhouse://name:password@address/name`. With TLS, it ends in `?secure=true`.
    pub fn dsn(&self) -> Value {
        "clickhouse://" + self.location(&self.native) + secure_parameter(&self.native)
    }

    /// The connection string for drivers that use HTTP: `http://name:password@address/name`, or `https://…` with TLS.
    pub fn http_dsn(&self) -> Value {
        http_scheme(&self.http) + self.location(&self.http)
    }

    /// The name of the database. The compiler checks that it is described.
    pub fn database(&self) -> Value {
        self.name_at(&self.native)
            .with_refusals(self.refused.clone())
    }

    /// The user to log in as.
    pub fn user_name(&self) -> Value {
        self.database()
    }

    /// The password of that user.
    pub fn password(&self) -> Value {
        self.password_at(&self.native)
    }
}

pub(super) fn change_cost(
    option: &str,
    before: Option<&str>,
    after: Option<&str>,
) -> Option<ChangeCost> {
    let is_removed = option == "database" && before.is_some() && before != after;
    is_removed.then_some(ChangeCost {
        cost: OptionCost::DataDanger,
        warning: Some(
            "a database that is no longer described keeps its tables, but has no owner \
             and no new backups; one with a new name starts empty",
        ),
    })
}
