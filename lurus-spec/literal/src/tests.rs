//! One table per newtype: what it accepts, with the canonical text, and what it refuses, with the message.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt::{Debug, Display};

use proptest::prelude::*;

use crate::{
    AbsPath, Cidr, DiskKind, DomainName, Duration, EnvName, HostName, Image, Input, InstanceType,
    Ip, Literal, LiteralError, Mirror, Name, OpenPort, Port, Registry, SecretName, Size,
    SshAddress, SshUser,
};

/// Every good text is read and shown canonically. Each line of `refusals` begins with a text, and is its message.
fn check<T: Literal + Display + Debug + PartialEq>(good: &[(&str, &str)], refusals: &str) {
    for (text, canonical) in good {
        let value: T = text
            .parse()
            .unwrap_or_else(|error| panic!("{text} is refused: {error}"));
        assert_eq!(value.to_string(), *canonical, "canonical text of {text}");
        assert_eq!(
            canonical.parse(),
            Ok(value),
            "canonical text of {text}, read again"
        );
    }
    for refusal in refusals.trim().lines().map(str::trim) {
        let quoted = refusal.split('`').nth(1).expect("a text in backticks");
        let text = quoted.replace("\\n", "\n");
        match text.parse::<T>() {
            Ok(value) => panic!("{text} is accepted as {value}"),
            Err(error) => assert_eq!(error.message(), refusal),
        }
    }
}

/// Every good text is canonical already.
fn check_texts<T: Literal + Display + Debug + PartialEq>(good: &[&str], refusals: &str) {
    let good: Vec<_> = good.iter().map(|text| (*text, *text)).collect();
    check::<T>(&good, refusals);
}

const LABEL_63: &str = "a23456789012345678901234567890123456789012345678901234567890123";
const LABEL_64: &str = "a234567890123456789012345678901234567890123456789012345678901234";

#[test]
fn name() {
    let refusals = format!(
        "
        `` is not a name: it is empty; write one such as `redis`
        `Redis` is not a name: `R` is not allowed; write lower-case letters, digits and `-`, as in `redis`
        `pg_2` is not a name: `_` is not allowed; write lower-case letters, digits and `-`, as in `redis`
        `a\\nb` is not a name: `\\n` is not allowed; write lower-case letters, digits and `-`, as in `redis`
        `é` is not a name: `é` is not allowed; write lower-case letters, digits and `-`, as in `redis`
        `-pg` is not a name: it begins or ends with `-`; write a letter or a digit there, as in `redis`
        `pg-` is not a name: it begins or ends with `-`; write a letter or a digit there, as in `redis`
        `{LABEL_64}` is not a name: `{LABEL_64}` has 64 characters, and at most 63 are allowed"
    );
    let good = ["redis", "pg-2", "3scale", "a", "0", "a--b", LABEL_63];
    check_texts::<Name>(&good, &refusals);
}

#[test]
fn indexed_name() {
    let indexed = |name: &str| {
        name.parse::<Name>()
            .and_then(|name| name.indexed(12))
            .map(|name| name.to_string())
    };
    assert_eq!(indexed("redis"), Ok("redis-12".to_string()));
    let (long, too_long) = (&LABEL_63[..60], &LABEL_63[..61]);
    assert_eq!(indexed(long), Ok(format!("{long}-12")));
    let error = indexed(too_long).unwrap_err();
    let why = "has 64 characters, and at most 63 are allowed";
    assert!(error.message().ends_with(why), "{error}");
}

#[test]
fn host_name() {
    check_texts::<HostName>(
        &["node-1", "db1", LABEL_63],
        "
        `node-1.example.com` is not a host name: `.` is not allowed; write lower-case letters, digits and `-`, as in `node-1`
        `` is not a host name: it is empty; write one such as `node-1`",
    );
}

#[test]
fn domain_name() {
    let labels = [&LABEL_63[..49]].repeat(5).join(".");
    let longest = format!("{labels}.abc");
    let refusals = format!(
        "
        `` is not a domain name: it is empty; write one such as `api.example.com`
        `api..com` is not a domain name: it has an empty label; write one dot between two labels, as in `api.example.com`
        `.com` is not a domain name: it has an empty label; write one dot between two labels, as in `api.example.com`
        `.` is not a domain name: it has an empty label; write one dot between two labels, as in `api.example.com`
        `example.com.` is not a domain name: leave out the final dot
        `*.example.com` is not a domain name: `*` is not allowed; write lower-case letters, digits and `-`, as in `api.example.com`
        `10.0.1.10` is not a domain name: its last label is a number, so it looks like an IP address; write one such as `api.example.com`
        `{LABEL_64}` is not a domain name: `{LABEL_64}` has 64 characters, and at most 63 are allowed
        `{longest}d` is not a domain name: it has 254 characters, and at most 253 are allowed"
    );
    let good = ["api.example.com", "localhost", "redis-1.data.svc", "1.a"];
    check_texts::<DomainName>(&good, &refusals);
    check_texts::<DomainName>(&[&longest], "");
}

#[test]
fn secret_name() {
    check_texts::<SecretName>(
        &["redis-password", "a"],
        "
        `REDIS_PASSWORD` is not the name of a secret: `R` is not allowed; write lower-case letters, digits and `-`, as in `redis-password`
        `9lives` is not the name of a secret: it begins with a digit, which an environment variable may not; write one such as `redis-password`",
    );
    let secret: SecretName = "redis-1-password".parse().unwrap();
    assert_eq!(secret.env_name().as_str(), "REDIS_1_PASSWORD");
}

#[test]
fn env_name() {
    let longest = "A".repeat(128);
    let refusals = format!(
        "
        `` is not the name of an environment variable: it is empty; write one such as `PG_DSN`
        `-x` is not the name of an environment variable: it begins with `.` or `-`; write a letter or `_` there, as in `PG_DSN`
        `A=B` is not the name of an environment variable: `=` is not allowed; write letters, digits, `_`, `.` and `-`, as in `PG_DSN`
        `9LIVES` is not the name of an environment variable: it begins with a digit; write a letter or `_` there, as in `PG_DSN`
        `A{longest}` is not the name of an environment variable: it has 129 characters, and at most 128 are allowed"
    );
    let good = [
        "PG_DSN",
        "_",
        "_JAVA_OPTIONS",
        "A9",
        "no_proxy",
        "node.store-type",
        &longest,
    ];
    check_texts::<EnvName>(&good, &refusals);
}

#[test]
fn abs_path() {
    let segment = format!("/{}", "a".repeat(255));
    let path = "/abc".repeat(1024);
    let refusals = format!(
        "
        `` is not an absolute path: it does not begin with `/`; write one such as `/etc/nats/nats.conf`
        `etc/nats` is not an absolute path: it does not begin with `/`; write one such as `/etc/nats/nats.conf`
        `/` is not an absolute path: the root directory cannot be written to or mounted; name a folder, as in `/data`
        `/data/` is not an absolute path: it has an empty segment; write one `/` between two segments, and none at the end
        `/etc//nats` is not an absolute path: it has an empty segment; write one `/` between two segments, and none at the end
        `/etc/../root` is not an absolute path: `..` is not allowed in it; write the path that is meant
        `/./etc` is not an absolute path: `.` is not allowed in it; write the path that is meant
        `/my data` is not an absolute path: ` ` is not allowed; write letters, digits and `.`, `_`, `+`, `-`, `@` between the slashes
        `/a:b` is not an absolute path: `:` is not allowed; write letters, digits and `.`, `_`, `+`, `-`, `@` between the slashes
        `{segment}a` is not an absolute path: a segment has 256 characters, and at most 255 are allowed
        `{path}` is not an absolute path: it has 4096 characters, and at most 4095 are allowed"
    );
    let good = [
        "/data",
        "/etc/nats/nats.conf",
        "/a/..b",
        "/a/b+c_d-e",
        "/node_modules/@shop",
    ];
    check_texts::<AbsPath>(&good, &refusals);
    check_texts::<AbsPath>(&[&segment, &path[..4095]], "");
}

#[test]
fn parts_of_a_path() {
    let path: AbsPath = "/etc/nats/nats.conf".parse().unwrap();
    let parent = path.parent().unwrap();
    assert_eq!(
        (parent.as_str(), path.file_name()),
        ("/etc/nats", "nats.conf")
    );
    assert_eq!(parent.parent().unwrap().parent(), None);
    let joined = parent.join("tls/ca.pem").unwrap();
    assert_eq!(joined.as_str(), "/etc/nats/tls/ca.pem");
    let error = parent.join("/tls").unwrap_err();
    let why = "`/tls` is not a relative path: it begins with `/`; leave that out";
    assert_eq!(error.message(), why);
    assert!(parent.join("../root").is_err());
    assert!(parent.join("").is_err());
}

#[test]
fn ip() {
    check_texts::<Ip>(
        &["10.0.1.10", "0.0.0.0", "255.255.255.255"],
        "
        `` is not an address: an IPv4 address is four numbers from 0 to 255 without leading zeros, as in `10.0.1.10`
        `10.0.1` is not an address: an IPv4 address is four numbers from 0 to 255 without leading zeros, as in `10.0.1.10`
        `10.0.1.256` is not an address: an IPv4 address is four numbers from 0 to 255 without leading zeros, as in `10.0.1.10`
        `010.0.1.10` is not an address: an IPv4 address is four numbers from 0 to 255 without leading zeros, as in `10.0.1.10`
        `fd00::1` is not an address: only IPv4 is supported; write one such as `10.0.1.10`
        `10.0.1.10:80` is not an address: it has a port; leave that out, as in `10.0.1.10`
        `10.0.1.0/24` is not an address: it has a prefix length, like a network; write one such as `10.0.1.10`",
    );
}

#[test]
fn cidr() {
    let good = ["10.0.1.0/24", "0.0.0.0/0", "10.0.1.7/32", "10.0.1.6/31"];
    check_texts::<Cidr>(
        &good,
        "
        `10.0.1.0` is not a network: it has no prefix; write one such as `10.0.1.0/24`
        `10.0.1.0/33` is not a network: the prefix of an IPv4 network is at most 32, not 33
        `10.0.1.0/999` is not a network: the prefix of an IPv4 network is at most 32, not 999
        `10.0.1.0/` is not a network: `` is not a prefix; write a number from 0 to 32, as in `10.0.1.0/24`
        `10.0.1.0/+8` is not a network: `+8` is not a prefix; write a number from 0 to 32, as in `10.0.1.0/24`
        `10.0.0.0/08` is not a network: `08` is not a prefix; write a number from 0 to 32, as in `10.0.1.0/24`
        `10.0.1.7/24` is not a network: it is an address in the network `10.0.1.0/24`; write that
        `10.0.1/24` is not a network: an IPv4 address is four numbers from 0 to 255 without leading zeros, as in `10.0.1.0/24`
        `fd00::/8` is not a network: only IPv4 is supported; write one such as `10.0.1.0/24`",
    );
}

#[test]
fn addresses_of_a_network() {
    let cidr = |text: &str| text.parse::<Cidr>().unwrap();
    let network = cidr("10.0.1.0/24");
    assert_eq!(network.network(), Ip::new(10, 0, 1, 0));
    assert_eq!(network.broadcast(), Ip::new(10, 0, 1, 255));
    assert_eq!(network.prefix(), 24);
    assert_eq!(network.nth(10), Some(Ip::new(10, 0, 1, 10)));
    assert_eq!(network.nth(255), Some(network.broadcast()));
    assert_eq!(network.nth(256), None);
    assert_eq!(
        cidr("0.0.0.0/0").nth(u32::MAX),
        Some(Ip::new(255, 255, 255, 255))
    );
    assert_eq!(cidr("255.255.255.255/32").nth(1), None);

    assert!(network.contains(Ip::new(10, 0, 1, 255)) && !network.contains(Ip::new(10, 0, 2, 0)));
    assert!(network.overlaps(&cidr("10.0.0.0/8")) && cidr("10.0.0.0/8").overlaps(&network));
    assert!(!network.overlaps(&cidr("10.0.0.0/24")));

    let hosts = |text: &str| {
        cidr(text)
            .hosts()
            .map(|ip| ip.to_string())
            .collect::<Vec<_>>()
    };
    assert_eq!(hosts("10.0.1.0/30"), ["10.0.1.1", "10.0.1.2"]);
    assert_eq!(hosts("10.0.1.0/31"), ["10.0.1.0", "10.0.1.1"]);
    assert_eq!(hosts("10.0.1.0/32"), ["10.0.1.0"]);
}

#[test]
fn halves_of_a_network() {
    let halves = |text: &str| {
        let network: Cidr = text.parse().unwrap();
        Some((
            network.first_half()?.to_string(),
            network.second_half()?.to_string(),
        ))
    };
    let pair = |first: &str, second: &str| Some((first.to_string(), second.to_string()));
    assert_eq!(halves("10.0.0.0/16"), pair("10.0.0.0/17", "10.0.128.0/17"));
    assert_eq!(halves("0.0.0.0/0"), pair("0.0.0.0/1", "128.0.0.0/1"));
    assert_eq!(halves("10.0.0.4/30"), pair("10.0.0.4/31", "10.0.0.6/31"));
    assert_eq!(halves("10.0.0.4/31"), None);
    assert_eq!(halves("10.0.0.4/32"), None);
}

#[test]
fn port() {
    check_texts::<Port>(
        &["1", "5432", "65535"],
        "
        `0` is not a port: a port is a number from 1 to 65535
        `65536` is not a port: a port is a number from 1 to 65535
        `05432` is not a port: a port is a number from 1 to 65535
        `+80` is not a port: a port is a number from 1 to 65535
        `http` is not a port: a port is a number from 1 to 65535
        `` is not a port: a port is a number from 1 to 65535",
    );
    // What no port can have is refused alike, whether it was written or computed.
    assert_eq!(Port::new(0), "0".parse::<Port>());
    let redis = Port::new(7001).unwrap();
    assert_eq!(redis.offset(10_000).map(Port::get), Ok(17_001));
    assert_eq!(redis.offset(65_535), "72536".parse::<Port>());
}

const DIGEST: &str = "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

#[test]
fn image() {
    let pinned = format!("quay.io/coreos/etcd:v3.5.9@{DIGEST}");
    let short = &DIGEST[..70];
    let upper = DIGEST.replace('a', "A");
    let long = "a".repeat(255);
    let tag = "7".repeat(128);
    let refusals = format!(
        "
        `redis` is not an image: it has no tag; write the version after a colon, as in `redis:7.2.5-alpine`
        `registry:5000/redis` is not an image: it has no tag; write the version after a colon, as in `redis:7.2.5-alpine`
        `redis@{DIGEST}` is not an image: it has no tag; write the version after a colon, as in `redis:7.2.5-alpine`
        `redis:latest` is not an image: `latest` can change at any time; write a version, as in `redis:7.2.5-alpine`
        `redis:` is not an image: `` is not a tag; write letters, digits and `.`, `_`, `-`, as in `redis:7.2.5-alpine`
        `redis:-7` is not an image: `-7` is not a tag; write letters, digits and `.`, `_`, `-`, as in `redis:7.2.5-alpine`
        `redis:7 ` is not an image: `7 ` is not a tag; write letters, digits and `.`, `_`, `-`, as in `redis:7.2.5-alpine`
        `redis:{tag}7` is not an image: its tag has 129 characters, and at most 128 are allowed
        `Redis:7.2` is not an image: a repository is in lower case; write `redis`
        `{long}a:1` is not an image: its repository has 256 characters, and at most 255 are allowed
        `quay..io/a:1` is not an image: `quay..io` is not a registry; write one such as `quay.io`
        `-quay.io/a:1` is not an image: `-quay.io` is not a registry; write one such as `quay.io`
        `quay.io:0/a:1` is not an image: `0` is not a port: a port is a number from 1 to 65535
        `redis:7.2@{short}` is not an image: `{short}` is not a digest; write `sha256:` and 64 digits of `0`–`9` and `a`–`f`
        `redis:7.2@{upper}` is not an image: `{upper}` is not a digest; write `sha256:` and 64 digits of `0`–`9` and `a`–`f`
        `redis:7.2@md5:12` is not an image: `md5:12` is not a digest; write `sha256:` and 64 digits of `0`–`9` and `a`–`f`"
    );
    let good = ["redis:7.2.5-alpine", "localhost/a:1", &pinned];
    check_texts::<Image>(&good, &refusals);
    let good = ["registry.example.com:5000/a/b:1", "a__b/c--d.e_f:V_1.x-2"];
    check_texts::<Image>(&good, "");
    check_texts::<Image>(&[&format!("{long}:1"), &format!("redis:{tag}")], "");
    for (image, part) in [
        (":7.2", ""),
        ("a//b:1", ""),
        ("a___b:1", "a___b"),
        ("a..b:1", "a..b"),
        ("a-_b:1", "a-_b"),
        ("-a:1", "-a"),
        ("a-:1", "a-"),
        ("a b:1", "a b"),
    ] {
        let why = "is not a part of a repository; write lower-case letters and digits, with single `.`, `_` or `-` between them";
        let refusal = format!("`{image}` is not an image: `{part}` {why}");
        check_texts::<Image>(&[], &refusal);
    }
}

#[test]
fn parts_of_an_image() {
    let parts = |text: &str| {
        let image: Image = text.parse().unwrap();
        let (registry, tag) = (image.registry().unwrap_or("-"), image.tag());
        let version = image.version();
        format!("{registry} {} {tag} {version:?}", image.repository())
    };
    assert_eq!(
        parts("quay.io/coreos/etcd:v3.5.9"),
        "quay.io quay.io/coreos/etcd v3.5.9 [3, 5, 9]"
    );
    assert_eq!(
        parts("r:5000/etcd:2.10-alpine"),
        "r:5000 r:5000/etcd 2.10-alpine [2, 10]"
    );
    assert_eq!(
        parts("redis:7.2.5-alpine"),
        "- redis 7.2.5-alpine [7, 2, 5]"
    );
    assert_eq!(parts("bitnami/redis:alpine"), "- bitnami/redis alpine []");
    assert_eq!(parts("redis:1.x"), "- redis 1.x [1]");
    let large = "99999999999999999999.1";
    assert_eq!(parts(&format!("a:{large}")), format!("- a {large} []"));

    let pinned: Image = format!("redis:7.2.5@{DIGEST}").parse().unwrap();
    assert_eq!(pinned.digest(), Some(DIGEST));
    assert_eq!(pinned.without_digest().to_string(), "redis:7.2.5");
}

#[test]
fn location_of_an_image() {
    let located = |text: &str| {
        let image: Image = text.parse().unwrap();
        let (registry, path) = image.location();
        format!("{registry} {path}")
    };
    assert_eq!(located("redis:7"), "docker.io library/redis");
    assert_eq!(located("docker.io/redis:7"), "docker.io library/redis");
    assert_eq!(located("index.docker.io/a/b:7"), "docker.io a/b");
    assert_eq!(
        located("grafana/grafana:11.1.0"),
        "docker.io grafana/grafana"
    );
    assert_eq!(located("quay.io/coreos/etcd:v3.5.9"), "quay.io coreos/etcd");
    assert_eq!(located("localhost/a:1"), "localhost a");
}

#[test]
fn image_in_another_repository() {
    let image: Image = format!("redis:7.2.5@{DIGEST}").parse().unwrap();
    let moved = image.in_repository("lan:5000/redis").unwrap();
    assert_eq!(moved.to_string(), format!("lan:5000/redis:7.2.5@{DIGEST}"));
    let error = image.in_repository("lan/r:5000/redis").unwrap_err();
    assert_eq!(
        error.message(),
        "`lan/r:5000/redis` is not a repository: `r:5000` is not a part of a repository; write lower-case letters and digits, with single `.`, `_` or `-` between them",
    );
}

#[test]
fn registry() {
    check_texts::<Registry>(
        &[
            "docker.io",
            "quay.io",
            "localhost",
            "registry:5000",
            "10.0.0.5:5000",
        ],
        "
        `` is not a registry: clients read `` as a Docker Hub user; write a host with a dot or a port, as in `registry.example.com`
        `quay` is not a registry: clients read `quay` as a Docker Hub user; write a host with a dot or a port, as in `registry.example.com`
        `index.docker.io` is not a registry: write its current name, `docker.io`
        `https://quay.io` is not a registry: leave out the part before the host, as in `quay.io`
        `quay.io/coreos` is not a registry: leave out what follows the host, as in `quay.io`
        `quay..io` is not a registry: `quay..io` is not a registry; write one such as `quay.io`
        `Quay.io` is not a registry: `Quay.io` is not a registry; write one such as `quay.io`
        `quay.io:0` is not a registry: `0` is not a port: a port is a number from 1 to 65535",
    );
}

#[test]
fn mirror() {
    check_texts::<Mirror>(
        &[
            "mirror.example.com",
            "harbor.example.com/dockerhub",
            "10.0.0.5:5000/a/b_c",
            "localhost:5000",
        ],
        "
        `` is not a mirror: clients read `` as a Docker Hub user; write a host with a dot or a port, as in `registry.example.com`
        `mirror/dockerhub` is not a mirror: clients read `mirror` as a Docker Hub user; write a host with a dot or a port, as in `registry.example.com`
        `https://m.lan/x` is not a mirror: leave out the part before the host, as in `registry.example.com/mirror`
        `m.lan:x` is not a mirror: `x` is not a port: a port is a number from 1 to 65535",
    );
    for bad in ["m.lan/", "m.lan/a//b", "m.lan/A", "m.lan/a:1", "m.lan/a b"] {
        let why = "after the host, write lower-case letters and digits, with single `.`, `_` or `-` between them, as in `registry.example.com/mirror`";
        check_texts::<Mirror>(&[], &format!("`{bad}` is not a mirror: {why}"));
    }
    let mirror: Mirror = "h.lan:5000/a/b".parse().unwrap();
    assert_eq!(mirror.registry(), "h.lan:5000");
}

#[test]
fn instance_type() {
    let long = "a".repeat(64);
    check_texts::<InstanceType>(
        &[
            "ecs.r7.xlarge",
            "c6i.large",
            "n2-standard-4",
            "Standard_D4s_v5",
            &long,
        ],
        &format!("`{long}a` is not an instance type: it has 65 bytes, and at most 64 are allowed"),
    );
    for bad in ["", "r7.", "r7 xlarge", "a..b", "a\\nb"] {
        let why = "write letters and digits, with single `.`, `-` or `_` between them, as in `ecs.r7.xlarge`";
        let refusal = format!("`{bad}` is not an instance type: {why}");
        check_texts::<InstanceType>(&[], &refusal);
    }
}

#[test]
fn disk_kind() {
    check_texts::<DiskKind>(
        &["ssd", "nvme", "hdd", "network"],
        "
        `` is not a kind of disk: write one of `ssd`, `nvme`, `hdd`, `network`
        `SSD` is not a kind of disk: write one of `ssd`, `nvme`, `hdd`, `network`
        `essd` is not a kind of disk: write one of `ssd`, `nvme`, `hdd`, `network`",
    );
}

#[test]
fn size() {
    check::<Size>(
        &[
            ("512MiB", "512MiB"),
            ("1024MiB", "1GiB"),
            ("2GiB", "2GiB"),
            ("64KiB", "64KiB"),
            ("1TiB", "1TiB"),
            ("10GB", "10GB"),
            ("1000GB", "1TB"),
            ("5MB", "5MB"),
            ("100kB", "100kB"),
            ("123B", "123B"),
            ("0GiB", "0B"),
            ("18446744073709551615B", "18446744073709551615B"),
        ],
        "
        `512` is not a size: it has no unit; write one of `TiB`, `TB`, `GiB`, `GB`, `MiB`, `MB`, `KiB`, `kB`, `B` after the number
        `10G` is not a size: `G` is not one of its units; write one of `TiB`, `TB`, `GiB`, `GB`, `MiB`, `MB`, `KiB`, `kB`, `B`, as in `512MiB`
        `10 GiB` is not a size: write `10GiB`
        `10gib` is not a size: write `10GiB`
        `1.5GiB` is not a size: it has a fraction; write a whole number of a smaller unit, as in `512MiB`
        `` is not a size: it does not begin with a digit; write one such as `512MiB`
        `-1GiB` is not a size: it does not begin with a digit; write one such as `512MiB`
        `01GiB` is not a size: it has a leading zero; write one such as `512MiB`
        `16777216TiB` is not a size: it exceeds the maximum, `18446744073709551615B`
        `18446744073709551616B` is not a size: it exceeds the maximum, `18446744073709551615B`",
    );
    assert_eq!("2GiB".parse(), Ok(Size::gib(2)));
    assert_eq!(Size::mib(2048), Size::gib(2));
    assert_eq!("10GB".parse::<Size>().map(Size::bytes), Ok(10_000_000_000));
}

#[test]
fn arithmetic_of_sizes() {
    let max = Size::of_bytes(u64::MAX);
    assert_eq!(Size::gib(1).checked_add(Size::gib(1)), Some(Size::gib(2)));
    assert_eq!(max.checked_add(Size::of_bytes(1)), None);
    assert_eq!(max.saturating_add(Size::of_bytes(1)), max);
    assert_eq!(Size::gib(1).saturating_sub(Size::gib(2)), Size::of_bytes(0));
    assert_eq!(Size::mib(512).checked_mul(2), Some(Size::gib(1)));
    assert_eq!(max.checked_mul(2), None);
    assert_eq!(max.saturating_mul(2), max);
    assert_eq!(Size::gib(u64::MAX), max);
}

#[test]
fn duration() {
    check::<Duration>(
        &[
            ("250ms", "250ms"),
            ("30s", "30s"),
            ("120s", "2m"),
            ("90m", "90m"),
            ("24h", "1d"),
            ("15d", "15d"),
            ("1500ms", "1500ms"),
            ("0s", "0ms"),
        ],
        "
        `30` is not a duration: it has no unit; write one of `d`, `h`, `m`, `s`, `ms` after the number
        `1h30m` is not a duration: `h30m` is not one of its units; write one of `d`, `h`, `m`, `s`, `ms`, as in `30s`
        `1w` is not a duration: `w` is not one of its units; write one of `d`, `h`, `m`, `s`, `ms`, as in `30s`
        `1.5h` is not a duration: it has a fraction; write a whole number of a smaller unit, as in `30s`
        `18446744073709551615s` is not a duration: it exceeds the maximum, `18446744073709551615ms`",
    );
    assert_eq!("30s".parse(), Ok(Duration::secs(30)));
    assert_eq!(Duration::millis(1999).as_secs(), 1);
    assert_eq!(Duration::secs(2).as_millis(), 2000);
}

#[test]
fn given() {
    fn setter<T>(value: impl Into<Input<T>>) -> Input<T> {
        value.into()
    }
    let name: Name = "redis".parse().unwrap();
    let owned = "redis".to_string();
    for input in [
        setter(name.clone()),
        setter(&name),
        setter("redis"),
        setter(&owned),
        setter(owned),
    ] {
        assert_eq!(input.valid(), Some(&name));
    }
    assert_eq!(setter::<Port>(80).valid(), Some(&Port::constant(80)));

    let refused: Input<Name> = setter("Redis");
    let refusal = refused.as_result().unwrap_err();
    assert_eq!(refusal.text, "Redis");
    assert_eq!(refusal.why, "Redis".parse::<Name>().unwrap_err().message());
    assert_eq!(refused.valid(), None);
}

#[cfg(feature = "serde")]
#[test]
fn serialized() {
    fn check<T: Literal + serde_core::Serialize>(text: &str, json: &str) {
        let value: T = text.parse().unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(serde_json::to_string(&value).unwrap(), json);
    }
    check::<Name>("redis", r#""redis""#);
    check::<AbsPath>("/data", r#""/data""#);
    check::<Ip>("10.0.1.10", r#""10.0.1.10""#);
    check::<Cidr>("10.0.1.0/24", r#""10.0.1.0/24""#);
    check::<Image>("redis:7.2", r#""redis:7.2""#);
    check::<Port>("5432", "5432");
}

/// What is shown is read as the same value.
fn round_trip<T: Literal + Display + Debug + PartialEq>(value: &T) -> Result<(), TestCaseError> {
    let again = value.to_string().parse::<T>();
    prop_assert_eq!(again.as_ref(), Ok(value));
    Ok(())
}

proptest! {
    #[test]
    fn every_size_round_trips(bytes in any::<u64>(), unit in 0..4u32) {
        round_trip(&Size::of_bytes(bytes))?;
        round_trip(&Size::of_bytes((bytes >> 45) << (10 * unit)))?;
    }

    #[test]
    fn every_duration_round_trips(millis in any::<u64>(), hours in 0..100_000u64) {
        round_trip(&Duration::millis(millis))?;
        round_trip(&Duration::secs(hours * 3600))?;
    }

    #[test]
    fn every_address_and_network_round_trips(bits in any::<u32>(), prefix in 0..=32u8) {
        let ip = Ip::from(core::net::Ipv4Addr::from_bits(bits));
        round_trip(&ip)?;
        let network = Cidr::containing(ip, prefix);
        round_trip(&network)?;
        prop_assert!(network.contains(ip));
    }

    #[test]
    fn every_port_round_trips(number in 1..=u16::MAX) {
        round_trip(&Port::constant(number))?;
    }

    #[test]
    fn every_image_round_trips(
        text in "([a-z]{1,9}\\.io(:[1-9][0-9]{0,3})?/)?[a-z0-9]{1,9}([_-][a-z0-9]{1,9})?(/[a-z0-9]{1,9}([._-][a-z0-9]{1,9})?){0,3}:v?[0-9]{1,3}(\\.[0-9]{1,3}){0,2}(-[a-z]{1,9})?(@sha256:[0-9a-f]{64})?"
    ) {
        let image: Image = text.parse()?;
        prop_assert_eq!(image.to_string(), text);
        round_trip(&image)?;
    }

    #[test]
    fn every_label_is_a_name(text in "[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?") {
        round_trip(&text.parse::<Name>()?)?;
        round_trip(&text.parse::<HostName>()?)?;
    }

    #[test]
    fn every_secret_has_a_variable(text in "[a-z]([a-z0-9-]{0,61}[a-z0-9])?") {
        let secret: SecretName = text.parse()?;
        round_trip(&secret.env_name())?;
    }

    /// The reason why the newtypes exist: what passes needs no escaping in any format.
    #[test]
    fn nothing_that_breaks_a_line_passes(text in any::<String>()) {
        fn accepted<T: Literal>(text: &str) -> bool {
            text.parse::<T>().is_ok()
        }
        let passes = [
            accepted::<Name>, accepted::<HostName>, accepted::<DomainName>, accepted::<SecretName>,
            accepted::<EnvName>, accepted::<AbsPath>, accepted::<Image>, accepted::<Ip>, accepted::<Cidr>,
            accepted::<Port>, accepted::<Size>, accepted::<Duration>, accepted::<Registry>, accepted::<Mirror>,
            accepted::<InstanceType>, accepted::<DiskKind>,
        ]
        .iter()
        .any(|accepts| accepts(&text));
        let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._/+-:@".contains(&byte));
        prop_assert!(is_plain || !passes);
    }

    #[test]
    fn a_refusal_is_one_line(text in any::<String>()) {
        let is_one_line = |error: LiteralError| !error.message().contains(char::is_control);
        prop_assert!(text.parse::<Name>().err().is_none_or(is_one_line));
        prop_assert!(text.parse::<Image>().err().is_none_or(is_one_line));
        prop_assert!(text.parse::<Cidr>().err().is_none_or(is_one_line));
        prop_assert!(text.parse::<Size>().err().is_none_or(is_one_line));
        prop_assert!(text.parse::<Mirror>().err().is_none_or(is_one_line));
    }
}

#[test]
fn a_rounded_size_is_short_and_enough() {
    for (size, expected) in [
        (Size::of_bytes(1), "1MiB"),
        (Size::mib(8396), "8396MiB"),
        (Size::mib(448_681), "439GiB"),
    ] {
        assert_eq!(size.rounded().to_string(), expected);
    }
}

#[test]
fn ssh_settings_are_single_words_and_never_options() {
    check_texts::<SshAddress>(
        &["203.0.113.7", "node-1.example.com", "bastion"],
        r#"
        `admin@203.0.113.7` is not an ssh address: write the user separately, as in `ssh_user = "admin"`
        `203.0.113.7:2222` is not an ssh address: write the port separately, as in `ssh_port = 2222`
        "#,
    );
    check_texts::<SshUser>(&["root", "ec2-user", "Anna.Berg", "_deploy"], "");
    for text in [
        "", "-v", "a b", "a\nb", "$a", "a;b", "a'", "%h", "a=b", "~", ".a", LABEL_64,
    ] {
        assert!(text.parse::<SshAddress>().is_err(), "{text}");
        assert!(text.parse::<SshUser>().is_err(), "{text}");
    }
}

#[test]
fn an_open_port_has_a_protocol() {
    check_texts::<OpenPort>(&["8080/tcp", "51820/udp"], "");
    for text in [
        "8080",
        "0/tcp",
        "65536/udp",
        "80/TCP",
        "80/sctp",
        "80-90/tcp",
    ] {
        assert!(text.parse::<OpenPort>().is_err(), "{text}");
    }
}
