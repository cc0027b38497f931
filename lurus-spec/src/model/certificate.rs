//! Certificates by reference: the names that a certificate covers, but never its content.
//!
//! In: the names that the issuer put into the certificate. Out: whether it covers a given name. The operator provides
//! its files: a component that uses a certificate requests them as [`ProvidedFiles`](crate::plan::ProvidedFiles) files.

use std::fmt;

use crate::literal::{DomainName, Input, LiteralError, Name, literal};
use crate::model::leaves::{Leaves, Nested};
use crate::model::{Refused, Setting, accept_corrected};
use crate::report::Origin;

literal! {
    /// A name that a certificate covers: a domain name, or `*.` and a domain name of two labels or more.
    ///
    /// Good: `api.lurus.cn`, `*.lurus.cn`. Bad: `*`, `*.cn`, `a*.lurus.cn`, `*.*.lurus.cn`.
    ///
    /// Exists because browsers accept a `*` only as the whole first label (RFC 6125, 6.4.3), and because no certificate
    /// authority signs a wildcard for a top-level domain.
    pub struct CertificateName(check_certificate_name);
}

fn check_certificate_name(text: &str) -> Result<(), LiteralError> {
    let refuse = |why: &str| Err(LiteralError::not_a("a certificate name", text, why));
    let domain = text.trim_prefix("*.");
    if domain.contains('*') {
        return refuse("a wildcard can only be the whole first label, as in `*.example.com`");
    }
    if let Err(error) = domain.parse::<DomainName>() {
        return refuse(error.message());
    }
    if domain.len() < text.len() && !domain.contains('.') {
        return refuse(
            "no CA issues a wildcard for a top-level domain; write one such as `*.example.com`",
        );
    }
    Ok(())
}

impl CertificateName {
    /// True when a client that asks for this name accepts the certificate: the names are equal, or they differ only in
    /// the first label, where the certificate has a `*` (RFC 6125, 6.4.3).
    pub fn covers(&self, name: &DomainName) -> bool {
        match self.as_str().strip_prefix("*.") {
            None => self.as_str() == name.as_str(),
            Some(parent) => name
                .as_str()
                .split_once('.')
                .is_some_and(|(_, rest)| rest == parent),
        }
    }
}

/// A certificate and its key, which the operator provides.
///
/// ```
/// use lurus_spec::model::Certificate;
///
/// let certificate = Certificate::new("lurus-cn").covers("lurus.cn").covers("*.lurus.cn");
/// let name = |text: &str| text.parse().unwrap();
/// assert!(certificate.is_for(&name("api.lurus.cn")));
/// assert!(!certificate.is_for(&name("v1.api.lurus.cn")));
/// ```
#[derive(Clone, Debug)]
pub struct Certificate {
    /// Its name, which is also the name of the folder with its files. Do not change it later.
    pub name: Name,
    /// The names that it covers.
    pub names: Vec<Setting<CertificateName>>,
    /// The texts that its setters rejected.
    pub refused: Vec<Refused>,
}

#[lurus_macros::manual]
impl Certificate {
    /// A certificate that does not cover any name yet. Its files are read from a folder with this name.
    #[track_caller]
    pub fn new(name: impl Into<Input<Name>>) -> Self {
        let mut refused = Vec::new();
        let name = accept_corrected(&mut refused, "new", name.into(), Origin::caller())
            .unwrap_or_else(|| "unnamed".parse().expect("a literal that is a name"));
        Self {
            name,
            names: Vec::new(),
            refused,
        }
    }

    /// Adds a name that it covers, such as `api.example.com` or `*.example.com`. Can be called more than once.
    #[must_use]
    #[track_caller]
    pub fn covers(mut self, name: impl Into<Input<CertificateName>>) -> Self {
        let origin = Origin::caller();
        let name = accept_corrected(&mut self.refused, "covers", name.into(), origin.clone());
        self.names
            .extend(name.map(|name| Setting::new(name, origin)));
        self
    }

    /// True when a client that asks for this name accepts the certificate.
    pub fn is_for(&self, name: &DomainName) -> bool {
        self.names.iter().any(|covered| covered.value.covers(name))
    }
}

impl fmt::Display for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<&str> = self.names.iter().map(|name| name.value.as_str()).collect();
        write!(f, "{} ({})", self.name, names.join(", "))
    }
}

impl Nested for Certificate {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            name,
            names,
            refused: _,
        } = self;
        leaves.name(name);
        leaves.settings("covers", names);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_is_one_whole_label() {
        let covers = |covered: &str, name: &str| {
            let covered: CertificateName = covered.parse().unwrap();
            covered.covers(&name.parse().unwrap())
        };
        assert!(covers("api.lurus.cn", "api.lurus.cn"));
        assert!(!covers("api.lurus.cn", "ai.lurus.cn"));
        assert!(covers("*.lurus.cn", "ai.lurus.cn"));
        assert!(!covers("*.lurus.cn", "lurus.cn"));
        assert!(!covers("*.lurus.cn", "a.b.lurus.cn"));
        assert!(!covers("*.lurus.cn", "a.xlurus.cn"));
    }

    #[test]
    fn what_no_authority_signs_is_refused() {
        for text in [
            "*",
            "*.",
            "*.cn",
            "a*.lurus.cn",
            "*.*.lurus.cn",
            "a.*.cn",
            "",
            "API.lurus.cn",
            "10.0.0.1",
            "a;b.cn",
            "a b.cn",
            "a.cn\n",
            "*.a.cn}",
        ] {
            assert!(text.parse::<CertificateName>().is_err(), "{text:?}");
        }
    }
}
