//! Calls every setter twice. Both values have to count, or an error has to show both places, unless the setter takes a plain value.

use std::collections::BTreeSet;

use lurus_spec::compile;
use lurus_spec::prelude::Cluster;
use lurus_spec::settings::{NAME, Record};

use super::case::{BOOLEANS, Case, Text};
use super::{calls, cases, number, rank};

/// The setters whose last call wins, beside those that take a quantity: nobody expects two of these to add up.
const LAST_CALL_WINS: &str = "on network stack image may_be_lost \
    Backups::passphrase_stored \
    Cluster::prefix Cluster::storage_class Cluster::secret_from \
    Consul::datacenter \
    ManagedPostgres::host ManagedPostgres::authorities \
    Nginx::acme_directory \
    Prometheus::runbooks \
    Recovery::except \
    Service::command Service::entrypoint Service::migrate_entrypoint Service::hostname Service::env_file \
    Service::readiness Service::liveness Service::probe_with Service::probe_host Check::at \
    SqlDatabase::encoding SqlDatabase::locale SqlUser::until Streaming::primary \
    Bucket::region Vip::interface VirtualHost::redirects_to VirtualHost::maintenance";

fn is_plain(case: &Case) -> bool {
    let (_, setter) = case.name.split_once("::").unwrap();
    let is_quantity = |value: &Text| {
        let unit = value.trim_start_matches(|c: char| c.is_ascii_digit());
        unit != *value && ["", "%", "s", "d", "MiB", "GiB"].contains(&unit)
            || BOOLEANS.split('|').any(|word| word == *value)
    };
    case.values.iter().all(is_quantity)
        || LAST_CALL_WINS
            .split(' ')
            .any(|name| name == case.name || name == setter)
}

/// The cases of setters that have two values.
fn repeatable_cases() -> Vec<Case> {
    let (mut all, calls) = (cases(), calls());
    all.retain(|case| calls.get(&case.name) == Some(&true) && case.values.len() > 1);
    all
}

/// Whether the cluster after two calls looks like that after one of them, although each call has an effect alone.
fn drops_one<T: PartialEq>(case: &Case, look: impl Fn(&Cluster) -> Option<T>) -> bool {
    let after = |values: &[Text]| look(&(case.describe)(values));
    let Some(both) = after(&case.values[..2]) else {
        return false;
    };
    let [none, one, other] = [0..0, 0..1, 1..2].map(|calls| after(&case.values[calls]));
    let is_like = |alone: &Option<T>| alone.as_ref() == Some(&both);
    one != other && one != none && other != none && (is_like(&one) || is_like(&other))
}

fn is_refused(cluster: &Cluster) -> bool {
    let of_components = cluster.components.iter().flat_map(|one| one.refused());
    let mut all = cluster.refused.iter().chain(of_components);
    all.any(|refused| refused.replaces.is_some())
}

#[test]
fn a_second_call_is_recorded_or_refused() {
    let mut undecided = BTreeSet::new();
    for case in repeatable_cases() {
        let is_refused = is_refused(&(case.describe)(&case.values[..2]));
        let record = |cluster: &Cluster| Some(Record::of(cluster).to_string());
        if !is_refused && !is_plain(&case) && drops_one(&case, record) {
            undecided.insert(case.name);
        }
    }
    assert!(
        undecided.is_empty(),
        "a second call drops a value: refuse it with `once` or `set_once`, or add these to PLAIN: {undecided:#?}"
    );
}

/// A list may keep both values, and its reader take only one.
#[test]
fn a_second_call_of_a_sample_reaches_the_files() {
    let files = |cluster: &Cluster| {
        let files = compile(cluster).ok()?.tree.into_iter();
        let files = files.filter(|(path, _)| {
            let path = path.as_str();
            ![NAME, "guarantees.txt", ".md"]
                .iter()
                .any(|end| path.ends_with(end))
        });
        Some(Vec::from_iter(files.map(|(path, file)| (path, file.text))))
    };
    let mut all = repeatable_cases();
    all.retain(|case| !is_plain(case));
    all.sort_by_cached_key(|case| rank(&case.name));
    all.truncate(number("EDIT_SAMPLE", 8));
    all.retain(|case| drops_one(case, files));
    let dropping = Vec::from_iter(all.iter().map(|case| (&case.name, &case.values)));
    assert!(dropping.is_empty(), "{dropping:#?}");
}

#[test]
fn a_receiver_refuses_what_its_kind_lacks() {
    use lurus_spec::component::Component as _;
    use lurus_spec::prelude::{Alertmanager, Receiver};

    let slack = Receiver::slack("team").token().login("ops");
    let alerts = Alertmanager::new("alerts").receiver(slack);
    let refused = Vec::from_iter(alerts.refused().iter().map(|one| one.option));
    assert_eq!(refused, ["token", "login"]);
}
