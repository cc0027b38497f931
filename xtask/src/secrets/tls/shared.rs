//! The certificates of one target as a team shares them: by their paths from the folder of the cluster.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::{Content, Tls};
use lurus_spec::targets::CertificateHolder;

use super::super::certificate::{covers, now};
use super::super::provided::FOLDER;
use super::ca::{CERTIFICATE_FILE, CertificateAuthority, KEY_FILE};
use super::rotation::ROTATION_FILE;
use super::store::{CURRENT_DIR, Store};
use crate::system::outcome::Failure;

pub(crate) struct SharedFiles<'a> {
    pub(crate) store: Store<'a>,
    pub(crate) ca: String,
    pub(crate) ca_key: String,
    /// It exists while a rotation is unfinished.
    pub(crate) rotation: String,
    /// The certificate of each member that serves TLS, and the member's name.
    pub(crate) members: BTreeMap<String, String>,
}

impl<'a> SharedFiles<'a> {
    pub(super) fn of(store: Store<'a>) -> Self {
        let folder = [FOLDER, Tls::FOLDER, store.target].join("/");
        let members = store
            .servers()
            .into_iter()
            .map(|CertificateHolder { name, .. }| {
                (
                    format!("{folder}/{CURRENT_DIR}/{name}/{}", Content::CHAIN),
                    name.to_string(),
                )
            });
        Self {
            ca: format!("{folder}/{CURRENT_DIR}/{CERTIFICATE_FILE}"),
            ca_key: format!("{folder}/{CURRENT_DIR}/{KEY_FILE}"),
            rotation: format!("{folder}/{ROTATION_FILE}"),
            members: members.collect(),
            store,
        }
    }

    /// The names in each certificate of the working copy that the current CA has issued.
    pub(crate) fn issued_names(&self) -> Result<BTreeMap<String, BTreeSet<String>>, Failure> {
        let (folder, mut issued) = (self.store.folder.join(CURRENT_DIR), BTreeMap::new());
        if folder.join(CERTIFICATE_FILE).exists()
            && let Ok(authority) = CertificateAuthority::read(&folder, now())?
        {
            for (path, member) in &self.members {
                if let Ok(Some(own)) = authority.inspect_member(member, now())? {
                    issued.insert(path.clone(), own.names);
                }
            }
        }
        Ok(issued)
    }

    /// Whether a rollout accepts a certificate with these names. With the CA's key, it wants exactly those that Lurus would choose.
    pub(crate) fn accepts(&self, member: &str, names: &BTreeSet<String>, has_ca_key: bool) -> bool {
        let mut own = self
            .store
            .holders
            .iter()
            .filter(|holder| holder.name.as_str() == member);
        own.all(|holder| match has_ca_key {
            true => holder.names == *names,
            false => holder
                .required_names
                .iter()
                .all(|name| names.iter().any(|own| covers(own, name))),
        })
    }
}
