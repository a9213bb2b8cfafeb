//! Decides when changed files are ready to be read. Pure: no clock, no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::stamps::Stamps;

/// How long a file must be closed and unchanged before it is read.
pub(super) const DEBOUNCE: Duration = Duration::from_millis(200);

/// How long a secret file that is being written delays everything else. After that, it only delays its own job types.
const GRACE: Duration = Duration::from_secs(2);

/// How long a file may take to settle. It may be rewritten all the time, and some changes, such as `link(2)` and
/// `truncate(2)`, look like writes but are never followed by a close.
const LONGEST_WAIT: Duration = Duration::from_secs(60);

/// The files that have changed since they were last read.
#[derive(Debug)]
pub(super) struct Settling {
    /// The settings file and the env file, either of which can change any job type.
    settings_files: Vec<PathBuf>,
    /// The files as they were when they were last read.
    read: Stamps,
    /// The files as they were last seen.
    seen: Stamps,
    changes: BTreeMap<PathBuf, Change>,
}

#[derive(Debug)]
struct Change {
    began: Instant,
    /// When the file was last seen to be open or different.
    active: Instant,
}

/// What to do about the files.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// Any job type may be about to change.
    Wait,
    /// Go on, except for the job types that use the files in `busy`.
    Proceed {
        /// Whether a file has changed and settled.
        must_read: bool,
        /// The files that are still being written.
        busy: BTreeSet<PathBuf>,
    },
}

impl Settling {
    pub(super) fn new(settings_files: Vec<PathBuf>, read: Stamps) -> Self {
        Self { settings_files, seen: read.clone(), read, changes: BTreeMap::new() }
    }

    /// Returns the files as they were last seen.
    pub(super) fn seen(&self) -> &Stamps {
        &self.seen
    }

    /// Returns the files as they were when they were last read.
    pub(super) fn read(&self) -> &Stamps {
        &self.read
    }

    pub(super) fn has_changes(&self) -> bool {
        !self.changes.is_empty()
    }

    pub(super) fn has_settings_file_changed(&self) -> bool {
        self.settings_files.iter().any(|file| self.changes.contains_key(file))
    }

    /// Takes the current `stamps` of the files, and those that are `open` for writing.
    pub(super) fn observe(&mut self, stamps: Stamps, open: &BTreeSet<PathBuf>, now: Instant) -> Verdict {
        let mut changes = BTreeMap::new();
        for path in stamps.differences(&self.read) {
            let mut change = self.changes.remove(path).unwrap_or(Change { began: now, active: now });
            if open.contains(path) || !stamps.agrees_with(&self.seen, path) {
                change.active = now;
            }
            changes.insert(path.to_owned(), change);
        }
        self.changes = changes;
        self.seen = stamps;

        let mut busy = BTreeSet::new();
        for (path, change) in &self.changes {
            if now - change.active >= DEBOUNCE || now - change.began >= LONGEST_WAIT {
                continue;
            }
            if self.settings_files.contains(path) || now - change.began < GRACE {
                return Verdict::Wait;
            }
            busy.insert(path.clone());
        }
        Verdict::Proceed { must_read: busy.len() < self.changes.len(), busy }
    }

    /// Returns whether a file that had settled differs in `stamps`, so that half of a new change may have been read.
    pub(super) fn was_disturbed(&self, stamps: &Stamps, busy: &BTreeSet<PathBuf>, now: Instant) -> bool {
        let is_overdue = |path: &Path| self.changes.get(path).is_some_and(|change| now - change.began >= LONGEST_WAIT);
        let is_known = |path: &&Path| self.seen.includes(path);
        stamps.differences(&self.seen).filter(is_known).any(|path| !busy.contains(path) && !is_overdue(path))
    }

    /// Records that the files in `stamps` have been read, except for those in `busy`.
    pub(super) fn record_read(&mut self, mut stamps: Stamps, busy: &BTreeSet<PathBuf>) {
        self.seen = stamps.clone();
        for path in busy {
            stamps.mark_unread(path);
        }
        self.read = stamps;
        self.changes.retain(|path, _| busy.contains(path));
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn an_open_secret_delays_others_briefly_and_open_settings_for_a_minute() {
        let dir = tempfile::tempdir().unwrap();
        let [settings, secret] = ["jobq.toml", "secret"].map(|name| dir.path().join(name));
        let mut missing = Stamps::default();
        for path in [&settings, &secret] {
            missing.add(path);
            fs::write(path, "").unwrap();
        }
        let start = Instant::now();
        let verdicts = |open: &PathBuf| {
            let mut settling = Settling::new(vec![settings.clone()], missing.clone());
            let open = BTreeSet::from([open.clone()]);
            [Duration::ZERO, DEBOUNCE, GRACE, LONGEST_WAIT]
                .map(|elapsed| settling.observe(missing.renewed(), &open, start + elapsed))
        };
        let read_all = || Verdict::Proceed { must_read: true, busy: BTreeSet::new() };
        let read_settings = Verdict::Proceed { must_read: true, busy: BTreeSet::from([secret.clone()]) };
        assert_eq!(verdicts(&secret), [Verdict::Wait, Verdict::Wait, read_settings, read_all()]);
        assert_eq!(verdicts(&settings), [Verdict::Wait, Verdict::Wait, Verdict::Wait, read_all()]);
    }
}
