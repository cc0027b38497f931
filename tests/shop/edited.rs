//! The clusters of `lurus new shop`, with the edits of the inventory that `tests/rollout/shop.sh` makes.
//!
//! In: variables. `SSH_PORT` and `OPEN_PORT` are `ssh_port` and one of `open_ports` of node-3, and `WEB_IMAGE` is the image `web`.
//! Out: the commands, for the edited description.

use std::process::ExitCode;
use std::str::FromStr;

use lurus::model::{Host, ImagePin};
use lurus::prelude::*;

fn main() -> ExitCode {
    lurus::run(|| shop::clusters().into_iter().map(edited).collect())
}

fn edited(mut cluster: Cluster) -> Cluster {
    let before = &cluster.inventory;
    let hosts = before.hosts().iter().cloned().map(host).collect();
    let images = before.images().iter().cloned().map(image).collect();
    cluster.inventory = Inventory::new(before.networks().to_vec(), hosts, images);
    cluster
}

fn host(mut host: Host) -> Host {
    if host.name.as_str() != "node-3" {
        return host;
    }
    if let Some(port) = variable("SSH_PORT") {
        host = host.with_ssh_port(port);
    }
    if let Some(port) = variable("OPEN_PORT") {
        host = host.open_port(port);
    }
    host
}

fn image(pin: ImagePin) -> ImagePin {
    match variable("WEB_IMAGE") {
        Some(image) if pin.name.as_str() == "web" => ImagePin::new(pin.name, image),
        _ => pin,
    }
}

fn variable<T: FromStr>(name: &str) -> Option<T> {
    let text = std::env::var(name).ok()?;
    let value = text.parse().ok();
    assert!(value.is_some(), "{name} cannot be {text}");
    value
}
