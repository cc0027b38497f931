//! Text with holes that a target fills.
//!
//! In: what components write. Out: pieces, in order. Holes travel through templates and YAML trees as tokens made
//! of private-use characters, which no checked newtype lets in; [`Text::decode`] finds them again.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;

use crate::literal::{EnvName, Name, SecretName};
use crate::yaml::Node;

/// A value that differs between members or targets.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Symbol {
    /// The member's own name: `redis-3`.
    OwnName,
    /// The member's number in its group, from 1.
    OwnIndex,
    /// The name of the host that runs the member.
    OwnHost,
    /// The name or address at which peers and clients reach the member.
    OwnAddress,
    /// The member's IP address. It changes only when the description changes.
    OwnIp,
    /// The address to listen on.
    OwnBind,
    /// Each public address of the member's host, IPv6 in brackets, between these two texts; nothing at all if the host has none. A workload
    /// with this symbol in a file listens there on its ports for users, and the firewall opens them.
    IfPublic(String, String),
    /// The member's own number of a named port.
    OwnPort(PortName),
    /// `address:port` of the member of another workload that lives on the same host, for clients that use the member on
    /// their own host.
    Beside(Name, PortName),
    /// The address in [`Symbol::Beside`], for formats that keep it apart from the port.
    BesideAddress(Name, PortName),
    /// The port in [`Symbol::Beside`].
    BesidePort(Name, PortName),
    /// `address:port` at which an operator's programs reach a member from outside the cluster.
    Outside(Name, PortName),
    /// `address:port` at which programs inside the cluster reach a member, those in its own container included.
    Inside(Name, PortName),
    /// One text for the first member of the group, and another for every other.
    FirstElse(String, String),
    /// `address:port` of a member, for programs that look names up only when they start: the address survives the member's
    /// re-creation.
    Lasting(Name, PortName),
    /// `address:port` of every member of another workload that lives on the same host, joined by spaces.
    EachBeside(Name, PortName),
    /// The value of a secret: never known to the compiler, always a reference in what it writes. Use it only in variables, never in
    /// a file or a command.
    Secret(SecretName),
    /// The value of a secret inside a URL, where some characters must be encoded; [`Text::encode_url_secrets`] detects these
    /// places.
    SecretInUrl(SecretName),
}

/// How the value of a secret is encoded where a text refers to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SecretEncoding {
    /// As it is.
    Plain,
    /// Percent-encoded.
    InUrl,
}

impl SecretEncoding {
    /// The variable that carries a secret's value in this spelling: `PG_APP_PASSWORD`, `PG_APP_PASSWORD_IN_URL`.
    pub fn variable(self, secret: &SecretName) -> EnvName {
        let plain = secret.env_name();
        match self {
            Self::Plain => plain,
            Self::InUrl => format!("{plain}_IN_URL")
                .parse()
                .expect("a secret's name is half as long as a variable's may be"),
        }
    }
}

/// The subject of a [`Symbol`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SymbolSubject<'s> {
    /// The member whose text contains the symbol, or the members near it. The value differs between members.
    Current,
    /// A named member, at one of its ports. The value is the same for all readers, also outside the members.
    Named(&'s Name, &'s PortName),
    /// No member: it stands for the value of a secret.
    Secret(&'s SecretName, SecretEncoding),
}

impl Symbol {
    /// The subject of the symbol. Code that fills symbols checks this first.
    pub fn subject(&self) -> SymbolSubject<'_> {
        match self {
            Self::Secret(secret) => SymbolSubject::Secret(secret, SecretEncoding::Plain),
            Self::SecretInUrl(secret) => SymbolSubject::Secret(secret, SecretEncoding::InUrl),
            Self::Outside(member, port) | Self::Inside(member, port) => {
                SymbolSubject::Named(member, port)
            }
            Self::OwnName
            | Self::OwnIndex
            | Self::OwnHost
            | Self::OwnAddress
            | Self::OwnIp
            | Self::OwnBind
            | Self::IfPublic(..)
            | Self::OwnPort(_)
            | Self::Beside(..)
            | Self::BesideAddress(..)
            | Self::BesidePort(..)
            | Self::FirstElse(..)
            | Self::Lasting(..)
            | Self::EachBeside(..) => SymbolSubject::Current,
        }
    }
}

/// The name of a port of a workload: `client`, `peer`, `metrics`.
pub type PortName = Cow<'static, str>;

/// One piece of a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Piece {
    /// Text as it is.
    Literal(String),
    /// A hole.
    Placeholder(Symbol),
}

/// Text with holes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Text(Vec<Piece>);

const TOKEN_START: char = '\u{F0001}';
const TOKEN_END: char = '\u{F0002}';
const SEPARATOR: char = '\u{F0003}';

/// Whether a text contains a character that is reserved for tokens. Texts of authors must not.
pub(crate) fn has_token_characters(text: &str) -> bool {
    text.contains([TOKEN_START, TOKEN_END, SEPARATOR])
}

/// Whether a text carries tokens, so that it has holes.
fn has_placeholders(text: &str) -> bool {
    // Nearly all text is ASCII, which is faster to check.
    !text.is_ascii() && text.contains(TOKEN_START)
}

/// The symbols in the holes of a tree. Keys have no holes: nothing would fill them.
pub(crate) fn tree_placeholders(node: &Node) -> BTreeSet<Symbol> {
    let mut found = BTreeSet::new();
    let mut todo = vec![node];
    while let Some(node) = todo.pop() {
        match node {
            Node::Null | Node::Bool(_) | Node::Int(_) => {}
            Node::Str(text) | Node::Block(text) if has_placeholders(text) => {
                found.extend(Text::decode(text).placeholders().cloned());
            }
            Node::Str(_) | Node::Block(_) => {}
            Node::Seq(items) => todo.extend(items),
            Node::Map(entries) => todo.extend(entries.iter().map(|(_, value)| value)),
        }
    }
    found
}

/// Whether what follows this text is a password or a parameter of a URL.
fn is_url_secret_position(before: &str) -> bool {
    let Some((_, url)) = before.rsplit_once("://") else {
        return false;
    };
    let ended = url.contains(char::is_whitespace);
    !ended && (url.contains('?') || !url.contains(['/', '#']))
}

impl Text {
    /// Text in which nothing is a hole, whatever its characters are.
    pub fn literal(text: &str) -> Self {
        Self(vec![Piece::Literal(text.to_owned())])
    }

    /// The pieces, in order.
    pub fn pieces(&self) -> &[Piece] {
        &self.0
    }

    /// The symbols in the holes, without the text between them.
    pub(crate) fn placeholders(&self) -> impl Iterator<Item = &Symbol> {
        self.0.iter().filter_map(|piece| match piece {
            Piece::Placeholder(symbol) => Some(symbol),
            Piece::Literal(_) => None,
        })
    }

    /// The secrets that the text refers to, and how each is spelled there.
    pub fn secrets(&self) -> impl Iterator<Item = (&SecretName, SecretEncoding)> {
        self.placeholders()
            .filter_map(|symbol| match symbol.subject() {
                SymbolSubject::Secret(name, spelling) => Some((name, spelling)),
                SymbolSubject::Current | SymbolSubject::Named(..) => None,
            })
    }

    /// The same text, with secrets in URLs encoded where needed: as a password (`scheme://user:HERE@host`) and after a
    /// `?`. Elsewhere in a path, a secret is part of an address that was provided already encoded.
    pub(crate) fn encode_url_secrets(&self, any_text: impl Fn(&SecretName) -> bool) -> Self {
        let mut before = String::new();
        let escaped = self.0.iter().map(|piece| match piece {
            Piece::Literal(text) => {
                before += text;
                piece.clone()
            }
            Piece::Placeholder(Symbol::Secret(name))
                if any_text(name) && is_url_secret_position(&before) =>
            {
                Piece::Placeholder(Symbol::SecretInUrl(name.clone()))
            }
            Piece::Placeholder(_) => piece.clone(),
        });
        escaped.collect()
    }

    /// Whether it contains values of the member itself, so that two members on one host may read different texts.
    pub(crate) fn is_member_specific(&self) -> bool {
        self.placeholders().any(Symbol::is_member_specific)
    }

    /// The text with its holes as tokens, to be found again by [`Text::decode`].
    pub fn tokens(&self) -> String {
        self.resolve(Symbol::token)
    }

    /// Fills every hole and keeps the rest.
    pub fn resolve(&self, mut fill: impl FnMut(&Symbol) -> String) -> String {
        let mut text = String::new();
        for piece in &self.0 {
            match piece {
                Piece::Literal(literal) => text += literal,
                Piece::Placeholder(symbol) => text += &fill(symbol),
            }
        }
        text
    }

    /// Fills the holes of text that may contain tokens. Most texts have none.
    ///
    /// # Panics
    /// As [`Text::decode`].
    pub fn fill(text: &str, fill: impl FnMut(&Symbol) -> String) -> String {
        Self::decode_if_templated(text).map_or_else(|| text.to_owned(), |open| open.resolve(fill))
    }

    /// The text behind a string that has holes; `None` if it has none.
    ///
    /// # Panics
    /// As [`Text::decode`].
    pub(crate) fn decode_if_templated(text: &str) -> Option<Self> {
        has_placeholders(text).then(|| Self::decode(text))
    }

    /// Fills every hole, and lets `literal` escape the rest for the format that holds the result.
    pub(crate) fn resolve_with(
        &self,
        literal: impl Fn(&str) -> String,
        mut fill: impl FnMut(&Symbol) -> String,
    ) -> String {
        self.0
            .iter()
            .map(|piece| match piece {
                Piece::Literal(text) => literal(text),
                Piece::Placeholder(symbol) => fill(symbol),
            })
            .collect()
    }

    /// Finds the holes in text that carries tokens.
    ///
    /// # Panics
    /// On a token that [`Symbol::token`] did not write: a bug of this crate, since no checked value can hold one.
    pub(crate) fn decode(text: &str) -> Self {
        let mut pieces = Vec::new();
        let mut rest = text;
        while let Some((literal, tail)) = rest.split_once(TOKEN_START) {
            let (token, tail) = tail
                .split_once(TOKEN_END)
                .expect("an opened token is closed: both come from Symbol::token");
            if !literal.is_empty() {
                pieces.push(Piece::Literal(literal.to_owned()));
            }
            pieces.push(Piece::Placeholder(Symbol::from_token(token)));
            rest = tail;
        }
        if !rest.is_empty() {
            pieces.push(Piece::Literal(rest.to_owned()));
        }
        Self(pieces)
    }
}

impl Symbol {
    /// The hole as text, to be found again by [`Text::decode`].
    pub fn token(&self) -> String {
        let parts: Vec<&str> = match self {
            Self::OwnName => vec!["own-name"],
            Self::OwnIndex => vec!["own-index"],
            Self::OwnHost => vec!["own-host"],
            Self::OwnAddress => vec!["own-address"],
            Self::OwnIp => vec!["own-ip"],
            Self::OwnBind => vec!["own-bind"],
            Self::IfPublic(before, after) => vec!["if-public", before, after],
            Self::OwnPort(port) => vec!["own-port", port],
            Self::Beside(workload, port) => vec!["beside", workload.as_str(), port],
            Self::BesideAddress(workload, port) => {
                vec!["beside-address", workload.as_str(), port]
            }
            Self::BesidePort(workload, port) => vec!["beside-port", workload.as_str(), port],
            Self::Outside(member, port) => vec!["outside", member.as_str(), port],
            Self::Inside(member, port) => vec!["inside", member.as_str(), port],
            Self::FirstElse(first, others) => vec!["first-else", first, others],
            Self::Lasting(member, port) => vec!["lasting", member.as_str(), port],
            Self::EachBeside(workload, port) => vec!["each-beside", workload.as_str(), port],
            Self::Secret(name) => vec!["secret", name.as_str()],
            Self::SecretInUrl(name) => vec!["secret-in-url", name.as_str()],
        };
        let separator = SEPARATOR.to_string();
        format!("{TOKEN_START}{}{TOKEN_END}", parts.join(&separator))
    }

    fn is_member_specific(&self) -> bool {
        match self {
            Self::OwnName
            | Self::OwnIndex
            | Self::OwnAddress
            | Self::OwnIp
            | Self::OwnBind
            | Self::OwnPort(_)
            | Self::FirstElse(..) => true,
            Self::OwnHost
            | Self::IfPublic(..)
            | Self::Beside(..)
            | Self::BesideAddress(..)
            | Self::BesidePort(..)
            | Self::Outside(..)
            | Self::Inside(..)
            | Self::Lasting(..)
            | Self::EachBeside(..)
            | Self::Secret(_)
            | Self::SecretInUrl(_) => false,
        }
    }

    fn from_token(token: &str) -> Self {
        let mut parts = token.split(SEPARATOR);
        let mut next = || parts.next().expect("a token has all its parts");
        let name = |text: &str| text.parse().expect("the token was made of a checked name");
        let secret = |text: &str| text.parse().expect("the token was made of a checked name");
        match next() {
            "own-name" => Self::OwnName,
            "own-index" => Self::OwnIndex,
            "own-host" => Self::OwnHost,
            "own-address" => Self::OwnAddress,
            "own-ip" => Self::OwnIp,
            "own-bind" => Self::OwnBind,
            "if-public" => Self::IfPublic(next().to_owned(), next().to_owned()),
            "own-port" => Self::OwnPort(Cow::Owned(next().to_owned())),
            "beside" => Self::Beside(name(next()), Cow::Owned(next().to_owned())),
            "beside-address" => Self::BesideAddress(name(next()), Cow::Owned(next().to_owned())),
            "beside-port" => Self::BesidePort(name(next()), Cow::Owned(next().to_owned())),
            "outside" => Self::Outside(name(next()), Cow::Owned(next().to_owned())),
            "inside" => Self::Inside(name(next()), Cow::Owned(next().to_owned())),
            "first-else" => Self::FirstElse(next().to_owned(), next().to_owned()),
            "lasting" => Self::Lasting(name(next()), Cow::Owned(next().to_owned())),
            "each-beside" => Self::EachBeside(name(next()), Cow::Owned(next().to_owned())),
            "secret" => Self::Secret(secret(next())),
            "secret-in-url" => Self::SecretInUrl(secret(next())),
            other => panic!("token {other:?} was not made by Symbol::token"),
        }
    }
}

impl fmt::Display for Symbol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.token())
    }
}

impl From<&str> for Text {
    /// Text that may carry tokens.
    fn from(text: &str) -> Self {
        Self::decode(text)
    }
}

impl From<String> for Text {
    fn from(text: String) -> Self {
        Self::decode(&text)
    }
}

impl FromIterator<Piece> for Text {
    fn from_iter<I: IntoIterator<Item = Piece>>(pieces: I) -> Self {
        Self(pieces.into_iter().collect())
    }
}

impl From<Symbol> for Text {
    fn from(symbol: Symbol) -> Self {
        Self(vec![Piece::Placeholder(symbol)])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_symbol_comes_back_from_its_token() {
        let name: Name = "redis-1".parse().unwrap();
        let symbols = [
            Symbol::OwnName,
            Symbol::OwnIndex,
            Symbol::OwnHost,
            Symbol::OwnAddress,
            Symbol::OwnIp,
            Symbol::OwnBind,
            Symbol::IfPublic("\nlisten ".into(), String::new()),
            Symbol::OwnPort("client".into()),
            Symbol::Beside(name.clone(), "write".into()),
            Symbol::BesideAddress(name.clone(), "write".into()),
            Symbol::BesidePort(name.clone(), "write".into()),
            Symbol::Outside(name.clone(), "client".into()),
            Symbol::Inside(name.clone(), "client".into()),
            Symbol::Lasting(name.clone(), "client".into()),
            Symbol::EachBeside(name, "client".into()),
            Symbol::FirstElse("master".into(), String::new()),
            Symbol::Secret("redis-password".parse().unwrap()),
            Symbol::SecretInUrl("redis-password".parse().unwrap()),
        ];
        for symbol in symbols {
            let text = Text::from(format!("a{symbol}b").as_str());
            assert_eq!(
                text.pieces(),
                [
                    Piece::Literal("a".into()),
                    Piece::Placeholder(symbol),
                    Piece::Literal("b".into())
                ]
            );
        }
    }
    #[test]
    fn secrets_are_spelled_for_the_urls_that_hold_them() {
        let secret = Symbol::Secret("pg-password".parse().unwrap());
        let escaped = |text: &str| {
            let text = Text::from(text.replace("HERE", &secret.token()));
            let escaped = text.encode_url_secrets(|_| true);
            let spellings: Vec<SecretEncoding> =
                escaped.secrets().map(|(_, spelling)| spelling).collect();
            spellings
        };
        use SecretEncoding::{InUrl, Plain};
        assert_eq!(escaped("HERE"), [Plain]);
        assert_eq!(
            escaped("postgresql://app:HERE@10.0.0.1:5432/orders"),
            [InUrl]
        );
        assert_eq!(
            escaped("nats://a:HERE@h:1,nats://a:HERE@i:1"),
            [InUrl, InUrl]
        );
        assert_eq!(
            escaped("jdbc:postgresql://h/orders?user=app&password=HERE"),
            [InUrl]
        );
        // The end of a provided address is already encoded.
        assert_eq!(escaped("https://hooks.example.com/services/HERE"), [Plain]);
        assert_eq!(escaped("see https://example.com password=HERE"), [Plain]);
        // Values that Lurus makes have no character that a URL reads.
        let own = Text::from(format!("redis://:{secret}@h"));
        assert_eq!(own.encode_url_secrets(|_| false), own);
    }
}
