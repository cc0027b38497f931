//! The inventory of a cluster: networks, hosts and pinned images.
//!
//! In: the values of `spec/*.toml` with their places, from the code that the build script generates. Out: an
//! [`Inventory`] for lookups, and small handles that `spec/` uses as names. This module does not check whether the
//! values fit together (an address outside its network, a gateway that is also a host); the compiler's checks do.

use std::collections::BTreeMap;

use crate::literal::{
    Cidr, DiskKind, HostName, Image, InstanceType, Ip, Name, OpenPort, Port, PublicIpv6, Size,
    SshAddress, SshUser,
};
use crate::model::{Mirrors, Setting};
use crate::report::Origin;

/// The networks and hosts of one site, and the images of all sites.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    networks: Vec<Network>,
    only_network: Option<NetworkRef>,
    hosts: Vec<Host>,
    images: Vec<ImagePin>,
    mirrors: Mirrors,
    /// By network, its range on local Docker.
    local_ranges: BTreeMap<Name, Setting<Cidr>>,
    /// The text of the team's own pins of Python packages.
    pub(crate) patroni_requirements: Option<&'static str>,
    /// Indices into `hosts`, sorted by [`search_key`] and then by name, because every member of every component looks up its host.
    hosts_by_name: Vec<(u128, usize)>,
}

impl Inventory {
    /// An inventory with these values, in this order.
    pub fn new(networks: Vec<Network>, hosts: Vec<Host>, images: Vec<ImagePin>) -> Self {
        let names = hosts.iter().map(|host| search_key(host.name.as_str()));
        let mut hosts_by_name: Vec<(u128, usize)> = names.zip(0..).collect();
        hosts_by_name.sort_by_key(|&(key, index)| (key, &hosts[index].name));
        let only_network = match &networks[..] {
            // Handles are `Copy`, so their names have to be static.
            [only] => Some(NetworkRef::new(only.name.to_string().leak())),
            _ => None,
        };
        Self {
            networks,
            only_network,
            hosts,
            images,
            mirrors: Mirrors::default(),
            local_ranges: BTreeMap::new(),
            patroni_requirements: None,
            hosts_by_name,
        }
    }

    pub(crate) fn add_host(&mut self, host: Host) {
        self.hosts.push(host);
        self.hosts_by_name = Self::new(Vec::new(), self.hosts.clone(), Vec::new()).hosts_by_name;
    }

    /// Makes the site pull its images from mirrors. An image that cannot have a name at its mirror
    /// keeps its original name, and a check reports it.
    #[must_use]
    pub fn behind(mut self, mirrors: Mirrors) -> Self {
        for pin in &mut self.images {
            pin.image = mirrors
                .image(&pin.written)
                .unwrap_or_else(|_| pin.written.clone());
        }
        self.mirrors = mirrors;
        self
    }

    /// Gives a network another range on local Docker, as `local` does in `spec/*.toml`.
    #[must_use]
    pub fn with_local_range(mut self, network: Name, range: Setting<Cidr>) -> Self {
        self.local_ranges.insert(network, range);
        self
    }

    /// The range of a network on local Docker, if one is set.
    pub fn local_range(&self, network: &Name) -> Option<&Setting<Cidr>> {
        self.local_ranges.get(network)
    }

    /// The range and the gateway of a network's bridge on local Docker.
    pub(crate) fn bridge(&self, network: &Name) -> Option<(Cidr, Ip)> {
        let declared = self.network_named(network)?;
        Some(match self.local_range(network).map(|set| set.value) {
            Some(range) => (range, range.nth(1).unwrap_or(range.network())),
            None => (declared.cidr, declared.gateway),
        })
    }

    /// The mirrors that replace the images' own registries.
    pub fn mirrors(&self) -> &Mirrors {
        &self.mirrors
    }

    /// The networks, in the order in which they were written.
    pub fn networks(&self) -> &[Network] {
        &self.networks
    }

    /// The hosts, in the order in which they were written.
    pub fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    /// The images, in the order in which they were written.
    pub fn images(&self) -> &[ImagePin] {
        &self.images
    }

    /// The network behind a handle; `None` if the handle belongs to another site.
    pub fn network(&self, network: NetworkRef) -> Option<&Network> {
        self.find_network(network.name())
    }

    /// Its network, unless it has none or several.
    pub(crate) fn only_network(&self) -> Option<NetworkRef> {
        self.only_network
    }

    /// The network with this name.
    pub(crate) fn network_named(&self, name: &Name) -> Option<&Network> {
        self.find_network(name.as_str())
    }

    /// The host behind a handle; `None` if the handle belongs to another site.
    pub fn host(&self, host: HostRef) -> Option<&Host> {
        self.find_host(host.name())
    }

    /// The same inventory, with so much more memory in each host.
    pub(crate) fn with_more_memory(&self, more: Size) -> Self {
        let mut larger = self.clone();
        for host in &mut larger.hosts {
            host.memory = host.memory.saturating_add(more);
        }
        larger
    }

    /// The host with this name.
    pub fn host_named(&self, name: &HostName) -> Option<&Host> {
        self.find_host(name.as_str())
    }

    /// The image that is pinned under this name.
    pub fn image(&self, name: &str) -> Option<&ImagePin> {
        self.images.iter().find(|pin| pin.name.as_str() == name)
    }

    pub(crate) fn retain_images(&mut self, keep: impl FnMut(&ImagePin) -> bool) {
        self.images.retain(keep);
    }

    /// Pins the image of `replacement` under the name of `image`. Fails with the handle that names no image.
    pub(crate) fn replace_image(
        &mut self,
        image: ImageRef,
        replacement: ImageRef,
    ) -> Result<(), ImageRef> {
        let other = self.image(replacement.name()).ok_or(replacement)?.clone();
        let mut pins = self.images.iter_mut();
        let pin = pins.find(|pin| pin.name.as_str() == image.name());
        let pin = pin.ok_or(image)?;
        *pin = ImagePin {
            name: pin.name.clone(),
            ..other
        };
        Ok(())
    }

    fn find_network(&self, name: &str) -> Option<&Network> {
        self.networks
            .iter()
            .find(|network| network.name.as_str() == name)
    }

    /// The host whose name is this text.
    pub fn find_host(&self, name: &str) -> Option<&Host> {
        let (key, sorted) = (search_key(name), &self.hosts_by_name);
        let found = match name.len() <= SEARCH_KEY_BYTES {
            true => sorted.binary_search_by_key(&key, |&(other, _)| other),
            false => sorted.binary_search_by(|&(other, index)| {
                let whole = || self.hosts[index].name.as_str().cmp(name);
                other.cmp(&key).then_with(whole)
            }),
        };
        Some(&self.hosts[sorted[found.ok()?].1])
    }
}

/// How many bytes of a name its [`search_key`] has.
const SEARCH_KEY_BYTES: usize = 15;

/// The first bytes of a name and its length, as a number. It identifies a short name without a look at the host.
fn search_key(name: &str) -> u128 {
    let mut bytes = [0; SEARCH_KEY_BYTES + 1];
    for (byte, own) in bytes.iter_mut().zip(name.bytes()) {
        *byte = own;
    }
    bytes[SEARCH_KEY_BYTES] = u8::try_from(name.len()).unwrap_or(u8::MAX);
    u128::from_be_bytes(bytes)
}

/// A network of a site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    /// Its name.
    pub name: Name,
    /// Its addresses.
    pub cidr: Cidr,
    /// The address of its router. Without one, it is the first usable address, which only the
    /// network's bridge on local Docker uses; see [`Network::router`].
    pub gateway: Ip,
    /// Whether the description names a router.
    pub has_gateway: bool,
    /// Its address ranges at other locations, such as a second data centre, which are routed to it.
    pub routed: Vec<Cidr>,
    /// Where it was declared.
    pub origin: Origin,
    /// Where its addresses were written.
    pub cidr_origin: Origin,
    /// Where its gateway was written, or where the network was declared if it has none.
    pub gateway_origin: Origin,
}

impl Network {
    /// A network that is defined in code. All its values get the place of the call.
    #[track_caller]
    pub fn new(name: Name, cidr: Cidr, gateway: Ip) -> Self {
        let origin = Origin::caller();
        Self {
            name,
            cidr,
            gateway,
            has_gateway: true,
            routed: Vec::new(),
            cidr_origin: origin.clone(),
            gateway_origin: origin.clone(),
            origin,
        }
    }

    /// A network without a router, such as a WireGuard mesh. Hosts may have any of its addresses.
    #[track_caller]
    pub fn without_gateway(name: Name, cidr: Cidr) -> Self {
        let first = cidr.hosts().next().unwrap_or(cidr.network());
        Self {
            has_gateway: false,
            ..Self::new(name, cidr, first)
        }
    }

    /// The address of its router, which no host may have; `None` if it has none.
    pub fn router(&self) -> Option<Ip> {
        self.has_gateway.then_some(self.gateway)
    }

    /// All its addresses, at every location.
    pub fn ranges(&self) -> impl Iterator<Item = Cidr> {
        std::iter::once(self.cidr).chain(self.routed.iter().copied())
    }

    /// The addresses that can be reached from this one without a router.
    pub fn local_subnet(&self, ip: Ip) -> Option<Cidr> {
        self.ranges().find(|range| range.contains(ip))
    }
}

/// A machine of a site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Host {
    /// Its name.
    pub name: HostName,
    /// Its addresses, in the order in which they were written.
    pub addresses: Vec<Address>,
    /// Its CPU cores, at least 1.
    pub cores: u32,
    /// Its memory.
    pub memory: Size,
    /// The instance type that determines its cores and memory, if it has one.
    pub instance: Option<InstanceType>,
    /// Its disk.
    pub disk: Size,
    /// The type of its disk, if given.
    pub disk_kind: Option<Setting<DiskKind>>,
    /// The failure domain that it shares with other hosts, such as a rack or a power feed.
    pub zone: Option<Name>,
    /// A public address on one of its interfaces, outside the site's networks. The edge also
    /// listens there.
    pub public: Option<Setting<Ip>>,
    /// A public IPv6 address on one of its interfaces. The edge also listens there.
    pub public_ipv6: Option<Setting<PublicIpv6>>,
    /// The public address of a router that forwards to it (NAT).
    pub public_nat: Option<Setting<Ip>>,
    /// The address at which ssh reaches it.
    pub ssh_address: Option<Setting<SshAddress>>,
    /// The account that ssh logs in to.
    pub ssh_user: Option<Setting<SshUser>>,
    /// The port of its sshd.
    pub ssh_port: Option<Setting<Port>>,
    /// Ports of programs that are not part of the cluster, which the firewall leaves open to everybody.
    pub open_ports: Vec<Setting<OpenPort>>,
    /// Where it was declared.
    pub origin: Origin,
    /// Where its cores or its instance type were written.
    pub cores_origin: Origin,
    /// Where its memory or its instance type was written.
    pub memory_origin: Origin,
    /// Where its disk was written.
    pub disk_origin: Origin,
    /// Where its zone was written, or where the host was declared if it has none.
    pub zone_origin: Origin,
}

impl Host {
    /// The memory reserved for the operating system, Docker and the page cache: a tenth of the total, and
    /// at least 1 GiB.
    pub(crate) fn system_memory(&self) -> Size {
        Size::gib(1).max(Size::of_bytes(self.memory.bytes() / 10))
    }

    /// A host that is defined in code, without addresses and without a zone. All its values get the place of the call.
    #[track_caller]
    pub fn new(name: HostName, cores: u32, memory: Size, disk: Size) -> Self {
        let origin = Origin::caller();
        Self {
            name,
            addresses: Vec::new(),
            cores,
            memory,
            instance: None,
            disk,
            disk_kind: None,
            zone: None,
            public: None,
            public_ipv6: None,
            public_nat: None,
            ssh_address: None,
            ssh_user: None,
            ssh_port: None,
            open_ports: Vec::new(),
            cores_origin: origin.clone(),
            memory_origin: origin.clone(),
            disk_origin: origin.clone(),
            zone_origin: origin.clone(),
            origin,
        }
    }

    /// Gives the host an address on a network.
    #[must_use]
    #[track_caller]
    pub fn at(mut self, network: Name, ip: Ip) -> Self {
        self.addresses.push(Address {
            network,
            ip,
            origin: Origin::caller(),
        });
        self
    }

    /// Sets the type of the host's disk.
    #[must_use]
    #[track_caller]
    pub fn disk_kind(mut self, kind: DiskKind) -> Self {
        self.disk_kind = Some(Setting::new(kind, Origin::caller()));
        self
    }

    /// Sets the zone of the host: hosts in one zone can fail together.
    #[must_use]
    #[track_caller]
    pub fn zone(mut self, zone: Name) -> Self {
        self.zone = Some(zone);
        self.zone_origin = Origin::caller();
        self
    }

    /// Sets the public address on which the edge of this host also listens.
    #[must_use]
    #[track_caller]
    pub fn public(mut self, ip: Ip) -> Self {
        self.public = Some(Setting::new(ip, Origin::caller()));
        self
    }

    /// Sets the public IPv6 address on which the edge of this host also listens.
    #[must_use]
    #[track_caller]
    pub fn public_ipv6(mut self, ip: PublicIpv6) -> Self {
        self.public_ipv6 = Some(Setting::new(ip, Origin::caller()));
        self
    }

    /// Sets the public address of a host behind NAT.
    #[must_use]
    #[track_caller]
    pub fn public_nat(mut self, ip: Ip) -> Self {
        self.public_nat = Some(Setting::new(ip, Origin::caller()));
        self
    }

    /// Sets the address at which ssh reaches the host.
    #[must_use]
    #[track_caller]
    pub fn with_ssh_address(mut self, address: SshAddress) -> Self {
        self.ssh_address = Some(Setting::new(address, Origin::caller()));
        self
    }

    /// Sets the account that ssh logs in to.
    #[must_use]
    #[track_caller]
    pub fn with_ssh_user(mut self, user: SshUser) -> Self {
        self.ssh_user = Some(Setting::new(user, Origin::caller()));
        self
    }

    /// Sets the port on which the host's sshd listens.
    #[must_use]
    #[track_caller]
    pub fn with_ssh_port(mut self, port: Port) -> Self {
        self.ssh_port = Some(Setting::new(port, Origin::caller()));
        self
    }

    /// Leaves a port of another program open to everybody.
    #[must_use]
    #[track_caller]
    pub fn open_port(mut self, port: OpenPort) -> Self {
        self.open_ports.push(Setting::new(port, Origin::caller()));
        self
    }

    /// Arguments for `ssh -o`, such as `Port=2222`. There is one for each setting that the description has, so
    /// `~/.ssh/config` decides the rest.
    pub fn ssh_options(&self) -> Vec<String> {
        let address = self
            .ssh_address
            .iter()
            .map(|set| format!("HostName={}", set.value));
        let user = self
            .ssh_user
            .iter()
            .map(|set| format!("User={}", set.value));
        let port = self
            .ssh_port
            .iter()
            .map(|set| format!("Port={}", set.value));
        address.chain(user).chain(port).collect()
    }

    /// The port that the firewall opens for ssh: 22 by default.
    pub fn ssh_port(&self) -> u16 {
        self.ssh_port.as_ref().map_or(22, |set| set.value.get())
    }

    /// Whether [`Host::open_ports`] has this port. The ssh port and the ports of members are not among them.
    pub fn is_port_open(&self, port: u16, udp: bool) -> bool {
        let mut open = self.open_ports.iter();
        open.any(|set| set.value.port.get() == port && set.value.udp == udp)
    }

    /// The host's address on a network.
    pub fn address_on(&self, network: &Name) -> Option<&Address> {
        self.addresses
            .iter()
            .find(|address| address.network == *network)
    }
}

/// An address of a host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    /// The network that it is on.
    pub network: Name,
    /// The address.
    pub ip: Ip,
    /// Where the address was written.
    pub origin: Origin,
}

/// An image with the name that components use for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImagePin {
    /// The name, such as `redis`.
    pub name: Name,
    /// The image that members pull: the one at the site's mirror, if there is a mirror.
    pub image: Image,
    /// The image as it was written in the inventory.
    pub written: Image,
    /// Where the image was written.
    pub origin: Origin,
}

impl ImagePin {
    /// An image that is defined in code.
    #[track_caller]
    pub fn new(name: Name, image: Image) -> Self {
        Self {
            name,
            image: image.clone(),
            written: image,
            origin: Origin::caller(),
        }
    }
}

/// Declares a type of handle: the name of an entry in the inventory.
macro_rules! handle {
    ($(#[$meta:meta])* $handle:ident) => {
        $(#[$meta])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub struct $handle(&'static str);

        impl $handle {
            /// A handle with this name.
            ///
            /// # Panics
            /// When the text is not a label as defined in RFC 1123. In a constant, this is a compile error.
            #[must_use]
            pub const fn new(name: &'static str) -> Self {
                assert!(is_label(name), "a name must be an RFC 1123 label, such as `node-1`");
                Self(name)
            }

            /// The name.
            #[must_use]
            pub const fn name(self) -> &'static str {
                self.0
            }
        }

        impl std::fmt::Display for $handle {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.0)
            }
        }
    };
}

handle! {
    /// A host of `spec/*.toml`, such as `hosts::NODE_1`.
    HostRef
}
handle! {
    /// A network of `spec/*.toml`, such as `networks::DATA`.
    NetworkRef
}
handle! {
    /// An image of `spec/images.toml`, such as `images::REDIS`.
    ImageRef
}

impl HostRef {
    /// The name, in the type that the plan uses.
    #[must_use]
    pub fn host_name(self) -> HostName {
        self.0.parse().expect("`new` takes labels of RFC 1123 only")
    }
}

/// Repeats the grammar of [`Name`] and [`HostName`], because handles are constants and the parsers are not `const`.
const fn is_label(text: &str) -> bool {
    let bytes = text.as_bytes();
    if bytes.is_empty() || bytes.len() > 63 {
        return false;
    }
    let mut index = 0;
    while index < bytes.len() {
        let at_an_end = index == 0 || index + 1 == bytes.len();
        let is_dash_inside = bytes[index] == b'-' && !at_an_end;
        if !(bytes[index].is_ascii_lowercase() || bytes[index].is_ascii_digit() || is_dash_inside) {
            return false;
        }
        index += 1;
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_found_by_name_and_listed_as_written() {
        // The last two begin alike, farther than what is compared first.
        let names = [
            "node-2",
            "node-10",
            "node-1",
            "a",
            "a-host-of-a-long-name-2",
            "a-host-of-a-long-name-1",
        ];
        let host = |name: &str| Host::new(name.parse().unwrap(), 4, Size::gib(16), Size::gib(100));
        let inventory = Inventory::new(Vec::new(), names.map(host).into(), Vec::new());
        let listed = inventory.hosts().iter();
        assert!(listed.map(|host| host.name.as_str()).eq(names));
        for name in names {
            let found = inventory.host_named(&name.parse().unwrap()).unwrap();
            assert_eq!(found.name.as_str(), name);
            assert_eq!(inventory.host(HostRef::new(name)), Some(found));
        }
        for unknown in [
            "node-3",
            "a-host-of-a-lon",
            "a-host-of-a-long",
            "a-host-of-a-long-name-3",
        ] {
            assert_eq!(inventory.host(HostRef::new(unknown)), None);
        }
    }

    #[test]
    fn a_handle_takes_what_the_parsers_take() {
        let longest = "a".repeat(63);
        let too_long = "a".repeat(64);
        for text in [
            "a", "0", "node-1", "3scale", "a--b", &longest, &too_long, "", "-", "-a", "a-", "A",
            "a_b", "a.b", "ä", "a b",
        ] {
            assert_eq!(is_label(text), text.parse::<Name>().is_ok(), "{text}");
            assert_eq!(is_label(text), text.parse::<HostName>().is_ok(), "{text}");
        }
    }

    #[test]
    fn an_address_is_found_by_its_network() {
        let (app, data): (Name, Name) = ("app".parse().unwrap(), "data".parse().unwrap());
        let host = Host::new("node-1".parse().unwrap(), 4, Size::gib(16), Size::gib(100))
            .at(app.clone(), Ip::new(10, 0, 0, 11));
        assert_eq!(host.address_on(&app).unwrap().ip, Ip::new(10, 0, 0, 11));
        assert_eq!(host.address_on(&data), None);
    }
}
