//! Watches the plugin directory for changes. Events are only hints: the registry scans the directory itself, and also
//! scans it regularly without events.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use notify::{Config, EventKindMask, RecommendedWatcher, RecursiveMode, Watcher};

/// A watch on one directory that notices when the directory itself is replaced.
pub(super) struct Watch {
    dir: PathBuf,
    watcher: Option<RecommendedWatcher>,
    /// The device and inode of the directory that is being watched.
    watched: Option<(u64, u64)>,
}

impl Watch {
    /// Watches `dir`, and calls `hint` on the watcher's thread for each event. If no watcher can be created, for
    /// example because the inotify instances are used up, only the regular scans notice changes.
    pub(super) fn new(dir: PathBuf, hint: impl Fn() + Send + 'static) -> Self {
        // Leave out the events for opening and reading, because otherwise each scan would trigger the next.
        let changes = Config::default().with_event_kinds(EventKindMask::CORE | EventKindMask::ACCESS_CLOSE);
        let watcher = match RecommendedWatcher::new(move |_| hint(), changes) {
            Ok(watcher) => Some(watcher),
            Err(error) => {
                tracing::warn!("cannot watch the plugin directory, so changes are noticed with a delay: {error}");
                None
            }
        };
        let mut watch = Self { dir, watcher, watched: None };
        watch.renew();
        watch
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

fn identity(dir: &Path) -> Option<(u64, u64)> {
    dir.metadata().ok().map(|meta| (meta.dev(), meta.ino()))
}
