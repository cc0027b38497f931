//! The entries for the names of the prelude that belong to no component.

use lurus_spec::component::{Own, Value};
use lurus_spec::model::{CallDoc, ValueDoc};

/// What the chapter is about.
pub(super) const ABOUT: &str = "What variables, files and commands are made of, and the types that all components share. A value stands for something that only the target knows, such as an address or a password. Join values and text with `+`, never with `format!`, and pass `&value` to use one several times.";

/// A table whose rows no `#[manual]` can derive.
macro_rules! table {
    ($name:literal: $($call:literal => $doc:literal,)*) => {
        ValueDoc {
            name: $name,
            calls: &[$(CallDoc { call: $call, doc: $doc }),*],
        }
    };
}

pub(super) const TABLES: [&ValueDoc; 5] = [
    &Value::MANUAL,
    &Own::MANUAL,
    &table! { "Macros":
        r#"args!["serve", "--port", Own::port("http")]"# => "The arguments of a command that mixes text and values. No argument may have a secret.",
        r#"secret!("mail-token")"# => "A `SecretName`. As a value, it stands for the secret that `cluster.secret(…)` declares.",
        r#"cidr!("10.9.0.0/16")"# => "A `Cidr`. Like the macros below, it has rustc check the text. Options take plain text too, which `check` checks.",
        r#"domain!("example.com")"# => "A `DomainName`.",
        r#"duration!("30s")"# => "A `Duration`.",
        r#"env_name!("PG_DSN")"# => "An `EnvName`.",
        r#"host_name!("node-1")"# => "A `HostName`.",
        r#"image!("redis:7.2.17-alpine")"# => "An `Image`.",
        r#"ip!("10.0.0.11")"# => "An `Ip`.",
        r#"name!("web")"# => "A `Name`.",
        r#"path!("/app/uploads")"# => "An `AbsPath`.",
        "port!(8000)" => "A `Port`.",
        r#"size!("512MiB")"# => "A `Size`.",
    },
    &table! { "Literals":
        "AbsPath" => "An absolute path in a container or on a host.",
        "Cidr" => "A network, as an address and a prefix length.",
        r#"Domain::new("example.com")"# => "A domain name that joins with text, as in `\"https://\" + domain`. The option that takes it checks it.",
        "DomainName" => "A checked domain name.",
        "Duration" => "A time with its unit, such as `30s`, `5m` or `14d`.",
        "EnvName" => "The name of an environment variable.",
        "HostName" => "The name of a host of the inventory.",
        "Image" => "A container image with its tag.",
        "Ip" => "An IP address.",
        "Name" => "The name of a cluster, a component or a port.",
        "Port" => "A port number.",
        "SecretName" => "The name of a secret, never its value.",
        "Size" => "A number of bytes with its unit, such as `512MiB`.",
        "Url" => "The URL of a system outside the cluster.",
    },
    &table! { "References":
        "Inventory" => "The hosts, networks and images of `spec/*.toml`: `production::inventory()`.",
        "HostRef" => "A host of the inventory: `production::hosts::NODE_1`, or one of `production::hosts::ALL`.",
        "HostList" => "The trait that gives a list of hosts `.take(3)` and `.skip(1)`. Both also fit a cluster with fewer hosts.",
        "NetworkRef" => "A network of the inventory: `production::networks::LAN`.",
        "ImageRef" => "An image of `spec/images.toml`: `images::WEB`.",
        "ComponentRef" => "The trait of all references that `cluster.add(…)` returns, for functions that take any of them.",
        "Accept" => "The trait that gives each component `.accept(\"L0511\", \"the reason\")`, which hides that warning about it.",
        "TargetFeature" => "What only some targets have, such as `TargetFeature::Liveness`. `cluster.omit(…)` takes it.",
    },
];
