//! The changes that nobody wrote: options that neither description sets, and whose default a release between the two has changed.

use super::{Change, ENCRYPTION_OPTION, Record, Subject};
use crate::component::{ChangedDefault, Cluster};
use crate::model::OptionCost;
use crate::report::Origin;

/// A changed default of one subject.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) subject: Subject,
    pub(super) default: ChangedDefault,
    /// Where the subject is described.
    pub(super) origin: Origin,
    /// That of the option.
    pub(super) cost: Option<OptionCost>,
}

/// The changed defaults of the cluster's own statements.
pub(super) fn cluster_defaults(cluster: &Cluster) -> Vec<Entry> {
    let all = cluster.changed_defaults().into_iter();
    let entries = all.map(|(default, cost)| Entry {
        subject: Subject::Cluster,
        default,
        origin: cluster.name.origin.clone(),
        cost,
    });
    entries.collect()
}

impl Record {
    /// The defaults that change from this record to `new`.
    pub(super) fn default_changes(&self, new: &Self) -> Vec<Change> {
        let changed = new.changed_defaults.iter().filter(|entry| {
            let key = (entry.subject.clone(), entry.default.option.to_owned());
            self.predates(entry.default.since)
                && self.has_subject(&entry.subject)
                && match entry.default.option {
                    ENCRYPTION_OPTION => self.gets_tls_by_default(entry, new),
                    _ => !self.values.contains_key(&key) && !new.values.contains_key(&key),
                }
        });
        changed.map(Entry::change).collect()
    }

    /// Whether a store of the entry's subject had the old state, and now requires TLS without a statement that says so.
    fn gets_tls_by_default(&self, entry: &Entry, new: &Self) -> bool {
        new.values.iter().any(|((store, option), declared)| {
            let had_old_state = || match self.single_value(store, ENCRYPTION_OPTION) {
                None => self.has_subject(store),
                Some(state) => *store == entry.subject && state == entry.default.before,
            };
            option == ENCRYPTION_OPTION
                && [store, &Subject::Cluster].contains(&&entry.subject)
                && declared.iter().all(|declared| declared.origin.is_none())
                && had_old_state()
        })
    }

    /// The value of an option that is not set, if a release has changed its default.
    pub(super) fn new_default(&self, subject: &Subject, option: &str) -> Option<&'static str> {
        let mut all = self.changed_defaults.iter();
        let entry = all.find(|entry| entry.subject == *subject && entry.default.option == option);
        Some(entry?.default.after)
    }

    /// Whether it was written before this release.
    fn predates(&self, release: &str) -> bool {
        let numbers = |version: &str| -> Vec<u32> {
            let parts = version.split(['.', '-']);
            parts.map_while(|part| part.parse().ok()).collect()
        };
        let recorded_version = self.version.as_deref();
        recorded_version
            .is_some_and(|recorded_version| numbers(recorded_version) < numbers(release))
    }
}

impl Entry {
    fn change(&self) -> Change {
        let ChangedDefault {
            keep_call, effect, ..
        } = &self.default;
        Change {
            subject: self.subject.clone(),
            option: self.default.option.to_owned(),
            before: Some(self.default.before.to_owned()),
            after: Some(self.default.after.to_owned()),
            origin: Some(self.origin.clone()),
            cost: match self.default.needs_consent {
                true => Some(OptionCost::DataDanger),
                false => self.cost,
            },
            instead: Some(match keep_call {
                Some(call) => format!("{effect}; `{call}` keeps the old value"),
                None => (*effect).to_owned(),
            }),
            changed_default: Some(self.default.clone()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::component::Component as _;
    use crate::fixture::{NODES, cluster};
    use crate::migrations::settings::UNVERSIONED_RELEASE;
    use crate::model::{Encryption, Setting};
    use crate::product::consul::Consul;
    use crate::product::etcd::{Etcd, EtcdRef};
    use crate::product::pgbouncer::PgBouncer;
    use crate::product::postgres::{Citus, ManagedPostgres, Patroni};
    use crate::product::redis::Redis;

    fn record(pool: Option<PgBouncer>) -> Record {
        let mut cluster = cluster();
        let pg = ManagedPostgres::new("pg").host("pg.example.com");
        let pg = cluster.add(pg.database("app"));
        if let Some(pool) = pool {
            cluster.add(pool.on(NODES).postgres(&pg));
        }
        Record::of(&cluster)
    }

    /// The defaults that change for a cluster of 0.7.0 whose stores all had the state `before`; a `!` marks those that need consent.
    fn tls_default_changes(before: Option<Encryption>, after: Option<Encryption>) -> String {
        let mut cluster = cluster();
        cluster.encryption = after.map(|state| Setting::new(state, Origin::caller()));
        cluster.add(Redis::new("cache").on([NODES[0]]));
        cluster.add(Consul::new("consul").on(NODES));
        cluster.add(Etcd::new("etcd").on(NODES));
        let new = Record::of(&cluster);
        let mut old = Record::parse(&new.to_string());
        old.version = Some("0.7.0".to_owned());
        old.values.retain(|(_, option), values| {
            if option == ENCRYPTION_OPTION {
                values[0].value = before.unwrap_or(Encryption::Off).to_string();
            }
            option != ENCRYPTION_OPTION || before.is_some()
        });
        let changes = old.default_changes(&new).into_iter();
        let changes = changes.filter(|change| change.option == ENCRYPTION_OPTION);
        let display = changes.map(|change| match change.cost {
            Some(OptionCost::DataDanger) => format!("{}!", change.subject),
            _ => change.subject.to_string(),
        });
        Vec::from_iter(display).join(" ")
    }

    #[test]
    fn stores_that_get_tls_unasked_are_a_changed_default() {
        let [off, _, accepted, required] = Encryption::ALL.map(Some);
        for (before, after, changed) in [
            (None, None, "the cluster! consul! etcd"),
            (None, off, "consul! etcd"),
            (off, off, "consul! etcd"),
            (accepted, accepted, "consul! etcd"),
            (None, required, ""),
            (required, required, ""),
            (required, None, ""),
            (required, off, ""),
        ] {
            assert_eq!(
                tls_default_changes(before, after),
                changed,
                "{before:?} → {after:?}"
            );
        }
    }

    #[test]
    fn no_call_is_offered_that_would_open_the_etcd_of_postgres() {
        let keep_call = |add_client: fn(&mut Cluster, &EtcdRef)| {
            let (mut cluster, etcd) = (cluster(), Etcd::new("etcd").on(NODES));
            let reference = cluster.add(etcd.clone());
            add_client(&mut cluster, &reference);
            etcd.changed_defaults(&cluster).remove(0).keep_call
        };
        assert_eq!(
            keep_call(|_, _| {}).as_deref(),
            Some("cluster.encryption_of(&etcd, Encryption::Off)")
        );
        assert_eq!(
            keep_call(|cluster, etcd| _ = cluster.add(Patroni::new("pg").etcd(etcd))),
            None
        );
        assert_eq!(
            keep_call(|cluster, etcd| _ = cluster.add(Citus::new("pg").etcd(etcd))),
            None
        );
    }

    #[test]
    fn a_default_changes_only_under_a_component_that_relied_on_the_old_one() {
        let unset = || Some(PgBouncer::new("pool"));
        let set = |value| Some(PgBouncer::new("pool").session_mode(value));
        for (version, before, after, changes) in [
            ("0.7.0", unset(), unset(), true),
            (UNVERSIONED_RELEASE, unset(), unset(), true),
            ("0.8.0", unset(), unset(), false),
            ("0.10.0", unset(), unset(), false),
            ("0.7.0", None, unset(), false),
            ("0.7.0", unset(), set(false), false),
            ("0.7.0", unset(), set(true), false),
            ("0.7.0", set(true), unset(), false),
        ] {
            let mut old = Record::parse(&record(before).to_string());
            old.version = Some(version.to_owned());
            let found = old.changes(&record(after));
            let is_found = found
                .iter()
                .any(|change| change.option == "session_mode" && change.changed_default.is_some());
            assert_eq!(is_found, changes, "{version}: {found:#?}");
        }
    }
}
