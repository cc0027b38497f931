//! The names that alerts had up to 0.7.0. A running Prometheus, `guarantees.txt` and a team's own rules may still have them.

use crate::localization::without_doubled_words;

const RENAMED_ALERTS: [(&str, &str); 33] = [
    ("ArchiveHole", "WalArchiveGap"),
    ("ArchiveStands", "WalArchivingStalled"),
    ("BackupsRefused", "BackupRepositoryUnusable"),
    ("CertificateExpires", "CertificateExpiringSoon"),
    (
        "ClusterCertificateExpires",
        "ClusterCertificateExpiringSoon",
    ),
    ("ConsulElections", "ConsulLeaderChanges"),
    ("DataOutgrewRto", "DataTooLargeForRto"),
    ("EtcdMemberListDiffers", "EtcdUnexpectedMembers"),
    ("HostConnectionsTracked", "HostConntrackNearLimit"),
    ("HostDiffers", "HostConfigDrift"),
    ("HostDiskFillsInADay", "HostDiskFillingUp"),
    ("HostKilledForMemory", "HostOomKill"),
    ("HostNotCompared", "HostDriftCheckOverdue"),
    ("JetStreamConsumerBacklog", "NatsConsumerBacklog"),
    ("JetStreamDisabled", "NatsJetStreamDisabled"),
    ("JetStreamNoMetaLeader", "NatsJetStreamNoMetaLeader"),
    ("JetStreamRequestsFail", "NatsJetStreamRequestsFail"),
    ("JetStreamStorageFull", "NatsJetStreamStorageFull"),
    ("JetStreamStreamAlmostFull", "NatsStreamAlmostFull"),
    ("JetStreamUnreadMessagesAtRisk", "NatsUnreadMessagesAtRisk"),
    ("NATSClusterSizeChanged", "NatsRoutesMissing"),
    ("NatsServerGone", "NatsServerDown"),
    ("OffsiteRestoreUnproven", "OffsiteRestoreTestOverdue"),
    ("PostgresDiffers", "PostgresConfigDrift"),
    ("PostgresStandbyGone", "PostgresStandbySlotInactive"),
    ("RedisMastersTogether", "RedisMastersColocated"),
    ("RestoreFailed", "RestoreTestFailed"),
    ("RestoreLosesCopies", "RestoreTestMissedRpo"),
    ("RestoreLosesLog", "RestoreTestMissedWalRpo"),
    ("RestoreTooSlow", "RestoreTestMissedRto"),
    ("RestoreUnproven", "RestoreTestOverdue"),
    ("VipNoHolder", "VipUnassigned"),
    ("VipTwoHolders", "VipSplitBrain"),
];

/// The fixed parts of the names that include a component's name.
const SUFFIXES: [(&str, &str); 2] = [
    ("CannotArchive", "WalArchivingFailing"),
    ("Untold", "MetricsAbsent"),
];
const PREFIX: (&str, &str) = ("HAProxyNobodyServes", "HAProxyBackendDown");

/// Today's name of an alert; `None` if it was not renamed.
pub fn current_alert_name(old: &str) -> Option<String> {
    if let Some((_, new)) = RENAMED_ALERTS.iter().find(|(name, _)| *name == old) {
        return Some((*new).to_owned());
    }
    if let Some(backend) = old.strip_prefix(PREFIX.0) {
        return Some(format!("{}{}", PREFIX.1, without_doubled_words(backend)));
    }
    let mut suffixes = SUFFIXES.iter();
    suffixes.find_map(|(suffix, new)| Some(format!("{}{new}", old.strip_suffix(suffix)?)))
}
