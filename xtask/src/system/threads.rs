//! Does slow work for several values at once.

use std::panic::resume_unwind;
use std::thread;

/// Calls a function for each value in a thread of its own, and returns the results in the order of the values.
pub(crate) fn map_in_threads<T: Send, R: Send>(
    values: impl IntoIterator<Item = T>,
    work: impl Fn(T) -> R + Sync,
) -> Vec<R> {
    thread::scope(|scope| {
        let work = &work;
        let running = values.into_iter();
        let running = running.map(|value| scope.spawn(move || work(value)));
        let running: Vec<_> = running.collect();
        let results = running.into_iter().map(thread::ScopedJoinHandle::join);
        let results = results.map(|result| result.unwrap_or_else(|panic| resume_unwind(panic)));
        results.collect()
    })
}

/// Calls two functions at the same time.
pub(crate) fn join<A: Send, B>(
    first: impl FnOnce() -> A + Send,
    second: impl FnOnce() -> B,
) -> (A, B) {
    thread::scope(|scope| {
        let (first, second) = (scope.spawn(first), second());
        (
            first.join().unwrap_or_else(|panic| resume_unwind(panic)),
            second,
        )
    })
}
