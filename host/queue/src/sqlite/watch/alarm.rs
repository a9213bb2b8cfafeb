//! What ends the watcher's sleep: a request, a write to the files, or a quiet commit that has waited long enough.
//!
//! Reporting a commit wakes several threads, and makes the pool claim again. For a job that arrives alone, that would
//! cost more than running it. The writer therefore makes such commits *quietly* (`writer/quiet.rs`): they cause no
//! file events, and while only workers are waiting, the watcher reports several of them together.

use std::io::{self, Read, Write};
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::sqlite::files::db_files::DbFiles;
use crate::sys::FileEvents;

/// Shared by the watcher thread, its callers and the writer.
pub(crate) struct Alarm {
    sender: UnixStream,
    receiver: UnixStream,
    /// `None` if the files can't be watched.
    events: Option<FileEvents>,
    quiet: Mutex<QuietCommits>,
}

#[derive(Default)]
struct QuietCommits {
    is_committing: bool,
    /// When the first quiet commit since the last poll ended.
    first_unreported: Option<Instant>,
}

impl Alarm {
    pub(crate) fn new(files: &DbFiles) -> io::Result<Self> {
        let (sender, receiver) = UnixStream::pair()?;
        sender.set_nonblocking(true)?;
        receiver.set_nonblocking(true)?;
        let events = FileEvents::of(files.database(), files.log(), files.index()).unwrap_or_else(|error| {
            tracing::warn!("cannot watch the database files, so jobq polls for writes by other processes: {error}");
            None
        });
        Ok(Self { sender, receiver, events, quiet: Mutex::default() })
    }

    pub(super) fn has_file_events(&self) -> bool {
        self.events.is_some()
    }

    pub(super) fn wake(&self) {
        // Fails only if many wake-ups are already pending.
        let _ = (&self.sender).write(&[1]);
    }

    /// Runs `commit`, and has the watcher report it later. The caller must hold the write lock, so that no other
    /// process's events are lost.
    pub(crate) fn commit_quietly<T>(&self, commit: impl FnOnce() -> T) -> T {
        let Some(events) = &self.events else { return commit() };
        self.quiet.lock().is_committing = true;
        let committed = events.ignoring_writes(commit);

        let mut quiet = self.quiet.lock();
        quiet.is_committing = false;
        if quiet.first_unreported.is_none() {
            quiet.first_unreported = Some(Instant::now());
            drop(quiet);
            self.wake();
        }
        committed
    }

    /// Returns when the first quiet commit since the last poll ended.
    pub(super) fn first_unreported_commit(&self) -> Option<Instant> {
        self.quiet.lock().first_unreported
    }

    /// Runs `poll`, which reports all quiet commits so far. Also returns whether it may have seen one.
    pub(super) fn report_quiet_commits<T>(&self, poll: impl FnOnce() -> T) -> (T, bool) {
        let had_unreported = self.quiet.lock().first_unreported.take().is_some();
        let polled = poll();
        let quiet = self.quiet.lock();
        (polled, had_unreported || quiet.is_committing || quiet.first_unreported.is_some())
    }

    /// Discards the pending file events, and returns whether there were any.
    pub(super) fn take_file_events(&self) -> bool {
        self.events.as_ref().is_some_and(FileEvents::drain)
    }

    /// Sleeps until [`wake`](Self::wake) is called or `time` has passed. If `watch` is set, a write to the files also
    /// ends the sleep. Returns whether there was such a write.
    pub(super) fn sleep(&self, time: Option<Duration>, watch: bool) -> bool {
        let time = time.and_then(|time| Timespec::try_from(time).ok());
        let mut fds = vec![PollFd::new(&self.receiver, PollFlags::IN)];
        if watch && let Some(events) = &self.events {
            fds.push(PollFd::from_borrowed_fd(events.fd(), PollFlags::IN));
        }
        // A signal ends the sleep early, which is harmless.
        _ = poll(&mut fds, time.as_ref());
        let ready: Vec<bool> = fds.iter().map(|fd| !fd.revents().is_empty()).collect();
        if ready[0] {
            let mut bytes = [0; 64];
            while matches!((&self.receiver).read(&mut bytes), Ok(64)) {}
        }
        ready.get(1).is_some_and(|ready| *ready)
    }
}

#[cfg(test)]
#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod tests {
    use super::*;
    use crate::OpenMode;
    use crate::sqlite::db::open;
    use crate::sqlite::options::QueueOptions;

    #[test]
    fn a_quiet_commit_causes_no_file_event_but_is_reported_once() {
        let directory = tempfile::tempdir().unwrap();
        let options = QueueOptions::new(directory.path().join("queue.db"));
        let connection = open::writer(&options, OpenMode::Create).unwrap();
        let alarm = Alarm::new(&DbFiles::of(&options.database).unwrap()).unwrap();
        let insert = || connection.execute("INSERT INTO jobs (type) VALUES ('work')", []).unwrap();

        alarm.commit_quietly(insert);
        assert!(!alarm.take_file_events());
        assert!(alarm.first_unreported_commit().is_some());
        assert_eq!(alarm.report_quiet_commits(|| ()), ((), true));
        assert_eq!(alarm.report_quiet_commits(|| ()), ((), false));

        insert();
        assert!(alarm.take_file_events());
        assert_eq!(alarm.first_unreported_commit(), None);
    }
}
