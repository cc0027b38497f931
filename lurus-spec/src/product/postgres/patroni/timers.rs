//! The timers of a failover: written, derived from the claimed time, or the defaults. And the pause that follows from them.

use std::any::Any;

use super::configuration::{quorum_size, supports_quorum};
use super::{Patroni, Servers};
use crate::component::{FailoverTime, Site, name_of};
use crate::literal::{Duration, Name};
use crate::model::Setting;
use crate::plan::DerivedValue;
use crate::product::etcd::Etcd;
use crate::product::postgres::common::image::POSTGRES;

// In seconds, as Patroni takes them.
const MIN_TTL: u64 = 20;
const DEFAULT_TTL: u64 = 30;
const SHORT_LOOP_WAIT: u64 = 2;
const MIN_RETRY_TIMEOUT: u64 = 3;
const DEFAULT_START_TIMEOUT: u64 = 60;
/// `watchdog.sh` has the same default.
pub(super) const DEFAULT_PROBE_TIMEOUT: u64 = 6;

/// etcd's sweep of leases, Patroni's fixed 2 s for an answer of the lost member, and the promotion.
const TAKEOVER_TIME: Duration = Duration::secs(3);
/// HAProxy's check and PgBouncer's next login. The other standby may ask the lost member twice meanwhile.
const REROUTING_TIME: Duration = Duration::millis(2500);
/// Without a claim, HAProxy checks less often, and twice.
const DEFAULT_REROUTING_TIME: Duration = Duration::millis(3500);
/// What a derived `ttl` leaves of the claim, if it can.
const CLAIM_MARGIN: Duration = Duration::secs(1);

fn component<'a, T: Any>(site: &Site<'a>, name: &Name) -> Option<&'a T> {
    let mut all = site.description.components.iter();
    let found: &dyn Any = all.find(|one| name_of(one.as_ref()) == name)?.as_ref();
    found.downcast_ref()
}

impl Patroni {
    /// How long a platform's store is away with a host is not known, so no timer is shortened there.
    fn failover_claim<'a>(&self, site: &Site<'a>) -> Option<&'a Setting<Duration>> {
        let claim = site.description.failover_time(&self.meta.name.value);
        claim.filter(|_| !self.elects_by_platform(site))
    }

    /// Whether these are the settings of a Citus.
    fn is_sharded(&self, site: &Site<'_>) -> bool {
        component::<Self>(site, &self.meta.name.value).is_none()
    }

    fn only_group(&self) -> Servers<'_> {
        Servers {
            patroni: self,
            group: &self.meta.name.value,
            base: &POSTGRES,
            citus_group: None,
        }
    }

    pub(super) fn has_quorum_commit(&self, site: &Site<'_>) -> bool {
        !self.is_sharded(site) && quorum_size(&self.only_group(), site).is_some()
    }

    /// Whether it would use quorum commit with enough members.
    pub(super) fn supports_quorum_commit(&self, site: &Site<'_>) -> bool {
        !self.is_sharded(site) && supports_quorum(&self.only_group(), site)
    }

    /// Whether a claimed failure can leave the primary with fewer standbys than have to confirm a commit. Commits then wait until the
    /// keys of the lost members have expired, and Patroni's next loop has lowered that number.
    fn may_lack_standbys(&self, site: &Site<'_>) -> bool {
        if !self.has_quorum_commit(site) {
            return self.is_synchronous();
        }
        let hosts = self.meta.hosts().iter().copied().collect();
        let spare = (self.meta.hosts().len() - 1) / 2;
        site.description.survives.iter().any(|claim| {
            claim.value.within.is_some()
                && !claim.value.except.contains(&self.meta.name.value)
                && claim.value.max_lost(&hosts, site.inventory) > spare
        })
    }

    /// An election takes up to two timeouts, and the new leader renews every lease, with a third added.
    fn store_delay(&self, site: &Site<'_>) -> Duration {
        let etcd = self
            .etcd
            .as_ref()
            .and_then(|set| component::<Etcd>(site, set.value.name()));
        let timeout = etcd.map_or(Duration::secs(1), |etcd| {
            etcd.effective_election_timeout().value
        });
        Duration::millis(timeout.as_millis().saturating_mul(3))
    }

    /// `ttl`, `loop_wait` and `retry_timeout`.
    pub(in crate::product::postgres) fn timer_values(
        &self,
        site: &Site<'_>,
    ) -> [Setting<Duration>; 3] {
        let default_value = [
            self.ttl_or_default(),
            self.loop_wait_or_default(),
            self.retry_timeout_or_default(),
        ];
        // With short timers, a primary that is cut off outlives its lock. Quorum commit keeps it from acknowledging writes.
        let Some(claim) = self
            .failover_claim(site)
            .filter(|_| self.has_quorum_commit(site))
        else {
            return default_value;
        };
        let written_or = |set: &Option<Setting<Duration>>, secs| {
            let derived = || Setting::new(Duration::secs(secs), claim.origin.clone());
            set.clone().unwrap_or_else(derived)
        };
        let others = [
            self.store_delay(site),
            TAKEOVER_TIME,
            REROUTING_TIME,
            CLAIM_MARGIN,
        ]
        .map(Duration::as_millis);
        let remaining = others
            .into_iter()
            .fold(claim.value.as_millis(), u64::saturating_sub);
        let wait = written_or(&self.loop_wait, SHORT_LOOP_WAIT);
        let min_retry = written_or(&self.retry_timeout, MIN_RETRY_TIMEOUT).value;
        let renewal = wait.value.as_secs() + 2 * min_retry.as_secs();
        let ttl = written_or(&self.ttl, (remaining / 1000).max(MIN_TTL).max(renewal));
        let slow_loop = [
            self.store_delay(site),
            default_value[0].value,
            default_value[1].value,
        ];
        let slow_loop = slow_loop
            .iter()
            .fold(0, |sum, time| time.as_millis().saturating_add(sum));
        let needs_short_loop = self.may_lack_standbys(site) && slow_loop > claim.value.as_millis();
        if ttl.value.as_secs() >= DEFAULT_TTL && !needs_short_loop {
            return default_value;
        }
        let retry = ttl.value.as_secs().saturating_sub(wait.value.as_secs()) / 2;
        let retry = written_or(&self.retry_timeout, retry.clamp(MIN_RETRY_TIMEOUT, 10));
        [ttl, wait, retry]
    }

    /// The claimed seconds, where an early failover loses no commit.
    fn lossless_claim(&self, site: &Site<'_>) -> Option<u64> {
        let claim = self
            .failover_claim(site)
            .filter(|_| self.has_quorum_commit(site))?;
        Some(claim.value.as_secs())
    }

    /// How long a crashed primary may take to start before another member takes over, for which 10 s are left.
    pub(super) fn start_timeout(&self, site: &Site<'_>) -> Duration {
        let remaining = self
            .lossless_claim(site)
            .map(|claim| claim.saturating_sub(10));
        Duration::secs(
            remaining
                .unwrap_or(DEFAULT_START_TIMEOUT)
                .min(DEFAULT_START_TIMEOUT),
        )
    }

    /// The seconds of each of the watchdog's probes. It acts after at most six times that, and the takeover takes 9 s more.
    pub(super) fn probe_timeout(&self, site: &Site<'_>) -> u64 {
        let fitting = self
            .lossless_claim(site)
            .map(|claim| claim.saturating_sub(9) / 6);
        fitting
            .unwrap_or(DEFAULT_PROBE_TIMEOUT)
            .clamp(3, DEFAULT_PROBE_TIMEOUT)
    }

    /// The seconds without a new connection after which the watchdog acts at the earliest.
    pub(super) fn hang_timeout(&self, site: &Site<'_>) -> u64 {
        let probe = self.probe_timeout(site);
        probe + 3 * (probe + probe / 3)
    }

    pub(in crate::product) fn failover_pause(&self, site: &Site<'_>) -> FailoverTime {
        let [ttl, wait, retry] = self.timer_values(site).map(|set| set.value);
        let rerouting = self
            .failover_claim(site)
            .map_or(DEFAULT_REROUTING_TIME, |_| REROUTING_TIME);
        let mut steps = vec![
            (
                self.store_delay(site),
                "etcd elects a leader, which renews the lock (3 × election_timeout)",
            ),
            (ttl, "the lock expires (ttl)"),
        ];
        if self.may_lack_standbys(site)
            && wait.as_millis() > TAKEOVER_TIME.as_millis() + rerouting.as_millis()
        {
            steps.push((
                wait,
                "a standby is promoted, or a lost synchronous one replaced (loop_wait)",
            ));
        } else {
            steps.push((TAKEOVER_TIME, "a standby is promoted"));
            steps.push((rerouting, "the proxies and the other standbys find it"));
        }

        let stall = (retry.as_secs() + 1).min(ttl.as_secs().saturating_sub(wait.as_secs()));
        let mut tradeoffs = vec![format!(
            "a primary that stalls or is cut off for more than {stall}s may lose its role"
        )];
        if !self.is_sharded(site) {
            let hang = self.hang_timeout(site);
            tradeoffs.push(format!(
                "one that accepts no connection for {hang}s is killed"
            ));
        }
        let start = self.start_timeout(site);
        tradeoffs.push(format!(
            "one that takes more than {start} to recover from a crash is replaced"
        ));
        let overlap = (3 * retry.as_secs()).saturating_sub(ttl.as_secs());
        if overlap > 0 {
            tradeoffs.push(format!(
                "clients that are cut off with it may read stale data for about {overlap}s"
            ));
        }

        let mut exclusions = vec!["WAL that the standby has yet to replay"];
        if self.etcd.is_none() {
            exclusions.push("an election timeout above 1s in the external etcd");
        }
        FailoverTime {
            steps,
            exclusions,
            tradeoffs,
            fix_advice: self.fix_advice(site).map(str::to_owned),
            ..FailoverTime::default()
        }
    }

    fn fix_advice(&self, site: &Site<'_>) -> Option<&'static str> {
        let [ttl, ..] = self.timer_values(site);
        if self.is_sharded(site) {
            None
        } else if !self.has_quorum_commit(site) {
            Some("use quorum commit: three members, Patroni 4 and `.synchronous(true)`")
        } else if ttl.value.as_secs() > MIN_TTL {
            Some(
                "remove `.ttl(…)`, `.loop_wait(…)` and `.retry_timeout(…)`, which then follow from the claim",
            )
        } else {
            let is_slow = self.store_delay(site) > Duration::secs(3);
            is_slow.then_some("remove `.election_timeout(…)` from its etcd")
        }
    }

    pub(super) fn derived_timers(&self, site: &Site<'_>) -> Vec<DerivedValue> {
        let Some(claim) = self.lossless_claim(site) else {
            return Vec::new();
        };
        let why = format!("fits the claimed {claim}s; `cargo xtask explain failover` has the sum");
        let [ttl, wait, retry] = self.timer_values(site).map(|set| set.value);
        let timers = [
            ("ttl", ttl, &self.ttl),
            ("loop_wait", wait, &self.loop_wait),
            ("retry_timeout", retry, &self.retry_timeout),
            ("primary_start_timeout", self.start_timeout(site), &None),
        ];
        let derived = timers.into_iter().filter(|(.., written)| written.is_none());
        derived
            .map(|(key, time, _)| DerivedValue::new(key, time.as_secs(), &why, &[]))
            .collect()
    }
}
