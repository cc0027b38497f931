//! A case for each statement about a whole cluster.

use lurus_spec::component::{Check, Rule};
use lurus_spec::model::Described as _;
use lurus_spec::prelude::*;

use super::case::*;
use super::components::{ONE, backups, cache, web};
use super::inventory::{inventory, small};

/// The components of [`small`].
const COMPONENTS: Text = "web|cache";

const RULES: &[Rule] = &[Rule {
    code: "L9001",
    ensures: "Ensure nothing.",
    explain: "",
    source: "",
    check: Check::Described(|_, _| {}),
}];

pub(super) fn add(all: &mut Vec<Case>) {
    let mut of = Cases::<Cluster>::new(all, "Cluster", || small(inventory()), |it| it);
    flags! { of; without_connection_files without_failover disposable }
    calls! { of, v;
        NAMES => formerly(v),
        NAMES => prefix(v),
        "prefix" => without_prefix(),
        "English|Chinese" => book(if v == "English" { Language::English } else { Language::Chinese }),
        NAMES => network(NetworkRef::new(v)),
        NAMES => trusts(NetworkRef::new(v)),
        NAMES => trusts_public(NetworkRef::new(v)),
        "required" => encryption(Encryption::Required),
        NUMBERS => survives(Loss::of(parsed(v)).hosts()),
        TIMES => survives_within(Loss::of(1).hosts(), v),
        NAMES => recovers(Recovery::to(&Service::named(v))),
        RANGES => operators(v),
        "k3s" => target(v),
        "local" => without_target(v),
        NAMES => monitors("k3s", v),
        "caddy|nginx" => image(ImageRef::new("app"), ImageRef::new(v)),
        SIZES => journal(v),
        NAMES => storage_class(v),
        NAMES => may_be_lost(v),
    }
    calls! { of, v, &mut;
        "accepted" => encryption_of(&cache().reference(), Encryption::Accepted),
        COMPONENTS => without_tls(&Service::named(v)),
        COMPONENTS => connection_files(&Service::named(v)),
        NAMES => secret(v),
        NAMES => secret_from("mail", v),
        NAMES => shared_secret(v),
        DOMAINS => registry_login(v, "deploy", "pull"),
        NAMES => registry_login("docker.io", v, "pull"),
        NAMES => registry_login("docker.io", "deploy", v),
        NAMES => key(v, Key::any()),
        "local|hosts" => omit(&web().reference(), v),
        "local|hosts" => omit(TargetFeature::Liveness, v),
        NAMES => accept("L0202", v),
        "L0202|L0511" => accept(v, "a test"),
        NAMES => require(v, |_| Vec::new()),
        "L9001" => rules(RULES),
        "k3s" => keep(&web().reference(), v),
        NAMES => add(Service::new(v, ImageRef::new("app")).on(ONE)),
    }
    of.add("new", NAMES, |mut it, v| {
        it.name.value = parsed(v);
        it
    });

    let mut of = Cases::<Loss>::new(
        all,
        "Loss",
        || Loss::of(1).hosts(),
        |it| small(inventory()).survives(it),
    );
    calls! { of, v, Loss; NUMBERS => of(parsed(v)), NAMES => zone(v), }
    calls! { of, v; "zone" => zones(), COMPONENTS => except(&Service::named(v)), }
    of.add("hosts", "2 hosts", |_, _| Loss::of(2).zones().hosts());

    let mut of = Cases::<Recovery>::new(
        all,
        "Recovery",
        || Recovery::to(&backups().reference()),
        |it| {
            let mut cluster = small(inventory()).recovers(it);
            cluster.add(backups());
            cluster
        },
    );
    calls! { of, v, Recovery; NAMES => to(&Service::named(v)), }
    calls! { of, v;
        COMPONENTS => of(&Service::named(v)),
        TIMES => losing(v),
        TIMES => within(v),
        NAMES => except(&cache().reference(), v),
    }

    let mut of = Cases::<Key>::new(
        all,
        "Key",
        || Key::hex(32),
        |it| {
            let mut cluster = small(inventory());
            cluster.key("data-key", it);
            cluster
        },
    );
    calls! { of, v; "never rotated" => never_rotated(), }
    calls! { of, v, Key;
        "any" => any(),
        "48|96" => hex(parsed(v)),
        "48|96" => alphanumeric(parsed(v)),
        "48|96" => base64(parsed(v)),
        "48|96" => base64_url(parsed(v)),
    }
}
