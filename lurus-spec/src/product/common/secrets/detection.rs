//! Tells whether a text looks like a secret.

use crate::component::FreeText;

/// Why a text seems to contain a secret.
pub(in crate::product) fn secret_evidence(
    variable: Option<&str>,
    text: &str,
) -> Option<&'static str> {
    let is_named = |name| is_secret_name(name) || is_key_name(name);
    if has_url_password(text) {
        Some("this URL contains a user and a password")
    } else if has_private_key(text) {
        Some("this is a private key")
    } else if variable.is_some_and(is_named) && may_be_secret(text) {
        Some("the name of the variable says that this is a secret")
    } else if has_assignment(text) || has_argument(text) {
        Some("it sets a password, a token or a key")
    } else if has_known_token(text) {
        Some("it has the form of an access token")
    } else {
        None
    }
}

/// The words of `SMTP_PASS`, `smtp.pass` or `smtpPass`, in lower case.
pub(in crate::product) fn split_words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for c in name.chars() {
        if c.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphanumeric() { c } else { ' ' });
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}

fn is_public(words: &[String]) -> bool {
    words
        .iter()
        .any(|word| matches!(word.as_str(), "public" | "publishable" | "pub"))
}

fn is_secret_name(name: &str) -> bool {
    const SECRET_SUFFIXES: [&str; 16] = [
        "password",
        "passwd",
        "passphrase",
        "pass",
        "pwd",
        "secret",
        "token",
        "keybase",
        "apikey",
        "secretkey",
        "privatekey",
        "accesskey",
        "accountkey",
        "encryptionkey",
        "signingkey",
        "masterkey",
    ];
    let words = split_words(name);
    let joined = words.concat();
    let is_other = words
        .last()
        .is_some_and(|last| matches!(last.as_str(), "bypass" | "compass"));
    let is_public_key = is_public(&words) && (joined.ends_with("key") || joined.ends_with("token"));
    SECRET_SUFFIXES.iter().any(|end| joined.ends_with(end)) && !is_other && !is_public_key
}

/// `STRIPE_KEY`. Only for variables: in files, most keys are those of maps.
fn is_key_name(name: &str) -> bool {
    const NON_SECRET_KEY_KINDS: [&str; 6] =
        ["cache", "partition", "primary", "routing", "site", "sort"];
    let words = split_words(name);
    matches!(&words[..], [.., kind, last] if last == "key" && !NON_SECRET_KEY_KINDS.contains(&kind.as_str()))
        && !is_public(&words)
}

/// Whether something replaces this text later: the compiler, a shell or the program.
fn is_placeholder(text: &str) -> bool {
    let is_variable = |name: &str| {
        !name.starts_with(|c: char| c.is_ascii_digit())
            && name
                .chars()
                .all(|c| matches!(c, 'A'..='Z' | '0'..='9' | '_'))
    };
    text.contains(FreeText::PLACEHOLDER)
        || ["${", "$(", "{", "<", "%(", "os.environ/"]
            .iter()
            .any(|start| text.starts_with(start))
        || text.strip_prefix('$').is_some_and(is_variable)
}

/// Numbers, switches, paths and URLs are no secrets, whatever their name: `MAX_TOKEN=4096`.
fn may_be_secret(text: &str) -> bool {
    const BOOLEAN_WORDS: [&str; 13] = [
        "true", "false", "yes", "no", "on", "off", "none", "null", "nil", "enabled", "disabled",
        "required", "optional",
    ];
    let is_number = text.len() < 8 && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_switch = BOOLEAN_WORDS
        .iter()
        .any(|word| text.eq_ignore_ascii_case(word));
    let is_location = text.starts_with('/') || text.starts_with("./") || text.contains("://");
    text.contains(char::is_alphanumeric)
        && !(is_number || is_switch || is_location || is_placeholder(text))
}

const QUOTES: [char; 2] = ['"', '\''];

/// `password=…`, `Password = "…"`, `"password": "…"`, `'password' => '…'`
fn has_assignment(text: &str) -> bool {
    let ends_name = |c: char| !c.is_ascii_alphanumeric() && !"_.-".contains(c);
    let ends_value = |c: char| c.is_whitespace() || "\"'&;,}".contains(c);
    text.match_indices(['=', ':']).any(|(at, _)| {
        let before = text[..at].trim_end_matches(' ').trim_end_matches(QUOTES);
        if !before.rsplit(ends_name).next().is_some_and(is_secret_name) {
            return false;
        }
        let after = text[at + 1..].trim_start_matches(['>', ' ']);
        let quoted = after.strip_prefix(QUOTES);
        let value = quoted
            .unwrap_or(after)
            .split(ends_value)
            .next()
            .unwrap_or_default();
        // Code that reads the secret: `os.environ["X"]`, `process.env.X`, `!env X`, `${X:?unset}`.
        let is_code = value.contains(['(', '['])
            || value.contains("env.")
            || value.starts_with(['!', '?', '$']);
        may_be_secret(value) && (quoted.is_some() || !is_code)
    })
}

/// `--password …`, `Bearer …`, or a line of two words such as `requirepass …`.
fn has_argument(text: &str) -> bool {
    text.lines().any(|line| {
        let words = line
            .split_whitespace()
            .map(|word| word.trim_matches(QUOTES));
        let words: Vec<&str> = words.collect();
        words.windows(2).any(|pair| {
            let (name, value) = (pair[0], pair[1]);
            let is_flag = name.starts_with("--")
                && !name.starts_with("--no-")
                && !name.contains('=')
                && is_secret_name(name);
            let is_directive =
                words.len() == 2 && matches!(name, "password" | "requirepass" | "masterauth");
            let is_header = name == "Bearer" && value.len() >= 16;
            (is_flag || is_directive || is_header)
                && !value.starts_with('-')
                && may_be_secret(value)
        })
    })
}

/// Tokens of GitHub, GitLab, Slack and Stripe, and keys of age.
fn has_known_token(text: &str) -> bool {
    const TOKEN_PREFIXES: [&str; 7] = [
        "ghp_",
        "github_pat_",
        "glpat-",
        "xoxb-",
        "xoxp-",
        "sk_live_",
        "AGE-SECRET-KEY-",
    ];
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c));
    words.any(|word| {
        word.len() >= 24 && TOKEN_PREFIXES.iter().any(|prefix| word.starts_with(prefix))
    })
}

/// `-----BEGIN RSA PRIVATE KEY-----`
pub(in crate::product) fn has_private_key(text: &str) -> bool {
    let mut marks = text.split("-----BEGIN ").skip(1);
    marks.any(|rest| {
        rest.split("-----")
            .next()
            .is_some_and(|mark| mark.contains("PRIVATE KEY"))
    })
}

/// `scheme://user:password@…`
pub(in crate::product) fn has_url_password(text: &str) -> bool {
    text.split("://").skip(1).any(|rest| {
        let is_delimiter = |c: char| c.is_whitespace() || "/?#,\"".contains(c);
        let authority = rest.split(is_delimiter).next().unwrap_or(rest);
        authority
            .rsplit_once('@')
            .and_then(|(login, _)| login.split_once(':'))
            .is_some_and(|(_, password)| !password.is_empty() && !is_placeholder(password))
    })
}
