//! A default that a release of Lurus has changed under running clusters.

use std::borrow::Cow;

use super::{Cluster, name_of};
use crate::literal::Name;
use crate::model::{Encryption, OptionCost};

/// An option whose default differs from that of earlier releases. It concerns a cluster that such a release has generated, and
/// whose description does not set the option.
#[derive(Clone, Debug)]
pub struct ChangedDefault {
    /// The option, as `settings.txt` names it: `session_mode`.
    pub option: &'static str,
    /// The first release of Lurus with the new default: `0.8.0`.
    pub since: &'static str,
    /// The old default, as `settings.txt` would print it.
    pub before: &'static str,
    /// The new default, likewise.
    pub after: &'static str,
    /// The call that keeps the old value: `.session_mode(false)`. `None` if `check` refuses that value.
    pub keep_call: Option<Cow<'static, str>>,
    /// What clients will notice, as a part of a sentence.
    pub effect: &'static str,
    /// Whether it could lock clients out or starve them. `gen` then stops until the author keeps the old value or consents to the new one.
    pub needs_consent: bool,
}

impl ChangedDefault {
    /// The option that records how far a store is encrypted.
    pub const ENCRYPTION_OPTION: &str = "encryption";

    /// That of a store which [is open without TLS](super::Component::is_open_without_tls), and once followed the cluster's encryption.
    pub(crate) fn of_open_store(
        store: &Name,
        cluster: &Cluster,
        effect: &'static str,
        needs_consent: bool,
    ) -> Vec<Self> {
        let before = cluster.encryption.as_ref();
        let before = before.map_or(Encryption::Off, |set| set.value);
        let handle = store.as_str().replace('-', "_");
        let keep_call = format!("cluster.encryption_of(&{handle}, Encryption::{before:?})");
        let may_stay_open = cluster.controlled_through(store).is_none();
        Vec::from_iter(before.allows_plain().then(|| Self {
            before: before.as_str(),
            keep_call: may_stay_open.then(|| keep_call.into()),
            effect,
            needs_consent,
            ..TLS_CHANGE
        }))
    }
}

const TLS_CHANGE: ChangedDefault = ChangedDefault {
    option: ChangedDefault::ENCRYPTION_OPTION,
    since: "0.8.0",
    before: Encryption::Off.as_str(),
    after: Encryption::Required.as_str(),
    keep_call: Some(Cow::Borrowed(".encryption(Encryption::Off)")),
    effect: "stores then refuse plaintext, and clients need the cluster's CA certificate; only `rollout` gets there without an outage",
    needs_consent: true,
};

const JOURNAL_CHANGE: ChangedDefault = ChangedDefault {
    option: "journal",
    since: "0.8.0",
    before: "0B",
    after: "2GiB",
    keep_call: Some(Cow::Borrowed(".journal(\"0B\")")),
    effect: "on hosts, members then log to the journal, and each gets a new container once",
    needs_consent: false,
};

const RUNBOOK_CHANGE: ChangedDefault = ChangedDefault {
    option: "book",
    since: "0.8.0",
    before: "English, Chinese",
    after: "English",
    keep_call: Some(Cow::Borrowed(
        ".book(Language::English).book(Language::Chinese)",
    )),
    effect: "the Chinese pages of the runbook are then deleted",
    needs_consent: false,
};

impl Cluster {
    /// The cluster's own statements whose default a release has changed, each with what its change costs.
    pub(crate) fn changed_defaults(&self) -> Vec<(ChangedDefault, Option<OptionCost>)> {
        let mut all = vec![
            (JOURNAL_CHANGE, Some(OptionCost::Recreate)),
            (RUNBOOK_CHANGE, None),
        ];
        let tls = (TLS_CHANGE, Some(OptionCost::Procedure));
        all.extend(self.encryption.is_none().then_some(tls));
        all.extend(self.lost_connection_files().map(|default| (default, None)));
        all
    }

    /// Concerns the components that give their programs variables, unless the description asks for their files.
    fn lost_connection_files(&self) -> Option<ChangedDefault> {
        let requested = self.with_connection_files();
        let all = self.components.iter();
        let with_variables = all.filter(|one| !one.values().is_empty());
        let names = with_variables.map(|one| name_of(one.as_ref()));
        let first = names.filter(|name| !requested.contains(*name)).min()?;
        let variable = first.as_str().replace('-', "_");
        Some(ChangedDefault {
            option: "without_connection_files",
            since: "0.8.0",
            before: "false",
            after: "true",
            keep_call: Some(Cow::Owned(format!("cluster.connection_files(&{variable})"))),
            effect: "a service's files in `connections/` are then deleted, unless the description asks for them",
            needs_consent: false,
        })
    }
}
