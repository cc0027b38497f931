//! Tests for the check of certificates. `openssl` makes each of them here.

use std::time::{SystemTime, UNIX_EPOCH};

use camino::Utf8Path;
use fs_err as fs;

use super::{File, Inspection, SECONDS_PER_DAY, Time, inspect_certificate};

/// How long the certificates last, in days.
const VALID_DAYS: i64 = 200;

fn now() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    since.as_secs().cast_signed()
}

/// A certificate for some names that an authority signed, with the certificate of the authority and the key; all in PEM.
struct TestCertificate {
    leaf: String,
    ca: String,
    key: String,
}

const P256: &str = "ec -pkeyopt ec_paramgen_curve:prime256v1";

fn issue(names: &[&str]) -> TestCertificate {
    issued(names, [P256, P256], "sha256")
}

fn issued(names: &[&str], [own_key, ca_key]: [&str; 2], hash: &str) -> TestCertificate {
    let folder = tempfile::tempdir().unwrap();
    let folder = Utf8Path::from_path(folder.path()).unwrap();
    let run = |words: &str| {
        let mut command = crate::system::environment::openssl();
        let command = command.args(words.split_whitespace()).current_dir(folder);
        let output = command.output().unwrap();
        assert!(output.status.success(), "{words}: {output:?}");
    };
    run(&format!(
        "req -x509 -newkey {ca_key} -nodes -days 300 -subj /CN=Authority -keyout ca.key -out ca.crt"
    ));
    run(&format!(
        "req -newkey {own_key} -nodes -subj /CN=shop -keyout own.key -out own.csr"
    ));
    let names: Vec<String> = names.iter().map(|name| format!("DNS:{name}")).collect();
    let names = match names.is_empty() {
        true => "keyUsage = digitalSignature\n".to_owned(),
        false => format!("subjectAltName = {}\n", names.join(",")),
    };
    fs::write(folder.join("names"), names).unwrap();
    run(&format!(
        "x509 -req -{hash} -in own.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days {VALID_DAYS} -extfile names -out own.crt"
    ));
    let read = |name: &str| fs::read_to_string(folder.join(name)).unwrap();
    TestCertificate {
        leaf: read("own.crt"),
        ca: read("ca.crt"),
        key: read("own.key"),
    }
}

impl TestCertificate {
    fn chain(&self) -> String {
        format!("{}{}", self.leaf, self.ca)
    }
}

/// What is found a number of days from now.
fn inspect_after(
    chain: impl AsRef<[u8]>,
    key: impl AsRef<[u8]>,
    names: &[&str],
    days: i64,
) -> Inspection {
    let file = |name, bytes| File { name, bytes };
    let (chain, key) = (
        file("tls.crt", chain.as_ref()),
        file("tls.key", key.as_ref()),
    );
    // A certificate of this second would have a day more.
    inspect_certificate(chain, key, names, now() + days * SECONDS_PER_DAY + 60).unwrap()
}

#[track_caller]
fn refused(chain: impl AsRef<[u8]>, key: impl AsRef<[u8]>, why: &str) {
    let inspection = inspect_after(chain, key, &[], 0);
    assert!(
        inspection.errors.iter().any(|line| line.contains(why)),
        "{inspection:?}"
    );
}

#[test]
fn what_belongs_together_is_taken_until_its_end() {
    let provided = issue(&["*.example.com", "example.com"]);
    let names = ["*.example.com", "example.com", "shop.example.com"];
    let good = |inspection: Inspection| {
        let Inspection {
            errors, warnings, ..
        } = inspection;
        assert_eq!([errors, warnings].concat(), [""; 0]);
    };
    good(inspect_after(provided.chain(), &provided.key, &names, 0));
    // The same files as other programs and systems save them.
    let saved = format!(
        "subject=shop\r\n\r\n{}",
        provided.chain().replace('\n', "\r\n")
    );
    good(inspect_after(saved, &provided.key, &names, 0));
}

#[test]
fn another_key_and_other_names_are_told_at_once() {
    let (one, other) = (issue(&["shop.example.org"]), issue(&[]));
    let inspection = inspect_after(one.chain(), &other.key, &["*.example.com"], 0);
    assert!(
        inspection.errors[0].contains("another certificate"),
        "{inspection:?}"
    );
    assert_eq!(
        inspection.errors[1],
        "it is for shop.example.org, and not for *.example.com"
    );
}

#[test]
fn a_name_that_is_not_covered_is_told() {
    let provided = issue(&["*.example.com"]);
    let names = ["a.example.com", "example.com", "a.b.example.com"];
    let inspection = inspect_after(provided.chain(), &provided.key, &names, 0);
    assert_eq!(inspection.errors, [""; 0]);
    assert_eq!(
        inspection.warnings,
        ["it is for *.example.com, and not for example.com, a.b.example.com"]
    );
}

#[test]
fn a_chain_has_to_be_whole_and_in_order() {
    let one = issue(&["a.example.com"]);
    let warned = |chain: &str| inspect_after(chain, &one.key, &[], 0).warnings.concat();
    assert!(warned(&one.leaf).contains("lacks the certificate of CN=Authority"));
    assert!(warned(&format!("{}{}", one.leaf, one.leaf)).contains("comes where"));
    refused(
        format!("{}{}", one.ca, one.leaf),
        &one.key,
        "has to come first",
    );
}

#[test]
fn the_end_is_told_before_it_comes() {
    let provided = issue(&[]);
    let warned = |days: i64| {
        inspect_after(provided.chain(), &provided.key, &[], days)
            .warnings
            .concat()
    };
    assert_eq!(warned(VALID_DAYS - 31), "");
    let soon = warned(VALID_DAYS - 14);
    assert!(soon.contains(", within 14 days: renew it"), "{soon}");
    assert!(warned(VALID_DAYS + 1).contains("certificate expired on "));
    assert!(warned(-2).contains("it is not valid before "));
}

#[test]
fn a_time_is_shown_as_its_day() {
    for (seconds, day) in [
        (0, "1970-01-01"),
        (1_835_438_401, "2028-02-29"),
        (1_798_761_599, "2026-12-31"),
        (253_402_300_799, "9999-12-31"),
    ] {
        assert_eq!(Time::from_seconds(seconds).day, day);
    }
    assert_eq!(Time::format_asn1(1_798_761_599), "261231235959Z");
    assert_eq!(Time::format_asn1(2_524_608_000), "20500101000000Z");
}

#[test]
fn files_as_people_save_them_are_told_apart() {
    let provided = issue(&[]);
    let (chain, key) = (provided.chain(), &provided.key);
    refused(format!("\u{feff}{chain}"), key, "byte-order mark");
    refused(b"\xff\xfe-\0-\0", key, "UTF-16");
    refused(b"\x30\x82\x01\x01", key, "openssl x509 -inform der");
    refused(&chain, b"\x30\x81\x01", "DER");
    refused(&chain, &chain, "no private key");
    refused(key, key, "no certificate");
    refused(&chain[..100], key, "not a complete PEM");
    refused("", key, "not a complete PEM");
    refused(chain.replacen("MII", "AAA", 1), key, "is damaged");
    refused(&chain, key.replacen("MI", "AA", 1), "is damaged");
    refused(
        &chain,
        key.replace("PRIVATE", "ENCRYPTED PRIVATE"),
        "encrypted with a passphrase",
    );
    let old = "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nAAAA\n-----END RSA PRIVATE KEY-----\n";
    refused(&chain, old, "encrypted with a passphrase");
}

#[test]
fn a_chain_with_a_part_that_is_cut_off_is_refused() {
    let provided = issue(&[]);
    let (own, key) = (&provided.leaf, &provided.key);
    let cut: Vec<&str> = provided.ca.lines().take(3).collect();
    let cut = cut.join("\n");
    refused(format!("{own}{cut}\n"), key, "is cut off");
    refused(format!("{own}{cut}\n{}", provided.ca), key, "is cut off");
    // As `cat` joins files without a final line break.
    let joined = format!("{own}{}{own}", provided.ca.trim_end());
    refused(joined, key, "is cut off");
    let bundle = own.replace("CERTIFICATE", "PKCS7");
    refused(bundle, key, "openssl pkcs7 -print_certs");
}

#[test]
fn short_keys_and_broken_hashes_are_refused_anywhere_in_the_chain() {
    for (keys, hash, why) in [
        (
            ["rsa:1024", P256],
            "sha256",
            "CN=shop in tls.crt has an RSA key of only 1024 bits",
        ),
        (
            [P256, "rsa:1024"],
            "sha256",
            "CN=Authority in tls.crt has an RSA key",
        ),
        (
            ["ec -pkeyopt ec_paramgen_curve:prime192v1", P256],
            "sha256",
            "has an EC key of only 192 bits",
        ),
        ([P256, "rsa:2048"], "sha1", "is signed with SHA1"),
        (
            [P256, P256],
            "sha1",
            "CN=shop in tls.crt is signed with SHA1",
        ),
    ] {
        let weak = issued(&[], keys, hash);
        refused(weak.chain(), &weak.key, why);
    }
    for keys in [["rsa:2048", P256], [P256, &format!("{P256} -sha1")]] {
        let good = issued(&[], keys, "sha256");
        assert_eq!(
            inspect_after(good.chain(), &good.key, &[], 0).errors,
            [""; 0]
        );
    }
}
