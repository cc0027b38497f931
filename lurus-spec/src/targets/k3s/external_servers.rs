//! Finds the outside servers in the variables, the command and the files of a service.

use std::collections::BTreeMap;
use std::fmt;

use crate::literal::{DomainName, Ip, Port};
use crate::plan::{ConfigFile, Text, Workload};

/// A server that a text names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Server {
    pub(super) host: String,
    pub(super) port: Port,
}

/// The schemes whose URLs need no port.
const DEFAULT_PORTS: &[(&[&str], u16)] = &[
    (&["ftp"], 21),
    (&["ssh", "sftp"], 22),
    (&["smtp"], 25),
    (&["http", "ws"], 80),
    (&["imap"], 143),
    (&["ldap"], 389),
    (&["https", "wss"], 443),
    (&["smtps"], 465),
    (&["ldaps"], 636),
    (&["imaps"], 993),
    (&["mqtt"], 1883),
    (&["mysql", "mariadb"], 3306),
    (&["amqps"], 5671),
    (&["amqp"], 5672),
    (&["mqtts"], 8883),
    (&["mongodb"], 27017),
];

/// The addresses in such files are for browsers and readers.
const DOCUMENT_EXTENSIONS: &[&str] = &[".html", ".htm", ".css", ".svg", ".md"];

/// Stands for an address of the cluster or a secret. No host name has it.
const PLACEHOLDER: &str = "~";

/// Each server, with the first place that names it: ``the variable `MAIL_URL` ``.
pub(super) fn external_servers(service: &Workload) -> BTreeMap<Server, String> {
    let plain = |text: &Text| text.resolve(|_| PLACEHOLDER.to_owned());
    let env = service.env.iter();
    let env: BTreeMap<&str, String> = env
        .map(|(name, text)| (name.as_str(), plain(text)))
        .collect();
    let mut found = BTreeMap::new();
    let mut add = |servers: Vec<Server>, place: String| {
        for server in servers {
            found.entry(server).or_insert_with(|| place.clone());
        }
    };
    for (name, text) in &env {
        let port = name.strip_suffix("HOST");
        let port = port.and_then(|stem| env.get(format!("{stem}PORT").as_str()));
        let with_separate_port =
            port.and_then(|port| parse_server(&format!("{text}:{port}"), None));
        let bare = text
            .split(',')
            .filter_map(|address| parse_server(address, None));
        let servers = servers_in_urls(text)
            .into_iter()
            .chain(with_separate_port)
            .chain(bare);
        add(servers.collect(), format!("the variable `{name}`"));
    }
    for word in &service.command {
        add(servers_in_urls(&plain(word)), "its command".to_owned());
    }
    for file in service.config.iter().flat_map(|folder| &folder.files) {
        add(servers_in_file(file), format!("the file `{}`", file.name));
    }
    found
}

fn servers_in_file(file: &ConfigFile) -> Vec<Server> {
    if DOCUMENT_EXTENSIONS
        .iter()
        .any(|end| file.name.ends_with(end))
    {
        return Vec::new();
    }
    let mut text = String::new();
    file.body.fill(&mut text, &|_| PLACEHOLDER.to_owned());
    let settings = text.lines().map(str::trim_start).filter(|line| {
        let is_comment = ["#", "//", ";", "<!"].iter().any(|it| line.starts_with(it));
        let is_identifier = ["xmlns", "$schema", "schemaLocation"]
            .iter()
            .any(|it| line.contains(it));
        !is_comment && !is_identifier
    });
    settings.flat_map(servers_in_urls).collect()
}

/// The servers of all URLs in a text. One URL may list several.
fn servers_in_urls(text: &str) -> Vec<Server> {
    let urls = text.match_indices("://").flat_map(|(at, mark)| {
        let mut before = text[..at].rsplit(|c: char| !c.is_ascii_alphanumeric());
        let scheme = before.next().unwrap_or_default().to_ascii_lowercase();
        let mut defaults = DEFAULT_PORTS.iter();
        let default = defaults.find(|(schemes, _)| schemes.contains(&scheme.as_str()));
        let is_delimiter = |c: char| c.is_whitespace() || "/?#\"'`<>;)]".contains(c);
        let authority = text[at + mark.len()..].split(is_delimiter).next();
        let hosts = authority.and_then(|authority| authority.rsplit('@').next());
        let hosts = hosts.unwrap_or_default().split(',');
        hosts.filter_map(move |host| parse_server(host, default.map(|(_, port)| *port)))
    });
    urls.collect()
}

/// `host:port`, or a host with the default port. `None` for anything else, and for the pod itself.
fn parse_server(address: &str, default: Option<u16>) -> Option<Server> {
    let (host, port) = match address.trim().split_once(':') {
        Some((host, port)) => (host, port.parse().ok()?),
        None => (address, default?),
    };
    let host = host.to_ascii_lowercase();
    let is_name = host.contains('.') && host.parse::<DomainName>().is_ok();
    let is_own = host == "0.0.0.0" || host.starts_with("127.");
    let port = Port::new(port).ok()?;
    ((is_name || host.parse::<Ip>().is_ok()) && !is_own).then_some(Server { host, port })
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_names_its_servers_and_never_its_login() {
        for (text, expected) in [
            (
                "smtp://me:p@ss@Mail.example.net:587",
                "mail.example.net:587",
            ),
            (
                "url: \"https://a.example.net/v1?to=b\"",
                "a.example.net:443",
            ),
            ("jdbc:mysql://203.0.113.7/shop", "203.0.113.7:3306"),
            (
                "x://a.example.net:1,b.example.net:2/db",
                "a.example.net:1 b.example.net:2",
            ),
            (
                "http://a.example.net,https://b.example.net",
                "a.example.net:80 b.example.net:443",
            ),
            ("s3://backups.example.net/a file:///etc/a.conf", ""),
            ("http://127.0.0.1:8000 http://localhost:80 http://~/v1", ""),
        ] {
            let found = Vec::from_iter(servers_in_urls(text).iter().map(Server::to_string));
            assert_eq!(found.join(" "), expected, "{text}");
        }
    }
}
