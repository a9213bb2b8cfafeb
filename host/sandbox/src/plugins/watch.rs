//! Watches the plugin directory for changes. Events are only hints: the registry scans the directory itself, and also
//! scans it regularly without events.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use notify::event::ModifyKind;
use notify::{Config, Event, EventKind, EventKindMask, RecommendedWatcher, RecursiveMode, Watcher};
use parking_lot::Mutex;

use super::scan::Fingerprint;
use crate::sys;

/// How long after its last write a file that hasn't been closed counts as being written. The event for closing can get
/// lost, and some changes, such as `truncate`, have none.
const WRITER_PATIENCE: Duration = Duration::from_secs(10);

/// The files that have been written to and not closed since, with the time of the last write.
type OpenFiles = BTreeMap<OsString, Instant>;

/// A watch on one directory that notices when the directory itself is replaced.
pub(super) struct Watch {
    dir: PathBuf,
    watcher: Option<RecommendedWatcher>,
    /// The device and inode of the directory that is being watched.
    watched: Option<(u64, u64)>,
    open_files: Arc<Mutex<OpenFiles>>,
}

impl Watch {
    /// Watches `dir`, and calls `hint` on the watcher's thread for each event. If no watcher can be created, for
    /// example because the inotify instances are used up, only the regular scans notice changes.
    pub(super) fn new(dir: PathBuf, hint: impl Fn() + Send + 'static) -> Self {
        // Leave out the events for opening and reading, because otherwise each scan would trigger the next.
        let changes = Config::default().with_event_kinds(EventKindMask::CORE | EventKindMask::ACCESS_CLOSE);
        let open_files = Arc::new(Mutex::new(OpenFiles::new()));
        let on_event = {
            let open_files = Arc::clone(&open_files);
            move |event: notify::Result<Event>| {
                if let Ok(event) = event {
                    record(&event, &mut open_files.lock());
                }
                hint();
            }
        };
        let watcher = match RecommendedWatcher::new(on_event, changes) {
            Ok(watcher) => Some(watcher),
            Err(error) => {
                tracing::warn!("cannot watch the plugin directory, so changes are noticed with a delay: {error}");
                None
            }
        };
        let mut watch = Self { dir, watcher, watched: None, open_files };
        watch.renew();
        watch
    }

    /// Whether a program has written to the file `name`, and hasn't closed it yet.
    pub(super) fn is_being_written(&self, name: &str, fingerprint: &Fingerprint) -> bool {
        let last_write = self.open_files.lock().get(OsStr::new(name)).copied();
        let is_unclosed = last_write.is_some_and(|written| written.elapsed() < WRITER_PATIENCE);
        // An old modification time isn't enough, because a writer can set it, and a file server's clock can be behind.
        if !is_unclosed && fingerprint.is_unchanged_for(WRITER_PATIENCE) {
            return false;
        }
        sys::is_being_written(&self.dir.join(name), is_unclosed)
    }

    /// Renews the watch if the directory has been created, removed or replaced.
    pub(super) fn renew(&mut self) {
        let current = identity(&self.dir);
        if current == self.watched {
            return;
        }
        let Some(watcher) = &mut self.watcher else { return };

        if self.watched.take().is_some() {
            _ = watcher.unwatch(&self.dir);
        }
        if current.is_some() && watcher.watch(&self.dir, RecursiveMode::NonRecursive).is_ok() {
            self.watched = current;
        }
    }
}

fn record(event: &Event, open_files: &mut OpenFiles) {
    open_files.retain(|_, written| written.elapsed() < WRITER_PATIENCE);
    for name in event.paths.iter().filter_map(|path| path.file_name()) {
        match event.kind {
            EventKind::Modify(ModifyKind::Data(_)) => _ = open_files.insert(name.to_owned(), Instant::now()),
            EventKind::Modify(ModifyKind::Metadata(_)) => {}
            _ => _ = open_files.remove(name),
        }
    }
}

fn identity(dir: &Path) -> Option<(u64, u64)> {
    dir.metadata().ok().map(|meta| (meta.dev(), meta.ino()))
}
