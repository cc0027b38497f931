use super::*;
use crate::fixture::{NODES, cluster};
use crate::model::Loss;
use crate::product::clickhouse::ClickHouse;
use crate::product::etcd::Etcd;
use crate::product::nats::{Nats, Stream};

fn changes(before: &Cluster, after: &Cluster) -> Vec<String> {
    let before = Record::parse(&Record::of(before).to_string());
    let changes = before.changes(&Record::of(after));
    changes.iter().map(Change::to_string).collect()
}

#[test]
fn of_a_list_it_says_what_came_and_went() {
    let difference = |before: &str, after: &str| list_difference(before, after);
    assert_eq!(difference("a, b", "a, b, c").as_deref(), Some("c added"));
    assert_eq!(
        difference("a, b, c", "a, c, d").as_deref(),
        Some("d added; b gone")
    );
    // Another order means something, and so does a list of which nothing stays.
    assert_eq!(difference("a, b", "b, a"), None);
    assert_eq!(difference("a, b", "c, d"), None);
    assert_eq!(difference("512MiB", "1GiB"), None);
    assert_eq!(
        difference("USAGE (a, b, 512MiB)", "USAGE (a, b, 1GiB)"),
        None
    );
}

#[test]
fn what_is_written_is_read_again() {
    let mut cluster = cluster().survives(Loss::of(1).hosts());
    cluster.add(Nats::new("nats").on(NODES).memory("512MiB"));
    let record = Record::of(&cluster);
    let text = record.to_string();
    assert!(text.contains("component nats = \"nats\"\n"), "{text}");
    assert!(
        text.contains("component nats memory = \"512MiB\"\n"),
        "{text}"
    );
    assert_eq!(Record::parse(&text).to_string(), text);
    assert!(Record::parse(&text).changes(&record).is_empty());
}

#[test]
fn a_change_has_both_values() {
    let with = |memory: &str| {
        let mut cluster = cluster();
        cluster.add(Nats::new("nats").on(NODES).memory(memory));
        cluster
    };
    assert_eq!(
        changes(&with("512MiB"), &with("1GiB")),
        ["nats memory 512MiB → 1GiB"]
    );
}

#[test]
fn what_was_or_is_the_default_is_said() {
    let mut plain = cluster();
    plain.add(Nats::new("nats").on(NODES));
    let mut set = cluster();
    set.add(Nats::new("nats").on(NODES).memory("1GiB"));
    assert_eq!(
        changes(&plain, &set),
        ["nats memory 1GiB, previously not set"]
    );
    assert_eq!(changes(&set, &plain), ["nats memory 1GiB, no longer set"]);
}

#[test]
fn where_the_cluster_is_for_is_said() {
    let with = |leave_out: bool| {
        let mut cluster = cluster().target("k3s");
        let nats = cluster.add(Nats::new("nats").on(NODES));
        if leave_out {
            cluster.omit(&nats, "local");
        }
        cluster
    };
    assert_eq!(
        changes(&with(false), &with(true)),
        ["nats omit local, previously not set"]
    );
    assert!(
        Record::of(&with(true))
            .to_string()
            .contains("cluster target = \"k3s\"\n")
    );
}

#[test]
fn a_component_comes_and_goes_as_a_whole() {
    let mut more = cluster();
    more.add(Nats::new("nats").on(NODES));
    assert_eq!(changes(&cluster(), &more), ["nats is new: nats"]);
    assert_eq!(changes(&more, &cluster()), ["nats was removed: nats"]);
}

#[test]
fn a_component_of_another_kind_does_not_find_its_data() {
    let cluster = || cluster().encryption(crate::model::Encryption::Required);
    let mut before = cluster();
    before.add(Nats::new("queue").on(NODES));
    let mut after = cluster();
    after.add(Etcd::new("queue").on(NODES));
    let changes = Record::of(&before).changes(&Record::of(&after));
    let descriptions: Vec<_> = changes
        .iter()
        .map(|change| (change.to_string(), change.cost))
        .collect();
    let expected = ("queue nats → etcd".to_owned(), Some(OptionCost::DataDanger));
    assert_eq!(descriptions, [expected]);
}

#[test]
fn what_is_new_has_no_data_in_danger() {
    let cost = |before: &Cluster, after: &Cluster| {
        let changes = Record::of(before).changes(&Record::of(after));
        assert_eq!(changes.len(), 1, "{changes:?}");
        changes[0].cost
    };
    let nats = |streams: &[&str]| {
        let mut cluster = cluster();
        let nats = Nats::new("nats").on(NODES);
        cluster.add(
            streams
                .iter()
                .fold(nats, |nats, name| nats.stream(Stream::new(*name))),
        );
        cluster
    };
    assert_eq!(cost(&nats(&["A"]), &nats(&["A", "B"])), None);
    let danger = Some(OptionCost::DataDanger);
    assert_eq!(cost(&nats(&["A"]), &nats(&["B"])), danger);
    // A value in place of the default may delete data that is there.
    let logs = || ClickHouse::new("logs").on(NODES);
    let (mut plain, mut set) = (cluster(), cluster());
    plain.add(logs());
    set.add(logs().retention("5d"));
    assert_eq!(cost(&plain, &set), danger);
}

#[test]
fn where_data_depends_on_it_the_default_is_a_value() {
    let logs = |keep: Option<&str>| {
        let logs = ClickHouse::new("logs").on(NODES);
        let mut cluster = cluster();
        cluster.add(match keep {
            Some(keep) => logs.retention(keep),
            None => logs,
        });
        cluster
    };
    let (default, long) = (logs(None), logs(Some("365d")));
    assert_eq!(changes(&default, &long), ["logs retention 30d → 365d"]);
    assert_eq!(changes(&long, &default), ["logs retention 365d → 30d"]);
    let less = Record::of(&long).changes(&Record::of(&default));
    assert_eq!(less[0].cost, Some(OptionCost::DataDanger));
    assert!(changes(&default, &logs(Some("30d"))).is_empty());
}

#[test]
fn of_a_list_only_what_differs_is_said() {
    let cluster = |losses: &[usize]| {
        let claims = losses.iter().map(|count| Loss::of(*count).hosts());
        claims.fold(cluster(), Cluster::survives)
    };
    assert_eq!(
        changes(&cluster(&[1, 2]), &cluster(&[2, 1, 1])),
        ["the cluster survives 1 host, previously not set"]
    );
}

#[test]
fn what_is_no_setting_is_left_out() {
    let text = "<<<<<<< ours\nfoo bar = \"1\"\nhost a cores = 4\nhost a cores = \"4\"\n";
    assert_eq!(
        Record::parse(text).to_string(),
        "\n# host a\nhost a cores = \"4\"\n"
    );
}

/// What changes between two texts, with the cost and what is said of it, where the new record knows this leftover.
fn changes_with_costs(
    leftover: Leftover,
    before: &str,
    after: &str,
) -> Vec<(String, Option<OptionCost>)> {
    let mut new = Record::parse(after);
    let component = Subject::Component("a".to_owned());
    let key = (component, leftover.option.to_owned());
    new.leftovers.insert(key, leftover);
    let changes = Record::parse(before).changes(&new).into_iter();
    let descriptions = changes.map(|change| {
        let instead = change.instead.as_deref();
        let instead = instead.map_or_default(|instead| format!("; {instead}"));
        (format!("{change}{instead}"), change.cost)
    });
    descriptions.collect()
}

#[test]
fn what_stays_is_told_with_what_is_described_now() {
    let advice =
        |removed: &str, now: &[&str]| format!("{removed} stays beside {}", now.join(" and "));
    let user = Leftover {
        option: "user",
        has_data: false,
        advice,
    };
    let before = "component a user = \"anna\"\ncomponent a user = \"bob\"\n";
    let after = "component a user = \"bob (reads x)\"\ncomponent a user = \"eve\"\n";
    let expected = [
        "a user bob → bob (reads x)",
        "a user anna, no longer set; anna stays beside bob (reads x) and eve",
        "a user eve, previously not set",
    ];
    let expected = expected.map(|line| (line.to_owned(), None::<OptionCost>));
    assert_eq!(changes_with_costs(user, before, after), expected);

    // Another name does not find the data.
    let stream = Leftover {
        option: "stream",
        has_data: true,
        advice,
    };
    let [before, after] =
        ["OLD (x)", "NEW (x)"].map(|it| format!("component a stream = \"{it}\"\n"));
    let line = "a stream OLD (x) → NEW (x); OLD (x) stays beside NEW (x)";
    let expected = (line.to_owned(), Some(OptionCost::DataDanger));
    assert_eq!(changes_with_costs(stream, &before, &after), [expected]);
}

#[test]
fn a_host_with_the_same_addresses_and_members_only_has_another_name() {
    let mut cluster = cluster();
    cluster.add(Nats::new("nats").on(NODES));
    let now = Record::of(&cluster);
    let text = now.to_string().replace("node-3", "old");
    let descriptions = |before: &str| {
        let changes = Record::parse(before).changes(&now);
        let descriptions = changes.iter().map(Change::to_string);
        descriptions.collect::<Vec<String>>()
    };
    assert_eq!(descriptions(&text), ["host node-3 name old → node-3"]);
    let other = ["nats on: node-3 added; old gone"];
    // Its members have changed places, or it is at another address.
    assert_eq!(
        descriptions(&text.replace("node-1, node-2, old", "old, node-1, node-2")),
        other
    );
    let address = "host old address = \"";
    assert!(text.contains(address), "{text}");
    assert_eq!(
        descriptions(&text.replace(address, &format!("{address}1"))),
        other
    );
}

#[test]
fn another_name_of_the_cluster_is_a_change() {
    let now = Record::of(&cluster());
    let descriptions = |name: &str| {
        let before = format!("# {}\n{now}", header(&name.parse().unwrap()));
        let changes = Record::parse(&before).changes(&now);
        let descriptions = changes.iter().map(Change::to_string);
        descriptions.collect::<Vec<String>>()
    };
    assert_eq!(descriptions("shop"), ["the cluster name shop → test"]);
    assert!(descriptions("test").is_empty());
}

#[test]
fn another_system_release_endangers_only_existing_databases() {
    use crate::prelude::{Citus, ImageRef, Patroni, Streaming};

    let on = |tag: &str, kind: &str| {
        let image = format!("example.com/pg:16.16-{tag}");
        let pins = ["postgres", "citus-base", "nats"].map(|name| (name, image.as_str()));
        let mut cluster = Cluster::new("test", crate::fixture::inventory_with(&pins));
        match kind {
            "patroni" => drop(cluster.add(Patroni::new("pg"))),
            "citus" => drop(cluster.add(Citus::new("pg"))),
            "streaming" => drop(cluster.add(Streaming::new("pg"))),
            "own" => drop(cluster.add(Patroni::new("pg").image(ImageRef::new("nats")))),
            _ => {}
        }
        Record::of(&cluster)
    };
    let dangers = |before: Record, after: Record| {
        let mut changes = Record::parse(&before.to_string()).changes(&after);
        changes.retain(|change| change.cost == Some(OptionCost::DataDanger));
        changes.iter().map(Change::to_string).collect::<String>()
    };
    for (before, after, cause) in [
        ("patroni", "patroni", "image postgres "),
        ("streaming", "streaming", "image postgres "),
        ("citus", "citus", "image citus-base "),
        ("own", "own", "image nats "),
        ("patroni", "own", "pg image postgres → nats"),
        ("own", "patroni", "pg image nats → postgres"),
    ] {
        let found = dangers(on("bookworm", before), on("trixie", after));
        assert!(found.starts_with(cause), "{before} → {after}: {found}");
        assert_eq!(dangers(on("trixie", before), on("trixie", after)), "");
        assert_eq!(dangers(on("bookworm", "none"), on("trixie", after)), "");
    }
}
