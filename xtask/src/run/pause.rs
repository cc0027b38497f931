//! How long a component has no leader, which is how long its clients wait for their writes.
//!
//! In: lines that succeed for the members that others follow, and the work during which they are asked. Out: an upper bound of the longest
//! time without one of these members.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use crate::backend::shell::Shell;
use crate::step::LeaderWatch;
use crate::system::remote::parallel_map;

/// The shortest time between two questions while a leader is replaced, and while another member is.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const MIN_INTERVAL: Duration = Duration::from_secs(3);

/// How long a new member may take to lead after the work is done.
const GRACE_PERIOD: Duration = Duration::from_secs(60);

/// The longest pause of each component.
#[derive(Debug, Default)]
pub(crate) struct LeaderDowntime(BTreeMap<String, Duration>);

impl LeaderDowntime {
    pub(crate) fn record(&mut self, watch: Option<&LeaderWatch>, pause: Duration) {
        if let Some(watch) = watch {
            let longest = self.0.entry(watch.component.clone()).or_default();
            *longest = pause.max(*longest);
        }
    }

    /// The pauses, for whoever rolled out; empty if nothing was watched.
    pub(crate) fn text(&self) -> String {
        let pauses = self.0.iter().map(|(component, pause)| {
            let seconds = pause.as_secs_f64();
            match *pause {
                Duration::ZERO => format!("{component} none seen"),
                _ => format!("{component} up to {seconds:.1} s"),
            }
        });
        let pauses: Vec<String> = pauses.collect();
        match pauses.is_empty() {
            true => String::new(),
            false => format!("longest time without a leader: {}\n", pauses.join(", ")),
        }
    }
}

/// Does the work, and returns the longest time in which a leader may have been missing.
pub(crate) fn watch_leaders<R>(
    shell: &Shell<'_>,
    watch: Option<&LeaderWatch>,
    work: impl FnOnce() -> R,
) -> (R, Duration) {
    let Some(watch) = watch else {
        return (work(), Duration::ZERO);
    };
    let leads = |line: &str| shell.query(line).is_ok();
    let interval = if watch.is_leader {
        POLL_INTERVAL
    } else {
        MIN_INTERVAL
    };
    measure_downtime(interval, find_leaders(&watch.lines, &leads), work)
}

/// Finds the members that lead. Each question starts a program in a member, so all are only asked while a leader is missing.
fn find_leaders<'a>(
    lines: &'a [String],
    leads: &'a (dyn Fn(&str) -> bool + Sync),
) -> impl FnMut() -> Vec<&'a str> + Send + 'a {
    let leading = move |queries: &[&'a str]| -> Vec<&'a str> {
        let answers = parallel_map(queries, |line| leads(line).then_some(*line));
        answers.into_iter().flatten().collect()
    };
    let all: Vec<&str> = lines.iter().map(String::as_str).collect();
    let (mut leaders, mut most) = (Vec::new(), 1);
    move || {
        if leaders.len() >= most {
            leaders = leading(&leaders);
        }
        if leaders.len() < most {
            leaders = leading(&all);
            most = most.max(leaders.len());
        }
        leaders.clone()
    }
}

fn measure_downtime<'a, R>(
    interval: Duration,
    mut leading: impl FnMut() -> Vec<&'a str> + Send,
    work: impl FnOnce() -> R,
) -> (R, Duration) {
    let mut last = Instant::now();
    let mut before = leading();
    let usual = before.len();
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        let watcher = scope.spawn(|| {
            let (mut longest, mut grace_start) = (Duration::ZERO, None);
            loop {
                // Only a question that comes after the work sees all that it did.
                let is_over = is_done.load(Ordering::Relaxed);
                let polled_at = Instant::now();
                let now = leading();
                let has_leader = now.len() >= usual;
                // A new leader means that there was a pause, even if no question fell into it.
                if !has_leader || now != before {
                    longest = longest.max(last.elapsed());
                }
                if has_leader {
                    last = polled_at;
                }
                before = now;
                if is_over {
                    let grace_start = grace_start.get_or_insert_with(Instant::now);
                    if has_leader || grace_start.elapsed() > GRACE_PERIOD {
                        return longest;
                    }
                }
                // Hosts that answer slowly are busy, and each question starts a program in every member.
                thread::park_timeout(interval.max(polled_at.elapsed() * 2));
            }
        });
        let result = work();
        is_done.store(true, Ordering::Relaxed);
        watcher.thread().unpark();
        (result, watcher.join().unwrap_or_default())
    })
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;

    use super::*;

    #[test]
    fn a_component_without_its_leader_is_noticed() {
        let leaders = AtomicUsize::new(2);
        let leading = || ["a", "b"][..leaders.load(Ordering::Relaxed)].to_vec();
        let ((), pause) = measure_downtime(POLL_INTERVAL, leading, || {
            leaders.store(1, Ordering::Relaxed);
            thread::sleep(POLL_INTERVAL * 2);
            leaders.store(2, Ordering::Relaxed);
        });
        assert!(pause >= POLL_INTERVAL, "{pause:?}");
        let ((), pause) = measure_downtime(POLL_INTERVAL, leading, || thread::sleep(POLL_INTERVAL));
        assert_eq!(pause, Duration::ZERO);
    }

    #[test]
    fn a_change_of_leader_between_two_questions_is_a_pause() {
        let leader = AtomicUsize::new(0);
        let leading = || vec![["a", "b"][leader.load(Ordering::Relaxed)]];
        let ((), pause) = measure_downtime(POLL_INTERVAL, leading, || {
            leader.store(1, Ordering::Relaxed)
        });
        assert_ne!(pause, Duration::ZERO);
    }

    #[test]
    fn followers_are_only_asked_while_a_leader_is_missing() {
        let (leader, queried) = (AtomicUsize::new(0), AtomicUsize::new(0));
        let leads = |line: &str| {
            queried.fetch_add(1, Ordering::Relaxed);
            line == leader.load(Ordering::Relaxed).to_string()
        };
        let lines = ["1", "2", "3"].map(str::to_owned);
        let mut find = find_leaders(&lines, &leads);
        let seen = [1, 1, 2, 2, 0, 0, 3].map(|now| {
            leader.store(now, Ordering::Relaxed);
            (find().len(), queried.swap(0, Ordering::Relaxed))
        });
        assert_eq!(
            seen,
            [(1, 3), (1, 1), (1, 4), (1, 1), (0, 4), (0, 3), (1, 3)]
        );
    }
}
