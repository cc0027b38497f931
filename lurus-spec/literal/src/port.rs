//! In: a number or a text. Out: a TCP or UDP port. This module does not know which program listens on it.

use alloc::string::ToString;
use core::fmt;
use core::num::NonZeroU16;
use core::str::FromStr;

use crate::{Input, Literal, LiteralError};

/// A TCP or UDP port, 1 to 65535.
///
/// Good: `5432`. Bad: `0` (the operating system would choose any port), `65536`, `05432`, `+80`, `http`.
///
/// Exists because most products accept port 0 although authors never mean it, and because a port is not a plain number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Port(NonZeroU16);

impl Port {
    /// The port with this number.
    ///
    /// # Errors
    /// When the number is 0.
    pub fn new(number: u16) -> Result<Self, LiteralError> {
        NonZeroU16::new(number)
            .map(Self)
            .ok_or_else(|| invalid_port_error(number))
    }

    /// The port with this number, for constants.
    ///
    /// # Panics
    /// When the number is 0. In a constant, this is a compile error.
    #[must_use]
    pub const fn constant(number: u16) -> Self {
        Self(NonZeroU16::new(number).expect("a port is a number from 1 to 65535"))
    }

    /// The number, 1 to 65535.
    #[must_use]
    pub const fn get(self) -> u16 {
        self.0.get()
    }

    /// The port number plus `by`: the cluster bus of Redis is at its port plus 10000.
    ///
    /// # Errors
    /// When the result is over 65535.
    pub fn offset(self, by: u16) -> Result<Self, LiteralError> {
        self.0
            .checked_add(by)
            .map(Self)
            .ok_or_else(|| invalid_port_error(u32::from(self.get()) + u32::from(by)))
    }
}

impl FromStr for Port {
    type Err = LiteralError;

    fn from_str(text: &str) -> Result<Self, LiteralError> {
        // The standard parser accepts `+80` and `080`, but configuration files do not.
        let is_canonical = text.bytes().all(|byte| byte.is_ascii_digit()) && !text.starts_with('0');
        match text.parse() {
            Ok(number) if is_canonical => Ok(Self(number)),
            Ok(_) | Err(_) => Err(invalid_port_error(text)),
        }
    }
}

impl fmt::Display for Port {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Literal for Port {}

impl From<u16> for Input<Port> {
    fn from(number: u16) -> Self {
        Self::from_result(&number.to_string(), Port::new(number))
    }
}

fn invalid_port_error(input: impl fmt::Display) -> LiteralError {
    LiteralError::not_a(
        "a port",
        &input.to_string(),
        "a port is a number from 1 to 65535",
    )
}

/// A port with its protocol, which a firewall leaves open.
///
/// Good: `8080/tcp`, `51820/udp`. Bad: `8080`, `8080/TCP`, `8000-8100/tcp`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OpenPort {
    /// The number.
    pub port: Port,
    /// Whether it is a UDP port; otherwise it is a TCP port.
    pub udp: bool,
}

impl OpenPort {
    /// `tcp` or `udp`.
    #[must_use]
    pub const fn protocol(self) -> &'static str {
        if self.udp { "udp" } else { "tcp" }
    }
}

impl FromStr for OpenPort {
    type Err = LiteralError;

    fn from_str(text: &str) -> Result<Self, LiteralError> {
        let parts = text.split_once('/');
        match parts.map(|(port, protocol)| (port.parse(), protocol)) {
            Some((Ok(port), "tcp")) => Ok(Self { port, udp: false }),
            Some((Ok(port), "udp")) => Ok(Self { port, udp: true }),
            Some(_) | None => Err(LiteralError::not_a(
                "a port with its protocol",
                text,
                "write one number from 1 to 65535 and `/tcp` or `/udp`, as in `8080/tcp`",
            )),
        }
    }
}

impl fmt::Display for OpenPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.port, self.protocol())
    }
}

impl Literal for OpenPort {}
