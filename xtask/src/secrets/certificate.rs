//! Checks a certificate that an operator provides, before it reaches a server. `openssl` reads it.
//!
//! In: the bytes of its two files, the names that it has to cover, and the time. Out: the reasons why no server could work with
//! it, and warnings for its owner.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::process::Stdio;
use std::sync::{Mutex, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use jiff::SignedDuration;
use jiff::civil::{DateTime, datetime};
use lurus_spec::file_tree::digest;

use crate::system::environment;

/// A certificate that expires in fewer days than this gets a warning.
pub(super) const SOON: i64 = 30;

pub(crate) const DAY: i64 = 24 * 60 * 60;

/// One of the two files, with its name for messages.
#[derive(Clone, Copy)]
pub(super) struct File<'f> {
    pub(super) name: &'f str,
    pub(super) bytes: &'f [u8],
}

/// The findings about a certificate.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Looked {
    /// The reasons why no server can work with it.
    pub(super) refused: Vec<String>,
    /// Problems that do not keep a server from starting.
    pub(super) warnings: Vec<String>,
    /// The date on which it expires.
    pub(super) ends: Option<String>,
}

/// What `openssl` says about one certificate.
#[derive(Debug, Default)]
pub(super) struct Certificate {
    pub(super) pem: String,
    pub(super) subject: String,
    pub(super) issuer: String,
    /// Whether it may sign others.
    pub(super) is_authority: bool,
    /// An extension that strict clients demand of a CA, and that it does not have.
    pub(super) lacked_extension: Option<&'static str>,
    /// Whether it limits the names that it may sign for.
    pub(super) is_constrained: bool,
    /// Whether each of its IP entries is a DNS entry too.
    pub(super) has_addresses_as_names: bool,
    pub(super) begins: Time,
    pub(super) ends: Time,
    /// The names and addresses that it is for. Clients no longer read a name that is only in its subject.
    pub(super) names: Vec<String>,
    /// Its key, in words, if that is too short for servers.
    weak_key: Option<String>,
    /// The hash function of its signature, if servers no longer accept it.
    weak_hash: Option<&'static str>,
    /// Its public key, in PEM.
    key: String,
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
pub(super) fn all(file: File<'_>) -> io::Result<Result<Vec<Certificate>, String>> {
    let blocks = match blocks(file, "x509") {
        Ok(blocks) => blocks,
        Err(why) => return Ok(Err(why)),
    };
    let blocks = blocks.iter().filter(|one| one.tag.ends_with("CERTIFICATE"));
    let all = blocks.map(|block| Certificate::read(&block.text));
    Ok(match all.collect::<io::Result<Option<Vec<_>>>>()? {
        None => Err(damaged("a certificate", file.name)),
        Some(all) if all.is_empty() => Err(format!("{} contains no certificate", file.name)),
        Some(all) => Ok(all),
    })
}

/// Checks a certificate, the certificates of its signers, and its key. The time is in seconds since 1970.
///
/// # Errors
/// When `openssl` cannot be run.
pub(super) fn look(chain: File<'_>, key: File<'_>, names: &[&str], now: i64) -> io::Result<Looked> {
    let mut looked = Looked::default();
    let mut refuse = |why| looked.refused.push(why);
    let blocks = blocks(chain, "x509").map_err(&mut refuse).ok();
    let key_block = private(key).map_err(&mut refuse).ok();
    let Some(blocks) = blocks else {
        return Ok(looked);
    };
    let mut certificates = Vec::new();
    for block in blocks.iter().filter(|one| one.tag.ends_with("CERTIFICATE")) {
        match Certificate::read(&block.text)? {
            Some(certificate) => certificates.push(certificate),
            None => refuse(damaged("a certificate", chain.name)),
        }
    }
    let Some(first) = certificates.first() else {
        refuse(format!(
            "{} contains no certificate: was it mixed up with {}?",
            chain.name, key.name
        ));
        return Ok(looked);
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
        let owner = |public: &String| certificates.iter().position(|one| one.key == *public);
        match public.as_ref().map(owner) {
            Some(Some(0)) => {}
            Some(Some(_)) => refuse(format!(
                "{} begins with the certificate of {}: the certificate that {} belongs to has to come first",
                chain.name, first.subject, key.name
            )),
            Some(None) => refuse(format!(
                "{} belongs to another certificate than {}: use the key that this certificate was requested with",
                key.name, chain.name
            )),
            None => refuse(damaged("the private key", key.name)),
        }
    }
    let missing = names.iter().copied();
    let missing = missing.filter(|name| !first.names.iter().any(|own| covers(own, name)));
    let missing: Vec<&str> = missing.collect();
    if !missing.is_empty() {
        let own = match first.names.is_empty() {
            true => "no name at all".to_owned(),
            false => first.names.join(", "),
        };
        let why = format!("it is for {own}, and not for {}", missing.join(", "));
        if missing.len() == names.len() {
            looked.refused.push(why);
        } else {
            looked.warnings.push(why);
        }
    }
    looked.warnings.extend(unsigned(&certificates, chain.name));
    looked.warnings.extend(first.time(now));
    looked.ends = Some(first.ends.day.clone());
    Ok(looked)
}

/// The key in the output of `openssl x509 -text`, if it is below security level 2, the default of OpenSSL.
fn weak_key(text: &str) -> Option<String> {
    let (kind, least) = match word_after(text, "Public Key Algorithm: ")? {
        "rsaEncryption" | "rsassaPss" => ("an RSA", 2048),
        "dsaEncryption" => ("a DSA", 2048),
        "id-ecPublicKey" => ("an EC", 224),
        _ => return None,
    };
    let bits: u32 = word_after(text, "Public-Key: (")?.parse().ok()?;
    (bits < least).then(|| format!("{kind} key of only {bits} bits"))
}

/// The same for the hash function of the signature.
fn weak_hash(text: &str) -> Option<&'static str> {
    let algorithm = word_after(text, "Signature Algorithm: ")?.to_uppercase();
    ["MD5", "SHA1"]
        .into_iter()
        .find(|hash| algorithm.contains(hash))
}

fn lacked_extension(text: &str) -> Option<&'static str> {
    let demanded = [
        ("X509v3 Key Usage", "key usage"),
        (
            "X509v3 Basic Constraints: critical",
            "critical basic constraints",
        ),
        ("X509v3 Subject Key Identifier", "a subject key identifier"),
    ];
    let lacked = demanded
        .into_iter()
        .find(|(label, _)| !text.contains(label));
    lacked.map(|(_, name)| name)
}

fn word_after<'t>(text: &'t str, label: &str) -> Option<&'t str> {
    text.split_once(label)?.1.split_whitespace().next()
}

fn damaged(what: &str, name: &str) -> String {
    format!("{what} in {name} is damaged: copy the file again")
}

impl Certificate {
    /// Reads a certificate in PEM; `None` if it is none.
    fn read(pem: &str) -> io::Result<Option<Self>> {
        let asked = "x509 -noout -subject -issuer -startdate -enddate -pubkey -text -nameopt RFC2253,-esc_msb \
                     -certopt no_subject,no_issuer,no_sigdump,no_validity";
        let asked: Vec<&str> = asked.split_whitespace().collect();
        let Some(said) = openssl(&asked, pem)? else {
            return Ok(None);
        };
        let after = |word: &str| {
            let found = said.lines().find_map(|line| line.strip_prefix(word));
            found.map(|text| text.trim().to_owned())
        };
        let time = |word: &str| Time::read(&after(word)?);
        let mut lines = said.lines();
        let names = lines.find(|line| line.contains("X509v3 Subject Alternative Name:"));
        let names = names.and_then(|_| lines.next()).unwrap_or_default();
        let entries: Vec<&str> = names.split(',').map(str::trim).collect();
        let mut addresses = entries
            .iter()
            .filter_map(|entry| entry.strip_prefix("IP Address:"));
        let has_addresses_as_names =
            addresses.all(|address| entries.contains(&format!("DNS:{address}").as_str()));
        let names = names.split(',').filter_map(|name| {
            let (kind, name) = name.trim().split_once(':')?;
            // No client asks a server for a name of another kind.
            matches!(kind, "DNS" | "IP Address").then(|| name.to_owned())
        });
        let read = || {
            Some(Self {
                pem: pem.to_owned(),
                weak_key: weak_key(&said),
                weak_hash: weak_hash(&said),
                is_authority: said.contains("CA:TRUE"),
                lacked_extension: lacked_extension(&said),
                is_constrained: said.contains("X509v3 Name Constraints"),
                has_addresses_as_names,
                subject: after("subject=")?,
                issuer: after("issuer=")?,
                begins: time("notBefore=")?,
                ends: time("notAfter=")?,
                names: names.collect(),
                key: self::read(&said).into_iter().next()?.text,
            })
        };
        let read = read().ok_or_else(|| {
            io::Error::other(format!("`openssl x509` prints something else: {said}"))
        })?;
        Ok(Some(read))
    }

    /// Why its key or its signature is too weak: `is signed with SHA1`.
    pub(super) fn weakness(&self) -> Option<String> {
        let key = self.weak_key.as_ref().map(|key| format!("has {key}"));
        key.or_else(|| self.weak_hash.map(|hash| format!("is signed with {hash}")))
    }

    /// What its owner should know about its time.
    fn time(&self, now: i64) -> Option<String> {
        let (first, last) = (&self.begins.day, &self.ends.day);
        let days = (self.ends.seconds - now).div_euclid(DAY);
        if self.begins.seconds > now {
            Some(format!(
                "it is not valid before {first}: clients reject it until then"
            ))
        } else if days < 0 {
            Some(format!(
                "the certificate expired on {last}: clients reject it"
            ))
        } else if days < SOON {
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
    pub(crate) fn minute(seconds: i64) -> String {
        Self::in_utc(seconds).strftime("%F %R UTC").to_string()
    }

    /// As a certificate has it: `261231235959Z`, and from 2050 on with the century.
    pub(super) fn stamp(seconds: i64) -> String {
        let time = Self::in_utc(seconds);
        let stamp = time.strftime("%Y%m%d%H%M%SZ").to_string();
        stamp[if time.year() < 2050 { 2 } else { 0 }..].to_owned()
    }

    fn in_utc(seconds: i64) -> DateTime {
        Self::EPOCH.saturating_add(SignedDuration::from_secs(seconds))
    }

    /// Reads a time as `openssl` prints it: `Dec 31 23:59:59 2026 GMT`.
    fn read(text: &str) -> Option<Self> {
        let words = Vec::from_iter(text.split_whitespace().take(4)).join(" ");
        let time = DateTime::strptime("%b %d %H:%M:%S %Y", words).ok()?;
        Some(Self {
            day: time.date().to_string(),
            seconds: time.duration_since(Self::EPOCH).as_secs(),
        })
    }
}

/// Gives this text to `openssl`; returns what it prints, or `None` if it refuses the text.
fn openssl(arguments: &[&str], text: &str) -> io::Result<Option<String>> {
    // One command reads the same CA dozens of times.
    static ANSWERS: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
    let answers = || ANSWERS.lock().unwrap_or_else(PoisonError::into_inner);
    let question = digest(format!("{arguments:?}{text}").as_bytes());
    if let Some(said) = answers().get(&question) {
        return Ok(Some(said.clone()));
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
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    answers().insert(question, said.clone());
    Ok(Some(said))
}

/// A part of a PEM file.
struct Block {
    /// `CERTIFICATE`
    tag: String,
    /// The whole part, with its first and last line.
    text: String,
}

/// The complete parts of a PEM file.
fn read(text: &str) -> Vec<Block> {
    let mut blocks = Vec::new();
    let mut open: Option<Block> = None;
    for line in text.lines().map(str::trim_end) {
        let tag = |word: &str| line.strip_prefix(word)?.strip_suffix("-----");
        if let Some(tag) = tag("-----BEGIN ") {
            let (tag, text) = (tag.to_owned(), String::new());
            open = Some(Block { tag, text });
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
fn blocks(file: File<'_>, kind: &str) -> Result<Vec<Block>, String> {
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
    let blocks = read(&text);
    if blocks.is_empty() {
        return Err(format!(
            "{name} is not a complete PEM file: it needs lines from `-----BEGIN …-----` to `-----END …-----`"
        ));
    }
    // A server refuses the whole file if one of its parts lacks an end.
    let begun = text.lines().filter(|line| line.starts_with("-----BEGIN "));
    if begun.count() > blocks.len() {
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
fn private(file: File<'_>) -> Result<Block, String> {
    let name = file.name;
    let mut blocks = blocks(file, "pkey")?.into_iter();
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
    let behind = |name: &str| {
        name.split_once('.')
            .map(|(_, behind)| behind.to_lowercase())
    };
    own.eq_ignore_ascii_case(name)
        || (own.starts_with("*.") && !name.starts_with("*.") && behind(own) == behind(name))
}

/// The gap in the chain between the certificate and an authority that clients trust.
fn unsigned(certificates: &[Certificate], name: &str) -> Option<String> {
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
