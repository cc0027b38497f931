//! Records the writes of one client, and checks that no acknowledged write is lost.
//!
//! In: the number, the times and the result of each write, and later the numbers that were read back. Out: [`Audit`] and the
//! longest time without an answer. This module does not know the service.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

/// The answer of a service to a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriteResult {
    /// The write survives the loss of any one member.
    Acknowledged,
    /// The write was accepted, but no replica has confirmed it, so it may be lost.
    Unconfirmed,
}

/// The record of one writer. Each number is attempted once, so a duplicate is a fault of the service.
#[derive(Debug, Default)]
pub struct Ledger {
    attempts: u64,
    acknowledged: BTreeSet<u64>,
    answers: Vec<WriteRecord>,
    /// The start time of each write without an answer, with the error.
    failures: Vec<(Instant, String)>,
    /// The newest audit.
    pub last_audit: Option<Audit>,
}

#[derive(Debug)]
struct WriteRecord {
    started: Instant,
    ended: Instant,
    answer: WriteResult,
}

/// The result of reading back.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Audit {
    /// The number of attempts: the numbers are 1 to this.
    pub attempts: u64,
    /// The number of acknowledged writes.
    pub acknowledged: usize,
    /// Acknowledged, but not found.
    pub lost: Vec<u64>,
    /// Found more than once.
    pub duplicates: Vec<u64>,
    /// Found without an acknowledgement. This is allowed: the answer was lost.
    pub unacknowledged: usize,
    /// Attempted, not acknowledged and not found. This is allowed.
    pub gaps: usize,
    /// Found, but never attempted: the data is not from this writer.
    pub foreign: Vec<u64>,
}

impl Ledger {
    /// The next number to write.
    pub fn next_id(&mut self) -> u64 {
        self.attempts += 1;
        self.attempts
    }

    /// The number of attempts: the numbers are 1 to this.
    pub fn attempts(&self) -> u64 {
        self.attempts
    }

    /// Records that write `id`, started at `started`, has just been answered.
    pub fn record_answer(&mut self, id: u64, started: Instant, answer: WriteResult) {
        self.answers.push(WriteRecord {
            started,
            ended: Instant::now(),
            answer,
        });
        if answer == WriteResult::Acknowledged {
            self.acknowledged.insert(id);
        }
    }

    /// Records the error of the write that was started at `started`.
    pub fn record_failure(&mut self, started: Instant, error: String) {
        self.failures.push((started, error));
    }

    /// The number of failed writes that were started between `from` and `to`, with the start time and the error of the last one.
    pub fn failures(&self, from: Instant, to: Instant) -> (usize, Option<(Instant, &str)>) {
        let inside = self.failures.iter();
        let inside = inside.filter(|(started, _)| *started >= from && *started < to);
        let last = inside.clone().max_by_key(|(started, _)| *started);
        let last = last.map(|(started, why)| (*started, why.as_str()));
        (inside.count(), last)
    }

    /// The error of the last failed write.
    pub fn last_error(&self) -> Option<&str> {
        self.failures.last().map(|(_, why)| why.as_str())
    }

    /// Whether a write that started after `since` was answered.
    pub fn has_answer_since(&self, since: Instant) -> bool {
        self.answers.last().is_some_and(|last| last.started > since)
    }

    /// Whether a write that started after `since` got an answer as good as the best one before: acknowledged, unless the service
    /// has never acknowledged a write.
    pub fn has_recovered_since(&self, since: Instant) -> bool {
        let promises = !self.acknowledged.is_empty();
        self.answers
            .iter()
            .rev()
            .take_while(|entry| entry.started > since)
            .any(|entry| entry.answer == WriteResult::Acknowledged || !promises)
    }

    /// The longest time without an answer between `from` and `to`.
    pub fn longest_pause(&self, from: Instant, to: Instant) -> Duration {
        let ended = self.answers.iter().map(|entry| entry.ended);
        let inside = ended.filter(|ended| *ended > from && *ended < to);
        let mut longest = Duration::ZERO;
        let mut last = from;
        for moment in inside.chain([to]) {
            longest = longest.max(moment.saturating_duration_since(last));
            last = moment;
        }
        longest
    }

    /// Compares the acknowledged writes with the numbers that were found.
    pub fn audit(&self, found: &[u64]) -> Audit {
        let mut seen = BTreeSet::new();
        let mut duplicates = BTreeSet::new();
        for id in found {
            if !seen.insert(*id) {
                duplicates.insert(*id);
            }
        }
        let acknowledged = self.acknowledged.len();
        let tried = 1..=self.attempts;
        let unacknowledged = seen.difference(&self.acknowledged);
        let unacknowledged = unacknowledged.filter(|id| tried.contains(id)).count();
        let attempts = usize::try_from(self.attempts).unwrap_or(usize::MAX);
        Audit {
            attempts: self.attempts,
            acknowledged,
            lost: self.acknowledged.difference(&seen).copied().collect(),
            duplicates: duplicates.into_iter().collect(),
            unacknowledged,
            gaps: attempts - acknowledged - unacknowledged,
            foreign: seen.into_iter().filter(|id| !tried.contains(id)).collect(),
        }
    }
}

/// The first few of `numbers`, for a message.
pub(crate) fn sample(numbers: &[u64]) -> String {
    let visible: Vec<_> = numbers.iter().take(10).map(u64::to_string).collect();
    let more = match numbers.len() > visible.len() {
        true => ", …",
        false => "",
    };
    format!("{}{more}", visible.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A ledger of five writes: 1, 2 and 4 acknowledged, 3 unconfirmed, 5 failed.
    fn five_write_ledger() -> Ledger {
        let mut ledger = Ledger::default();
        for expected in 1..=5 {
            assert_eq!(ledger.next_id(), expected);
        }
        let now = Instant::now();
        for id in [1, 2, 4] {
            ledger.record_answer(id, now, WriteResult::Acknowledged);
        }
        ledger.record_answer(3, now, WriteResult::Unconfirmed);
        ledger.record_failure(now, String::from("connection refused"));
        ledger
    }

    #[test]
    fn nothing_is_lost_when_all_that_was_promised_is_there() {
        let audit = five_write_ledger().audit(&[4, 2, 1, 5]);
        let expected = Audit {
            attempts: 5,
            acknowledged: 3,
            unacknowledged: 1,
            gaps: 1,
            ..Audit::default()
        };
        assert_eq!(audit, expected);
    }

    #[test]
    fn what_differs_from_what_was_promised_is_noticed() {
        let audit = five_write_ledger().audit(&[1, 4, 4, 6, 4, 0]);
        let expected = Audit {
            attempts: 5,
            acknowledged: 3,
            lost: vec![2],
            duplicates: vec![4],
            gaps: 2,
            foreign: vec![0, 6],
            ..Audit::default()
        };
        assert_eq!(audit, expected);
        assert_eq!(five_write_ledger().audit(&[]).lost, [1, 2, 4]);
    }

    /// A ledger with answers at these milliseconds after the returned moment.
    fn answers_at(milliseconds: &[u64]) -> (Ledger, Instant) {
        let (mut ledger, zero) = (Ledger::default(), Instant::now());
        for at in milliseconds {
            let moment = zero + Duration::from_millis(*at);
            ledger.answers.push(WriteRecord {
                started: moment,
                ended: moment,
                answer: WriteResult::Unconfirmed,
            });
        }
        (ledger, zero)
    }

    #[test]
    fn the_longest_pause_counts_both_ends() {
        let pause = |answers: &[u64], from: u64, to: u64| {
            let (ledger, zero) = answers_at(answers);
            let at = |milliseconds| zero + Duration::from_millis(milliseconds);
            ledger.longest_pause(at(from), at(to)).as_millis()
        };
        assert_eq!(pause(&[10, 20, 90, 100], 10, 110), 70);
        assert_eq!(pause(&[10, 20], 20, 100), 80, "silent until the end");
        assert_eq!(pause(&[70, 80], 20, 90), 50, "silent from the start");
        assert_eq!(pause(&[], 0, 30), 30, "never answered");
    }

    #[test]
    fn failures_are_counted_by_when_they_were_begun() {
        let (mut ledger, zero) = answers_at(&[]);
        let at = |milliseconds| zero + Duration::from_millis(milliseconds);
        for milliseconds in [10, 30, 70, 90] {
            ledger.record_failure(at(milliseconds), format!("refused at {milliseconds}"));
        }
        let last = Some((at(70), "refused at 70"));
        assert_eq!(ledger.failures(at(20), at(80)), (2, last));
        assert_eq!(ledger.failures(at(91), at(200)), (0, None));
    }

    #[test]
    fn an_unconfirmed_answer_is_enough_only_where_nothing_better_is_promised() {
        let (mut ledger, zero) = answers_at(&[10]);
        assert!(ledger.has_answer_since(zero) && ledger.has_recovered_since(zero));
        assert!(!ledger.has_answer_since(zero + Duration::from_millis(10)));
        ledger.acknowledged.insert(1);
        assert!(ledger.has_answer_since(zero) && !ledger.has_recovered_since(zero));
    }

    #[test]
    fn a_long_list_is_cut() {
        assert_eq!(sample(&[1, 2]), "1, 2");
        assert!(sample(&(1..=11).collect::<Vec<_>>()).ends_with("10, …"));
    }
}
