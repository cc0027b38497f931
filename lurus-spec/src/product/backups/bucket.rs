//! A bucket of an S3-compatible object store, in which backups are kept outside the cluster.
//!
//! In: the address, the bucket and the region, as an author wrote them. Out: the same texts, which are safe in a URL and in
//! the configuration of the programs that read them, and the address apart from its port. Keys are secrets of the component.

use std::fmt;
use std::net::Ipv4Addr;

use crate::component::Whereabouts;
use crate::literal::{Input, LiteralError, Port, literal};
use crate::model::leaves::{Leaves, Nested};
use crate::model::{Refused, accept};
use crate::plan::checked;
use crate::report::Origin;
use crate::yaml::{Node, map};

literal! {
    /// The address of an S3-compatible object store, without a path.
    ///
    /// Good: `https://s3.example.com`, `https://10.0.1.50:9000`. Bad: `s3.example.com`, `https://s3.example.com/backups`.
    ///
    /// Exists because firewalls need the name and the port, and because programs add the bucket themselves.
    pub struct StoreUrl(check_store);
}

literal! {
    /// The name of a bucket: 3 to 63 lower-case letters, digits, `.` and `-`.
    ///
    /// Good: `lurus-backups`. Bad: `Lurus`, `a`, `backups/minimal`, `-backups`.
    ///
    /// Exists because the name is a part of a URL.
    pub struct BucketName(check_bucket);
}

literal! {
    /// The region of a bucket: letters, digits, `_` and `-`.
    ///
    /// Good: `eu-central-1`, `auto`, `RegionOne`. Bad: `eu central`.
    ///
    /// Exists because it is a part of the signature of each request.
    pub struct Region(check_region);
}

/// The region that stores expect when they have none.
const DEFAULT_REGION: &str = "us-east-1";

/// The object stores whose set-up differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Provider {
    Aws,
    Backblaze,
    Hetzner,
    Other,
}

/// A bucket of an S3-compatible object store outside the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bucket {
    /// `None` if the text was refused.
    store: Option<StoreUrl>,
    name: Option<BucketName>,
    pub(super) region: Region,
    is_virtual_hosted: bool,
    pub(super) is_disposable: bool,
    pub(super) refused: Vec<Refused>,
}

#[lurus_macros::manual]
impl Bucket {
    /// The bucket of this name in the object store at this address, such as `https://s3.example.com`. The bucket has to exist.
    #[track_caller]
    pub fn new(store: impl Into<Input<StoreUrl>>, name: impl Into<Input<BucketName>>) -> Self {
        let origin = Origin::caller();
        let mut refused = Vec::new();
        let store: Option<StoreUrl> = accept(&mut refused, "s3", store.into(), origin.clone());
        let name: Option<BucketName> = accept(&mut refused, "s3", name.into(), origin.clone());
        if let (Some(store), Some(name)) = (&store, &name)
            && let Some(alone) = strip_bucket(store, name)
        {
            refused.push(Refused {
                option: "s3",
                text: store.to_string(),
                why: format!("leave the bucket out of the address: `{alone}`"),
                origin,
                replaces: None,
            });
        }
        Self {
            region: checked(
                store
                    .as_ref()
                    .and_then(aws_region)
                    .unwrap_or(DEFAULT_REGION),
            ),
            store,
            name,
            is_virtual_hosted: false,
            is_disposable: false,
            refused,
        }
    }

    /// The region of the bucket. Unless set, it is the one in an AWS address, or else `us-east-1`, which stores without regions
    /// expect.
    #[must_use]
    #[track_caller]
    pub fn region(mut self, region: impl Into<Input<Region>>) -> Self {
        let region = accept(&mut self.refused, "region", region.into(), Origin::caller());
        self.region = region.unwrap_or(self.region);
        self
    }

    /// Addresses the bucket as `BUCKET.HOST` (virtual-hosted style) instead of `HOST/BUCKET` (path style). Alibaba OSS and Tencent COS
    /// accept nothing else. The address stays that of the object store, without the bucket.
    #[must_use]
    #[track_caller]
    pub fn virtual_hosted(mut self) -> Self {
        self.is_virtual_hosted = true;
        if let (Some(store), Some(name)) = (&self.store, &self.name)
            && let Some(why) = virtual_host_problem(store, name)
        {
            self.refused.push(Refused {
                option: "s3",
                text: store.to_string(),
                why,
                origin: Origin::caller(),
                replaces: None,
            });
        }
        self
    }
}

impl Bucket {
    /// Lets targets for development use this bucket too.
    #[must_use]
    pub(crate) fn disposable(mut self) -> Self {
        self.is_disposable = true;
        self
    }

    /// Makes findings about its address and its name speak of this option.
    pub(super) fn for_option(mut self, option: &'static str) -> Self {
        for refused in self
            .refused
            .iter_mut()
            .filter(|refusal| refusal.option == "s3")
        {
            refused.option = option;
        }
        self
    }

    /// What `client` of `files/s3.py` reads.
    pub(super) fn settings(&self) -> Node {
        map([
            ("endpoint", self.store()),
            ("bucket", self.name()),
            ("region", self.region.as_str()),
            ("uri_style", self.uri_style()),
        ])
    }

    /// Where the bucket's name stands in a URL, in the words of pgBackRest.
    pub(super) fn uri_style(&self) -> &'static str {
        match self.is_virtual_hosted {
            true => "host",
            false => "path",
        }
    }

    /// The address of the store, as an author wrote it; empty if it was refused.
    pub(super) fn store(&self) -> &str {
        self.store.as_ref().map_or("", StoreUrl::as_str)
    }

    /// The name of the bucket; empty if it was refused.
    pub(super) fn name(&self) -> &str {
        self.name.as_ref().map_or("", BucketName::as_str)
    }

    /// Its address, to which the name of an object is appended after a slash.
    pub(super) fn url(&self) -> String {
        match self.is_virtual_hosted {
            true => self
                .store()
                .replacen("://", &format!("://{}.", self.name()), 1),
            false => format!("{}/{}", self.store(), self.name()),
        }
    }

    pub(super) fn provider(&self) -> Provider {
        match split_host_port(self.store()) {
            Some((host, _)) if host.ends_with(".amazonaws.com") => Provider::Aws,
            Some((host, _)) if host.ends_with(".backblazeb2.com") => Provider::Backblaze,
            Some((host, _)) if host.ends_with(".your-objectstorage.com") => Provider::Hetzner,
            Some(_) | None => Provider::Other,
        }
    }

    /// Whether both name one bucket, however their addresses are spelled. AWS has one namespace for all regions.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        let is_at_aws = |bucket: &Self| bucket.provider() == Provider::Aws;
        let is_same_store = split_host_port(self.store()) == split_host_port(other.store());
        self.name() == other.name() && (is_same_store || is_at_aws(self) && is_at_aws(other))
    }

    /// The name or the IP address of the store; `None` if it was refused.
    pub(super) fn host(&self) -> Option<&str> {
        split_host_port(self.store()).map(|(host, _)| host)
    }

    /// Where requests go: a name or an address, and the port there. `None` if the text was refused.
    pub(super) fn endpoint(&self) -> Option<(Whereabouts, Port)> {
        let (host, port) = split_host_port(self.store())?;
        let host = match self.is_virtual_hosted {
            true => format!("{}.{host}", self.name()),
            false => host.to_owned(),
        };
        Some((host.parse().ok()?, port))
    }
}

impl fmt::Display for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{} ({})", self.store(), self.name(), self.region)?;
        match self.is_virtual_hosted {
            true => f.write_str(", virtual-hosted"),
            false => Ok(()),
        }
    }
}

impl Nested for Bucket {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            store,
            name,
            region,
            is_virtual_hosted,
            is_disposable,
            refused: _,
        } = self;
        leaves.optional("url", store);
        leaves.optional("bucket", name);
        leaves.value("region", region);
        leaves.flag("virtual_hosted", *is_virtual_hosted);
        leaves.flag("disposable", *is_disposable);
    }
}

/// The region in an address of AWS, such as `https://s3.eu-central-1.amazonaws.com`.
fn aws_region(store: &StoreUrl) -> Option<&str> {
    let (host, _) = split_host_port(store.as_str())?;
    let (_, rest) = host.split_once("s3.")?;
    let rest = rest.trim_prefix("dualstack.");
    let (region, domain) = rest.split_once('.')?;
    let is_region = ["amazonaws.com", "amazonaws.com.cn"].contains(&domain);
    (is_region && check_region(region).is_ok()).then_some(region)
}

/// The address of AWS without the bucket, if it begins with it. Elsewhere, a store may have the name of one of its buckets.
fn strip_bucket(store: &StoreUrl, bucket: &BucketName) -> Option<String> {
    let (scheme, host) = store.as_str().split_once("://")?;
    let without_bucket = host.strip_prefix(bucket.as_str())?.strip_prefix('.')?;
    let is_aws = without_bucket.starts_with("s3") && without_bucket.contains(".amazonaws.com");
    is_aws.then(|| format!("{scheme}://{without_bucket}"))
}

/// Why `BUCKET.HOST` cannot be the address of a bucket.
fn virtual_host_problem(store: &StoreUrl, bucket: &BucketName) -> Option<String> {
    let (host, _) = split_host_port(store.as_str())?;
    let prefix = format!("{bucket}.");
    if host.parse::<Ipv4Addr>().is_ok() {
        Some("`.virtual_hosted()` needs a host name: write one, or remove that call".to_owned())
    } else if host.starts_with(&prefix) {
        let without_bucket = store.as_str().replacen(&prefix, "", 1);
        Some(format!(
            "leave the bucket out of the address: `{without_bucket}`"
        ))
    } else if bucket.as_str().contains('.') && store.as_str().starts_with("https:") {
        Some(format!(
            "no wildcard certificate covers `{prefix}{host}`: use a bucket without dots, or remove `.virtual_hosted()`"
        ))
    } else {
        None
    }
}

/// The host and the port of an address.
fn split_host_port(store: &str) -> Option<(&str, Port)> {
    let (host, usual) = match store.split_once("://")? {
        ("https", host) => (host, 443),
        ("http", host) => (host, 80),
        (_, _) => return None,
    };
    match host.split_once(':') {
        Some((host, port)) => Some((host, port.parse().ok()?)),
        None => Some((host, Port::constant(usual))),
    }
}

fn check_store(text: &str) -> Result<(), LiteralError> {
    // A network is a destination too, but no server.
    let is_one = |host: &str| !host.contains('/') && host.parse::<Whereabouts>().is_ok();
    if split_host_port(text).is_some_and(|(host, _)| is_one(host)) {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "the address of an object store",
        text,
        "write `https://` and the host, and a port if it is not the usual one, as in `https://s3.example.com`",
    ))
}

fn check_bucket(text: &str) -> Result<(), LiteralError> {
    let is_end = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let fits = (3..=63).contains(&text.len())
        && text.starts_with(is_end)
        && text.ends_with(is_end)
        && !text.contains("..")
        && text.parse::<Ipv4Addr>().is_err()
        && text.chars().all(|c| is_end(c) || matches!(c, '.' | '-'));
    if fits {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "the name of a bucket",
        text,
        "write 3 to 63 lower-case letters, digits, `.` and `-`, but no IP address and no `..`, as in `lurus-backups`",
    ))
}

fn check_region(text: &str) -> Result<(), LiteralError> {
    let is_inside = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    if (1..=63).contains(&text.len()) && text.chars().all(is_inside) {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "a region",
        text,
        "write letters, digits, `_` and `-`, as in `eu-central-1`",
    ))
}
