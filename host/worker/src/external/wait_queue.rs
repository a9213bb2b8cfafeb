//! A queue of external workers that are waiting for the same job types.
//!
//! Only the first worker polls, so the others add no load. While the last claim has left due jobs behind, workers skip
//! the line and claim at once.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use jobq_queue::JobType;
use parking_lot::Mutex;
use tokio::sync::MutexGuard;

/// The waiting workers, in one [`Line`] for each set of job types.
#[derive(Debug, Default)]
pub(crate) struct Lines(Mutex<BTreeMap<Vec<JobType>, Weak<Line>>>);

/// The workers that wait for the same types.
#[derive(Debug)]
pub(crate) struct Line {
    /// Locked by the worker whose turn it is to poll. Tokio's mutex is fair, so the longest-waiting worker is next.
    turn: tokio::sync::Mutex<()>,
    /// Whether more jobs may be due than the last claim took.
    has_more: AtomicBool,
}

impl Lines {
    /// The line for these types, which must be sorted.
    pub(crate) fn of(&self, types: &[JobType]) -> Arc<Line> {
        let mut lines = self.0.lock();
        lines.retain(|_, line| line.strong_count() > 0);
        if let Some(line) = lines.get(types).and_then(Weak::upgrade) {
            return line;
        }
        let line = Arc::new(Line { turn: tokio::sync::Mutex::default(), has_more: AtomicBool::new(true) });
        lines.insert(types.to_vec(), Arc::downgrade(&line));
        line
    }
}

impl Line {
    /// Waits until every earlier worker has received jobs or given up.
    pub(crate) async fn acquire(&self) -> MutexGuard<'_, ()> {
        self.turn.lock().await
    }

    /// Returns whether more jobs may be due than the last claim took. If so, a worker that arrives claims at once,
    /// without waiting for its turn.
    pub(crate) fn has_more(&self) -> bool {
        self.has_more.load(Ordering::Relaxed)
    }

    pub(crate) fn set_more(&self, has_more: bool) {
        self.has_more.store(has_more, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    fn types(names: &[&str]) -> Vec<JobType> {
        names.iter().map(|name| JobType::parse(name).unwrap()).collect()
    }

    #[test]
    fn workers_that_want_the_same_are_served_round_robin_in_order() {
        let lines = Lines::default();
        let line = lines.of(&types(&["a", "b"]));
        let first = line.acquire().now_or_never().unwrap();
        let mut second = Box::pin(line.acquire());
        let mut third = Box::pin(line.acquire());
        assert!(second.as_mut().now_or_never().is_none() && third.as_mut().now_or_never().is_none());
        assert!(lines.of(&types(&["a"])).acquire().now_or_never().is_some(), "others don't wait for them");
        drop(first);
        assert!(third.as_mut().now_or_never().is_none(), "it came later");
        assert!(second.now_or_never().is_some());
        assert!(third.now_or_never().is_some());
    }

    #[test]
    fn a_line_without_workers_is_forgotten() {
        let lines = Lines::default();
        let line = lines.of(&types(&["a"]));
        line.set_more(false);
        assert!(!lines.of(&types(&["a"])).has_more());
        drop(line);
        assert!(lines.of(&types(&["a"])).has_more(), "nobody knows");
        lines.of(&types(&["b"]));
        assert_eq!(lines.0.lock().len(), 1);
    }
}
