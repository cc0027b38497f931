//! Generates typed handles from `spec/*.toml` and `spec/rules/*.yml`.
//!
//! In: the names and bytes of the data files. Out: Rust code with a constant for every host, network and image, the
//! inventory of every site, and the texts of the team's own alert rules. If there are mistakes, the output is every
//! mistake in every file instead, with line and column. This is a pure function: the build script only reads and writes
//! files.
//!
//! # The files
//!
//! `spec/images.toml` pins the images of all sites. Every other `spec/*.toml` describes one site, named after the file.
//! `spec/production.toml` becomes the module `inventory::production`, with a constant for each host and network:
//! `hosts::NODE_1`, `hosts::ALL`, `networks::DATA`. An unknown key is an error.
//!
//! ```toml
//! [networks.data]
//! cidr = "10.0.1.0/24"
//! gateway = "10.0.1.1"
//! routed = { munich = "10.8.1.0/24" }
//! local = "10.213.0.0/24"
//!
//! [hosts.node-1]
//! addresses = { data = "10.0.1.11" }
//! cores = 4
//! memory = "16GiB"
//! disk = "100GiB"
//! disk_kind = "ssd"
//! zone = "a"
//!
//! [hosts.db-1]
//! addresses = { data = "10.0.1.12" }
//! instance = "ecs.r7.xlarge"
//! disk = "200GiB"
//! public = "203.0.113.7"
//! public_ipv6 = "2001:db8:1::1"
//! ssh_address = "203.0.113.7"
//! ssh_user = "admin"
//! ssh_port = 2222
//! open_ports = ["51820/udp"]
//!
//! [registry]
//! mirror = "registry.example.com/mirror"
//!
//! [registry.mirrors]
//! "docker.io" = "harbor.example.com/dockerhub"
//! ```
//!
//! ## `[networks.NAME]`
//!
//! | key | required | value |
//! |---|---|---|
//! | `cidr` | yes | the IPv4 address range |
//! | `gateway` | no | the address of its router |
//! | `routed` | no | its address ranges at other locations, by name |
//! | `local` | no | its address range on local Docker; without it, that is `cidr`, which hides the hosts from a Linux machine that runs the cluster |
//!
//! ## `[hosts.NAME]`
//!
//! | key | required | value |
//! |---|---|---|
//! | `addresses` | yes | the host's IPv4 address on each network that it is on |
//! | `cores` | without `instance` | the number of CPU cores |
//! | `memory` | without `instance` | its RAM, such as `16GiB` |
//! | `instance` | no | an instance type, instead of `cores` and `memory`: `large` to `4xlarge` of AWS `c6i`, `m6i` and `r6i`, and of Alibaba Cloud `ecs.c7`, `ecs.g7` and `ecs.r7` |
//! | `disk` | yes | its disk space, such as `100GiB` |
//! | `disk_kind` | no | `ssd`, `nvme`, `hdd` or `network` |
//! | `zone` | no | its failure domain, such as a rack or a data centre |
//! | `public` | no | a public IPv4 address on one of its interfaces; the edge also listens there |
//! | `public_ipv6` | no | the same for IPv6 |
//! | `public_nat` | no | a public IPv4 address that the provider translates to its private one, such as an Elastic IP; DNS advice names it, and commands request the site there |
//! | `ssh_address` | no | the IPv4 address, IPv6 address or DNS name for ssh; by default, `~/.ssh/config` decides |
//! | `ssh_user` | no | the account for ssh; by default, `~/.ssh/config` decides |
//! | `ssh_port` | no | the port of sshd, which the firewall opens instead of 22 |
//! | `open_ports` | no | ports of programs outside the cluster, which the firewall opens to everybody |
//!
//! The order of the hosts decides which of them are the cluster's time servers: the first five hosts, and the first host in each of the
//! first five zones.
//!
//! ## `[registry]`
//!
//! | key | required | value |
//! |---|---|---|
//! | `mirror` | no | a mirror of all registries, each under its own name: `quay.io/coreos/etcd:v3.5.9` is pulled as `registry.example.com/mirror/quay.io/coreos/etcd:v3.5.9` |
//! | `mirrors` | no | mirrors of single registries, such as Harbor proxy projects: `redis:7.2.5` is pulled as `harbor.example.com/dockerhub/library/redis:7.2.5`. They take precedence over `mirror` |
//!
//! Mirrors also apply to the base images of Dockerfiles. An image that already names a mirror's registry is not changed.
//! Hosts build an image that has a Dockerfile, unless `cargo xtask images --push` has pinned it.
//!
//! ## `[images]`
//!
//! Only in `spec/images.toml`. Each key names an image: `web = "busybox:1.37.0"` becomes `images::WEB`. Built-in components
//! look for their own keys, such as `redis`. An image needs a tag other than `latest`.
//!
//! ## Python packages
//!
//! `spec/patroni-requirements.txt` is optional, and replaces the list of Python packages in the Patroni image (`L0806`).
//!
//! ## Alert rules
//!
//! Files below `spec/rules/` that end in `.yml`, `.yaml` or `.rules` are Prometheus rule files. `inventory::alert_rules()`
//! returns them unchanged.
//!
//! # What is checked here
//!
//! Each value is checked alone: its type, its grammar, and whether the network of an address is declared. Whether the
//! values fit together (an address outside its network, two hosts with one address) is checked later by the compiler,
//! which gets the places from here.

mod emit;
mod host;
mod instance;
mod mirror;
mod parse;
mod site;
mod table_reader;

use std::collections::BTreeMap;

use lurus_report::{Diagnostic, Report, Style};

use parse::Source;

/// The largest data file that is read, in bytes. It has room for thousands of hosts; larger files are not data files.
pub const MAX_BYTES: usize = 1 << 20;

/// Generates the code for these files, which can be in any order. Files in `spec/rules/` have alert rules,
/// `images.toml` has the images of all sites, and every other file is a site.
///
/// # Errors
/// When a file has mistakes. The report has every mistake in every file.
pub fn compile(files: &[File]) -> Result<String, Report> {
    let mut report = Report::new();
    let mut images = site::Images {
        path: "spec/images.toml".to_owned(),
        pins: Vec::new(),
    };
    let mut sites = BTreeMap::new();
    let mut rules = BTreeMap::new();
    let mut requirements = None;
    for file in files {
        let source = match Source::new(file) {
            Ok(source) => source,
            Err(finding) => {
                report.push(finding);
                continue;
            }
        };
        if file.path.starts_with(RULES_DIR) {
            rules.insert(file.path.as_str(), source.text());
        } else if file.path == REQUIREMENTS_FILE {
            requirements = Some(source.text());
        } else if file.stem() == IMAGES_FILE_STEM {
            let (read, findings) = site::read_images(&source);
            report.extend(findings);
            images = read;
        } else {
            report.extend(check_site_name(file));
            let (read, findings) = site::read_site(&source);
            report.extend(findings);
            sites.insert(file.stem(), read);
        }
    }
    if report.is_empty() {
        Ok(emit::generate_code(&images, &sites, &rules, requirements))
    } else {
        Err(report)
    }
}

/// Formats the mistakes in these files for printing, with their source lines.
pub fn render_errors(files: &[File], report: &Report) -> String {
    let source = |path: &str| {
        let file = files.iter().find(|file| file.path == path)?;
        let readable = file.bytes.len() <= MAX_BYTES;
        readable.then(|| String::from_utf8_lossy(&file.bytes).into_owned())
    };
    lurus_report::render(report, &source, Style::Plain)
}

/// A data file.
#[derive(Clone, Debug)]
pub struct File {
    /// Its path from the root of the workspace, with `/` between the parts: `spec/minimal.toml`, `spec/rules/team.yml`.
    pub path: String,
    /// Its content. If the file is longer than [`MAX_BYTES`], one byte more than that is enough.
    pub bytes: Vec<u8>,
}

impl File {
    /// The file's name without its extension, which is the name of the site: `minimal` for `spec/minimal.toml`.
    fn stem(&self) -> &str {
        let name = self.path.rsplit('/').next().unwrap_or(&self.path);
        name.trim_suffix(".toml")
    }
}

/// The folder for the alert rules that a team wrote itself.
pub const RULES_DIR: &str = "spec/rules/";

/// The team's own list of Python packages for the Patroni image.
const REQUIREMENTS_FILE: &str = "spec/patroni-requirements.txt";

/// The name, without extension, of the file with the images.
const IMAGES_FILE_STEM: &str = "images";

/// Rust keywords, which cannot be the name of a module or a crate.
pub const RUST_KEYWORDS: &[&str] = &[
    "abstract", "as", "async", "await", "become", "box", "break", "const", "continue", "crate",
    "do", "dyn", "else", "enum", "extern", "false", "final", "fn", "for", "gen", "if", "impl",
    "in", "let", "loop", "macro", "match", "mod", "move", "mut", "override", "priv", "pub", "ref",
    "return", "self", "static", "struct", "super", "trait", "true", "try", "type", "typeof",
    "unsafe", "unsized", "use", "virtual", "where", "while", "yield",
];

/// Reports a site's file whose name cannot be the name of a site.
fn check_site_name(file: &File) -> Option<Diagnostic> {
    let stem = file.stem();
    let why = match stem.parse::<lurus_literal::Name>() {
        Err(error) => error.to_string(),
        Ok(_) if RUST_KEYWORDS.contains(&stem) => format!("`{stem}` is a Rust keyword"),
        Ok(_) => return None,
    };
    let title = format!(
        "`{}` is not a valid site name: {why}",
        file.path.escape_debug()
    );
    Some(Diagnostic::error(None, title).help("rename the file, for example to `spec/minimal.toml`"))
}

/// The extensions of rule files, in upper or lower case.
const RULE_FILE_EXTENSIONS: [&str; 3] = ["yml", "yaml", "rules"];

/// The use of a file below `spec/`, determined by its path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileRole {
    /// A data file: pass it to [`compile`].
    Data,
    /// A file among the rule files that does not have their extension. Pass it to [`compile`] without its bytes, so
    /// that the checks of the cluster can report that it is not read.
    Ignored,
    /// Any other file, such as Rust code or documentation.
    Other,
}

/// Determines the use of a file.
pub fn role(path: &str) -> FileRole {
    let name = path.rsplit('/').next().unwrap_or(path);
    let (stem, extension) = name.rsplit_once('.').unwrap_or((name, ""));
    // Editors and file managers leave these beside any file.
    if name.starts_with(['.', '#']) || name.ends_with('~') || name.ends_with(":Zone.Identifier") {
        return FileRole::Other;
    }
    let Some(below) = path.strip_prefix(RULES_DIR) else {
        let is_site = path
            .strip_prefix("spec/")
            .is_some_and(|name| !name.contains('/'));
        return if is_site && extension == "toml" || path == REQUIREMENTS_FILE {
            FileRole::Data
        } else {
            FileRole::Other
        };
    };
    // Hidden folders belong to editors and to git.
    let is_hidden = below.split('/').any(|part| part.starts_with('.'));
    let is = |known: &[&str]| {
        known
            .iter()
            .any(|known| known.eq_ignore_ascii_case(extension))
    };
    if is_hidden || is(&["md", "txt", "rs"]) || stem.eq_ignore_ascii_case("readme") {
        FileRole::Other
    } else if is(&RULE_FILE_EXTENSIONS) {
        FileRole::Data
    } else {
        FileRole::Ignored
    }
}

#[cfg(test)]
mod tests;
