//! The server from which a database moves in, as an author names it.

use crate::component::Whereabouts;
use crate::literal::{LiteralError, Port, literal};

literal! {
    /// The URL of a database outside the cluster, with a role and without its password. The server's certificate is verified,
    /// unless it ends with `?sslmode=require`, which accepts any, or with `?sslmode=disable`.
    ///
    /// Good: `postgresql://mover@old.example.com/shop`, `postgres://mover@10.0.9.5:6432/shop?sslmode=disable`.
    /// Bad: `old.example.com:5432`, `postgresql://mover:secret@old.example.com/shop`.
    pub struct SourceUrl(check_url);
}

literal! {
    /// CA certificates in PEM format, without a private key.
    pub struct SourceCa(check_ca);
}

/// The parts of a [`SourceUrl`].
#[derive(Debug)]
pub(in crate::product) struct Source<'u> {
    pub(in crate::product) user: &'u str,
    pub(in crate::product) host: Whereabouts,
    pub(in crate::product) port: Port,
    pub(in crate::product) database: &'u str,
    /// The `sslmode`, if the URL has one.
    pub(in crate::product) ssl_mode: Option<&'u str>,
}

impl Source<'_> {
    pub(in crate::product) fn is_encrypted(&self) -> bool {
        self.ssl_mode != Some("disable")
    }
}

impl SourceUrl {
    pub(in crate::product) fn parts(&self) -> Source<'_> {
        parse_url(self.as_str()).expect("it was read when it was accepted")
    }
}

fn check_url(text: &str) -> Result<(), LiteralError> {
    let refusal = |why| LiteralError::not_a("the URL of a source", text, why);
    parse_url(text).map(drop).map_err(refusal)
}

fn parse_url(text: &str) -> Result<Source<'_>, &'static str> {
    const URL_FORMAT_HELP: &str = "write it as in `postgresql://mover@old.example.com:5432/shop`";
    let Some(("postgresql" | "postgres", rest)) = text.split_once("://") else {
        return Err(URL_FORMAT_HELP);
    };
    let (user, rest) = rest.rsplit_once('@').ok_or(URL_FORMAT_HELP)?;
    if user.contains(':') {
        return Err("leave the password out: `cargo xtask secrets` says where to enter it");
    }
    let (rest, ssl_mode) = match rest.split_once("?sslmode=") {
        Some((rest, mode @ ("verify-full" | "require" | "disable"))) => (rest, Some(mode)),
        _ => (rest, None),
    };
    if rest.contains('?') {
        return Err(
            "the only parameter is `sslmode`, as `verify-full`, `require` or `disable`; `.source_ca(…)` takes the CA",
        );
    }
    let (address, database) = rest.split_once('/').ok_or(URL_FORMAT_HELP)?;
    let (host, port) = address.split_once(':').unwrap_or((address, "5432"));
    let fits = |c: char| c.is_ascii_alphanumeric() || "_-.@".contains(c);
    let is_name = |name: &str| !name.is_empty() && name.chars().all(fits);
    if !is_name(user) || !is_name(database) {
        return Err(URL_FORMAT_HELP);
    }
    Ok(Source {
        user,
        host: host.parse().or(Err(URL_FORMAT_HELP))?,
        port: port.parse().or(Err(URL_FORMAT_HELP))?,
        database,
        ssl_mode,
    })
}

fn check_ca(text: &str) -> Result<(), LiteralError> {
    if text.contains("-----BEGIN CERTIFICATE-----") && !text.contains("PRIVATE KEY") {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "a CA certificate",
        text.lines().next().unwrap_or_default(),
        "give the text of a PEM file without a private key, as in `include_str!(\"source-ca.pem\")`",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_has_a_role_a_host_and_a_database_and_nothing_else() {
        let source =
            parse_url("postgres://me@corp@10.0.9.5:6432/postgres?sslmode=disable").unwrap();
        assert_eq!((source.user, source.database), ("me@corp", "postgres"));
        assert_eq!((source.port.get(), source.is_encrypted()), (6432, false));
        for (text, why) in [
            ("old:5432", "write it as"),
            ("postgresql://old/shop", "write it as"),
            ("postgresql://me@old/", "write it as"),
            ("postgresql://me@old:0/shop", "write it as"),
            ("postgresql://me@old/shop host=x", "write it as"),
            ("postgresql://me:p@ss@old/shop", "leave the password out"),
            ("postgresql://me@old/shop?password=x", "the only parameter"),
        ] {
            assert!(parse_url(text).unwrap_err().starts_with(why), "{text}");
        }
    }
}
