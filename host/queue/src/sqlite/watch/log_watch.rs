//! Reports when any process writes to the write-ahead log.
//!
//! A commit makes two writes for each page, and `notify` would wake its thread for each of them. That thread therefore
//! waits while an event is being handled. Meanwhile, the kernel merges all further writes into one event.

use std::path::Path;
use std::sync::mpsc::{self, Sender};

use notify::{Config, Event, EventKindMask, RecommendedWatcher, RecursiveMode, Watcher};

use crate::sys;

/// Watches the log until it is dropped.
pub(super) struct LogWatch {
    _watcher: RecommendedWatcher,
}

/// One or more writes to the log. Later writes are reported once this event has been dropped.
pub(super) struct WriteEvent {
    _handling: Sender<()>,
}

impl LogWatch {
    /// Passes each event to `report`, on another thread. Returns `None` if the log can't be watched.
    pub(super) fn start(log: &Path, report: impl Fn(WriteEvent) + Send + 'static) -> Option<Self> {
        if !sys::REPORTS_WRITES_TO_OPEN_FILES {
            return None;
        }
        match watch(log, report) {
            Ok(watcher) => Some(Self { _watcher: watcher }),
            Err(error) => {
                tracing::warn!("cannot watch the database files, so jobq polls for writes by other processes: {error}");
                None
            }
        }
    }
}

fn watch(log: &Path, report: impl Fn(WriteEvent) + Send + 'static) -> notify::Result<RecommendedWatcher> {
    let on_event = move |_: notify::Result<Event>| {
        let (handling, handled) = mpsc::channel();
        report(WriteEvent { _handling: handling });
        // Nothing is ever sent, so this returns when the event is dropped.
        _ = handled.recv();
    };
    // Leave out all other events, so that opening or reading the database doesn't cause a poll.
    let writes = Config::default().with_event_kinds(EventKindMask::MODIFY_DATA);
    let mut watcher = RecommendedWatcher::new(on_event, writes)?;
    watcher.watch(log, RecursiveMode::NonRecursive)?;
    Ok(watcher)
}

#[cfg(test)]
#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod tests {
    use std::io::Write;
    use std::time::Duration;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(60);

    #[test]
    fn the_writes_during_an_event_are_reported_as_one_event() {
        let mut log = tempfile::NamedTempFile::new().unwrap();
        let (report, events) = mpsc::channel();
        let watch = LogWatch::start(log.path(), move |event| report.send(event).unwrap()).unwrap();

        log.write_all(b"first").unwrap();
        let first = events.recv_timeout(TIMEOUT).unwrap();
        for _ in 0..100 {
            log.write_all(b"more").unwrap();
        }
        drop(first);
        let second = events.recv_timeout(TIMEOUT).unwrap();

        // A dropped watch still reports its pending events, so the count below would include one for this read.
        std::fs::read(log.path()).unwrap();
        drop(second);
        drop(watch);
        assert_eq!(events.iter().count(), 0);
    }
}
