//! Lets `openssl` make keys and certificates, and verify them. Libraries for this need a C compiler, which a build of Lurus does not.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::process::{Command, Stdio};

use camino::Utf8Path;
use fs_err as fs;

use super::super::certificate::{File, Time, parse_certificates};
use super::super::file::parent;
use crate::system::environment;
use crate::system::outcome::Failure;

/// What a certificate is made of.
pub(super) struct CertificateRequest<'a> {
    /// `/CN=pg-1`
    pub(super) subject: String,
    /// The names of a member; `None` for an authority.
    pub(super) names: Option<&'a BTreeSet<String>>,
    /// Whether each address among these is a DNS entry too. Some clients, such as libpq 14, read no IP entries.
    pub(super) addresses_as_names: bool,
    /// The files with the certificate and the key that sign it; `None` if it signs itself.
    pub(super) signer: Option<[&'a Utf8Path; 2]>,
    /// From when and until when it is valid, in seconds since 1970.
    pub(super) validity: [i64; 2],
}

/// Only `openssl ca` can set the first day in all versions, and it wants a database. The default digest of LibreSSL is SHA-1.
const CONFIG: &str = "\
[req]\ndistinguished_name = policy\n\
[policy]\norganizationName = optional\ncommonName = supplied\n\
[ca]\ndefault_ca = own\n\
[own]\ndatabase = index\nserial = serial\nnew_certs_dir = .\ndefault_md = sha256\npolicy = policy\nx509_extensions = extensions\n\
[extensions]\nsubjectKeyIdentifier = hash\nauthorityKeyIdentifier = keyid\n";

impl CertificateRequest<'_> {
    /// A new key with P-256, and its certificate, both in PEM. The key is only ever written below `private`.
    pub(super) fn issue(&self, private: &Utf8Path) -> Result<[String; 2], Failure> {
        let scratch = tempfile::tempdir_in(private)?;
        let at = scratch.path();
        let extensions = match self.names {
            None => "basicConstraints = critical,CA:TRUE,pathlen:0\nkeyUsage = critical,keyCertSign,cRLSign".to_owned(),
            Some(names) => {
                let names = names.iter().map(|name| match name.parse::<IpAddr>() {
                    Ok(address) if self.addresses_as_names => format!("IP:{address},DNS:{address}"),
                    Ok(address) => format!("IP:{address}"),
                    Err(_) => format!("DNS:{name}"),
                });
                format!(
                    "basicConstraints = critical,CA:FALSE\nkeyUsage = critical,digitalSignature\nextendedKeyUsage = serverAuth,clientAuth\nsubjectAltName = {}",
                    names.collect::<Vec<_>>().join(",")
                )
            }
        };
        fs::write(at.join("config"), format!("{CONFIG}{extensions}\n"))?;
        fs::write(at.join("index"), "")?;
        // Some programs take a renewed certificate only if its number is another one.
        fs::write(
            at.join("serial"),
            format!("40{}{}\n", random_hex()?, random_hex()?),
        )?;
        let mut request = openssl(
            "req -new -config config -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -pkeyopt ec_param_enc:named_curve -nodes -keyout key -out request",
        );
        let mut sign = openssl("ca -batch -notext -config config -in request -out certificate");
        let [not_before, not_after] = self.validity.map(Time::format_asn1);
        sign.args(["-startdate", &not_before, "-enddate", &not_after]);
        match self.signer {
            Some([certificate, key]) => sign
                .arg("-cert")
                .arg(fs::canonicalize(certificate)?)
                .arg("-keyfile")
                .arg(fs::canonicalize(key)?),
            None => sign.args(["-selfsign", "-keyfile", "key"]),
        };
        for command in [request.args(["-subj", &self.subject]), &mut sign] {
            if let Some(why) = failure_output(command.current_dir(at))? {
                let subject = &self.subject;
                let why = format!("cannot create the certificate {subject}: {why}");
                return Err(Failure::Machine(why));
            }
        }
        let read = |file: &str| fs::read_to_string(at.join(file));
        let certificate = read("certificate")?;
        if let Some(why) = self.mismatch(&certificate)? {
            return Err(Failure::Machine(format!(
                "the certificate {} that `openssl` has created {why}, so it was discarded: put OpenSSL 3 first on the PATH, and run the command again",
                self.subject
            )));
        }
        Ok([certificate, read("key")?])
    }

    /// How a new certificate differs from what was requested.
    fn mismatch(&self, pem: &str) -> Result<Option<String>, Failure> {
        let (name, bytes) = ("certificate", pem.as_bytes());
        let issued = parse_certificates(File { name, bytes });
        let Ok([issued]) = issued.as_deref() else {
            return Ok(Some("cannot be read".to_owned()));
        };
        let mut names = self.names.into_iter().flatten();
        Ok(
            if let Some(name) = names.find(|name| !issued.names.contains(name)) {
                Some(format!("does not cover {name}"))
            } else if issued.is_ca != self.names.is_none() {
                Some("has the wrong basic constraints".to_owned())
            } else if [issued.not_before.seconds, issued.expires_at.seconds] != self.validity {
                Some("has the wrong validity period".to_owned())
            } else {
                issued.weakness()
            },
        )
    }
}

/// Why those who trust `ca` refuse `chain`, from a server or from a client; `None` if they accept it. Strict
/// clients, such as Python 3.13, also demand the extensions of RFC 5280.
pub(super) fn verification_error(
    ca: &Utf8Path,
    chain: &Utf8Path,
    now: i64,
    is_strict: bool,
) -> Result<Option<String>, Failure> {
    for (purpose, of) in [("sslserver", "server"), ("sslclient", "client")] {
        let mut verify = openssl(&format!("verify -attime {now} -purpose {purpose}"));
        verify.args(is_strict.then_some("-x509_strict"));
        // Without a folder, it would also trust the authorities of this machine.
        verify.arg("-CApath").arg(parent(ca));
        verify.env("SSL_CERT_DIR", parent(ca));
        verify.arg("-CAfile").arg(ca);
        if let Some(why) = failure_output(verify.arg("-untrusted").args([chain, chain]))? {
            let mut reasons = why.lines().filter_map(|line| line.split_once("lookup:"));
            let why = reasons.next().map_or(why.as_str(), |(_, why)| why.trim());
            return Ok(Some(format!("as a {of} certificate: {why}")));
        }
    }
    Ok(None)
}

/// Sixteen random hexadecimal digits.
pub(super) fn random_hex() -> Result<String, Failure> {
    let number = getrandom::u64().map_err(|error| Failure::Machine(error.to_string()))?;
    Ok(format!("{number:016x}"))
}

fn openssl(words: &str) -> Command {
    let mut command = environment::openssl();
    command.args(words.split(' ')).stdin(Stdio::null());
    command
}

/// What the command printed if it failed.
fn failure_output(command: &mut Command) -> Result<Option<String>, Failure> {
    let output = command.output().map_err(openssl_missing_error)?;
    let printed = [output.stderr, output.stdout].concat();
    let printed = String::from_utf8_lossy(&printed).trim().to_owned();
    Ok((!output.status.success()).then_some(printed))
}

pub(super) fn openssl_missing_error(error: std::io::Error) -> Failure {
    Failure::Machine(format!(
        "cannot run `openssl`, which creates and reads the members' certificates: {error}; install it, and run the command again"
    ))
}
