//! Checks a certificate that an operator provides, before it reaches a server.
//!
//! In: the bytes of its two files, the names that it has to cover, and the time. Out: the reasons why no server could work with
//! it, and warnings for its owner.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::net::IpAddr;
use std::process::Stdio;
use std::sync::{Mutex, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use jiff::SignedDuration;
use jiff::civil::{DateTime, datetime};
use lurus_spec::file_tree::digest;
use x509_cert::certificate::{CertificateInner, Raw};
use x509_cert::der::Decode as _;
use x509_cert::der::asn1::UintRef;
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::{rfc5280, rfc5912};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{BasicConstraints, SubjectAltName};
use x509_cert::spki::SubjectPublicKeyInfoOwned as PublicKey;

use crate::system::environment;

/// A certificate that expires in fewer days than this gets a warning.
pub(super) const EXPIRY_WARNING_DAYS: i64 = 30;

pub(crate) const SECONDS_PER_DAY: i64 = 24 * 60 * 60;

/// One of the two files, with its name for messages.
#[derive(Clone, Copy)]
pub(super) struct File<'f> {
    pub(super) name: &'f str,
    pub(super) bytes: &'f [u8],
}

/// The findings about a certificate.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Inspection {
    /// The reasons why no server can work with it.
    pub(super) errors: Vec<String>,
    /// Problems that do not keep a server from starting.
    pub(super) warnings: Vec<String>,
    /// The date on which it expires.
    pub(super) expires_on: Option<String>,
}

/// What the checks need to know about a certificate.
#[derive(Debug, Default)]
pub(super) struct Certificate {
    pub(super) pem: String,
    pub(super) subject: String,
    pub(super) issuer: String,
    /// Whether it may sign others.
    pub(super) is_ca: bool,
    /// An extension that strict clients demand of a CA, and that it does not have.
    pub(super) missing_extension: Option<&'static str>,
    /// Whether it limits the names that it may sign for.
    pub(super) is_constrained: bool,
    /// Whether each of its IP entries is a DNS entry too.
    pub(super) has_addresses_as_names: bool,
    pub(super) not_before: Time,
    pub(super) expires_at: Time,
    /// The names and addresses that it is for. Clients no longer read a name that is only in its subject.
    pub(super) names: Vec<String>,
    /// Its key, in words, if that is too short for servers.
    weak_key: Option<String>,
    /// The hash function of its signature, if servers no longer accept it.
    weak_hash: Option<&'static str>,
    /// Its public key.
    key: Vec<u8>,
}

/// A day, as people write it, and the seconds since 1970.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Time {
    day: String,
    pub(super) seconds: i64,
}

/// The seconds since 1970.
pub(crate) fn now() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    now.map_or(0, |since| since.as_secs()).cast_signed()
}

/// The certificates in a file, at least one; otherwise what is wrong with it.
pub(super) fn parse_certificates(file: File<'_>) -> Result<Vec<Certificate>, String> {
    let blocks = require_pem_blocks(file, "x509")?;
    let blocks = blocks.iter().filter(|one| one.tag.ends_with("CERTIFICATE"));
    match blocks.map(Certificate::read).collect::<Option<Vec<_>>>() {
        None => Err(damaged_message("a certificate", file.name)),
        Some(all) if all.is_empty() => Err(format!("{} contains no certificate", file.name)),
        Some(all) => Ok(all),
    }
}

/// Checks a certificate, the certificates of its signers, and its key. The time is in seconds since 1970.
///
/// # Errors
/// When `openssl` cannot be run.
pub(super) fn inspect_certificate(
    chain: File<'_>,
    key: File<'_>,
    names: &[&str],
    now: i64,
) -> io::Result<Inspection> {
    let mut inspection = Inspection::default();
    let mut refuse = |why| inspection.errors.push(why);
    let blocks = require_pem_blocks(chain, "x509").map_err(&mut refuse).ok();
    let key_block = private_key(key).map_err(&mut refuse).ok();
    let Some(blocks) = blocks else {
        return Ok(inspection);
    };
    let mut certificates = Vec::new();
    for block in blocks.iter().filter(|one| one.tag.ends_with("CERTIFICATE")) {
        match Certificate::read(block) {
            Some(certificate) => certificates.push(certificate),
            None => refuse(damaged_message("a certificate", chain.name)),
        }
    }
    let Some(first) = certificates.first() else {
        refuse(format!(
            "{} contains no certificate: was it mixed up with {}?",
            chain.name, key.name
        ));
        return Ok(inspection);
    };
    for one in &certificates {
        let (subject, name) = (&one.subject, chain.name);
        if let Some(key) = &one.weak_key {
            refuse(format!(
                "{subject} in {name} has {key}, with which servers refuse to start: get a certificate with an RSA key of at least 2048 bits, or a P-256 key"
            ));
        }
        // Nobody verifies the signature of a root.
        if let Some(hash) = one.weak_hash.filter(|_| one.issuer != *subject) {
            refuse(format!(
                "{subject} in {name} is signed with {hash}, with which servers refuse to start: get a certificate that is signed with SHA-256"
            ));
        }
    }
    if let Some(block) = key_block {
        let public = openssl(&["pkey", "-pubout", "-passin", "pass:"], &block.text)?;
        let public =
            public.and_then(|pem| PublicKey::from_der(&parse_pem(&pem).first()?.der()?).ok());
        let owner = |public: PublicKey| {
            let key = public.subject_public_key.raw_bytes();
            certificates.iter().position(|one| one.key == key)
        };
        match public.map(owner) {
            Some(Some(0)) => {}
            Some(Some(_)) => refuse(format!(
                "{} begins with the certificate of {}: the certificate that {} belongs to has to come first",
                chain.name, first.subject, key.name
            )),
            Some(None) => refuse(format!(
                "{} belongs to another certificate than {}: use the key that this certificate was requested with",
                key.name, chain.name
            )),
            None => refuse(damaged_message("the private key", key.name)),
        }
    }
    let missing = names.iter().copied();
    let missing = missing.filter(|name| !first.names.iter().any(|pattern| covers(pattern, name)));
    let missing: Vec<&str> = missing.collect();
    if !missing.is_empty() {
        let pattern = match first.names.is_empty() {
            true => "no name at all".to_owned(),
            false => first.names.join(", "),
        };
        let why = format!("it is for {pattern}, and not for {}", missing.join(", "));
        if missing.len() == names.len() {
            inspection.errors.push(why);
        } else {
            inspection.warnings.push(why);
        }
    }
    inspection
        .warnings
        .extend(chain_gap(&certificates, chain.name));
    inspection.warnings.extend(first.time(now));
    inspection.expires_on = Some(first.expires_at.day.clone());
    Ok(inspection)
}

/// A key in words, if it is below security level 2, the default of OpenSSL.
fn weak_key(key: &PublicKey) -> Option<String> {
    let bytes = key.subject_public_key.raw_bytes();
    let bits_of_first = |numbers: Vec<UintRef<'_>>| {
        let number = numbers.first()?.as_bytes();
        Some(number.len() * 8 - number.first()?.leading_zeros() as usize)
    };
    let (kind, bits, min) = match key.algorithm.oid {
        rfc5912::RSA_ENCRYPTION | rfc5912::ID_RSASSA_PSS => {
            ("an RSA", bits_of_first(Vec::from_der(bytes).ok()?)?, 2048)
        }
        rfc5912::ID_DSA => {
            let parameters = key.algorithm.parameters.as_ref()?;
            ("a DSA", bits_of_first(parameters.decode_as().ok()?)?, 2048)
        }
        // After its first byte, a point has both coordinates or only one.
        rfc5912::ID_EC_PUBLIC_KEY => match bytes.split_first()? {
            (4, both) => ("an EC", both.len() * 4, 224),
            (_, one) => ("an EC", one.len() * 8, 224),
        },
        _ => return None,
    };
    (bits < min).then(|| format!("{kind} key of only {bits} bits"))
}

/// The same for the hash function of a signature.
fn weak_hash(algorithm: ObjectIdentifier) -> Option<&'static str> {
    const ECDSA_WITH_SHA_1: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.4.1");
    const OIW_SHA_1_WITH_RSA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.14.3.2.29");
    match algorithm {
        rfc5912::MD_5_WITH_RSA_ENCRYPTION => Some("MD5"),
        rfc5912::SHA_1_WITH_RSA_ENCRYPTION
        | rfc5912::DSA_WITH_SHA_1
        | ECDSA_WITH_SHA_1
        | OIW_SHA_1_WITH_RSA => Some("SHA1"),
        _ => None,
    }
}

/// The name or the address in an entry. No client asks a server for a name of another kind.
fn server_name(entry: &GeneralName) -> Option<String> {
    if let GeneralName::DnsName(name) = entry {
        return Some(name.to_string());
    }
    let GeneralName::IpAddress(address) = entry else {
        return None;
    };
    let v4 = <[u8; 4]>::try_from(address.as_bytes()).map(IpAddr::from);
    let v6 = <[u8; 16]>::try_from(address.as_bytes()).map(IpAddr::from);
    Some(v4.or(v6).ok()?.to_string())
}

fn damaged_message(what: &str, name: &str) -> String {
    format!("{what} in {name} is damaged: copy the file again")
}

impl Certificate {
    /// `None` if the block is no certificate.
    fn read(block: &PemBlock) -> Option<Self> {
        // Servers accept what RFC 5280 forbids, such as long serial numbers. A `TRUSTED CERTIFICATE` has more after its end.
        let (certificate, _) = CertificateInner::<Raw>::from_der_partial(&block.der()?).ok()?;
        let fields = certificate.tbs_certificate();
        let has = |id| {
            fields
                .extensions()
                .into_iter()
                .flatten()
                .any(|extension| extension.extn_id == id)
        };
        let constraints = fields.get_extension::<BasicConstraints>().ok()?;
        let demanded = [
            (has(rfc5280::ID_CE_KEY_USAGE), "key usage"),
            (
                matches!(constraints, Some((true, _))),
                "critical basic constraints",
            ),
            (
                has(rfc5280::ID_CE_SUBJECT_KEY_IDENTIFIER),
                "a subject key identifier",
            ),
        ];
        let entries = fields.get_extension::<SubjectAltName>().ok()?;
        let entries = entries.map_or_default(|(_, entries)| entries.0);
        let is_address = |entry: &&GeneralName| matches!(entry, GeneralName::IpAddress(_));
        let (addresses, others): (Vec<_>, Vec<_>) = entries.iter().partition(is_address);
        let is_name_too = |address| {
            others
                .iter()
                .any(|other| server_name(other) == server_name(address))
        };
        let time = |time: x509_cert::time::Time| {
            Time::from_seconds(time.to_unix_duration().as_secs().cast_signed())
        };
        let key = fields.subject_public_key_info();
        Some(Self {
            pem: block.text.clone(),
            subject: fields.subject().to_string(),
            issuer: fields.issuer().to_string(),
            is_ca: constraints.is_some_and(|(_, constraints)| constraints.ca),
            missing_extension: demanded
                .into_iter()
                .find(|(has, _)| !has)
                .map(|(_, name)| name),
            is_constrained: has(rfc5280::ID_CE_NAME_CONSTRAINTS),
            has_addresses_as_names: addresses.into_iter().all(is_name_too),
            not_before: time(fields.validity().not_before),
            expires_at: time(fields.validity().not_after),
            names: entries.iter().filter_map(server_name).collect(),
            weak_key: weak_key(key),
            weak_hash: weak_hash(certificate.signature_algorithm().oid),
            key: key.subject_public_key.raw_bytes().to_vec(),
        })
    }

    /// Why its key or its signature is too weak: `is signed with SHA1`.
    pub(super) fn weakness(&self) -> Option<String> {
        let key = self.weak_key.as_ref().map(|key| format!("has {key}"));
        key.or_else(|| self.weak_hash.map(|hash| format!("is signed with {hash}")))
    }

    /// What its owner should know about its time.
    fn time(&self, now: i64) -> Option<String> {
        let (first, last) = (&self.not_before.day, &self.expires_at.day);
        let days = (self.expires_at.seconds - now).div_euclid(SECONDS_PER_DAY);
        if self.not_before.seconds > now {
            Some(format!(
                "it is not valid before {first}: clients reject it until then"
            ))
        } else if days < 0 {
            Some(format!(
                "the certificate expired on {last}: clients reject it"
            ))
        } else if days < EXPIRY_WARNING_DAYS {
            let within = match days {
                0 => "a day".to_owned(),
                days => format!("{} days", days + 1),
            };
            Some(format!("it expires on {last}, within {within}: renew it"))
        } else {
            None
        }
    }
}

impl Time {
    /// A `Timestamp` could not hold the last second of the year 9999, with which a certificate says that it never expires.
    const EPOCH: DateTime = datetime(1970, 1, 1, 0, 0, 0, 0);

    /// `2026-12-31 23:59 UTC`
    pub(crate) fn format_minute(seconds: i64) -> String {
        Self::in_utc(seconds).strftime("%F %R UTC").to_string()
    }

    /// As a certificate has it: `261231235959Z`, and from 2050 on with the century.
    pub(super) fn format_asn1(seconds: i64) -> String {
        let time = Self::in_utc(seconds);
        let stamp = time.strftime("%Y%m%d%H%M%SZ").to_string();
        stamp[if time.year() < 2050 { 2 } else { 0 }..].to_owned()
    }

    fn in_utc(seconds: i64) -> DateTime {
        Self::EPOCH.saturating_add(SignedDuration::from_secs(seconds))
    }

    fn from_seconds(seconds: i64) -> Self {
        let day = Self::in_utc(seconds).date().to_string();
        Self { day, seconds }
    }
}

/// Gives this text to `openssl`; returns what it prints, or `None` if it refuses the text.
fn openssl(arguments: &[&str], text: &str) -> io::Result<Option<String>> {
    // One command reads the same key dozens of times.
    static OUTPUT_CACHE: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
    let answers = || OUTPUT_CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    let question = digest(format!("{arguments:?}{text}").as_bytes());
    if let Some(printed) = answers().get(&question) {
        return Ok(Some(printed.clone()));
    }
    let mut command = environment::openssl();
    let command = command.args(arguments).stdin(Stdio::piped());
    let mut child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()?;
    if let Some(mut input) = child.stdin.take() {
        // If it stops reading, its exit status says so.
        let _ = input.write_all(text.as_bytes());
    }
    let output = child.wait_with_output()?;
    if !output.status.success() {
        return Ok(None);
    }
    let printed = String::from_utf8_lossy_owned(output.stdout);
    answers().insert(question, printed.clone());
    Ok(Some(printed))
}

/// A part of a PEM file.
struct PemBlock {
    /// `CERTIFICATE`
    tag: String,
    /// The whole part, with its first and last line.
    text: String,
}

impl PemBlock {
    fn der(&self) -> Option<Vec<u8>> {
        let lines = self.text.lines().filter(|line| !line.starts_with("-----"));
        BASE64_STANDARD
            .decode(String::from_iter(lines.flat_map(str::split_whitespace)))
            .ok()
    }
}

/// The complete parts of a PEM file.
fn parse_pem(text: &str) -> Vec<PemBlock> {
    let mut blocks = Vec::new();
    let mut open: Option<PemBlock> = None;
    for line in text.lines().map(str::trim_end) {
        let tag = |word: &str| line.strip_circumfix(word, "-----");
        if let Some(tag) = tag("-----BEGIN ") {
            let (tag, text) = (tag.to_owned(), String::new());
            open = Some(PemBlock { tag, text });
        }
        if let Some(block) = &mut open {
            block.text += line;
            block.text.push('\n');
        }
        if let Some(tag) = tag("-----END ") {
            blocks.extend(open.take().filter(|block| block.tag == tag));
        }
    }
    blocks
}

/// The parts of a PEM file. Otherwise an error that says what the file contains and how to convert it.
fn require_pem_blocks(file: File<'_>, kind: &str) -> Result<Vec<PemBlock>, String> {
    let File { name, bytes } = file;
    if bytes.starts_with(b"\xff\xfe") || bytes.starts_with(b"\xfe\xff") {
        return Err(format!(
            "{name} is in UTF-16, which no server reads: save it as UTF-8"
        ));
    }
    if bytes.starts_with(b"\xef\xbb\xbf-") {
        return Err(format!(
            "{name} begins with a byte-order mark, which no server can read: save it as UTF-8 without one"
        ));
    }
    // An ASN.1 sequence longer than 127 bytes: every DER file of this size begins with these bytes.
    if bytes.starts_with(b"\x30\x82") || bytes.starts_with(b"\x30\x81") {
        return Err(format!(
            "{name} is in DER, and servers read PEM: run `openssl {kind} -inform der -in {name} -out converted.pem`, and use that file \
             (for a .pfx, `openssl pkcs12 -in {name} -nodes` prints both; for a .p7b, run `openssl pkcs7 -inform der -print_certs -in {name}`)"
        ));
    }
    let text = String::from_utf8_lossy(bytes);
    let blocks = parse_pem(&text);
    if blocks.is_empty() {
        return Err(format!(
            "{name} is not a complete PEM file: it needs lines from `-----BEGIN …-----` to `-----END …-----`"
        ));
    }
    // A server refuses the whole file if one of its parts lacks an end.
    let begin_lines = text.lines().filter(|line| line.starts_with("-----BEGIN "));
    if begin_lines.count() > blocks.len() {
        return Err(format!(
            "{name} is cut off: a `-----BEGIN …-----` has no matching `-----END …-----` on a line of its own; copy the file again"
        ));
    }
    if blocks.iter().all(|block| block.tag == "PKCS7") {
        return Err(format!(
            "{name} is a PKCS#7 bundle (.p7b), which servers do not read: run `openssl pkcs7 -print_certs -in {name} -out converted.pem`, and use that file"
        ));
    }
    Ok(blocks)
}

/// The private key in a file.
fn private_key(file: File<'_>) -> Result<PemBlock, String> {
    let name = file.name;
    let mut blocks = require_pem_blocks(file, "pkey")?.into_iter();
    let key = blocks.find(|block| block.tag.ends_with("PRIVATE KEY"));
    let key = key.ok_or_else(|| format!("{name} has no private key in it"))?;
    if key.tag.starts_with("ENCRYPTED") || key.text.contains("\nDEK-Info:") {
        return Err(format!(
            "{name} is encrypted with a passphrase, which a server cannot enter when it starts: run `openssl pkey -in {name} -out decrypted.key`, and use that file"
        ));
    }
    Ok(key)
}

/// Whether a name of a certificate covers this one: `*.example.com` covers one more label, and does not cover `example.com`.
pub(super) fn covers(own: &str, name: &str) -> bool {
    let parent_domain = |name: &str| {
        name.split_once('.')
            .map(|(_, parent_domain)| parent_domain.to_lowercase())
    };
    own.eq_ignore_ascii_case(name)
        || (own.starts_with("*.")
            && !name.starts_with("*.")
            && parent_domain(own) == parent_domain(name))
}

/// The gap in the chain between the certificate and an authority that clients trust.
fn chain_gap(certificates: &[Certificate], name: &str) -> Option<String> {
    let mut last = certificates.first()?;
    if last.issuer == last.subject {
        return Some("it is self-signed: only clients that have a copy of it trust it".to_owned());
    }
    for next in &certificates[1..] {
        if next.subject != last.issuer {
            return Some(format!(
                "in {name}, {} comes where the certificate of {} belongs: put each certificate before its issuer",
                next.subject, last.issuer
            ));
        }
        last = next;
    }
    (certificates.len() == 1).then(|| {
        format!(
            "{name} lacks the certificate of {}, its issuer: clients that do not know it reject the server; CAs provide \
             a file with both, often called fullchain.pem",
            last.issuer
        )
    })
}

#[cfg(test)]
mod tests;
