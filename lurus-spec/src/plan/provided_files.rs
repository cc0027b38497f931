//! Files that the operator provides.
//!
//! In: files that a component needs but the compiler must not hold, such as the key of a certificate. Out: their names,
//! which targets use for mounts and the command line uses to ask for missing files. Their content is never known here.

use crate::literal::{AbsPath, Name};
use crate::model::CertificateName;
use crate::plan::Cost;
use crate::report::Origin;

/// A directory of files that the operator provides; each member sees it read-only.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProvidedFiles {
    /// The name that identifies the files. Their folder has the same name everywhere.
    pub name: Name,
    /// Where it is mounted.
    pub mount: AbsPath,
    /// The files in it.
    pub content: Content,
    /// The cost of replacing the files.
    pub cost: Cost,
    /// Where it was described.
    pub origin: Origin,
}

/// The content of a directory of [`ProvidedFiles`] files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// A certificate with its chain, [`Content::CHAIN`], and its key, [`Content::KEY`], both in PEM.
    Certificate {
        /// The names that it covers.
        names: Vec<CertificateName>,
    },
}

impl Content {
    /// The certificate, followed by the intermediate certificates.
    pub const CHAIN: &str = "tls.crt";
    /// The key of the certificate.
    pub const KEY: &str = "tls.key";
    /// The series in which a host reports when each certificate that it was given expires, in
    /// seconds since 1970. Its label `certificate` has the name of the certificate.
    pub const EXPIRY_SERIES: &str = "certificate_expiry_timestamp_seconds";

    /// The files, each by its name.
    pub fn files(&self) -> &'static [&'static str] {
        match self {
            Self::Certificate { .. } => &[Self::CHAIN, Self::KEY],
        }
    }
}
