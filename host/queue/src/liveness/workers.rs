//! Uses worker files to find out which workers on this host have died, and which attempts they had started.
//!
//! With SQLite, a worker file is named `DATABASE-jobq-TABLE-WORKER` and is kept next to the database. Symbolic links
//! are resolved first, so that all processes use the same directory. With PostgreSQL, the store's options name the
//! directory.

use std::collections::HashMap;
use std::ffi::{OsStr, OsString};
use std::fs::{self, DirEntry};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};

use super::worker_file::{Attempt, EMPTY_FILE, FoundFile, Header, Notes, WorkerFile};
use crate::model::value::table_name::TableName;
use crate::{CrashRecorder, sys};

/// The maximum length of a file name on Linux and macOS, in bytes.
const MAX_NAME_LEN: usize = 255;

/// How long a worker may take to write the header of its new file. After this time, a file that is still blank is
/// assumed to belong to a worker that was killed, and is removed.
const UNFINISHED: Duration = Duration::from_secs(60);

/// Creates the worker files of this process, and inspects those of other processes on the same queue.
pub(crate) struct Workers {
    /// The path whose permissions are copied to new worker files. With SQLite, this is the database file. Otherwise, it
    /// is `directory`.
    permissions_source: PathBuf,
    directory: PathBuf,
    /// The start of the name of every worker file of this queue.
    prefix: OsString,
    /// The kernel's boot id, or an empty string if it is unknown.
    boot: String,
    /// The locked files of the workers in this process, by worker name.
    own: RwLock<HashMap<String, Arc<WorkerFile>>>,
    /// Whether the warning about an unreadable directory has been logged, so that each scan doesn't repeat it.
    warned: AtomicBool,
}

/// A worker whose file was found unlocked.
///
/// This value holds the file's lock until it is dropped, so that two processes don't handle the same worker at once.
#[derive(Debug)]
pub(crate) struct StoppedWorker {
    file: FoundFile,
    /// Whether the worker is certainly dead. This is `false` if the file is a copy or is from another boot, because the
    /// worker could then be alive on another machine.
    pub(crate) is_dead: bool,
}

impl StoppedWorker {
    /// Returns the worker's name, as it appears in the `worker` column of its jobs.
    pub(crate) fn name(&self) -> &str {
        &self.file.header.worker
    }

    /// Reads which attempts the worker had started, and whether it crashed.
    pub(crate) fn notes(&self) -> io::Result<Notes> {
        self.file.notes()
    }

    /// Removes the worker's file. Call this once the worker has no jobs left to rescue.
    pub(crate) fn remove_file(&self) {
        self.file.remove();
    }
}

impl Workers {
    /// Returns the workers of the queue that is stored in `table` of the SQLite file `database`.
    pub(crate) fn of(database: &Path, table: &TableName) -> io::Result<Self> {
        Ok(Self::on_boot(fs::canonicalize(database)?, table, sys::boot_id().unwrap_or_default()))
    }

    /// Returns the workers whose files are in `directory` and have names that start with `prefix`.
    ///
    /// The directory is created when the first worker registers. An empty path turns worker files off, and no worker is
    /// then ever found dead.
    pub(crate) fn within(directory: PathBuf, prefix: OsString) -> Self {
        let own = RwLock::default();
        let warned = AtomicBool::new(false);
        let boot = sys::boot_id().unwrap_or_default();
        Self { permissions_source: directory.clone(), directory, prefix, boot, own, warned }
    }

    fn on_boot(database: PathBuf, table: &TableName, boot: String) -> Self {
        let mut prefix = database.file_name().unwrap_or_default().to_owned();
        prefix.push(format!("-jobq-{}-", table.as_str().to_ascii_lowercase()));
        let directory = database.parent().unwrap_or(Path::new("/")).to_owned();
        Self { permissions_source: database, boot, ..Self::within(directory, prefix) }
    }

    /// Creates and locks the file for a worker in this process.
    ///
    /// # Errors
    ///
    /// Fails if the file can't be created or locked. If the worker then dies, other processes can't detect that, so its
    /// jobs wait for their leases to expire.
    pub(crate) fn register(&self, worker: &str) -> io::Result<()> {
        if self.own().contains_key(worker) || self.directory.as_os_str().is_empty() {
            return Ok(());
        }

        let header = Header { worker: worker.to_owned(), boot: self.boot.clone() };
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&self.directory)?;
        let permissions = self.permissions_source.metadata()?.permissions();
        let file = WorkerFile::create(self.path_of(worker), &header, permissions)?;
        self.own_mut().insert(worker.to_owned(), Arc::new(file));
        Ok(())
    }

    /// Notes in the file of `worker` that `attempt` has started. Does nothing if `worker` isn't registered in this
    /// process.
    pub(crate) fn started(&self, worker: &str, attempt: Attempt) {
        let Some(file) = self.own().get(worker).cloned() else { return };
        if let Err(error) = file.started(attempt) {
            tracing::warn!(
                "cannot record which jobs have started, so all claimed jobs count as started if this daemon dies: \
                 {error}"
            );
        }
    }

    /// Allows the note that `attempt` has started to be overwritten. Call this once its outcome is in the database.
    pub(crate) fn ended(&self, worker: &str, attempt: Attempt) {
        if let Some(file) = self.own().get(worker) {
            file.ended(attempt);
        }
    }

    /// Returns a function that writes a crash record to the file of `worker`, which must be registered in this process.
    pub(crate) fn crash_recorder(&self, worker: &str) -> Option<CrashRecorder> {
        let recorder = self.own().get(worker)?.crash_recorder();
        match recorder {
            Ok(recorder) => Some(recorder),
            Err(error) => {
                tracing::warn!("a crash of this daemon will be treated like a kill: {error}");
                None
            }
        }
    }

    /// Removes the file of a worker in this process. The worker must not hold any leases, because nobody can detect its
    /// death afterwards.
    pub(crate) fn retire(&self, worker: &str) {
        if let Some(file) = self.own_mut().remove(worker) {
            file.remove();
        }
    }

    /// Unlocks the files of all workers in this process, so that other processes treat these workers as dead.
    pub(crate) fn release_locks(&self) {
        self.own_mut().clear();
    }

    /// Returns the names of the workers that are registered in this process.
    pub(crate) fn registered(&self) -> Vec<String> {
        self.own().keys().cloned().collect()
    }

    /// Finds the worker files of other processes that are no longer locked, and locks them.
    pub(crate) fn stopped(&self) -> Vec<StoppedWorker> {
        match self.scan() {
            Ok(stopped) => stopped,
            Err(error) => {
                if !self.warned.swap(true, Ordering::Relaxed) {
                    let directory = self.directory.display();
                    tracing::warn!(
                        "cannot look for dead workers in `{directory}`, so their jobs wait for their leases to expire: \
                         {error}"
                    );
                }
                Vec::new()
            }
        }
    }

    /// Returns whether `worker` is certainly dead. Unlike [`stopped`](Self::stopped), this doesn't keep the file
    /// locked.
    pub(crate) fn is_dead(&self, worker: &str) -> bool {
        self.is_alive(worker) == Some(false)
    }

    /// Returns whether the process of `worker` is running. Returns `None` if that is unknown, because its file is
    /// missing, unreadable, a copy or from another boot.
    pub(crate) fn is_alive(&self, worker: &str) -> Option<bool> {
        if self.own().contains_key(worker) {
            return Some(true);
        }
        let file = self.open_trusted(worker)?;
        let is_unlocked = file.is_unlocked().ok()?;
        Some(!is_unlocked)
    }

    /// Reads which attempts a worker has started, whether it is alive or dead. Returns `None` if its file is missing,
    /// unreadable, a copy or from another boot.
    pub(crate) fn notes_of(&self, worker: &str) -> Option<Notes> {
        self.open_trusted(worker)?.notes().ok()
    }

    /// Opens the file of `worker`. Returns `None` if the file is missing, unreadable, a copy or from another boot.
    fn open_trusted(&self, worker: &str) -> Option<FoundFile> {
        let file = FoundFile::open(self.path_of(worker)).ok().flatten()?;
        // Two workers can map to the same file name, so the header decides whose file this is.
        if file.header.worker == worker && self.is_of_this_boot(&file) { Some(file) } else { None }
    }

    fn scan(&self) -> io::Result<Vec<StoppedWorker>> {
        let mut stopped = Vec::new();
        let entries = match self.directory.read_dir() {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(stopped),
            Err(error) => return Err(error),
        };

        for entry in entries {
            let entry = entry?;
            let has_prefix = entry.file_name().as_bytes().starts_with(self.prefix.as_bytes());
            if has_prefix
                && entry.file_type().is_ok_and(|kind| kind.is_file())
                && let Some(worker) = self.lock_if_stopped(&entry)
            {
                stopped.push(worker);
            }
        }
        Ok(stopped)
    }

    /// Locks the worker file at `entry` and returns its worker, unless that worker may still be running.
    ///
    /// If the file can't be opened or locked, the worker is assumed to be running.
    fn lock_if_stopped(&self, entry: &DirEntry) -> Option<StoppedWorker> {
        let Some(file) = FoundFile::open(entry.path()).ok()? else {
            if is_unfinished(entry) {
                _ = fs::remove_file(entry.path());
            }
            return None;
        };
        if self.own().contains_key(&file.header.worker) {
            return None;
        }

        let got_lock = file.lock().ok()?;
        if !got_lock {
            return None;
        }
        let is_dead = self.is_of_this_boot(&file);
        Some(StoppedWorker { file, is_dead })
    }

    /// Returns whether `file` was written since this machine last booted.
    ///
    /// Other files can't be trusted. A reboot may have lost some of their notes of started attempts. On a network file
    /// system, their worker may also be alive on another machine, whose lock this kernel doesn't see.
    fn is_of_this_boot(&self, file: &FoundFile) -> bool {
        !self.boot.is_empty() && file.header.boot == self.boot
    }

    fn path_of(&self, worker: &str) -> PathBuf {
        let plain = |c: char| if c.is_ascii_alphanumeric() || "._-".contains(c) { c } else { '_' };
        let name: String = worker.chars().map(plain).collect();
        // If the name is too long, keep its end. Workers on one host have names that start alike.
        let capacity = MAX_NAME_LEN.saturating_sub(self.prefix.len());
        let mut file = self.prefix.clone();
        file.push(OsStr::new(&name[name.len().saturating_sub(capacity)..]));
        self.directory.join(file)
    }

    fn own(&self) -> RwLockReadGuard<'_, HashMap<String, Arc<WorkerFile>>> {
        self.own.read()
    }

    fn own_mut(&self) -> RwLockWriteGuard<'_, HashMap<String, Arc<WorkerFile>>> {
        self.own.write()
    }
}

/// Returns whether a file without a header was left by a worker that was killed while creating it.
///
/// The file must be old, because a recent file may belong to a worker that is still starting. It must also contain only
/// zeros, because any other content wasn't written by this version of jobq.
fn is_unfinished(entry: &DirEntry) -> bool {
    let Ok(metadata) = entry.metadata() else { return false };
    let age = metadata.modified().ok().and_then(|time| time.elapsed().ok());
    let is_old = age.is_some_and(|age| age >= UNFINISHED);
    if !is_old || metadata.len() > EMPTY_FILE {
        return false;
    }
    fs::read(entry.path()).is_ok_and(|bytes| bytes.iter().all(|byte| *byte == 0))
}

#[cfg(test)]
mod tests {
    use std::fs::{File, FileTimes};
    use std::time::SystemTime;

    use super::*;

    fn workers(dir: &tempfile::TempDir, table: &str, boot: &str) -> Workers {
        let database = dir.path().join("queue.db");
        File::create(&database).unwrap();
        Workers::on_boot(database, &TableName::parse(table).unwrap(), boot.to_owned())
    }

    /// Simulates a worker that starts `attempts` and then dies, leaving its file unlocked.
    fn dead(dir: &tempfile::TempDir, worker: &str, boot: &str, attempts: &[Attempt]) {
        let workers = workers(dir, "jobs", boot);
        workers.register(worker).unwrap();
        for attempt in attempts {
            workers.started(worker, *attempt);
        }
    }

    fn names(dir: &tempfile::TempDir) -> Vec<String> {
        let mut names: Vec<_> =
            dir.path().read_dir().unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    #[test]
    fn a_file_exists_from_register_to_retire() {
        let dir = tempfile::tempdir().unwrap();
        let workers = workers(&dir, "Mails", "b");
        workers.register("host-1-0a").unwrap();
        workers.register("host-1-0a").unwrap();
        assert_eq!(names(&dir), ["queue.db", "queue.db-jobq-mails-host-1-0a"]);
        assert_eq!(workers.registered(), ["host-1-0a"]);
        workers.retire("host-1-0a");
        workers.retire("host-1-0b");
        assert_eq!(names(&dir), ["queue.db"]);
        assert_eq!(workers.registered(), [""; 0]);
    }

    #[test]
    fn a_dead_worker_is_found_with_the_attempts_it_had_started() {
        let dir = tempfile::tempdir().unwrap();
        let living = workers(&dir, "jobs", "b");
        living.register("living").unwrap();
        dead(&dir, "dead", "b", &[(7, 1)]);
        let found = living.stopped();
        assert_eq!(found.iter().map(StoppedWorker::name).collect::<Vec<_>>(), ["dead"]);
        assert!(found[0].is_dead);
        let notes = living.notes_of("dead").unwrap();
        assert!(notes.has((7, 1)) && !notes.has((8, 1)));
        assert!(living.stopped().is_empty(), "it is locked meanwhile");
        drop(found);
        let again = living.stopped();
        assert_eq!(again.len(), 1, "the process that found it may have died");
        again[0].remove_file();
        drop(again);
        assert_eq!(names(&dir), ["queue.db", "queue.db-jobq-jobs-living"]);
        assert!(workers(&dir, "jobs", "b").stopped().is_empty(), "the live one is not found dead by another process");
    }

    #[test]
    fn the_notes_of_a_live_worker_can_be_read() {
        let dir = tempfile::tempdir().unwrap();
        let living = workers(&dir, "jobs", "b");
        living.register("a b").unwrap();
        living.register("a_b").unwrap_err();
        living.started("a b", (7, 1));
        assert!(living.notes_of("a b").unwrap().has((7, 1)));
        assert_eq!(living.notes_of("a_b"), None, "the same file name proves nothing");
        assert_eq!(living.notes_of("nobody"), None);
    }

    #[test]
    fn a_file_of_another_boot_proves_nothing() {
        let dir = tempfile::tempdir().unwrap();
        dead(&dir, "dead", "b", &[(7, 1)]);
        for boot in ["c", ""] {
            let workers = workers(&dir, "jobs", boot);
            assert!(!workers.stopped()[0].is_dead);
            assert_eq!(workers.notes_of("dead"), None);
        }
        dead(&dir, "nameless", "", &[(7, 1)]);
        assert_eq!(workers(&dir, "jobs", "").notes_of("nameless"), None);
    }

    #[test]
    fn workers_of_other_queues_in_the_same_file_are_ignored() {
        let dir = tempfile::tempdir().unwrap();
        dead(&dir, "dead", "b", &[]);
        assert!(workers(&dir, "job", "b").stopped().is_empty());
        assert!(workers(&dir, "mails", "b").stopped().is_empty());
        assert_eq!(workers(&dir, "JOBS", "b").stopped().len(), 1, "table names are case-insensitive");
    }

    #[test]
    fn unrelated_files_stay_and_unfinished_ones_are_removed() {
        let dir = tempfile::tempdir().unwrap();
        let workers = workers(&dir, "jobs", "b");
        let long_ago = FileTimes::new().set_modified(SystemTime::now() - 2 * UNFINISHED);
        let old = "queue.db-jobq-jobs-old";
        let new = "queue.db-jobq-jobs-starting";
        let unrelated = "queue.db-jobq-jobs-foreign";
        for (name, text) in [(old, ""), (new, ""), (unrelated, "notes of mine")] {
            fs::write(dir.path().join(name), text).unwrap();
        }
        for name in [old, unrelated] {
            File::open(dir.path().join(name)).unwrap().set_times(long_ago).unwrap();
        }
        fs::create_dir(dir.path().join("queue.db-jobq-jobs-directory")).unwrap();
        assert!(workers.stopped().is_empty());
        let mut left = ["queue.db", unrelated, new, "queue.db-jobq-jobs-directory"];
        left.sort_unstable();
        assert_eq!(names(&dir), left);
    }

    #[test]
    fn a_long_name_is_cut_at_its_start() {
        let dir = tempfile::tempdir().unwrap();
        let workers = workers(&dir, "jobs", "b");
        for end in ["a", "b"] {
            workers.register(&format!("{}-{end}", "h".repeat(300))).unwrap();
        }
        assert_eq!(names(&dir).len(), 3);
    }

    #[test]
    fn a_link_to_the_database_leads_to_the_same_files() {
        let dir = tempfile::tempdir().unwrap();
        dead(&dir, "dead", &sys::boot_id().unwrap(), &[]);
        let other = tempfile::tempdir().unwrap();
        let link = other.path().join("link.db");
        std::os::unix::fs::symlink(dir.path().join("queue.db"), &link).unwrap();
        assert_eq!(Workers::of(&link, &TableName::default()).unwrap().stopped().len(), 1);
    }
}
