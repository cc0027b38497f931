//! Generates and recognizes keys of a given form.

use base64::alphabet::{STANDARD, URL_SAFE};
use base64::engine::general_purpose::{GeneralPurpose, PAD};
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE, Engine as _};
use lurus_spec::model::KeyFormat;

use crate::system::outcome::Failure;

/// A key from the random source of the system.
pub(super) fn generate(form: KeyFormat) -> Result<String, Failure> {
    match form {
        KeyFormat::Hex(digits) => {
            random_characters(digits, |c| matches!(c, b'0'..=b'9' | b'a'..=b'f'))
        }
        KeyFormat::Alphanumeric(length) => random_characters(length, u8::is_ascii_alphanumeric),
        KeyFormat::Base64(length) => Ok(BASE64_STANDARD.encode(random_bytes(length)?)),
        KeyFormat::Base64Url(length) => Ok(BASE64_URL_SAFE.encode(random_bytes(length)?)),
    }
}

fn random_bytes(length: usize) -> Result<Vec<u8>, Failure> {
    let mut bytes = vec![0; length];
    getrandom::fill(&mut bytes).map_err(|error| {
        Failure::Machine(format!("cannot get random bytes from the system: {error}"))
    })?;
    Ok(bytes)
}

/// Other bytes are skipped, so that every character is equally likely.
fn random_characters(length: usize, is_allowed: fn(&u8) -> bool) -> Result<String, Failure> {
    let mut key = String::new();
    while key.len() < length {
        key.extend(
            random_bytes(256)?
                .into_iter()
                .filter(is_allowed)
                .map(char::from),
        );
    }
    key.truncate(length);
    Ok(key)
}

/// Whether a value has this form. Hex digits may be capitals.
pub(super) fn matches_format(value: &str, form: KeyFormat) -> bool {
    let consists_of = |length, is_allowed: fn(&u8) -> bool| {
        value.len() == length && value.as_bytes().iter().all(is_allowed)
    };
    // Most decoders ignore the bits of the last character that belong to no byte.
    let decodes_to = |length, alphabet| {
        let engine = GeneralPurpose::new(alphabet, PAD.with_decode_allow_trailing_bits(true));
        engine.decode(value).is_ok_and(|key| key.len() == length)
    };
    match form {
        KeyFormat::Hex(digits) => consists_of(digits, u8::is_ascii_hexdigit),
        KeyFormat::Alphanumeric(length) => consists_of(length, u8::is_ascii_alphanumeric),
        KeyFormat::Base64(length) => decodes_to(length, &STANDARD),
        KeyFormat::Base64Url(length) => decodes_to(length, &URL_SAFE),
    }
}

/// The length of a generated value: 43 random characters of 62 are 256 bits.
pub(super) const GENERATED_LENGTH: usize = 43;

/// A new value for a secret of this form; of letters and digits if it has none.
pub(super) fn random_value(form: Option<KeyFormat>) -> Result<String, Failure> {
    generate(form.unwrap_or(KeyFormat::Alphanumeric(GENERATED_LENGTH)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_have_their_form_and_no_other() {
        let forms = [
            (KeyFormat::Hex(64), 64),
            (KeyFormat::Alphanumeric(50), 50),
            (KeyFormat::Base64(16), 24),
            (KeyFormat::Base64Url(32), 44),
            (KeyFormat::Base64(72), 96),
        ];
        for (form, length) in forms {
            let key = generate(form).unwrap();
            assert_eq!(key.len(), length, "{form}");
            for (other, _) in forms {
                assert_eq!(matches_format(&key, other), other == form, "{key}: {other}");
            }
        }
        assert!(matches_format(&"AB".repeat(16), KeyFormat::Hex(32)));
        assert!(!matches_format(&"ag".repeat(16), KeyFormat::Hex(32)));
    }

    #[test]
    fn base64_has_no_stray_bits() {
        for (bytes, ends) in [(16, "AQgw"), (32, "AEIMQUYcgkosw048")] {
            for _ in 0..100 {
                let key = generate(KeyFormat::Base64(bytes)).unwrap();
                let last = key.trim_end_matches('=').chars().last().unwrap();
                assert!(ends.contains(last), "{key}");
            }
        }
    }
}
