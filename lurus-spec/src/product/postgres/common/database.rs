//! Databases, as an author describes them.
//!
//! In: a name, an owner and extensions. Out: a checked [`SqlDatabase`]. This module knows no server.

use std::fmt;
use std::str::FromStr;

use crate::component::NamedValue;
use crate::literal::{Input, Literal, LiteralError, literal};
use crate::model::leaves::{Leaves, Nested};
use crate::model::{ChangeCost, OptionCost, Refused, Setting, accept, accept_corrected, set_once};
use crate::plan::checked;
use crate::product::postgres::common::{Locale, SourceCa, SourceUrl, SqlName};
use crate::report::Origin;

literal! {
    /// The name of an extension, as `CREATE EXTENSION` takes it: `a`–`z`, `0`–`9`, `_` and `-`.
    ///
    /// Good: `vector`, `uuid-ossp`. Bad: `pgvector.so`, `PostGIS`.
    pub struct ExtensionName(check_extension);
}

literal! {
    /// A server encoding: `UTF8`, `LATIN1`, `SQL_ASCII`.
    pub struct Encoding(check_encoding);
}

literal! {
    /// The name of a publication: at most 63 of `a`–`z`, `0`–`9` and `_`.
    pub struct PublicationName(check_publication);
}

fn check_publication(text: &str) -> Result<(), LiteralError> {
    let fits = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
    if (1..=63).contains(&text.len()) && text.bytes().all(fits) {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "the name of a publication",
        text,
        "write lower-case letters, digits and `_`, such as `dbz_publication`",
    ))
}

const ENCODINGS: &[&str] = &[
    "EUC_CN",
    "EUC_JIS_2004",
    "EUC_JP",
    "EUC_KR",
    "EUC_TW",
    "ISO_8859_5",
    "ISO_8859_6",
    "ISO_8859_7",
    "ISO_8859_8",
    "KOI8R",
    "KOI8U",
    "LATIN1",
    "LATIN10",
    "LATIN2",
    "LATIN3",
    "LATIN4",
    "LATIN5",
    "LATIN6",
    "LATIN7",
    "LATIN8",
    "LATIN9",
    "SQL_ASCII",
    "UTF8",
    "WIN1250",
    "WIN1251",
    "WIN1252",
    "WIN1253",
    "WIN1254",
    "WIN1255",
    "WIN1256",
    "WIN1257",
    "WIN1258",
    "WIN866",
    "WIN874",
    "MULE_INTERNAL",
];

fn check_extension(text: &str) -> Result<(), LiteralError> {
    let fits = |byte: u8| {
        byte.is_ascii_lowercase() || byte.is_ascii_digit() || matches!(byte, b'_' | b'-')
    };
    if text.starts_with(|first: char| first.is_ascii_lowercase())
        && text.bytes().all(fits)
        && text.len() <= 63
    {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "the name of an extension",
        text,
        "write it as `CREATE EXTENSION` takes it, such as `vector`",
    ))
}

fn check_encoding(text: &str) -> Result<(), LiteralError> {
    if ENCODINGS.contains(&text) {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "a PostgreSQL encoding",
        text,
        "write `UTF8`, or another server encoding, such as `LATIN1`",
    ))
}

/// A database, with its owner, encoding, locale and extensions, and the source from which it moves in.
///
/// ```
/// use lurus_spec::prelude::*;
///
/// let reports = SqlDatabase::new("reports").owner("reporting").extension("vector");
/// assert_eq!(reports.to_string(), "reports (owner reporting, extension vector)");
/// ```
#[derive(Clone, Debug)]
pub struct SqlDatabase {
    pub(in crate::product) name: SqlName,
    /// One, if the description is right.
    pub(in crate::product) owners: Vec<Setting<SqlName>>,
    pub(in crate::product) encoding: Option<Encoding>,
    pub(in crate::product) locale: Option<Setting<Locale>>,
    pub(in crate::product) source: Option<Setting<SourceUrl>>,
    pub(in crate::product) source_ca: Option<Setting<SourceCa>>,
    pub(in crate::product) extensions: Vec<Setting<ExtensionName>>,
    pub(in crate::product) publications: Vec<Publication>,
    pub(in crate::product) refused: Vec<Refused>,
}

/// What a logical replication slot decodes.
#[derive(Clone, Debug)]
pub(in crate::product) struct Publication {
    pub(in crate::product) name: PublicationName,
    pub(in crate::product) has_all_tables: bool,
}

impl SqlDatabase {
    /// A database that belongs to the role of the applications, without anything in it.
    pub(in crate::product) fn empty(name: SqlName) -> Self {
        Self {
            name,
            owners: Vec::new(),
            encoding: None,
            locale: None,
            source: None,
            source_ca: None,
            extensions: Vec::new(),
            publications: Vec::new(),
            refused: Vec::new(),
        }
    }

    #[track_caller]
    fn with_publication(
        mut self,
        option: &'static str,
        name: Input<PublicationName>,
        has_all_tables: bool,
    ) -> Self {
        let name = accept(&mut self.refused, option, name, Origin::caller());
        self.publications
            .retain(|publication| Some(&publication.name) != name.as_ref());
        self.publications.extend(name.map(|name| Publication {
            name,
            has_all_tables,
        }));
        self
    }
}

#[lurus_macros::manual]
impl SqlDatabase {
    /// A database that belongs to the application role.
    #[track_caller]
    pub fn new(name: impl Into<Input<SqlName>>) -> Self {
        let mut refused = Vec::new();
        let name = accept_corrected(&mut refused, "new", name.into(), Origin::caller());
        Self {
            refused,
            ..Self::empty(name.unwrap_or_else(|| checked("unnamed")))
        }
    }

    /// The user or group that owns it, and may create tables in it, instead of the application role. A new owner also gets
    /// the existing tables, and the former one loses them, unless it is a member of the new one.
    #[must_use]
    #[track_caller]
    pub fn owner(mut self, user: impl Into<Input<SqlName>>) -> Self {
        let origin = Origin::caller();
        let user = accept(&mut self.refused, "owner", user.into(), origin.clone());
        self.owners
            .extend(user.map(|user| Setting::new(user, origin)));
        self
    }

    /// An extension to create in it, such as `pgcrypto`. Each call adds one.
    #[must_use]
    #[track_caller]
    pub fn extension(mut self, name: impl Into<Input<ExtensionName>>) -> Self {
        let origin = Origin::caller();
        let name = accept(&mut self.refused, "extension", name.into(), origin.clone());
        self.extensions
            .extend(name.map(|name| Setting::new(name, origin)));
        self
    }

    /// A publication of all its tables, which exists before the database's logical slots. PostgreSQL then refuses `UPDATE` and `DELETE`
    /// on tables without a primary key. One that exists already is left as it is.
    #[must_use]
    #[track_caller]
    pub fn publication(self, name: impl Into<Input<PublicationName>>) -> Self {
        self.with_publication("publication", name.into(), true)
    }

    /// The same without any table. It belongs to the database's owner, whose migrations run `ALTER PUBLICATION … ADD TABLE …`.
    #[must_use]
    #[track_caller]
    pub fn empty_publication(self, name: impl Into<Input<PublicationName>>) -> Self {
        self.with_publication("empty_publication", name.into(), false)
    }

    /// Its character encoding; `UTF8` unless set. Only a new database can get another encoding.
    #[must_use]
    #[track_caller]
    pub fn encoding(mut self, encoding: impl Into<Input<Encoding>>) -> Self {
        let origin = Origin::caller();
        let encoding = accept(&mut self.refused, "encoding", encoding.into(), origin);
        self.encoding = encoding.or(self.encoding);
        self
    }

    /// How its text sorts: `en_US.UTF-8`, `C.UTF-8`, `C`, or an ICU locale such as `de-DE`. Unless set, it sorts by code point.
    /// Only a new database can get another locale, so `gen` refuses a change. Citus always has `C.UTF-8`.
    #[must_use]
    #[track_caller]
    pub fn locale(mut self, locale: impl Into<Input<Locale>>) -> Self {
        let origin = Origin::caller();
        let locale = accept(&mut self.refused, "locale", locale.into(), origin.clone());
        self.locale = locale.map(|locale| Setting::new(locale, origin));
        self
    }

    /// The existing database from which it moves in, as in `postgresql://mover@old.example.com:5432/shop`. `secrets` asks for the
    /// password, and the runbook has the steps ("Move in"). It needs `Patroni`. Adding or removing it costs a rolling restart.
    #[must_use]
    #[track_caller]
    pub fn source(mut self, url: impl Into<Input<SourceUrl>>) -> Self {
        let origin = Origin::caller();
        let url = accept(&mut self.refused, "source", url.into(), origin.clone());
        if let Some(url) = url {
            let help = "describe a database for each source";
            let new = Setting::new(url, origin);
            set_once(&mut self.refused, "source", &mut self.source, new, help);
        }
        self
    }

    /// The CA certificates with which members verify the source, as in `include_str!("source-ca.pem")`. Without them, its
    /// certificate has to be from a public CA.
    #[must_use]
    #[track_caller]
    pub fn source_ca(mut self, pem: impl Into<Input<SourceCa>>) -> Self {
        let origin = Origin::caller();
        let pem = accept(&mut self.refused, "source_ca", pem.into(), origin.clone());
        if let Some(pem) = pem {
            let help = "pass the certificates in one text";
            let new = Setting::new(pem, origin);
            set_once(
                &mut self.refused,
                "source_ca",
                &mut self.source_ca,
                new,
                help,
            );
        }
        self
    }
}

/// What it costs to change the locale or the source of a database that stays.
pub(in crate::product) fn change_cost(
    option: &str,
    before: Option<&str>,
    after: Option<&str>,
) -> Option<ChangeCost> {
    let both = [before?, after?].map(NamedValue::parse);
    if option != "database" || both[0].name != both[1].name {
        return None;
    }
    let detail = |word: &str| {
        both.each_ref()
            .map(|own| own.details.iter().find_map(|it| it.strip_prefix(word)))
    };
    let (cost, warning) = match (detail("locale "), detail("source ")) {
        ([before, after], _) if before != after => (
            OptionCost::DataDanger,
            Some(
                "an existing database keeps its locale, because its indexes are sorted by it: describe a new database, and restore a dump into it; or, if this one is empty, drop it after the rollout, and it is created again",
            ),
        ),
        (_, [Some(_), None]) => (
            OptionCost::Recreate,
            Some(
                "end the move first, with `move.py finish` or `abort`: otherwise its slot fills the source's disk, or its recorded changes fill the cluster's",
            ),
        ),
        (_, [None, Some(_)]) => (OptionCost::Recreate, None),
        _ => return None,
    };
    Some(ChangeCost { cost, warning })
}

impl FromStr for SqlDatabase {
    type Err = LiteralError;

    fn from_str(name: &str) -> Result<Self, LiteralError> {
        name.parse().map(Self::empty)
    }
}

// So a setter takes a plain name, too.
impl Literal for SqlDatabase {}

impl From<SqlName> for Input<SqlDatabase> {
    fn from(name: SqlName) -> Self {
        Self::Valid(SqlDatabase::empty(name))
    }
}

impl From<&SqlName> for Input<SqlDatabase> {
    fn from(name: &SqlName) -> Self {
        name.clone().into()
    }
}

/// `reports (owner reporting, extension vector)`; a plain one is its name.
impl fmt::Display for SqlDatabase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let owners = self.owners.iter().map(|set| format!("owner {}", set.value));
        let encoding = self.encoding.iter().map(|it| format!("encoding {it}"));
        let extensions = self.extensions.iter();
        let extensions = extensions.map(|set| format!("extension {}", set.value));
        let locale = self
            .locale
            .iter()
            .map(|set| format!("locale {}", set.value));
        let source = self
            .source
            .iter()
            .map(|set| format!("source {}", set.value));
        let ca = self.source_ca.iter().map(|_| "verified source".to_owned());
        let publications =
            self.publications
                .iter()
                .map(|publication| match publication.has_all_tables {
                    true => format!("publication {}", publication.name),
                    false => format!("empty publication {}", publication.name),
                });
        let details = owners
            .chain(encoding)
            .chain(locale)
            .chain(extensions)
            .chain(publications);
        with_details(f, &self.name, details.chain(source).chain(ca))
    }
}

impl Nested for SqlDatabase {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            name,
            owners,
            encoding,
            locale,
            source,
            source_ca,
            extensions,
            publications,
            refused: _,
        } = self;
        leaves.name(name);
        leaves.settings("owner", owners);
        leaves.optional("encoding", encoding);
        leaves.setting("locale", locale);
        leaves.setting("source", source);
        if let Some(ca) = source_ca {
            leaves.digest("source_ca", ca.value.as_str());
        }
        leaves.settings("extension", extensions);
        for Publication {
            name,
            has_all_tables,
        } in publications
        {
            let tables = if *has_all_tables {
                "all tables"
            } else {
                "empty"
            };
            leaves.add_nested("publication", &|leaves| {
                leaves.key(name);
                leaves.value("", &tables);
            });
        }
    }
}

/// A name with what is said of it in brackets.
pub(super) fn with_details(
    f: &mut fmt::Formatter<'_>,
    name: &SqlName,
    details: impl Iterator<Item = String>,
) -> fmt::Result {
    let details: Vec<String> = details.collect();
    write!(f, "{}", NamedValue::new(name.as_str(), &details))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plain_name_is_a_database_as_before() {
        let typed: Input<SqlDatabase> = "orders".into();
        let name: SqlName = checked("orders");
        let named: Input<SqlDatabase> = name.into();
        for input in [typed, named] {
            assert_eq!(
                input.valid().map(ToString::to_string).as_deref(),
                Some("orders")
            );
        }
        let bad: Input<SqlDatabase> = "my orders".into();
        assert!(bad.refusal().is_some());
        assert_eq!(SqlDatabase::new("x").extension("a b").refused.len(), 1);
    }
}
