//! Where a member finds the certificates of its virtual hosts.

use crate::literal::AbsPath;
use crate::model::{Certificate, Setting};
use crate::plan::{Content, Cost, ProvidedFiles, checked};

pub(super) fn provided_files(certificate: &Setting<Certificate>, cost: Cost) -> ProvidedFiles {
    let names = certificate
        .value
        .names
        .iter()
        .map(|name| name.value.clone());
    ProvidedFiles {
        name: certificate.value.name.clone(),
        mount: folder(&certificate.value),
        content: Content::Certificate {
            names: names.collect(),
        },
        cost,
        origin: certificate.origin.clone(),
    }
}

/// The folder of a certificate's files in the container.
pub(super) fn folder(certificate: &Certificate) -> AbsPath {
    let folder: AbsPath = checked("/etc/tls");
    folder
        .join(certificate.name.as_str())
        .expect("a name is a segment of a path")
}
