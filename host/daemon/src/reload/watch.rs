//! Reports changes to the settings file and the secret files, and whether a writer still has one of them open.
//!
//! Events are only hints, because not every file system sends them. The files' metadata says whether they have changed.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jobq_sandbox::sys;
use notify::event::{AccessKind, ModifyKind};
use notify::{Config, Event, EventKind, EventKindMask, RecommendedWatcher, RecursiveMode, Watcher};
use parking_lot::Mutex;
use tokio::sync::Notify;

/// A watch on a set of files.
///
/// It has two parts, because writes mustn't be watched through a directory. The database is often in the same one, and
/// every commit would cause an event.
pub(super) struct Watch {
    /// Watches the files for writes.
    files: Events,
    /// Watches their directories for files that are created, removed or replaced.
    directories: Events,
    /// The file that each path refers to.
    resolved: BTreeMap<PathBuf, PathBuf>,
}

impl Watch {
    /// Creates a watch that notifies `hints` of each event.
    pub(super) fn new(hints: &Arc<Notify>) -> Self {
        let of_files = EventKindMask::CORE | EventKindMask::ACCESS_CLOSE;
        let of_directories =
            EventKindMask::CREATE | EventKindMask::REMOVE | EventKindMask::MODIFY_NAME | EventKindMask::ACCESS_CLOSE;
        Self {
            files: Events::new(of_files, hints.clone()),
            directories: Events::new(of_directories, hints.clone()),
            resolved: BTreeMap::new(),
        }
    }

    /// Watches what `paths` refer to now, and nothing else.
    pub(super) fn renew<'a>(&mut self, paths: impl Iterator<Item = &'a Path>) {
        self.resolved = paths.filter_map(|path| Some((path.to_owned(), resolve(path)?))).collect();
        let files: Vec<PathBuf> = self.resolved.values().cloned().collect();
        let directories = files.iter().filter_map(|file| file.parent());
        self.directories.renew(directories, &files);
        self.files.renew(files.iter().map(PathBuf::as_path), &files);
    }

    /// Returns whether the file at `path` has been created or written, and not yet closed.
    pub(super) fn is_being_written(&self, path: &Path) -> bool {
        let Some(file) = self.resolved.get(path) else { return false };
        sys::is_being_written(file, self.files.is_open(file) || self.directories.is_open(file))
    }

    /// Counts every file as closed until it is written again, except for those at `paths`.
    pub(super) fn close_all_but(&self, paths: &BTreeSet<PathBuf>) {
        for (_, file) in self.resolved.iter().filter(|(path, _)| !paths.contains(*path)) {
            self.files.close(file);
            self.directories.close(file);
        }
    }
}

/// Returns the absolute path of a file without symbolic links. Only its directory has to exist.
fn resolve(path: &Path) -> Option<PathBuf> {
    if let Ok(resolved) = path.canonicalize() {
        return Some(resolved);
    }
    let absolute = std::path::absolute(path).ok()?;
    Some(absolute.parent()?.canonicalize().ok()?.join(absolute.file_name()?))
}

/// For each file of interest, whether it has been written since it was last closed.
type OpenWrites = Mutex<HashMap<PathBuf, bool>>;

/// One ordered stream of events.
struct Events {
    watcher: Option<RecommendedWatcher>,
    /// The device and inode of each path that is being watched.
    watched: BTreeMap<PathBuf, (u64, u64)>,
    writes: Arc<OpenWrites>,
}

impl Events {
    fn new(kinds: EventKindMask, hints: Arc<Notify>) -> Self {
        let writes = Arc::new(OpenWrites::default());
        let handler = {
            let writes = writes.clone();
            move |event: notify::Result<Event>| {
                if event.is_ok_and(|event| record(&event, &writes)) {
                    hints.notify_one();
                }
            }
        };
        let watcher = RecommendedWatcher::new(handler, Config::default().with_event_kinds(kinds));
        if let Err(error) = &watcher {
            tracing::warn!("cannot watch the settings, so changes are noticed with a delay: {error}");
        }
        Self { watcher: watcher.ok(), watched: BTreeMap::new(), writes }
    }

    /// Watches `paths` for the events that concern `files`.
    fn renew<'a>(&mut self, paths: impl Iterator<Item = &'a Path>, files: &[PathBuf]) {
        let Some(watcher) = &mut self.watcher else { return };
        let wanted: BTreeMap<&Path, (u64, u64)> = paths.filter_map(|path| Some((path, identity(path)?))).collect();

        for (path, watched) in std::mem::take(&mut self.watched) {
            if wanted.get(path.as_path()) == Some(&watched) {
                self.watched.insert(path, watched);
            } else {
                _ = watcher.unwatch(&path);
                // The path no longer refers to the file that was being written.
                self.writes.lock().remove(&path);
            }
        }

        let mut writes = self.writes.lock();
        *writes = files.iter().map(|file| (file.clone(), writes.get(file) == Some(&true))).collect();
        drop(writes);

        for (path, identity) in wanted {
            if !self.watched.contains_key(path) && watcher.watch(path, RecursiveMode::NonRecursive).is_ok() {
                self.watched.insert(path.to_owned(), identity);
            }
        }
    }

    fn is_open(&self, file: &Path) -> bool {
        self.writes.lock().get(file) == Some(&true)
    }

    fn close(&self, file: &Path) {
        if let Some(is_open) = self.writes.lock().get_mut(file) {
            *is_open = false;
        }
    }
}

/// Notes whether `event` begins or ends a write. Returns whether it concerns a file of interest.
fn record(event: &Event, writes: &OpenWrites) -> bool {
    let mut writes = writes.lock();
    let mut is_of_interest = false;
    for path in &event.paths {
        let Some(is_open) = writes.get_mut(path) else { continue };
        is_of_interest = true;
        match event.kind {
            EventKind::Create(_) | EventKind::Modify(ModifyKind::Data(_)) => *is_open = true,
            EventKind::Access(AccessKind::Close(_)) | EventKind::Remove(_) | EventKind::Modify(ModifyKind::Name(_)) => {
                *is_open = false;
            }
            _ => {}
        }
    }
    is_of_interest
}

fn identity(path: &Path) -> Option<(u64, u64)> {
    path.metadata().ok().map(|file| (file.dev(), file.ino()))
}
