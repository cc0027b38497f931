//! A folder with a CA and the certificates that it signed: `ca.crt`, `ca.key`, and a folder for each member.
//!
//! Lurus makes what is missing. A team may put its own CA there; without its key, the team also provides the certificates.

use std::collections::BTreeSet;

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::file_tree::digest;
use lurus_spec::plan::Content;

use super::super::certificate::{
    Certificate, File, SECONDS_PER_DAY, Time, covers, inspect_certificate, parse_certificates,
};
use super::super::file::{parent, read, write_private};
use super::openssl::{CertificateRequest, openssl_missing_error, random_hex, verification_error};
use crate::system::outcome::Failure;

/// The certificate of the authority, followed by those that signed it.
pub(super) const CERTIFICATE_FILE: &str = "ca.crt";
/// Its key.
pub(super) const KEY_FILE: &str = "ca.key";
/// What is known of a certificate that was examined, so that `openssl` need not run for every member in every command.
pub(crate) const INSPECTION_CACHE_FILE: &str = "examined.txt";
/// Notes of another version are not believed. COMPAT(0.4.0): they were written without a look at the certificate.
const CACHE_VERSION: &str = "v2";

/// How the name of an authority that Lurus makes begins.
const NAME_PREFIX: &str = "cluster authority ";
/// How long an authority that Lurus makes is valid.
const CA_VALIDITY: i64 = 3650 * SECONDS_PER_DAY;
/// How long the certificate of a member is valid, unless its authority ends before.
const MEMBER_VALIDITY: i64 = 730 * SECONDS_PER_DAY;
/// Certificates are valid from this long before they were made, because clocks differ.
const CLOCK_SKEW_LEEWAY: i64 = 60 * 60;

/// An authority whose files are fit for use.
pub(super) struct CertificateAuthority {
    pub(super) folder: Utf8PathBuf,
    /// What members trust: the certificates that sign themselves.
    pub(super) roots: String,
    /// The certificates between these and a member, which it shows with its own.
    intermediates: Vec<String>,
    /// Whether its key is there.
    pub(super) can_sign: bool,
    /// Whether it is as Lurus makes them, and so may sign for any name.
    pub(super) is_unconstrained: bool,
    /// Whether it has name constraints, which would not permit an address as a DNS name.
    pub(super) is_constrained: bool,
    /// An extension that one of its certificates lacks for strict clients.
    missing_extension: Option<&'static str>,
    /// Why its own certificate is weak.
    pub(super) weakness: Option<String>,
    /// From when and until when all of these are valid.
    pub(super) validity: [i64; 2],
}

/// The certificate of a member, which fits its key and its authority.
pub(super) struct SignedCertificate {
    pub(super) names: BTreeSet<String>,
    /// Whether each address is a DNS entry too.
    pub(super) has_addresses_as_names: bool,
    pub(super) validity: [i64; 2],
}

/// The key and the certificate chain of a member, by their file names.
pub(super) type Files = [(&'static str, String); 2];

/// What is wrong with files, or what they hold.
pub(super) type Inspection<T> = Result<Result<T, String>, Failure>;

impl CertificateAuthority {
    /// Creates an authority in a folder that does not exist or is empty.
    pub(super) fn create(folder: &Utf8Path, cluster: &str, now: i64) -> Result<Self, Failure> {
        let request = CertificateRequest {
            // Programs find an authority by its name, and for a while they know two.
            subject: format!("/O={cluster}/CN={NAME_PREFIX}{}", random_hex()?),
            names: None,
            addresses_as_names: false,
            signer: None,
            validity: [now - CLOCK_SKEW_LEEWAY, now + CA_VALIDITY],
        };
        let [certificate, key] = request.issue(parent(folder))?;
        replace_folder(folder, [(CERTIFICATE_FILE, &certificate), (KEY_FILE, &key)])?;
        Ok(Self {
            folder: folder.to_owned(),
            roots: certificate,
            intermediates: Vec::new(),
            can_sign: true,
            is_unconstrained: true,
            is_constrained: false,
            missing_extension: None,
            weakness: None,
            validity: request.validity,
        })
    }

    pub(super) fn read(folder: &Utf8Path, now: i64) -> Inspection<Self> {
        let can_sign = folder.join(KEY_FILE).exists();
        let all = match inspect_chain(folder, CERTIFICATE_FILE, can_sign.then_some(KEY_FILE), now)?
        {
            Ok(all) => all,
            Err(why) => return Ok(Err(why)),
        };
        if let Some(other) = all.iter().find(|one| !one.is_ca) {
            return Ok(Err(format!(
                "{CERTIFICATE_FILE} has the certificate of {}, which is not a CA: use one with `CA:TRUE`",
                other.subject
            )));
        }
        let (roots, intermediates): (Vec<_>, Vec<_>) =
            all.iter().partition(|one| one.subject == one.issuer);
        if let ([], Some(last)) = (&roots[..], intermediates.last()) {
            return Ok(Err(format!(
                "{CERTIFICATE_FILE} lacks the certificate of {}: append each issuer to the file, up to the self-signed root",
                last.issuer
            )));
        }
        Ok(Ok(Self {
            folder: folder.to_owned(),
            roots: roots.iter().map(|one| one.pem.as_str()).collect(),
            intermediates: intermediates.iter().map(|one| one.pem.clone()).collect(),
            can_sign,
            is_unconstrained: all
                .iter()
                .all(|one| one.subject.starts_with(&format!("CN={NAME_PREFIX}"))),
            is_constrained: all.iter().any(|one| one.is_constrained),
            missing_extension: all.iter().find_map(|one| one.missing_extension),
            weakness: all.first().and_then(Certificate::weakness),
            validity: common_validity(&all),
        }))
    }

    /// Gives a member a new key and a new certificate.
    pub(super) fn issue(
        &self,
        member: &str,
        names: &BTreeSet<String>,
        now: i64,
    ) -> Result<(), Failure> {
        let ([chain, key], signed) = self.sign(member, names, now)?;
        let folder = self.folder.join(member);
        replace_folder(&folder, [(Content::CHAIN, &chain), (Content::KEY, &key)])?;
        self.cache_inspection(member, &signed)
    }

    /// The files that a member would have after [`issue`](Self::issue), which are not stored. Without a key, those that the team provides.
    pub(super) fn canary_files(
        &self,
        member: &str,
        names: &BTreeSet<String>,
        now: i64,
    ) -> Result<Files, Failure> {
        if !self.can_sign {
            return self.files(member);
        }
        let ([certificate, key], _) = self.sign(member, names, now)?;
        Ok(self.with_chain(&certificate, key))
    }

    /// A new certificate and its key.
    fn sign(
        &self,
        member: &str,
        names: &BTreeSet<String>,
        now: i64,
    ) -> Result<([String; 2], SignedCertificate), Failure> {
        let signer = [CERTIFICATE_FILE, KEY_FILE].map(|file| self.folder.join(file));
        let request = CertificateRequest {
            // With the space, nobody takes it for one more host name.
            subject: format!("/CN=member {member:.57}"),
            names: Some(names),
            addresses_as_names: !self.is_constrained,
            signer: Some([&signer[0], &signer[1]]),
            validity: [
                now - CLOCK_SKEW_LEEWAY,
                self.validity[1].min(now + MEMBER_VALIDITY),
            ],
        };
        let signed = SignedCertificate {
            names: names.clone(),
            has_addresses_as_names: request.addresses_as_names,
            validity: request.validity,
        };
        Ok((request.issue(&self.folder)?, signed))
    }

    /// Whether a member has a weak certificate that this CA can replace. COMPAT(0.4.0): LibreSSL signed them with SHA-1.
    pub(super) fn has_weak_certificate(&self, member: &str) -> Result<bool, Failure> {
        let name = Content::CHAIN;
        let path = self.folder.join(member).join(name);
        if !self.can_sign || !path.exists() {
            return Ok(false);
        }
        let bytes = &fs::read(path)?;
        let chain = parse_certificates(File { name, bytes });
        Ok(chain.is_ok_and(|chain| chain[0].weakness().is_some()))
    }

    /// The certificate of a member; `None` if it has none, or [a weak one](Self::has_weak_certificate). It is noted for the next command.
    pub(super) fn member_certificate(
        &self,
        member: &str,
        now: i64,
    ) -> Inspection<Option<SignedCertificate>> {
        let examined = self.inspect_member(member, now)?;
        if let Ok(Some(signed)) = &examined {
            self.cache_inspection(member, signed)?;
        }
        Ok(examined)
    }

    /// The same, without writing anything.
    pub(super) fn inspect_member(
        &self,
        member: &str,
        now: i64,
    ) -> Inspection<Option<SignedCertificate>> {
        let folder = self.folder.join(member);
        match [Content::CHAIN, Content::KEY].map(|file| (file, folder.join(file).exists())) {
            [(_, false), (_, false)] => return Ok(Ok(None)),
            [(file, false), _] | [_, (file, false)] => {
                return Ok(Err(format!("{file} is missing: put it there")));
            }
            _ => {}
        }
        let (cache_entry, sum) = (
            read(&folder.join(INSPECTION_CACHE_FILE))?,
            self.cache_digest(member)?,
        );
        let cached = cache_entry.as_ref().and_then(|cache_entry| {
            let mut fields = cache_entry.strip_prefix(&sum)?.split_whitespace();
            let validity = [fields.next()?.parse().ok()?, fields.next()?.parse().ok()?];
            let has_addresses_as_names = fields.next()?.parse().ok()?;
            let names = fields.map(str::to_owned).collect();
            Some(SignedCertificate {
                names,
                has_addresses_as_names,
                validity,
            })
        });
        if cached.is_some() {
            return Ok(Ok(cached));
        }
        let mut all = match inspect_chain(&folder, Content::CHAIN, Some(Content::KEY), now)? {
            Ok(all) => all,
            Err(_) if self.has_weak_certificate(member)? => return Ok(Ok(None)),
            Err(why) => return Ok(Err(why)),
        };
        let validity = common_validity(&all);
        // Its time is judged in every run, in plainer words.
        let when = now.max(validity[0]).min(validity[1] - 1);
        if let Some(why) = self.verification_error(member, when)? {
            return Ok(Err(why));
        }
        let first_certificate = all.remove(0);
        Ok(Ok(Some(SignedCertificate {
            names: first_certificate.names.into_iter().collect(),
            has_addresses_as_names: first_certificate.has_addresses_as_names,
            validity,
        })))
    }

    /// Why members would refuse the certificate of this one.
    pub(super) fn verification_error(
        &self,
        member: &str,
        now: i64,
    ) -> Result<Option<String>, Failure> {
        let chain = self.folder.join(member).join(Content::CHAIN);
        let why = verification_error(&self.folder.join(CERTIFICATE_FILE), &chain, now, false)?;
        Ok(why.map(|why| format!("clients that trust {CERTIFICATE_FILE} reject it {why}")))
    }

    /// Why only strict clients would refuse the certificate of this member. Its dates are checked elsewhere.
    pub(super) fn strict_verification_error(
        &self,
        member: &str,
        now: i64,
    ) -> Result<Option<String>, Failure> {
        // The strict mode of LibreSSL does not look for these.
        if let Some(extension) = self.missing_extension {
            return Ok(Some(format!(
                "because a CA certificate does not include {extension}"
            )));
        }
        let Ok(Some(SignedCertificate { validity, .. })) = self.inspect_member(member, now)? else {
            return Ok(None);
        };
        let when = now.min(validity[1].min(self.validity[1]) - 1);
        let chain = self.folder.join(member).join(Content::CHAIN);
        verification_error(&self.folder.join(CERTIFICATE_FILE), &chain, when, true)
    }

    /// The files of a member: its certificate with those that signed it, and its key.
    pub(super) fn files(&self, member: &str) -> Result<Files, Failure> {
        let text = |file| fs::read_to_string(self.folder.join(member).join(file));
        Ok(self.with_chain(&text(Content::CHAIN)?, text(Content::KEY)?))
    }

    fn with_chain(&self, certificate: &str, key: String) -> Files {
        let mut chain = certificate.replace('\r', "").trim_end().to_owned() + "\n";
        for signer in &self.intermediates {
            if !chain.contains(signer) {
                chain += signer;
            }
        }
        [(Content::KEY, key), (Content::CHAIN, chain)]
    }

    fn cache_inspection(&self, member: &str, signed: &SignedCertificate) -> Result<(), Failure> {
        let SignedCertificate {
            names,
            has_addresses_as_names,
            validity,
        } = signed;
        let names: String = names.iter().map(|name| format!("{name}\n")).collect();
        let text = format!(
            "{}\n{} {} {has_addresses_as_names}\n{names}",
            self.cache_digest(member)?,
            validity[0],
            validity[1]
        );
        write_private(&self.folder.join(member).join(INSPECTION_CACHE_FILE), &text).map(drop)
    }

    /// The digest of all that a note depends on.
    fn cache_digest(&self, member: &str) -> Result<String, Failure> {
        let mut bytes = fs::read(self.folder.join(CERTIFICATE_FILE))?;
        for file in [Content::CHAIN, Content::KEY] {
            bytes.extend(fs::read(self.folder.join(member).join(file))?);
        }
        Ok(format!("{CACHE_VERSION} {}", digest(&bytes)))
    }
}

impl SignedCertificate {
    /// Those of these names that it lacks.
    pub(super) fn missing_names<'n>(&self, names: &'n BTreeSet<String>) -> Vec<&'n str> {
        let names = names.iter().map(String::as_str);
        let lacked = names.filter(|name| !self.names.iter().any(|pattern| covers(pattern, name)));
        lacked.collect()
    }
}

/// Why something that is valid in this time cannot be used yet.
pub(super) fn not_yet_valid([begins, _]: [i64; 2], now: i64) -> Option<String> {
    (begins > now).then(|| {
        format!(
            "it is not valid before {}, and the clock of this machine says {}: set the clock, or wait until then",
            Time::format_minute(begins),
            Time::format_minute(now)
        )
    })
}

/// The certificates in a file, of which the first belongs to the key.
fn inspect_chain(
    folder: &Utf8Path,
    name: &str,
    key: Option<&str>,
    now: i64,
) -> Inspection<Vec<Certificate>> {
    let bytes = &fs::read(folder.join(name))?;
    let chain = File { name, bytes };
    if let Some(name) = key {
        let bytes = &fs::read(folder.join(name))?;
        let inspection = inspect_certificate(chain, File { name, bytes }, &[], now)
            .map_err(openssl_missing_error)?;
        if let Some(why) = inspection.errors.into_iter().next() {
            return Ok(Err(why));
        }
    }
    Ok(parse_certificates(chain))
}

/// The time in which all of these are valid.
fn common_validity(all: &[Certificate]) -> [i64; 2] {
    all.iter().fold([i64::MIN, i64::MAX], |[from, to], one| {
        [
            from.max(one.not_before.seconds),
            to.min(one.expires_at.seconds),
        ]
    })
}

/// Replaces a folder with one that has these files. After an interruption, it has both or is not there.
fn replace_folder(folder: &Utf8Path, files: [(&str, &String); 2]) -> Result<(), Failure> {
    let [new, old] = ["new", "old"].map(|end| folder.with_extension(end));
    for left in [&new, &old].into_iter().filter(|left| left.exists()) {
        fs::remove_dir_all(left)?;
    }
    fs::create_dir(&new)?;
    for (name, text) in files {
        write_private(&new.join(name), text)?;
    }
    let existed = folder.exists();
    if existed {
        fs::rename(folder, &old)?;
    }
    fs::rename(new, folder)?;
    if existed {
        fs::remove_dir_all(old)?;
    }
    Ok(())
}
