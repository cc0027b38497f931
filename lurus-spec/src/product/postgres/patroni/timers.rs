//! The timers of a failover: written, derived from the claimed time, or the defaults. And the pause that follows from them.

use std::any::Any;

use super::configuration::{quorum, supports_quorum};
use super::{Patroni, Servers};
use crate::component::{FailoverTime, Site, name_of};
use crate::literal::{Duration, Name};
use crate::model::Setting;
use crate::plan::DerivedValue;
use crate::product::etcd::Etcd;
use crate::product::postgres::common::image::POSTGRES;

// In seconds, as Patroni takes them.
const SHORTEST_TTL: u64 = 20;
const USUAL_TTL: u64 = 30;
const SHORT_LOOP: u64 = 2;
const SHORTEST_RETRY: u64 = 3;
const USUAL_START: u64 = 60;
/// `watchdog.sh` has the same default.
pub(super) const USUAL_PROBE: u64 = 6;

/// etcd's sweep of leases, Patroni's fixed 2 s for an answer of the lost member, and the promotion.
const TAKEOVER: Duration = Duration::secs(3);
/// HAProxy's check and PgBouncer's next login. The other standby may ask the lost member twice meanwhile.
const REROUTING: Duration = Duration::millis(2500);
/// Without a claim, HAProxy checks less often, and twice.
const USUAL_REROUTING: Duration = Duration::millis(3500);
/// What a derived `ttl` leaves of the claim, if it can.
const MARGIN: Duration = Duration::secs(1);

fn component<'a, T: Any>(site: &Site<'a>, name: &Name) -> Option<&'a T> {
    let mut all = site.described.components.iter();
    let found: &dyn Any = all.find(|one| name_of(one.as_ref()) == name)?.as_ref();
    found.downcast_ref()
}

impl Patroni {
    /// How long a platform's store is away with a host is not known, so no timer is shortened there.
    fn claim<'a>(&self, site: &Site<'a>) -> Option<&'a Setting<Duration>> {
        let claim = site.described.failover_time(&self.meta.name.value);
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
            share: None,
        }
    }

    pub(super) fn has_quorum_commit(&self, site: &Site<'_>) -> bool {
        !self.is_sharded(site) && quorum(&self.only_group(), site).is_some()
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
        site.described.survives.iter().any(|claim| {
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
        let timeout = etcd.map_or(Duration::secs(1), |etcd| etcd.election().value);
        Duration::millis(timeout.as_millis().saturating_mul(3))
    }

    /// `ttl`, `loop_wait` and `retry_timeout`.
    pub(in crate::product::postgres) fn times(&self, site: &Site<'_>) -> [Setting<Duration>; 3] {
        let usual = [
            self.ttl_or_default(),
            self.loop_wait_or_default(),
            self.retry_timeout_or_default(),
        ];
        // With short timers, a primary that is cut off outlives its lock. Quorum commit keeps it from acknowledging writes.
        let Some(claim) = self.claim(site).filter(|_| self.has_quorum_commit(site)) else {
            return usual;
        };
        let written_or = |set: &Option<Setting<Duration>>, secs| {
            let derived = || Setting::new(Duration::secs(secs), claim.origin.clone());
            set.clone().unwrap_or_else(derived)
        };
        let others = [self.store_delay(site), TAKEOVER, REROUTING, MARGIN].map(Duration::as_millis);
        let left = others
            .into_iter()
            .fold(claim.value.as_millis(), u64::saturating_sub);
        let wait = written_or(&self.loop_wait, SHORT_LOOP);
        let least_retry = written_or(&self.retry_timeout, SHORTEST_RETRY).value;
        let renewal = wait.value.as_secs() + 2 * least_retry.as_secs();
        let ttl = written_or(&self.ttl, (left / 1000).max(SHORTEST_TTL).max(renewal));
        let slow_loop = [self.store_delay(site), usual[0].value, usual[1].value];
        let slow_loop = slow_loop
            .iter()
            .fold(0, |sum, time| time.as_millis().saturating_add(sum));
        let needs_short_loop = self.may_lack_standbys(site) && slow_loop > claim.value.as_millis();
        if ttl.value.as_secs() >= USUAL_TTL && !needs_short_loop {
            return usual;
        }
        let retry = ttl.value.as_secs().saturating_sub(wait.value.as_secs()) / 2;
        let retry = written_or(&self.retry_timeout, retry.clamp(SHORTEST_RETRY, 10));
        [ttl, wait, retry]
    }

    /// The claimed seconds, where an early failover loses no commit.
    fn lossless_claim(&self, site: &Site<'_>) -> Option<u64> {
        let claim = self.claim(site).filter(|_| self.has_quorum_commit(site))?;
        Some(claim.value.as_secs())
    }

    /// How long a crashed primary may take to start before another member takes over, for which 10 s are left.
    pub(super) fn start_timeout(&self, site: &Site<'_>) -> Duration {
        let left = self
            .lossless_claim(site)
            .map(|claim| claim.saturating_sub(10));
        Duration::secs(left.unwrap_or(USUAL_START).min(USUAL_START))
    }

    /// The seconds of each of the watchdog's probes. It acts after at most six times that, and the takeover takes 9 s more.
    pub(super) fn probe_timeout(&self, site: &Site<'_>) -> u64 {
        let fitting = self
            .lossless_claim(site)
            .map(|claim| claim.saturating_sub(9) / 6);
        fitting.unwrap_or(USUAL_PROBE).clamp(3, USUAL_PROBE)
    }

    /// The seconds without a new connection after which the watchdog acts at the earliest.
    pub(super) fn hang_timeout(&self, site: &Site<'_>) -> u64 {
        let probe = self.probe_timeout(site);
        probe + 3 * (probe + probe / 3)
    }

    pub(in crate::product) fn pause(&self, site: &Site<'_>) -> FailoverTime {
        let [ttl, wait, retry] = self.times(site).map(|set| set.value);
        let rerouting = self.claim(site).map_or(USUAL_REROUTING, |_| REROUTING);
        let mut steps = vec![
            (
                self.store_delay(site),
                "etcd elects a leader, which renews the lock (3 × election_timeout)",
            ),
            (ttl, "the lock expires (ttl)"),
        ];
        if self.may_lack_standbys(site)
            && wait.as_millis() > TAKEOVER.as_millis() + rerouting.as_millis()
        {
            steps.push((
                wait,
                "a standby is promoted, or a lost synchronous one replaced (loop_wait)",
            ));
        } else {
            steps.push((TAKEOVER, "a standby is promoted"));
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
        let [ttl, ..] = self.times(site);
        if self.is_sharded(site) {
            None
        } else if !self.has_quorum_commit(site) {
            Some("use quorum commit: three members, Patroni 4 and `.synchronous(true)`")
        } else if ttl.value.as_secs() > SHORTEST_TTL {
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
        let [ttl, wait, retry] = self.times(site).map(|set| set.value);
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
