//! In: a text. Out: the address or the user of an ssh login. Each is one word for a shell and for `ssh_config`, and
//! `ssh` never takes it for an option.

use core::net::IpAddr;

use crate::{DomainName, LiteralError, literal};

/// The longest user name that `useradd` accepts, in characters.
const USER_MAX: usize = 32;

literal! {
    /// The address at which ssh reaches a host: an IP address or a DNS name.
    ///
    /// Good: `203.0.113.7`, `2001:db8::7`, `node-1.example.com`. Bad: `admin@203.0.113.7`, `203.0.113.7:2222`, `-v`.
    pub struct SshAddress(check_address);
}

literal! {
    /// The account that ssh logs in to.
    ///
    /// Up to 32 letters, digits, `_`, `.` and `-`, not beginning with `.` or `-`.
    /// Good: `admin`, `ec2-user`, `anna.berg`. Bad: `-v`, `anna berg`, `$USER`.
    pub struct SshUser(check_user);
}

fn check_address(text: &str) -> Result<(), LiteralError> {
    if text.parse::<IpAddr>().is_ok() || text.parse::<DomainName>().is_ok() {
        return Ok(());
    }
    let why = match (text.contains('@'), text.matches(':').count()) {
        (true, _) => "write the user separately, as in `ssh_user = \"admin\"`",
        (false, 1) => "write the port separately, as in `ssh_port = 2222`",
        (false, _) => {
            "write an IP address or a DNS name in lower case, such as `203.0.113.7`, `2001:db8::7` or `node-1.example.com`"
        }
    };
    Err(LiteralError::not_a("an ssh address", text, why))
}

fn check_user(text: &str) -> Result<(), LiteralError> {
    let may_begin = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let is_allowed = |c: char| may_begin(c) || c == '.' || c == '-';
    if text.len() <= USER_MAX && text.starts_with(may_begin) && text.chars().all(is_allowed) {
        return Ok(());
    }
    let why = "write up to 32 letters, digits, `_`, `.` and `-`, without `.` or `-` at the start, as in `admin`";
    Err(LiteralError::not_a("a user name", text, why))
}
