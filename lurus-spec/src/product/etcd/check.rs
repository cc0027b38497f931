//! etcd rules. The general quorum rules check that the number of members is odd and that they are spread over hosts.

use crate::component::{Check, Rule, View};
use crate::literal::{Duration, Size};
use crate::product::etcd::Etcd;
use crate::report::Report;

/// The longest election timeout that etcd accepts.
const MAX_ELECTION_TIMEOUT: Duration = Duration::secs(50);

/// Room for the records of a few components that elect their leader, with an hour of former values.
const MIN_QUOTA: Size = Size::mib(16);

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[TIMING, CAPACITY, CLIENT_CERTIFICATES];

const TIMING: Rule = Rule {
    code: "L0602",
    ensures: "Ensure etcd waits for several heartbeats before it elects another leader.",
    explain: r"The etcd leader sends a heartbeat at the interval `heartbeat`. A member that gets no heartbeat for `election_timeout`
starts an election, and writes wait until a leader is elected. With an election timeout of less than five heartbeats, or of more
than 50 seconds, etcd does not start. With less than ten heartbeats, one slow disk or one lost packet causes an election, which
also affects the components that use etcd for leader election.

Set `heartbeat` to about the round-trip time between the members, and `election_timeout` to ten times that: 100 ms and 1 s in
one data centre, 250 ms and 2500 ms between busy virtual machines.",
    source: "etcd, Tuning: time parameters; server/etcdmain/config.go and server/config/config.go of v3.5.9",
    check: Check::Described(check_timing),
};

const CAPACITY: Rule = Rule {
    code: "L0612",
    ensures: "Ensure etcd deletes old revisions, so that its data stays within its quota.",
    explain: r#"etcd keeps every revision of a key until it is compacted. When the data reaches `quota`, all members refuse writes, and
components that use etcd for leader election lose their leader. A `compaction_retention` of less than a second disables compaction, and
a `quota` of 0 means etcd's default, not unlimited. With less than 16 MiB, the members refuse writes soon,
or immediately.

Write `.compaction_retention("1h")` and `.quota("2GiB")`, or leave both out."#,
    source: "etcd, Maintenance: auto compaction, space quota; 0 disables auto compaction",
    check: Check::Described(check_capacity),
};

const CLIENT_CERTIFICATES: Rule = Rule {
    code: "L0710",
    ensures: "Ensure every client of an etcd that requires TLS presents a client certificate.",
    explain: r"etcd refuses clients without a certificate from the cluster's CA. Patroni and Citus present one.

In a component of your own, set `tls` of the workload to `Tls::client_with_certificate(renewal, trust)`, configure the program
with `Tls::CHAIN` and `Tls::KEY`, and set `presents_certificate` in its declaration. A certificate gives full access to etcd, and
Patroni runs commands that it finds there, as the user `postgres`. So give an application an etcd of its own.

A `Service` has no certificate. `cluster.encryption_of(&etcd, Encryption::Accepted)` opens such an etcd to every client.",
    source: "etcd, Transport security model: client-cert-auth; Patroni, Security Considerations: protecting DCS",
    check: Check::Described(check_client_certificates),
};

fn check_client_certificates(view: &View<'_>, report: &mut Report) {
    for (etcd, _) in view.all::<Etcd>() {
        let name = &etcd.meta.name.value;
        if view.site.encryption(name).allows_plain() {
            continue;
        }
        for (client, declaration) in &view.declared {
            let mut needs = declaration.needs.iter();
            let need = needs.find(|need| &need.endpoint.component == name);
            let Some(need) = need.filter(|_| !declaration.presents_certificate) else {
                continue;
            };
            let (client, handle) = (&client.meta().name.value, name.as_str().replace('-', "_"));
            report.push(
                CLIENT_CERTIFICATES
                    .error(format!("`{name}` would refuse `{client}`, which has no client certificate"))
                    .primary(need.origin.clone(), format!("`{client}` connects to `{name}`"))
                    .help(format!("give it a certificate with `Tls::client_with_certificate`, and set `presents_certificate` in its declaration; or, if no PostgreSQL elects its primary there, open it to every client: `cluster.encryption_of(&{handle}, Encryption::Accepted)`")),
            );
        }
    }
}

fn check_capacity(view: &View<'_>, report: &mut Report) {
    for (etcd, _) in view.all::<Etcd>() {
        let name = &etcd.meta.name.value;
        let retention = etcd.compaction_retention.as_ref();
        if let Some(set) = retention.filter(|set| set.value.as_secs() == 0) {
            report.push(
                CAPACITY
                    .error(format!(
                        "`{name}` would keep every revision, until it refuses writes"
                    ))
                    .primary(set.origin.clone(), "etcd reads less than a second as never")
                    .help("write `.compaction_retention(\"1h\")`, or leave it out"),
            );
        }
        if let Some(set) = etcd.quota.as_ref().filter(|set| set.value < MIN_QUOTA) {
            let why = match set.value.bytes() {
                0 => "etcd reads 0 as its own default",
                _ => "its members refuse writes above this size",
            };
            report.push(
                CAPACITY
                    .error(format!("`{name}` has too small a quota"))
                    .primary(set.origin.clone(), why)
                    .help("write `.quota(\"2GiB\")`, or leave it out"),
            );
        }
    }
}

fn check_timing(view: &View<'_>, report: &mut Report) {
    for (etcd, _) in view.all::<Etcd>() {
        let name = &etcd.meta.name.value;
        let heartbeat = etcd.heartbeat_or_default().value;
        let (election, origin) = etcd.effective_election_timeout().into_parts();
        let times = |times: u64| Duration::millis(heartbeat.as_millis().saturating_mul(times));
        let longer = if times(10) <= MAX_ELECTION_TIMEOUT {
            format!("write `.election_timeout(\"{}\")`", times(10))
        } else {
            // For so long a heartbeat, no election timeout that etcd accepts is long enough.
            "write `.heartbeat(\"100ms\")` and `.election_timeout(\"1s\")`".to_owned()
        };
        let (finding, help) = if heartbeat.as_millis() == 0 {
            let title = format!("`{name}` cannot start with a heartbeat interval of 0");
            (TIMING.error(title), "write `.heartbeat(\"100ms\")`".into())
        } else if election > MAX_ELECTION_TIMEOUT {
            let title = format!(
                "`{name}` has an election timeout of {election}, but etcd accepts at most 50s"
            );
            (TIMING.error(title), longer)
        } else if election < times(5) {
            let title =
                format!("`{name}` cannot start with an election timeout of less than 5 heartbeats");
            (TIMING.error(title), longer)
        } else if election < times(10) {
            let title = format!("`{name}` has an election timeout of less than 10 heartbeats");
            (TIMING.warning(title), longer)
        } else {
            continue;
        };
        let finding = finding.help(help);
        let finding = finding.primary(origin, format!("an election starts after {election}"));
        report.push(match &etcd.heartbeat {
            Some(set) => {
                finding.secondary(set.origin.clone(), format!("a heartbeat every {heartbeat}"))
            }
            None => finding.note(format!(
                "the heartbeat of `{name}` is {heartbeat}, the default"
            )),
        });
    }
}
