//! Generates Rust code from the data of the sites.
//!
//! In: checked data. Out: a module of handles for the images, and one module per site with its handles and its
//! inventory. This module knows neither TOML nor the possible mistakes in the data.
//!
//! The code has one item per line, because "go to definition" on a handle in an editor opens it.

use std::collections::BTreeMap;

use proc_macro2::{Ident, Literal, Span, TokenStream};
use quote::quote;

use crate::parse::Located;
use crate::site::{Host, Images, Network, Pin, RegistryMirror, Site};

/// Generates the code: `images` first, then the sites by name, then the rule files by path.
pub(crate) fn generate_code(
    images: &Images,
    sites: &BTreeMap<&str, Site>,
    rules: &BTreeMap<&str, &str>,
    requirements: Option<&str>,
) -> String {
    let sites = sites
        .iter()
        .map(|(name, site)| site_module(name, site, requirements));
    std::iter::once(image_module(images))
        .chain(sites)
        .chain([rule_files(rules)])
        .collect()
}

fn image_module(images: &Images) -> String {
    let Images { path, pins } = images;
    let rows = pins.iter().map(|Pin { name, image }| {
        let image = with_origin(image);
        quote!(ImageRow { name: #name, image: #image })
    });
    let named = pins.iter();
    let named = named.map(|pin| (&pin.name, format!("`{}`", pin.image.value)));
    let mut body = handle_constants("ImageRef", named);
    body += &line(&quote!(
        use ::lurus_spec::__private::model::rows::{File, ImageRow};
    ));
    // It is a function because an image can have the name of any constant.
    let signature = quote!(pub(super) const fn rows() -> File<ImageRow>);
    body += &rows_function(path, &signature, rows);
    let doc = format!("The images of `{path}`, for all sites.");
    module("images", &doc, &body)
}

fn site_module(name: &str, site: &Site, requirements: Option<&str>) -> String {
    let path = &site.path;
    let networks = site.networks.iter().map(|network| {
        let (name, cidr) = (with_origin(&network.name), with_origin(&network.cidr));
        let gateway = some_or_none(network.gateway.as_ref().map(with_origin));
        let routed = network.routed_ranges.iter().map(with_origin);
        quote!(NetworkRow { name: #name, cidr: #cidr, gateway: #gateway, routed: &[#(#routed),*] })
    });
    let hosts = site.hosts.iter().map(host_row);
    let mirrors = site.mirrors.iter().map(mirror_row);
    let imports = quote!(
        use ::lurus_spec::__private::model::{
            Inventory,
            rows::{File, HostRow, MirrorRow, NetworkRow, inventory_of},
        };
    );
    let mut value = quote!(inventory_of(
        network_rows(),
        host_rows(),
        super::images::rows(),
        mirror_rows()
    ));
    for network in &site.networks {
        if let Some(range) = network.local_range.as_ref().map(with_origin) {
            let name = &network.name.value;
            value = quote!(::lurus_spec::__private::model::rows::with_local_range(#value, #path, #name, #range));
        }
    }
    if let Some(text) = requirements {
        value = quote!(::lurus_spec::__private::with_patroni_requirements(#value, #text));
    }
    let inventory = quote! {
        pub fn inventory() -> Inventory {
            #value
        }
    };
    let network_rows = quote!(const fn network_rows() -> File<NetworkRow>);
    let host_rows = quote!(const fn host_rows() -> File<HostRow>);
    let mirror_rows = quote!(const fn mirror_rows() -> File<MirrorRow>);
    let doc = "The networks and hosts of the site, and the images of all sites.";
    let body = [
        line(&imports),
        network_module(path, &site.networks),
        host_module(path, &site.hosts),
        with_doc_comment(doc, &inventory),
        rows_function(path, &network_rows, networks),
        rows_function(path, &host_rows, hosts),
        rows_function(path, &mirror_rows, mirrors),
    ];
    module(name, &format!("The site of `{path}`."), &body.concat())
}

fn rule_files(rules: &BTreeMap<&str, &str>) -> String {
    let rows: String = rules
        .iter()
        .map(|(path, text)| format!("{} ,\n", quote!((#path, #text))))
        .collect();
    format!(
        "/// The files of `spec/rules`, by path.\n{} {{ {} (& [\n{rows}]) }}\n",
        quote!(pub fn alert_rules() -> ::lurus_spec::__private::Vec<::lurus_spec::__private::model::RuleFile>),
        quote!(::lurus_spec::__private::model::rows::rule_files),
    )
}

fn network_module(path: &str, networks: &[Network]) -> String {
    let named = networks.iter().map(|network| {
        let cidr = &network.cidr.value;
        let doc = match &network.gateway {
            Some(gateway) => format!("`{cidr}`, gateway `{}`", gateway.value),
            None => format!("`{cidr}`"),
        };
        (&network.name.value, doc)
    });
    let handles = handle_constants("NetworkRef", named);
    module("networks", &format!("The networks of `{path}`."), &handles)
}

fn host_module(path: &str, hosts: &[Host]) -> String {
    let named = hosts.iter().map(|host| (&host.name.value, host_doc(host)));
    let mut body = handle_constants("HostRef", named);
    let constants = hosts.iter().map(|host| constant_name(&host.name.value));
    let count = Literal::usize_unsuffixed(hosts.len());
    let all = quote!(pub const ALL: [::lurus_spec::__private::model::HostRef; #count] = [#(#constants),*];);
    body += &with_doc_comment("Every host, in the order of the file.", &all);
    module("hosts", &format!("The hosts of `{path}`."), &body)
}

/// Generates a constant of this type for each name, with the description that editors show.
fn handle_constants<'a>(handle: &str, named: impl Iterator<Item = (&'a String, String)>) -> String {
    let handle = Ident::new(handle, Span::call_site());
    let constants = named.map(|(name, doc)| {
        let constant = constant_name(name);
        let item = quote!(pub const #constant: #handle = #handle::new(#name););
        with_doc_comment(&doc, &item)
    });
    let constants: String = constants.collect();
    // An unused import would cause a warning in the description.
    let import = if constants.is_empty() {
        String::new()
    } else {
        line(&quote!(use ::lurus_spec::__private::model::#handle;))
    };
    import + &constants
}

/// The description of a host that editors show:
/// `ecs.g7.xlarge, 4 cores, 16GiB memory, 100GiB ssd disk; zone a; app 10.0.0.11`.
fn host_doc(host: &Host) -> String {
    let instance = host.instance.as_ref();
    let instance = instance.map_or_default(|instance| format!("{}, ", instance.value));
    let kind = host.disk_kind.as_ref();
    let kind = kind.map_or_default(|kind| format!("{} ", kind.value));
    let (cores, memory, disk) = (host.cores.value, &host.memory.value, &host.disk.value);
    let size = format!("{instance}{cores} cores, {memory} memory, {disk} {kind}disk");
    let addresses = host.addresses.iter();
    let addresses = addresses.map(|(network, ip)| format!("{network} {}", ip.value));
    let addresses = addresses.collect::<Vec<_>>().join(", ");
    let mut parts = vec![size];
    parts.extend(host.zone.iter().map(|zone| format!("zone {}", zone.value)));
    if !addresses.is_empty() {
        parts.push(addresses);
    }
    parts.join("; ")
}

fn host_row(host: &Host) -> TokenStream {
    let addresses = host.addresses.iter().map(|(network, ip)| {
        let ip = with_origin(ip);
        quote!((#network, #ip))
    });
    let instance = host.instance.as_ref().map(|instance| {
        let name = &instance.value;
        quote!(#name)
    });
    let instance = some_or_none(instance);
    let optional = |text: &Option<Located<String>>| some_or_none(text.as_ref().map(with_origin));
    let [disk_kind, zone, public] = [&host.disk_kind, &host.zone, &host.public].map(optional);
    let [public_ipv6, public_nat] = [&host.public_ipv6, &host.public_nat].map(optional);
    let [ssh_address, ssh_user, ssh_port] =
        [&host.ssh_address, &host.ssh_user, &host.ssh_port].map(optional);
    let open_ports = host.open_ports.iter().map(with_origin);
    let count = Literal::u32_unsuffixed(host.cores.value);
    let cores = with_location(&quote!(#count), &host.cores);
    let (name, memory, disk) = (
        with_origin(&host.name),
        with_origin(&host.memory),
        with_origin(&host.disk),
    );
    let addresses = quote!(&[#(#addresses),*]);
    quote!(HostRow {
        name: #name, addresses: #addresses, cores: #cores, memory: #memory, instance: #instance,
        disk: #disk, disk_kind: #disk_kind, zone: #zone, public: #public,
        public_ipv6: #public_ipv6, public_nat: #public_nat, ssh_address: #ssh_address,
        ssh_user: #ssh_user, ssh_port: #ssh_port, open_ports: &[#(#open_ports),*]
    })
}

fn mirror_row(
    RegistryMirror {
        registry: of,
        mirror,
    }: &RegistryMirror,
) -> TokenStream {
    let of = some_or_none(of.as_ref().map(|of| quote!(#of)));
    let mirror = with_origin(mirror);
    quote!(MirrorRow { of: #of, mirror: #mirror })
}

fn some_or_none(value: Option<TokenStream>) -> TokenStream {
    match value {
        Some(value) => quote!(Some(#value)),
        None => quote!(None),
    }
}

fn with_origin(text: &Located<String>) -> TokenStream {
    let value = &text.value;
    with_location(&quote!(#value), text)
}

fn with_location<T>(value: &TokenStream, Located { origin, .. }: &Located<T>) -> TokenStream {
    let [line, column] = [origin.line, origin.column].map(Literal::u32_unsuffixed);
    quote!((#value, #line, #column))
}

/// The constant for a name: `NODE_1` for `node-1`. Different names always give different constants, because names have
/// neither capital letters nor `_`.
fn constant_name(name: &str) -> Ident {
    Ident::new(&identifier(name).to_ascii_uppercase(), Span::call_site())
}

fn identifier(name: &str) -> String {
    let begins_with_digit = name.starts_with(|first: char| first.is_ascii_digit());
    let lead = if begins_with_digit { "_" } else { "" };
    format!("{lead}{}", name.replace('-', "_"))
}

fn module(name: &str, doc: &str, body: &str) -> String {
    format!("/// {doc}\npub mod {} {{\n{body}}}\n", identifier(name))
}

/// A function that returns the rows of a file, with one row per line.
fn rows_function(
    path: &str,
    signature: &TokenStream,
    rows: impl Iterator<Item = TokenStream>,
) -> String {
    let rows: String = rows.map(|row| format!("{row} ,\n")).collect();
    format!("{signature} {{ File {{ path : {path:?} , rows : & [\n{rows}] }} }}\n")
}

fn with_doc_comment(doc: &str, item: &TokenStream) -> String {
    format!("/// {doc}\n{item}\n")
}

fn line(item: &TokenStream) -> String {
    format!("{item}\n")
}
