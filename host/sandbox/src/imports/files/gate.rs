//! The file system state of one instance, shared by all versions of WASI.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Arc;

use thiserror::Error;
use tokio::task::JoinHandle;
use wasmtime_wasi::FsPerms;
use wasmtime_wasi::filesystem::{Dir, OpenMode};

use super::append::Appending;
use super::builtin::Builtin;
use super::database_lock::{DatabaseLock, DatabaseLocks};
use super::emptied::EmptiedFiles;
use super::inode::Inode;
use super::open_dir::OpenDir;
use super::position::{Direction, LastStream, Place, Position};
use super::system::{NoSystemFile, SystemFile};
use super::tmp::{TMP, TmpDir, TmpDirs};
use super::tmp_history::{OuterFile, TmpHistory};
use super::zones::Zones;
use crate::limits::Limits;
use crate::limits::disk::{Disk, Disks};
use crate::limits::file_threads::{FilePools, FileThreads};
use crate::limits::write::{Charge, FileMeter, WriteBudget, WriteRefused};

/// The file system state that all attempts share.
pub(crate) struct SharedFiles {
    pools: FilePools,
    pub(crate) disks: Disks,
    pub(crate) tmp_dirs: TmpDirs,
    zones: Zones,
}

impl SharedFiles {
    pub(crate) fn new(tmp_dirs: TmpDirs) -> Self {
        Self { pools: FilePools::default(), disks: Disks::default(), tmp_dirs, zones: Zones::default() }
    }
}

/// A failure to create `/tmp`. It ends the attempt, because the guest expects `/tmp` to exist.
#[derive(Debug, Error)]
#[error("cannot create the attempt's {TMP}; make `plugins.cache_dir` or `TMPDIR` writable")]
pub(crate) struct NoTmp(#[from] io::Error);

/// Chooses the threads on which an attempt's file calls run, and charges its writes against `max_write` and
/// `disk_reserve`.
pub(crate) struct FileGate {
    pub(crate) shared: Arc<SharedFiles>,
    pub(crate) threads: FileThreads,
    pub(crate) builtin: Builtin,
    /// The paths of the system files that a grant replaces.
    pub(crate) replaced: Vec<&'static str>,
    /// What the paths of the granted directories led to when they were opened.
    pub(crate) granted: Vec<Inode>,
    /// The write budget, or `None` while the guest has no writable directory.
    budget: Option<Arc<WriteBudget>>,
    /// What the guest has open, by WASI 0.2 handle or preview 1 descriptor.
    open: BTreeMap<u32, OpenFile>,
    /// Each stream that reads a file has a clone.
    readers: Arc<()>,
    /// The attempt's `/tmp`, or `None` until the guest uses it.
    tmp: Option<TmpDir>,
    pub(crate) tmp_history: TmpHistory,
    pub(crate) emptied: EmptiedFiles,
    pub(super) locks: DatabaseLocks,
}

/// What the gate knows about an open file or directory.
#[derive(Default)]
struct OpenFile {
    /// Its location, for calls that resolve a path relative to it. `None` for a system file.
    dir: Option<OpenDir>,
    /// The meter that charges for writes to it. `None` if it can't use any disk space.
    meter: Option<Arc<FileMeter>>,
    is_device: bool,
    is_preopened: bool,
    last_stream: LastStream,
    /// `None` if the guest uses the streams directly, rather than through a C library.
    appending: Option<Appending>,
    /// The path of a granted file that is open for writing, as it is shown in errors.
    written: Option<String>,
    _lock: Option<Arc<DatabaseLock>>,
    outer: Option<OuterFile>,
}

impl FileGate {
    /// Creates the gate of an attempt that has no directories yet.
    pub(crate) fn new(shared: Arc<SharedFiles>) -> Self {
        Self {
            shared,
            threads: FileThreads::default(),
            builtin: Builtin::ALL,
            replaced: Vec::new(),
            granted: Vec::new(),
            budget: None,
            open: BTreeMap::new(),
            readers: Arc::default(),
            tmp: None,
            tmp_history: TmpHistory::default(),
            emptied: EmptiedFiles::default(),
            locks: DatabaseLocks::default(),
        }
    }

    /// Gives the next attempt of the instance its own `max_write`.
    pub(crate) fn start_attempt(&mut self) {
        self.tmp_history = TmpHistory::default();
        self.emptied = EmptiedFiles::default();
        if let Some(budget) = &self.budget {
            budget.refill();
        }
    }

    /// Returns the share of `max_write` that the attempt has used.
    pub(crate) fn spent_writes(&self) -> f64 {
        self.budget.as_ref().map_or(0.0, |budget| budget.spent())
    }

    /// Returns whether the guest has anything open but devices and the directories that it was given.
    pub(crate) fn has_open_file(&self) -> bool {
        // A stream can outlive its descriptor. One that writes has a meter, which refers to the budget.
        let has_writer = self.budget.as_ref().is_some_and(|budget| Arc::strong_count(budget) > 1);
        let has_reader = Arc::strong_count(&self.readers) > 1;
        has_writer || has_reader || self.open.values().any(|file| !file.is_preopened && !file.is_device)
    }

    /// Returns a token for a stream that reads the file `handle`, which counts as open until the token is dropped. The
    /// stream keeps the file's disk space in use, even after the file has been deleted.
    pub(crate) fn reader_token(&self, handle: u32) -> Option<Arc<()>> {
        if self.is_device(handle) { None } else { Some(Arc::clone(&self.readers)) }
    }

    /// Returns whether `/tmp` has no entry. A library may create the directory merely by looking for a file in it.
    pub(crate) async fn is_tmp_empty(&self) -> bool {
        let Some(tmp) = &self.tmp else { return true };
        let path = tmp.path.clone();
        let is_empty = move || path.read_dir().is_ok_and(|mut entries| entries.next().is_none());
        self.threads.run(is_empty).await.unwrap_or(false)
    }

    /// Makes this attempt's file calls run on the thread pool that belongs to `job_type`. Call it before opening a
    /// directory.
    pub(crate) fn use_threads_of(&mut self, job_type: &str) -> io::Result<()> {
        self.threads = self.shared.pools.of(job_type)?;
        Ok(())
    }

    /// Creates the write budget if there is none yet, and adds `disks` to the file systems whose free space it
    /// protects.
    pub(crate) fn allow_writes(&mut self, limits: &Limits, disks: impl IntoIterator<Item = Arc<Disk>>) {
        let new = || Arc::new(WriteBudget::new(limits.max_write as u64, limits.disk_reserve, self.threads.clone()));
        let budget = self.budget.get_or_insert_with(new);
        for disk in disks {
            budget.add_disk(disk);
        }
    }

    /// Creates the attempt's `/tmp`. Call it once, when the guest first uses it.
    pub(crate) async fn create_tmp(&mut self, job_type: &str, limits: &Limits) -> Result<Dir, NoTmp> {
        self.use_threads_of(job_type)?;
        let shared = Arc::clone(&self.shared);
        let create = move || {
            let tmp = shared.tmp_dirs.create()?;
            let dir = tmp.open()?;
            let disk = shared.disks.open(&tmp.path)?;
            io::Result::Ok((dir, disk, tmp))
        };
        let (dir, disk, tmp) = self.threads.run(create).await??;
        self.tmp = Some(tmp);
        self.allow_writes(limits, disk);
        Ok(Dir::new(dir, FsPerms::ReadWrite, OpenMode::READ | OpenMode::WRITE, false))
    }

    /// Returns the system file at `path` in the directory `fd`, if there is one.
    pub(crate) fn system_file(&self, fd: u32, path: &str) -> Option<SystemFile> {
        SystemFile::at(self.dir(fd)?, path, &self.replaced)
    }

    /// Opens the host's directory that contains `file`. The guest must never get this directory.
    pub(crate) async fn open_system_dir(&mut self, job_type: &str, file: &SystemFile) -> Result<Dir, NoSystemFile> {
        self.use_threads_of(job_type).map_err(|error| file.unavailable(error))?;
        let shared = Arc::clone(&self.shared);
        let wanted = file.clone();
        let opened = self.threads.run(move || wanted.open_dir(&shared.zones, &shared.tmp_dirs)).await;
        opened.flatten().map_err(|error| file.unavailable(error))
    }

    /// Returns where the attempt's `/tmp` is on the host, if it has been created.
    pub(super) fn tmp_path(&self) -> Option<&Path> {
        self.tmp.as_ref().map(|tmp| tmp.path.as_path())
    }

    /// Starts removing the attempt's `/tmp`, if it was created.
    pub(crate) fn remove_tmp(&mut self) -> Option<JoinHandle<()>> {
        let tmp = self.tmp.take()?;
        Some(self.threads.spawn(move || drop(tmp)))
    }

    /// Charges a new file, directory or link against the write budget. Returns `None` if nothing is writable.
    pub(crate) fn create(&self) -> Result<Option<Charge>, WriteRefused> {
        self.budget.as_ref().map(WriteBudget::create).transpose()
    }

    /// Returns a meter for a file of `size` bytes, or `None` if nothing is writable.
    pub(crate) fn new_meter(&self, size: u64) -> Option<FileMeter> {
        self.budget.as_ref().map(|budget| FileMeter::new(Arc::clone(budget), size))
    }

    /// Records that `fd` is a preopened directory.
    pub(crate) fn mounted(&mut self, fd: u32, dir: OpenDir) {
        self.open.insert(fd, OpenFile { dir: Some(dir), is_preopened: true, ..OpenFile::default() });
    }

    /// Records that `fd` was opened through the directory `parent`, and has `size` bytes.
    pub(crate) fn opened(&mut self, parent: u32, fd: u32, size: u64) {
        let dir = self.dir(parent).map(OpenDir::inner);
        let meter = self.new_meter(size).map(Arc::new);
        self.open.insert(fd, OpenFile { dir, meter, appending: Some(Appending::default()), ..OpenFile::default() });
    }

    pub(crate) fn opened_system_file(&mut self, fd: u32, file: &SystemFile) {
        self.open.insert(fd, OpenFile { is_device: file.is_device(), ..OpenFile::default() });
    }

    pub(crate) fn dir(&self, fd: u32) -> Option<&OpenDir> {
        self.open.get(&fd)?.dir.as_ref()
    }

    /// Whether `fd` is in the attempt's own `/tmp`.
    pub(super) fn is_in_tmp(&self, fd: u32) -> bool {
        self.tmp.is_some() && self.dir(fd).is_some_and(|dir| &*dir.mount == TMP)
    }

    pub(crate) fn meter(&self, fd: u32) -> Option<Arc<FileMeter>> {
        self.open.get(&fd)?.meter.clone()
    }

    /// Whether `fd` is one of the host's devices, whose timestamps the guest must not change.
    pub(crate) fn is_device(&self, fd: u32) -> bool {
        self.open.get(&fd).is_some_and(|file| file.is_device)
    }

    /// Returns the position of a new WASI 0.2 stream of `fd`.
    pub(super) fn new_stream(&mut self, fd: u32, direction: Direction, place: Place) -> Position {
        match self.open.get_mut(&fd) {
            Some(file) if !file.is_device => file.last_stream.follow(direction, place),
            _ => Position::independent(place),
        }
    }

    pub(super) fn appending(&mut self, fd: u32) -> Option<&mut Appending> {
        self.open.get_mut(&fd)?.appending.as_mut()
    }

    /// Records that `fd` is a regular file in a granted directory. `written` is its path if it is open for writing.
    pub(super) fn opened_granted_file(&mut self, fd: u32, written: Option<String>, lock: Option<Arc<DatabaseLock>>) {
        if let Some(file) = self.open.get_mut(&fd) {
            file.written = written;
            file._lock = lock;
        }
    }

    /// Returns the paths of the granted files that are open for writing.
    pub(crate) fn written_files(&self) -> impl Iterator<Item = &str> {
        self.open.values().filter_map(|file| file.written.as_deref())
    }

    /// Returns the path of a database that the guest is waiting to open, because another attempt has it open.
    pub(crate) fn awaited_database(&self) -> Option<&str> {
        self.locks.awaited.as_deref()
    }

    /// Records that `fd` is the regular `file` at `path` in `/tmp`.
    pub(super) fn opened_tmp_file(&mut self, fd: u32, file: Arc<File>, path: String) {
        if let Some(open) = self.open.get_mut(&fd) {
            open.outer = self.tmp_history.open(file, path);
        }
    }

    /// Returns the files in `/tmp` that the guest has opened outside steps, and not closed.
    pub(super) fn outer_files(&mut self) -> impl Iterator<Item = &mut OuterFile> {
        self.open.values_mut().filter_map(|file| file.outer.as_mut())
    }

    pub(super) fn outer_file(&mut self, fd: u32) -> Option<&mut OuterFile> {
        self.open.get_mut(&fd)?.outer.as_mut()
    }

    /// Makes the position of the next stream of `fd` independent of the previous stream's.
    pub(crate) fn unpair_streams(&mut self, fd: u32) {
        if let Some(file) = self.open.get_mut(&fd) {
            file.last_stream = LastStream::default();
            file.appending = None;
        }
    }

    pub(crate) fn renumbered(&mut self, from: u32, to: u32) {
        match self.open.remove(&from) {
            Some(file) => self.open.insert(to, file),
            None => self.open.remove(&to),
        };
    }

    pub(crate) fn closed(&mut self, fd: u32) {
        self.open.remove(&fd);
    }
}

impl Drop for FileGate {
    fn drop(&mut self) {
        self.remove_tmp();
    }
}
