//! The certificates of one target, in `generated/<cluster>/provided/tls.d/<target>/`.
//!
//! | there | is |
//! |---|---|
//! | `current/` | the [`CertificateAuthority`] with its certificates |
//! | `next/` | the one that will replace it |
//! | `former/` | the one that it has replaced; nothing reads it |
//! | `rotation.txt` | the [`Phase`] of an unfinished rotation, and the members that have completed it |
//! | `ca.crt` | what members trust at the moment, for clients outside the cluster |
//!
//! The files of members follow from these alone, so any command may write them at any time.

use std::collections::BTreeSet;

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::plan::{Content, Plan, Platform as _, Tls};
use lurus_spec::targets::local::Local;
use lurus_spec::targets::{CertificateHolder, Target, holders};

use super::super::advice::stepwise_change;
use super::super::certificate::{EXPIRY_WARNING_DAYS, SECONDS_PER_DAY, Time};
use super::super::file::{parent, read};
use super::super::provided::{FOLDER, create_private_dir, write_readable};
use super::ca::{
    CERTIFICATE_FILE, CertificateAuthority, KEY_FILE, SignedCertificate, not_yet_valid,
};
use super::{entries, sync_folder};
use crate::planner::rotation::certificates::Phase;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::remote::parallel_map;
use crate::system::terminal::{WARNING, eprint};

pub(super) const CURRENT_DIR: &str = "current";
pub(super) const NEXT_DIR: &str = "next";

/// The certificates of one target.
pub(crate) struct Store<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) plan: &'a Plan,
    pub(crate) target: &'static str,
    pub(crate) holders: Vec<CertificateHolder<'a>>,
    /// The folder of the cluster.
    cluster_dir: Utf8PathBuf,
    pub(super) folder: Utf8PathBuf,
}

impl<'a> Store<'a> {
    pub(crate) fn of(workspace: &'a Workspace, target: &dyn Target, plan: &'a Plan) -> Self {
        let cluster_dir = workspace.generated.join(plan.folder.as_str());
        Self {
            workspace,
            plan,
            target: target.name(),
            holders: holders(target, plan),
            folder: cluster_dir
                .join(FOLDER)
                .join(Tls::FOLDER)
                .join(target.name()),
            cluster_dir,
        }
    }

    pub(super) fn copy_of(&self, holder: &CertificateHolder<'_>) -> Utf8PathBuf {
        self.cluster_dir.join(&holder.folder)
    }

    /// The command that replaces the `certificates` or the `authority`.
    pub(crate) fn rotate_command(&self, what: &str) -> String {
        stepwise_change(
            self.plan.folder.as_str(),
            &[rotate_option(what)],
            self.target,
        )
    }

    /// Creates what is missing, and updates the copies; returns the folders in which something changed.
    pub(crate) fn provide(&self, now: i64) -> Result<BTreeSet<Utf8PathBuf>, Failure> {
        let shown = self.load_ca(self.ca_folders()?.0, self.progress()?.is_none(), now)?;
        self.issue_missing(&shown, false, now)?;
        self.copy(&shown, now)
    }

    /// Updates the copies of the members that have a certificate, and creates nothing.
    pub(super) fn distribute(&self, now: i64) -> Result<(), Failure> {
        match self.active_ca(now)? {
            Some(shown) if self.folder.join(CERTIFICATE_FILE).exists() => {
                self.copy(&shown, now).map(drop)
            }
            Some(_) | None => Ok(()),
        }
    }

    /// What [`provide`](Self::provide) would create.
    pub(super) fn to_generate(&self, now: i64) -> Result<Vec<String>, Failure> {
        if entries(&self.folder.join(self.ca_folders()?.0))?.is_empty() {
            return Ok(vec![format!("the CA for {}", self.target)]);
        }
        let Some(authority) = self.active_ca(now)?.filter(|authority| authority.can_sign) else {
            return Ok(Vec::new());
        };
        let mut due = Vec::new();
        for holder in self.servers() {
            if let Ok(issued) = authority.inspect_member(holder.name.as_str(), now)?
                && !issued.is_some_and(|issued| has_expected_names(&issued, holder, &authority))
            {
                due.push(format!("the certificate of {}", holder.name));
            }
        }
        Ok(due)
    }

    /// The CA whose certificates members show, if it can be read.
    pub(super) fn active_ca(&self, now: i64) -> Result<Option<CertificateAuthority>, Failure> {
        let folder = self.folder.join(self.ca_folders()?.0);
        match folder.join(CERTIFICATE_FILE).exists() {
            true => Ok(CertificateAuthority::read(&folder, now)?.ok()),
            false => Ok(None),
        }
    }

    /// The folder of the CA whose certificates members show, and that of another one which they trust.
    fn ca_folders(&self) -> Result<(&'static str, Option<&'static str>), Failure> {
        Ok(match self.progress()?.map(|(phase, _)| phase) {
            None | Some(Phase::Renew) => (CURRENT_DIR, None),
            Some(Phase::TrustBoth) => (CURRENT_DIR, Some(NEXT_DIR)),
            Some(Phase::Switch) => (NEXT_DIR, Some(CURRENT_DIR)),
            // It may have been interrupted while it ended.
            Some(Phase::TrustNext) if !self.folder.join(NEXT_DIR).exists() => (CURRENT_DIR, None),
            Some(Phase::TrustNext) => (NEXT_DIR, None),
        })
    }

    fn copy(
        &self,
        shown: &CertificateAuthority,
        now: i64,
    ) -> Result<BTreeSet<Utf8PathBuf>, Failure> {
        let (_, trusted) = self.ca_folders()?;
        let other = trusted.map(|name| self.load_ca(name, false, now));
        let roots = other.transpose()?.into_iter().map(|other| other.roots);
        let roots: BTreeSet<String> = roots.chain([shown.roots.clone()]).collect();
        let roots: String = roots.into_iter().collect();
        write_readable(&self.folder.join(CERTIFICATE_FILE), roots.as_bytes())?;
        let mut written = BTreeSet::new();
        let is_told = self.holders.iter().any(CertificateHolder::exports_metrics);
        let expires_at = is_told.then(|| self.expiry_times(shown, now)).transpose()?;
        for holder in &self.holders {
            let mut files = vec![(CERTIFICATE_FILE, roots.clone())];
            if holder.tls.server_certificate.is_some() {
                let member_dir = shown.folder.join(holder.name.as_str());
                if !member_dir.join(Content::CHAIN).exists()
                    || !member_dir.join(Content::KEY).exists()
                {
                    continue;
                }
                files.extend(shown.files(holder.name.as_str())?);
            }
            if let Some(expires_at) = expires_at.filter(|_| holder.exports_metrics()) {
                let series = Content::EXPIRY_SERIES;
                let expires_at = expires_at.map(|(of, expires_at)| {
                    format!(
                        "{series}{{certificate=\"{}/{of}\",of=\"{of}\"}} {expires_at}\n",
                        Tls::FOLDER
                    )
                });
                files.push((
                    CertificateHolder::EXPIRY_FILE,
                    format!("# TYPE {series} gauge\n{}", expires_at.concat()),
                ));
            }
            let copy = self.copy_of(holder);
            if sync_folder(&copy, &files, self.target != Local.name())? {
                written.insert(parent(&copy).to_owned());
            }
        }
        Ok(written)
    }

    /// The authority in one of the two folders, which is created if that is empty and it `may_be_new`.
    pub(super) fn load_ca(
        &self,
        name: &str,
        may_be_new: bool,
        now: i64,
    ) -> Result<CertificateAuthority, Failure> {
        let folder = self.folder.join(name);
        create_private_dir(&self.cluster_dir.join(FOLDER), &self.folder)?;
        if may_be_new && entries(&folder)?.is_empty() {
            return CertificateAuthority::create(&folder, self.plan.cluster.as_str(), now);
        }
        if !folder.join(CERTIFICATE_FILE).exists() {
            let why = format!("{CERTIFICATE_FILE} is missing: put the CA certificate there");
            return Err(self.refusal(&folder, &why));
        }
        let authority = CertificateAuthority::read(&folder, now)?;
        let authority = authority.map_err(|why| self.refusal(&folder, &why))?;
        match not_yet_valid(authority.validity, now) {
            Some(why) => Err(self.refusal(&folder.join(CERTIFICATE_FILE), &why)),
            None => Ok(authority),
        }
    }

    /// Sees to it that each member that serves has a certificate with its names; a new one in any case if it `renews`.
    pub(super) fn issue_missing(
        &self,
        authority: &CertificateAuthority,
        renews: bool,
        now: i64,
    ) -> Result<(), Failure> {
        let (mut due, mut wrong) = (Vec::new(), Vec::new());
        let found = parallel_map(&self.servers(), |holder| {
            authority.member_certificate(holder.name.as_str(), now)
        });
        for (holder, signed) in self.servers().into_iter().zip(found) {
            let names = Vec::from_iter(holder.names.iter().map(String::as_str)).join(", ");
            let why = match (signed?, authority.can_sign) {
                (Err(why), _) => Some(why),
                (Ok(Some(own)), true) if !renews && has_expected_names(&own, holder, authority) => {
                    not_yet_valid(own.validity, now)
                }
                (Ok(_), true) => {
                    due.push(holder);
                    None
                }
                (Ok(None), false) if authority.is_unconstrained => {
                    Some("it has no certificate".to_owned())
                }
                (Ok(None), false) => Some(format!("provide a certificate for {names}")),
                (Ok(Some(own)), false) => match &own.missing_names(&holder.required_names)[..] {
                    [] if renews
                        && own.validity[1] < now + EXPIRY_WARNING_DAYS * SECONDS_PER_DAY =>
                    {
                        Some(format!(
                            "its certificate {}: provide a new one for {names}",
                            format_expiry(own.validity[1], now)
                        ))
                    }
                    [] => not_yet_valid(own.validity, now),
                    lacked => Some(format!(
                        "its certificate does not cover {}: provide one for {names}",
                        lacked.join(", ")
                    )),
                },
            };
            wrong.extend(why.map(|why| format!("\n  {}: {why}", holder.name)));
        }
        if !wrong.is_empty() {
            let next = self.workspace.display_path(&self.folder).join(NEXT_DIR);
            let next_step = match authority.can_sign {
                true => format!(
                    "delete the folder of such a member, and it gets a new certificate\nif you replaced the CA while members still use the old one, put the old one back, put yours into {next}, and run `{}`",
                    self.rotate_command(CA)
                ),
                false if authority.is_unconstrained => self.missing_key_advice(),
                false => format!(
                    "put {} and {}, valid for both server and client authentication, into a folder named after each member; or put {KEY_FILE} next to {CERTIFICATE_FILE}, and Lurus issues them",
                    Content::CHAIN,
                    Content::KEY
                ),
            };
            let why = format!("members lack certificates:{}\n{next_step}", wrong.concat());
            return Err(self.refusal(&authority.folder, &why));
        }
        let is_in_use = self.folder.join(CERTIFICATE_FILE).exists();
        // A CA that is about to expire still signs for new names: replacing it may need a rollout first.
        if renews || !is_in_use || (!due.is_empty() && authority.validity[1] <= now) {
            self.ensure_not_expiring(authority, now)?;
        }
        let weak = self.weak_members(authority, now)?;
        if !weak.is_empty() {
            self.repeat_phase()?;
            eprint(&format!(
                "{WARNING}warning:{WARNING:#} replacing the weak certificates of {} for {} in this clone; running members get the new ones from `secrets rotate --certificates`\n",
                weak.join(", "),
                self.target
            ));
        }
        let issued = parallel_map(&due, |holder| {
            let name = holder.name.as_str();
            authority.issue(name, &holder.names, now)
        });
        issued.into_iter().collect::<Result<(), Failure>>()?;
        // The authority of a team may be limited to some names or purposes. Lurus's own treats all members alike.
        let verified = if authority.is_unconstrained {
            1
        } else {
            due.len()
        };
        for holder in due.iter().take(verified) {
            if let Some(why) = authority.verification_error(holder.name.as_str(), now)? {
                for holder in &due {
                    fs::remove_dir_all(authority.folder.join(holder.name.as_str()))?;
                }
                let why = format!("it cannot sign for {}: {why}; use another CA", holder.name);
                return Err(self.refusal(&authority.folder, &why));
            }
        }
        // Refusing a CA that members already trust would block rollouts, and its own replacement.
        let trusted = read(&self.folder.join(CERTIFICATE_FILE))?.unwrap_or_default();
        let is_new = match authority.folder.ends_with(NEXT_DIR) {
            true => renews,
            false => !trusted.contains(&authority.roots),
        };
        if is_new && let Some(why) = self.strictness_error(authority, now)? {
            for holder in &due {
                fs::remove_dir_all(authority.folder.join(holder.name.as_str()))?;
            }
            return Err(self.refusal(&authority.folder, &why));
        }
        Ok(())
    }

    /// The members whose certificates [`issue_missing`](Self::issue_missing) replaces because they are weak.
    pub(super) fn weak_members(
        &self,
        authority: &CertificateAuthority,
        now: i64,
    ) -> Result<Vec<&'a str>, Failure> {
        let mut weak = Vec::new();
        for holder in self.servers() {
            let name = holder.name.as_str();
            if matches!(authority.inspect_member(name, now)?, Ok(None))
                && authority.has_weak_certificate(name)?
            {
                weak.push(name);
            }
        }
        Ok(weak)
    }

    /// The same as [`expiry_warning`](Self::expiry_warning), for what is weak. Members accept a root with any signature, so a weak CA can wait for its rotation.
    fn weakness_warning(&self, now: i64) -> Result<Option<(String, &'static str)>, Failure> {
        let Some(authority) = self.active_ca(now)?.filter(|_| !self.holders.is_empty()) else {
            return Ok(None);
        };
        let target = self.target;
        if let Some(member) = self.weak_members(&authority, now)?.first() {
            let why = format!("the certificate of {member} on {target} is too weak for servers");
            return Ok(Some((why, CERTIFICATES)));
        }
        let weakness = authority.weakness.filter(|_| authority.is_unconstrained);
        Ok(weakness.map(|why| (format!("the CA on {target} {why}"), CA)))
    }

    /// Why strict clients would reject the certificates of a team's own CA, and how to fix that.
    fn strictness_error(
        &self,
        authority: &CertificateAuthority,
        now: i64,
    ) -> Result<Option<String>, Failure> {
        if authority.is_unconstrained {
            return Ok(None);
        }
        let mut servers = self.servers();
        // Certificates that Lurus issues all have the same extensions.
        if authority.can_sign {
            servers.truncate(1);
        }
        let found = parallel_map(&servers, |holder| {
            authority.strict_verification_error(holder.name.as_str(), now)
        });
        for (holder, why) in servers.iter().zip(found) {
            if let Some(why) = why? {
                return Ok(Some(format!(
                    "strict TLS clients, such as those of Python 3.13, reject the certificate of {} {why}\n\
                     every CA certificate needs critical basic constraints, a key usage and a subject key identifier, and every certificate that it signs needs an authorityKeyIdentifier; to create such a root certificate:\n  \
                     openssl req -x509 -new -key {KEY_FILE} -subj /CN=NAME -days 3650 -sha256 -addext basicConstraints=critical,CA:TRUE -addext subjectKeyIdentifier=hash -addext keyUsage=critical,keyCertSign,cRLSign -out {CERTIFICATE_FILE}",
                    holder.name
                )));
            }
        }
        Ok(None)
    }

    /// The warning about a CA in use that strict clients would reject.
    pub(super) fn strictness_warning(&self, now: i64) -> Result<Option<String>, Failure> {
        if self.progress()?.is_some() {
            return Ok(None);
        }
        let why = self.strictness_error(&self.load_ca(CURRENT_DIR, false, now)?, now)?;
        let folder = self.workspace.display_path(&self.folder);
        Ok(why.map(|why| {
            format!(
                "{folder}/{CURRENT_DIR}: {why}\nput the new CA into {folder}/{NEXT_DIR}, and run `{}`",
                self.rotate_command(CA)
            )
        }))
    }

    /// Refuses an authority that has ended, or ends within the month.
    pub(super) fn ensure_not_expiring(
        &self,
        authority: &CertificateAuthority,
        now: i64,
    ) -> Result<(), Failure> {
        if authority.validity[1] >= now + EXPIRY_WARNING_DAYS * SECONDS_PER_DAY {
            return Ok(());
        }
        let is_in_use =
            authority.folder.ends_with(CURRENT_DIR) && self.folder.join(CERTIFICATE_FILE).exists();
        let next_step = match is_in_use {
            true => self.advice(CA),
            false => "provide one that is valid for longer".to_owned(),
        };
        let why = format!(
            "the CA {}: {next_step}",
            format_expiry(authority.validity[1], now)
        );
        Err(self.refusal(&authority.folder, &why))
    }

    /// What has ended, ends within the month, or is weak: in a sentence, and as the option of `rotate`.
    pub(super) fn expiry_warning(
        &self,
        now: i64,
    ) -> Result<Option<(String, &'static str)>, Failure> {
        let first = self
            .earliest_expiry(now)?
            .filter(|(_, expires_at)| *expires_at < now + EXPIRY_WARNING_DAYS * SECONDS_PER_DAY);
        if first.is_none() {
            return self.weakness_warning(now);
        }
        Ok(first.map(|(what, expires_at)| {
            let subject = if what == CA {
                "the CA"
            } else {
                "a member's certificate"
            };
            (
                format!(
                    "{subject} on {} {}",
                    self.target,
                    format_expiry(expires_at, now)
                ),
                what,
            )
        }))
    }

    /// Returns what the operator should know. Expired certificates are left to a rotation, which does not wait for healthy members.
    pub(super) fn renew_if_due(
        &self,
        now: i64,
        can_store: bool,
    ) -> Result<Option<String>, Failure> {
        let due = self.earliest_expiry(now)?.filter(|(what, expires_at)| {
            *what == CERTIFICATES
                && (now..now + EXPIRY_WARNING_DAYS * SECONDS_PER_DAY).contains(expires_at)
        });
        let Some((_, expires_at)) = due else {
            return Ok(None);
        };
        let (authority, cluster) = (self.load_ca(CURRENT_DIR, false, now)?, &self.plan.folder);
        let outcome = if !can_store {
            format!(
                "CI cannot store new ones, so somebody with the CA key has to run `cargo xtask rollout {cluster}` on a workstation"
            )
        } else if !authority.can_sign {
            "this clone lacks the CA key, so whoever has it has to renew them".to_owned()
        } else {
            self.issue_missing(&authority, true, now)?;
            "this rollout renews all of them".to_owned()
        };
        Ok(Some(format!(
            "a member's certificate {}: {outcome}",
            format_expiry(expires_at, now)
        )))
    }

    /// What has to be replaced next, and when it ends; `None` if nothing can be read.
    pub(crate) fn earliest_expiry(&self, now: i64) -> Result<Option<(&'static str, i64)>, Failure> {
        let folder = self.folder.join(CURRENT_DIR);
        if self.holders.is_empty() || !folder.join(CERTIFICATE_FILE).exists() {
            return Ok(None);
        }
        let Ok(authority) = CertificateAuthority::read(&folder, now)? else {
            return Ok(None);
        };
        let [issued, members] = self.expiry_times(&authority, now)?;
        // New certificates of an authority that ends soon would not help.
        Ok(Some(
            if issued.1 < now + EXPIRY_WARNING_DAYS * SECONDS_PER_DAY {
                issued
            } else {
                members
            },
        ))
    }

    /// When an authority ends, and when the first certificate of a member does.
    fn expiry_times(
        &self,
        authority: &CertificateAuthority,
        now: i64,
    ) -> Result<[(&'static str, i64); 2], Failure> {
        let mut first = authority.validity[1];
        for holder in self.servers() {
            if let Ok(Some(issued)) = authority.inspect_member(holder.name.as_str(), now)? {
                first = first.min(issued.validity[1]);
            }
        }
        Ok([(CA, authority.validity[1]), (CERTIFICATES, first)])
    }

    /// What to do about a CA whose key this clone lacks.
    pub(crate) fn missing_key_advice(&self) -> String {
        let key = self.folder.join(CURRENT_DIR).join(KEY_FILE);
        format!(
            "new members and renewals need the CA's private key, which no host has: copy {} from a colleague; if it is lost, check out the commit that runs, and replace the CA with `{}`",
            self.workspace.display_path(&key),
            self.rotate_command(CA)
        )
    }

    pub(super) fn advice(&self, what: &str) -> String {
        format!(
            "run `{}`; if {} does not run there, delete {} instead",
            self.rotate_command(what),
            self.plan.folder,
            self.workspace.display_path(&self.folder)
        )
    }

    pub(super) fn servers(&self) -> Vec<&CertificateHolder<'a>> {
        let all = self.holders.iter();
        all.filter(|holder| holder.tls.server_certificate.is_some())
            .collect()
    }

    pub(super) fn refusal(&self, path: &Utf8Path, why: &str) -> Failure {
        Failure::Machine(format!("{}: {why}", self.workspace.display_path(path)))
    }
}

/// Whether a certificate has the names that Lurus would give it now.
fn has_expected_names(
    issued: &SignedCertificate,
    holder: &CertificateHolder<'_>,
    authority: &CertificateAuthority,
) -> bool {
    issued.names == holder.names && (issued.has_addresses_as_names || authority.is_constrained)
}

/// `expires on 2027-01-05`
fn format_expiry(expires_at: i64, now: i64) -> String {
    let verb = if expires_at <= now {
        "expired"
    } else {
        "expires"
    };
    format!("{verb} on {}", &Time::format_minute(expires_at)[..10])
}

/// The two things that can be replaced, as the label `of` of the expiry metric has them.
pub(super) const CERTIFICATES: &str = "certificates";

pub(super) const CA: &str = "authority";

/// The option of `rotate` that replaces one of these.
pub(super) fn rotate_option(what: &str) -> &'static str {
    match what {
        CA => Phase::TrustBoth.option(),
        _ => Phase::Renew.option(),
    }
}
