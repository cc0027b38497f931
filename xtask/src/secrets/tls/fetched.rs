//! Takes the certificates that members have on their hosts into a store.

use std::collections::BTreeMap;

use lurus_spec::plan::Content;

use super::super::backup::Backup;
use super::super::certificate::now;
use super::super::provided::write_readable;
use super::ca::{CERTIFICATE_FILE, CertificateAuthority, KEY_FILE};
use super::store::{CURRENT_DIR, Store};
use crate::system::outcome::Failure;

/// The files for TLS between members that hosts have.
pub(crate) struct FetchedTls<'t> {
    /// What members trust.
    pub(crate) roots: &'t str,
    /// Certificates and keys, by the names of the member and of the file.
    pub(crate) files: BTreeMap<(&'t str, &'t str), &'t str>,
}

impl FetchedTls<'_> {
    /// The CA's certificate as a store has it: the intermediate ones that all members show, and then the roots.
    fn ca(&self) -> String {
        let files = self.files.iter();
        let chains = files.filter(|((_, file), _)| *file == Content::CHAIN);
        let chains: Vec<&str> = chains.map(|(_, text)| *text).collect();
        let first = chains.first().copied().unwrap_or_default();
        let signers = first.split_inclusive("-----END CERTIFICATE-----\n").skip(1);
        let intermediates = signers.filter(|signer| {
            !self.roots.contains(signer) && chains.iter().all(|chain| chain.contains(signer))
        });
        intermediates.chain([self.roots]).collect()
    }
}

impl Store<'_> {
    /// Makes these the current certificates; returns whether the store has the key of their CA. Another CA goes into the backup,
    /// with everything that it signed.
    pub(in crate::secrets) fn adopt(
        &self,
        fetched: &FetchedTls<'_>,
        backup: &Backup,
    ) -> Result<bool, Failure> {
        let current = self.folder.join(CURRENT_DIR);
        let is_same = current.join(CERTIFICATE_FILE).exists()
            && CertificateAuthority::read(&current, now())?
                .is_ok_and(|own| own.roots == fetched.roots);
        if !is_same {
            if self.folder.exists() {
                backup.move_in(&self.folder)?;
            }
            backup.replace(&current.join(CERTIFICATE_FILE), &fetched.ca())?;
        }
        for ((member, file), text) in &fetched.files {
            backup.replace(&current.join(member).join(file), text)?;
        }
        write_readable(
            &self.folder.join(CERTIFICATE_FILE),
            fetched.roots.as_bytes(),
        )?;
        Ok(current.join(KEY_FILE).exists())
    }
}
