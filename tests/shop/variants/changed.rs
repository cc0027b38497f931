//! The template with six ordinary changes, none of which `docker compose up` puts into effect.
//!
//! `ROUND=0` is the template, and each later round has other values. `LIMIT` sets `max_connections`.
//! `BROKEN` is `migration`, `release`, `setup`, `image` or `encryption`.

use lurus::authoring::{Described as _, ImagePin};
use lurus::prelude::*;
use shop::inventory::production::{hosts::ALL, inventory, networks::LAN};

use super::edit;
use crate::variable;

const DOMAIN: &str = "shop.example.com";
/// Needs the running instance, fails at its first try, and notes when it has succeeded.
const SETUP: &str = "wget -q -O /dev/null http://127.0.0.1:$PORT/ || exit; \
    [ -e /tmp/tried ] || ! touch /tmp/tried || exit; [ -e /tmp/owner ] || date +%s > /tmp/owner";

pub(super) fn cluster() -> Cluster {
    let hosts = &ALL[..variable("HOSTS").unwrap_or(ALL.len())];
    let shop = Cluster::new("shop", inventory()).trusts(LAN);
    let mut shop = shop::system(shop, hosts, DOMAIN).without_target("local");
    if hosts.len() == 1 {
        shop = crate::one_host::fitted(shop);
    }
    shop.secret("mail-token");
    let round: u8 = variable("ROUND").unwrap_or(0);
    let broken = variable::<String>("BROKEN").unwrap_or_default();
    let setup = match round > 0 && broken == "setup" {
        true => "echo no owner; exit 3",
        false => SETUP,
    };
    edit(&mut shop, |web: Service| {
        web.env("MAIL_TOKEN", secret!("mail-token"))
            .file("/www/admin1", "open\n")
            .file("/www/admin2", "open\n")
            .setup(["sh", "-c", setup])
    });
    // The scheduled service has one host. Dropping the claim in a later round would change Patroni's timers too.
    shop.survives.clear();
    if round == 0 {
        return shop;
    }
    let web = Service::new("web", ImageRef::new("web")).reference();
    edit(&mut shop, |_: Nginx| {
        let site = VirtualHost::new(DOMAIN).route("/", web.http());
        Nginx::new("edge")
            .on(hosts.iter().copied())
            .acme(Certificate::new("web").covers(DOMAIN))
            .serves(site.deny(format!("/admin{round}")))
    });
    edit(&mut shop, |alerts: Alertmanager| {
        alerts.receiver(Receiver::webhook(
            format!("pager{round}"),
            "http://10.0.0.1:8099/",
        ))
    });
    edit(&mut shop, |pg: Patroni| {
        let pg = pg.parameter("work_mem", format!("{}MB", 5 + round));
        pg.max_connections(variable("LIMIT").unwrap_or(if round == 1 { 150 } else { 160 }))
    });
    edit(&mut shop, |web: Service| {
        let web = web.env("RELEASE", format!("{round}{broken}").as_str());
        match broken.as_str() {
            "migration" => web.migrate(["sh", "-c", "echo no such table; exit 3"]),
            "release" => web.entrypoint(["false"]),
            "setup" => web,
            _ => web.migrate(["sh", "-c", "echo migrated to $RELEASE"]),
        }
    });
    let report = Service::new(format!("report{round}"), ImageRef::new("web"));
    shop.add(
        report
            .on(hosts.iter().copied().take(1))
            .command(["true"])
            .schedule("03:00"),
    );
    if broken == "image" {
        let before = &shop.inventory;
        let pins = before.images().iter().map(|pin| match pin.name.as_str() {
            "haproxy" => ImagePin::new(pin.name.clone(), image!("lurus-test/no-haproxy:3.2")),
            _ => pin.clone(),
        });
        let (networks, hosts) = (before.networks().to_vec(), before.hosts().to_vec());
        shop.inventory = Inventory::new(networks, hosts, pins.collect());
    }
    if broken == "encryption" {
        shop.encryption_of(&Redis::new("cache").reference(), Encryption::Accepted);
    }
    shop
}
