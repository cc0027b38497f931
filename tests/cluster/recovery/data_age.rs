//! Tells how old the data is that came back, and how fast it was written.
//!
//! In: how far each client had come, once a second. Out: the time that is missing before a loss, and the time that a write takes. This
//! module knows neither stores nor backups.

use std::cell::RefCell;
use std::time::{Duration, Instant};

use lurus_e2e::lane::Lane;

/// When each client had tried how many writes. A client numbers its writes.
#[derive(Debug, Default)]
pub(super) struct WriteProgress(RefCell<Vec<(Instant, Vec<u64>)>>);

/// A time, from its beginning to its end.
pub(super) type Span = (Instant, Instant);

/// The time between two marks, and so how exactly a loss is known.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

impl WriteProgress {
    /// Does some work, and notes meanwhile how far the clients are.
    pub(super) async fn track_during<T>(&self, lanes: &[Lane], work: impl Future<Output = T>) -> T {
        let mut work = std::pin::pin!(work);
        loop {
            let tried = lanes.iter().map(|lane| lane.ledger().attempts());
            self.record(Instant::now(), tried.collect());
            if let Ok(done) = tokio::time::timeout(SAMPLE_INTERVAL, work.as_mut()).await {
                return done;
            }
        }
    }

    fn record(&self, at: Instant, tried: Vec<u64>) {
        self.0.borrow_mut().push((at, tried));
    }

    /// The time from write `first` of a client until `end`, which is rounded up: it begins at the last mark without the write.
    pub(super) fn time_since_write(&self, client: usize, first: u64, end: Instant) -> Duration {
        let marks = self.0.borrow();
        let mut earlier = marks.iter().rev();
        let earlier = earlier.find(|(_, tried)| tried.get(client).is_none_or(|last| *last < first));
        earlier.map_or(Duration::MAX, |(at, _)| end.saturating_duration_since(*at))
    }

    /// The time from one write of a client to its next one, on average; `None` if it did not write.
    pub(super) fn write_interval(&self, client: usize, (from, to): Span) -> Option<Duration> {
        let marks = self.0.borrow();
        let mut inside = marks.iter().filter(|(at, _)| (from..=to).contains(at));
        let ((began, before), (ended, after)) = (inside.next()?, inside.next_back()?);
        let writes = after.get(client)?.checked_sub(*before.get(client)?)?;
        let writes = u32::try_from(writes).ok().filter(|writes| *writes > 0)?;
        Some(ended.saturating_duration_since(*began) / writes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_begins_when_its_first_write_was_not_there_yet() {
        let (marks, zero) = (WriteProgress::default(), Instant::now());
        let at = |seconds| zero + Duration::from_secs(seconds);
        for (seconds, tried) in [(0, 0), (1, 40), (2, 80), (3, 80)] {
            marks.record(at(seconds), vec![tried, 0]);
        }
        let since = |first| marks.time_since_write(0, first, at(5)).as_secs();
        assert_eq!([since(1), since(40), since(41), since(81)], [5, 5, 4, 2]);
        let pace = |from, to| marks.write_interval(0, (at(from), at(to)));
        assert_eq!(pace(0, 2), Some(Duration::from_millis(25)));
        assert_eq!([pace(2, 3), pace(3, 9)], [None, None]);
    }
}
