//! The files that steps leave in `/tmp`, which doesn't outlast the attempt.
//!
//! A step is stored with the names of what it has changed there. When a later attempt replays the step, an empty
//! stand-in takes the place of each file. The handler can list and delete a stand-in, but opening it ends the job.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustix::fs::{AtFlags, CWD, Mode, OFlags, mkdirat, openat, unlinkat};
use serde::{Deserialize, Serialize};
use wasmtime::component::Resource;
use wasmtime_wasi::p2::bindings::filesystem::types::{DescriptorType, HostDescriptor as _, PathFlags};
use wasmtime_wasi::p2::{FsError, FsResult};

use super::descriptor::{Files, TMP};
use super::path::open_subdir;
use crate::grants::secrets::Secrets;
use crate::services::steps::Refusal;

/// The most entries of `/tmp` that are compared.
const MAX_ENTRIES: usize = 1_000;

/// The most listings that are kept for running steps.
const MAX_LISTINGS: usize = 8;

/// The most bytes of a path that is listed.
const MAX_PATH: usize = 512;

/// The most bytes of names that are stored with one step.
const MAX_NAMES: usize = 4 << 10;

/// The modification time that marks a stand-in, in seconds since the Unix epoch. It stays with a renamed file.
const STAND_IN: u64 = 86_399;

/// The entries of `/tmp` by their relative paths. A file has its size and modification time, and a directory has `None`.
type Listing = BTreeMap<String, Option<(u64, SystemTime)>>;

/// What a step has made of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Change {
    File(u64),
    Directory,
    Removed,
}

/// What the steps of one attempt have done to `/tmp`.
#[derive(Default)]
pub(crate) struct StepFiles {
    /// What `/tmp` held when each running step began. Steps that begin together share a listing.
    before: BTreeMap<String, Arc<Listing>>,
    /// Whether a file that a step has written in this attempt was still there when the latest step ended.
    has_live_file: bool,
    /// The first replayed step that has left a stand-in.
    first_lost: Option<String>,
}

impl StepFiles {
    /// Returns whether a new attempt would lose a file that a later step may need. Once a job has gone on without its
    /// files, they are taken for leftovers.
    pub(crate) const fn may_be_needed(&self) -> bool {
        self.has_live_file && self.first_lost.is_none()
    }
}

impl Files<'_> {
    /// Notes what `/tmp` holds as the step `name` begins.
    pub(crate) async fn begin_step(&mut self, name: &str) {
        let listing = self.list_tmp().await;
        if listing.is_empty() {
            return;
        }
        let before = &mut self.gate.step_files.before;
        // Beyond the limit, a step answers for the changes since another running step began.
        let is_full = before.len() >= MAX_LISTINGS;
        let shared = before.values().find(|known| is_full || ***known == listing).cloned();
        before.insert(name.to_owned(), shared.unwrap_or_else(|| Arc::new(listing)));
    }

    /// Forgets a step that has failed.
    pub(crate) fn fail_step(&mut self, name: &str) {
        self.gate.step_files.before.remove(name);
    }

    /// Returns what the step `name` has changed in `/tmp`, in the form in which it is stored.
    pub(crate) async fn finish_step(&mut self, name: &str, secrets: &Secrets) -> Option<String> {
        let after = self.list_tmp().await;
        let files = &mut self.gate.step_files;
        let mut changes = changes(&files.before.remove(name).unwrap_or_default(), &after);
        let has_written = changes.values().any(|change| matches!(change, Change::File(_)));
        files.has_live_file = has_written || (files.has_live_file && after.values().any(Option::is_some));

        let mut size = 0;
        changes.retain(|path, _| {
            size += path.len();
            size <= MAX_NAMES && secrets.found_in(path).is_none()
        });
        if changes.is_empty() { None } else { serde_json::to_string(&changes).ok() }
    }

    /// Repeats the `stored` changes of the step `name`, with a stand-in for each file.
    pub(crate) async fn replay_step(&mut self, name: &str, stored: &str) -> wasmtime::Result<()> {
        let changes: BTreeMap<String, Change> = serde_json::from_str(stored)?;
        self.real(Resource::new_borrow(TMP)).await?;
        let Some(tmp) = self.gate.tmp_path().map(Path::to_owned) else { return Ok(()) };
        if changes.values().any(|change| matches!(change, Change::File(_))) {
            self.gate.step_files.first_lost.get_or_insert_with(|| name.to_owned());
        }
        Ok(self.gate.threads.run(move || apply(&tmp, &changes)).await??)
    }

    /// Ends the job if `path` in the directory `dir` is a stand-in. With `or_directory`, also if it may contain one.
    pub(super) async fn refuse_lost_file(&mut self, dir: u32, path: &str, or_directory: bool) -> FsResult<()> {
        let Some(step) = self.gate.step_files.first_lost.clone() else { return Ok(()) };
        if !self.gate.is_in_tmp(dir) {
            return Ok(());
        }
        let real = self.real(Resource::new_borrow(dir)).await?;
        let stat = self.inner.stat_at(real, PathFlags::SYMLINK_FOLLOW, path.to_owned());
        let Ok(stat) = self.gate.threads.scope(stat).await else { return Ok(()) };
        let is_stand_in = stat.data_modification_timestamp.is_some_and(|time| time.seconds == STAND_IN);
        if !(is_stand_in || (or_directory && stat.type_ == DescriptorType::Directory)) {
            return Ok(());
        }
        let path = self.gate.dir(dir).map(|dir| dir.show(&self.denials.shown(path))).unwrap_or_default();
        Err(FsError::trap(Refusal::Fatal(format!(
            "{path} is lost: a step wrote it in an earlier attempt, and each attempt has its own /tmp. Keep the file \
             in a directory that `dirs` grants, or use it in only one step. `jobq retry ID --from {step}` then writes \
             it again"
        ))))
    }

    async fn list_tmp(&mut self) -> Listing {
        let Some(tmp) = self.gate.tmp_path().map(Path::to_owned) else { return Listing::new() };
        self.gate.threads.run(move || list(&tmp)).await.unwrap_or_default()
    }
}

/// Lists the first entries below `tmp`, without following symbolic links.
fn list(tmp: &Path) -> Listing {
    let mut listing = Listing::new();
    let mut dirs = vec![PathBuf::new()];
    while let Some(dir) = dirs.pop() {
        let entries = fs::read_dir(tmp.join(&dir)).into_iter().flatten().flatten();
        for entry in entries.take(MAX_ENTRIES - listing.len()) {
            let path = dir.join(entry.file_name());
            let Ok(metadata) = entry.metadata() else { continue };
            let Some(name) = path.to_str().filter(|name| name.len() <= MAX_PATH) else { continue };
            let file = (metadata.len(), metadata.modified().unwrap_or(UNIX_EPOCH));
            listing.insert(name.to_owned(), (!metadata.is_dir()).then_some(file));
            if metadata.is_dir() {
                dirs.push(path);
            }
        }
    }
    listing
}

fn changes(before: &Listing, after: &Listing) -> BTreeMap<String, Change> {
    let mut changes = BTreeMap::new();
    for (path, file) in after.iter().filter(|(path, file)| before.get(*path) != Some(file)) {
        changes.insert(path.clone(), file.map_or(Change::Directory, |(size, _)| Change::File(size)));
    }
    for path in before.keys().filter(|path| !after.contains_key(*path)) {
        changes.insert(path.clone(), Change::Removed);
    }
    changes
}

/// Applies `changes` below `tmp`. It never follows a symbolic link, which the guest may have planted.
fn apply(tmp: &Path, changes: &BTreeMap<String, Change>) -> io::Result<()> {
    // The contents of a directory come after it, and have to be removed before it.
    for (path, _) in changes.iter().rev().filter(|(_, change)| **change != Change::Directory) {
        if let Ok((dir, name)) = parent_of(tmp, path, false) {
            _ = unlinkat(&dir, name, AtFlags::empty()).or_else(|_| unlinkat(&dir, name, AtFlags::REMOVEDIR));
        }
    }
    for (path, change) in changes.iter().filter(|(_, change)| **change != Change::Removed) {
        let (dir, name) = parent_of(tmp, path, true)?;
        if let Change::File(size) = *change {
            let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
            let file = File::from(openat(&dir, name, flags, Mode::RUSR | Mode::WUSR)?);
            file.set_len(size)?;
            file.set_modified(UNIX_EPOCH + Duration::from_secs(STAND_IN))?;
        } else {
            _ = mkdirat(&dir, name, Mode::RWXU);
        }
    }
    Ok(())
}

/// Opens the directory that contains `path`, and returns it with the last name.
fn parent_of<'a>(tmp: &Path, path: &'a str, creates: bool) -> io::Result<(OwnedFd, &'a str)> {
    let mut dir = open_subdir(CWD, tmp)?;
    let (parents, name) = path.rsplit_once('/').unwrap_or(("", path));
    for parent in parents.split_terminator('/') {
        if parent == ".." {
            return Err(io::ErrorKind::InvalidFilename.into());
        }
        if creates {
            _ = mkdirat(&dir, parent, Mode::RWXU);
        }
        dir = open_subdir(&dir, parent)?;
    }
    Ok((dir, name))
}
