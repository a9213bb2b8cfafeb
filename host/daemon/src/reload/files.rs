//! A daemon's settings file and secret files: whether they have been saved, and what they hold.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use jobq_config::Exposure;
use tokio::sync::Notify;

use super::saved::{Saved, Sources};
use super::settling::{Settling, Verdict};
use super::stamps::Stamps;
use super::watch::Watch;

/// The methods block for as long as the file system does.
pub(super) struct Files {
    sources: Sources,
    pub(super) exposure: Exposure,
    watch: Watch,
    settling: Settling,
}

/// The state of the files at one time.
pub(super) struct Poll {
    /// The new content, if a change has settled.
    pub(super) saved: Option<Saved>,
    pub(super) writing: Writing,
}

/// What is still being written.
#[derive(Debug)]
pub(super) enum Writing {
    Nothing,
    /// Only these secret files, which concern only the job types that use them.
    Secrets(BTreeSet<PathBuf>),
    /// A secret file that is about to settle. The settings file may be about to change with it.
    Briefly,
    /// The settings file.
    Settings,
}

impl Files {
    /// `read` are the stamps of the files that the daemon has started with. `hints` is notified when one may have
    /// changed.
    pub(super) fn new(sources: Sources, exposure: Exposure, read: Stamps, hints: &Arc<Notify>) -> Self {
        let settling = Settling::new(sources.files().map(PathBuf::from).collect(), read);
        Self { sources, exposure, watch: Watch::new(hints), settling }
    }

    /// Reads the files as they are, even if they are being written.
    pub(super) fn read_now(&mut self) -> Saved {
        let saved = self.sources.read(&self.exposure, &BTreeSet::new());
        self.settling.record_read(saved.stamps.clone(), &BTreeSet::new());
        saved
    }

    /// Reads the files if any have changed, and are closed and stable.
    pub(super) fn poll(&mut self) -> Poll {
        self.watch.renew(self.settling.seen().paths());
        let stamps = self.settling.seen().renewed();
        let changed = stamps.differences(self.settling.read());
        let open = changed.filter(|path| self.watch.is_being_written(path)).map(PathBuf::from).collect();
        let verdict = self.settling.observe(stamps, &open, Instant::now());
        let Verdict::Proceed { must_read, busy } = verdict else {
            let writing = if self.settling.has_settings_file_changed() { Writing::Settings } else { Writing::Briefly };
            return Poll { saved: None, writing };
        };

        let mut saved = None;
        if must_read {
            // Treat a file as closed once the wait for its writer has timed out.
            self.watch.close_all_but(&busy);
            let read = self.sources.read(&self.exposure, &busy);
            if self.settling.was_disturbed(&read.stamps.renewed(), &busy, Instant::now()) {
                return Poll { saved: None, writing: Writing::Settings };
            }
            self.settling.record_read(read.stamps.clone(), &busy);
            self.watch.renew(read.stamps.paths());
            saved = Some(read);
        }
        let writing = if self.settling.has_changes() { Writing::Secrets(busy) } else { Writing::Nothing };
        Poll { saved, writing }
    }
}
