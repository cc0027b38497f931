//! Converts tables to the data of a site.
//!
//! In: the tables of a file. Out: its hosts, networks or images, with every text checked by its parser and with its
//! place, and every mistake. This module does not know the code that is generated from the data.

use lurus_literal::{Cidr, Image, Ip, Name};
use lurus_report::Diagnostic;

use crate::parse::{Entry, Located, Source, display_key};
use crate::table_reader::{Hint, Key, TableReader, optional, required};

/// The data in `images.toml`.
pub(crate) struct Images {
    pub(crate) path: String,
    pub(crate) pins: Vec<Pin>,
}

/// An image, and the name that components use for it.
pub(crate) struct Pin {
    pub(crate) name: String,
    pub(crate) image: Located<String>,
}

#[derive(Default)]
pub(crate) struct Site {
    pub(crate) path: String,
    pub(crate) networks: Vec<Network>,
    pub(crate) hosts: Vec<Host>,
    pub(crate) mirrors: Vec<RegistryMirror>,
}

/// `[networks.<name>]`
pub(crate) struct Network {
    pub(crate) name: Located<String>,
    pub(crate) cidr: Located<String>,
    pub(crate) gateway: Option<Located<String>>,
    /// Its ranges at other places.
    pub(crate) routed_ranges: Vec<Located<String>>,
    /// Its range on local Docker.
    pub(crate) local_range: Option<Located<String>>,
}

/// `[hosts.<name>]`
pub(crate) struct Host {
    pub(crate) name: Located<String>,
    pub(crate) addresses: Vec<(String, Located<String>)>,
    pub(crate) cores: Located<u32>,
    pub(crate) memory: Located<String>,
    /// The instance type that determines the cores and the memory.
    pub(crate) instance: Option<Located<String>>,
    pub(crate) disk: Located<String>,
    pub(crate) disk_kind: Option<Located<String>>,
    pub(crate) zone: Option<Located<String>>,
    pub(crate) public: Option<Located<String>>,
    pub(crate) public_ipv6: Option<Located<String>>,
    pub(crate) public_nat: Option<Located<String>>,
    pub(crate) ssh_address: Option<Located<String>>,
    pub(crate) ssh_user: Option<Located<String>>,
    pub(crate) ssh_port: Option<Located<String>>,
    pub(crate) open_ports: Vec<Located<String>>,
}

/// `[registry]`
pub(crate) struct RegistryMirror {
    /// The registry; `None` for every registry.
    pub(crate) registry: Option<String>,
    pub(crate) mirror: Located<String>,
}

/// Reads `images.toml`.
pub(crate) fn read_images(source: &Source<'_>) -> (Images, Vec<Diagnostic>) {
    let (root, errors) = source.tables();
    let mut reader = TableReader::new(source, errors);
    let mut images = Images {
        path: source.path().to_owned(),
        pins: Vec::new(),
    };
    for entry in source.entries(&root) {
        match entry.key {
            "images" => images.pins = reader.read_pins(&entry),
            _ => {
                reader.report_unknown_key(&entry, "the images file", &["images"], Some(SITE_TABLES))
            }
        }
    }
    (images, reader.findings())
}

pub(crate) fn read_site(source: &Source<'_>) -> (Site, Vec<Diagnostic>) {
    let (root, errors) = source.tables();
    let mut reader = TableReader::new(source, errors);
    let mut site = Site {
        path: source.path().to_owned(),
        ..Site::default()
    };
    let entries = source.entries(&root);
    let declared: Vec<&str> = entries
        .iter()
        .filter(|entry| entry.key == "networks")
        .filter_map(|entry| entry.value.as_table())
        .flat_map(|table| table.keys().map(|key| key.get_ref().as_ref()))
        .collect();
    for entry in &entries {
        match entry.key {
            "networks" => site.networks = reader.read_networks(entry),
            "hosts" => site.hosts = reader.read_hosts(entry, &declared),
            "registry" => site.mirrors = reader.read_mirrors(entry),
            _ => reader.report_unknown_key(entry, "a site", &SITE_KEYS, Some(IMAGE_TABLES)),
        }
    }
    (site, reader.findings())
}

const SITE_KEYS: [&str; 3] = ["networks", "hosts", "registry"];
const SITE_TABLES: Hint = (
    &["hosts", "networks", "registry"],
    "move it to a site's file, such as `spec/minimal.toml`",
);
const IMAGE_TABLES: Hint = (
    &["images"],
    "move it to `spec/images.toml`, which holds the images of all sites",
);

const CIDR: Key = required("cidr", "cidr = \"10.0.1.0/24\"");
const GATEWAY: Key = optional("gateway", "gateway = \"10.0.1.1\"");
const ROUTED: Key = optional("routed", "routed = { munich = \"10.8.1.0/24\" }");
const LOCAL: Key = optional("local", "local = \"10.213.0.0/24\"");

impl TableReader<'_> {
    fn read_pins(&mut self, images: &Entry<'_>) -> Vec<Pin> {
        let Some(table) = self.read_table(images, "[images]") else {
            return Vec::new();
        };
        let entries = self.source.entries(table);
        let pin = |entry: &Entry<'_>| {
            let name = self.read_name::<Name>(entry);
            let what = format!("image {}", display_key(entry.key));
            let example = format!("{0} = \"{0}:1.2.3\"", display_key(entry.key));
            let image = self.read_text::<Image>(entry, &what, &example);
            Some(Pin {
                name: name?.value,
                image: image?,
            })
        };
        entries.iter().filter_map(pin).collect()
    }

    fn read_networks(&mut self, networks: &Entry<'_>) -> Vec<Network> {
        let Some(table) = self.read_table(networks, "[networks.data]") else {
            return Vec::new();
        };
        let entries = self.source.entries(table).into_iter();
        let networks = entries.filter_map(|entry| self.read_network(&entry));
        networks.collect()
    }

    fn read_network(&mut self, entry: &Entry<'_>) -> Option<Network> {
        let name = self.read_name::<Name>(entry);
        let what = format!("network {}", display_key(entry.key));
        let keys = [CIDR, GATEWAY, ROUTED, LOCAL];
        let [cidr, gateway, routed, local] =
            self.read_fields(entry, &what, "[networks.data]", keys, &[])?;
        let cidr = cidr.and_then(|field| self.read_range(&field, &what));
        let gateway =
            gateway.and_then(|field| self.read_text::<Ip>(&field, &what, GATEWAY.example));
        let routed = routed.and_then(|field| self.read_table(&field, ROUTED.example));
        let routed = routed.map_or_default(|table| self.source.entries(table));
        let routed = routed.iter();
        let routed = routed.filter_map(|range| self.read_range(range, &what));
        let routed = routed.collect();
        let local = local.and_then(|field| self.read_text::<Cidr>(&field, &what, LOCAL.example));
        Some(Network {
            name: name?,
            cidr: cidr?,
            gateway,
            routed_ranges: routed,
            local_range: local,
        })
    }

    fn read_range(&mut self, field: &Entry<'_>, what: &str) -> Option<Located<String>> {
        let range = self.read_text::<Cidr>(field, what, CIDR.example)?;
        if range.value == "0.0.0.0/0" {
            let title = format!("{what} cannot be the whole internet");
            let help = "write the range that the hosts share, such as `10.0.1.0/24`; add further \
                        ranges with `routed`, and give a host its public address with `public = \
                        \"203.0.113.7\"`";
            self.report_error(&range.origin, title, "", help);
            return None;
        }
        Some(range)
    }
}
