//! For `tests/cluster/hosts/offsite.sh`: PostgreSQL and Redis on one host, and their backups on another.

use lurus::authoring::ImagePin;
use lurus::prelude::*;

use crate::recoverable::host;
use crate::variable;

/// `stage` says how far the backups have come on their way from `.s3(…)` to an off-site copy. `BACKUPS_IMAGE` replaces their image, unless it is empty.
pub(crate) fn cluster(stage: &str, store: &str) -> Cluster {
    let template = shop::inventory::production::inventory();
    let hosts = template.hosts().iter().take(2);
    let hosts = hosts.map(|own| host(own.name.clone(), own.addresses[0].ip));
    let own_image = variable::<String>("BACKUPS_IMAGE").and_then(|text| text.parse::<Image>().ok());
    let mut images = template.images().to_vec();
    images.extend(
        own_image
            .clone()
            .map(|image| ImagePin::new(name!("backups"), image)),
    );
    let inventory = Inventory::new(template.networks().to_vec(), hosts.collect(), images);
    let lan = NetworkRef::new("lan");
    let mut shop = Cluster::new("shop", inventory)
        .network(lan)
        .trusts(lan)
        .encryption(Encryption::Off)
        .disposable();

    let data = [HostRef::new("node-1")];
    let etcd = shop.add(Etcd::new("etcd").on(data));
    let pg = shop.add(Patroni::new("pg").on(data).etcd(&etcd).database("app"));
    let cache = shop.add(Redis::new("cache").on(data).policy(Eviction::NoEviction));
    let backups = Backups::new("backups")
        .on([HostRef::new("node-2")])
        .of(&pg)
        .of(&cache)
        .passphrase_stored("a safe");
    let backups = match own_image {
        Some(_) => backups.image(ImageRef::new("backups")),
        None => backups,
    };
    let with_copy = |backups: Backups| {
        backups
            .offsite(Bucket::new(store, "offsite"))
            .offsite_months(12)
            .survives_break_in()
    };
    let former = Bucket::new(store, "former");
    let backups = shop.add(match stage {
        "s3" => backups.s3(former),
        "importing" => with_copy(backups.formerly_s3(former)),
        _ => with_copy(backups),
    });
    shop.recovers(Recovery::to(&backups).of(&pg).losing("3m").within("30m"))
        .recovers(Recovery::to(&backups).losing("1d").within("30m"))
}
