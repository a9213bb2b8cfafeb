//! The files that steps write and that don't outlast the attempt: those in `/tmp`, and [emptied](super::emptied) ones.
//!
//! A step is stored with the names of what it has changed in `/tmp`. When a later attempt replays the step, an empty
//! stand-in takes the place of each file. The handler can list and delete a stand-in, but opening it ends the job. So
//! does reading from a file that the handler had already opened.

use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wasmtime::component::Resource;
use wasmtime_wasi::p2::bindings::filesystem::types::{DescriptorType, HostDescriptor as _, PathFlags};
use wasmtime_wasi::p2::{FsError, FsResult};

use super::descriptor::{Files, TMP};
use super::emptied::Sizes;
use super::tmp_history::{Snapshot, Stored};
use super::tmp_listing::{STAND_IN, apply, list, stamp};
use crate::grants::secrets::Secrets;
use crate::services::steps::Refusal;

/// What is stored with a step.
#[derive(Serialize, Deserialize)]
struct FileChanges {
    tmp: Option<Stored>,
    /// An emptied file that the steps up to this one have written to.
    emptied: Option<String>,
}

impl Files<'_> {
    /// Notes the state of the files as the step `name` begins.
    pub(crate) async fn begin_step(&mut self, name: &str) {
        let sizes = self.emptied_sizes().await;
        self.gate.emptied.begin_step(sizes);
        let now = self.snapshot().await;
        self.gate.tmp_history.begin(name, now);
    }

    /// Forgets a step that has failed.
    pub(crate) async fn fail_step(&mut self, name: &str) {
        self.gate.emptied.note_outcome();
        let now = self.snapshot().await;
        self.gate.tmp_history.end(name, &now.listing);
    }

    /// Returns what the step `name` has changed, in the form in which it is stored.
    pub(crate) async fn finish_step(&mut self, name: &str, secrets: &Secrets) -> Option<String> {
        let sizes = self.emptied_sizes().await;
        let emptied = self.gate.emptied.finish_step(sizes);
        let now = self.snapshot().await;
        let tmp = self.gate.tmp_history.finish(name, &now, |path| secrets.found_in(path).is_some());
        if tmp.is_none() && emptied.is_none() {
            return None;
        }
        serde_json::to_string(&FileChanges { tmp, emptied }).ok()
    }

    /// Repeats the `stored` changes of the step `name`, or ends the job if this attempt has undone them.
    pub(crate) async fn replay_step(&mut self, name: &str, stored: &str) -> wasmtime::Result<()> {
        let FileChanges { tmp, emptied } = serde_json::from_str(stored)?;
        if let Some(path) = emptied.filter(|path| self.gate.emptied.locations.contains_key(path)) {
            return Err(Refusal::Fatal(format!(
                "what step `{name}` wrote to {path} is lost: code outside steps runs in every attempt, and has emptied \
                 the file again. Create the file in a step, and append to it in later ones. \
                 `jobq retry ID --from {name}` then writes it again"
            ))
            .into());
        }
        let Some(stored) = tmp else { return Ok(()) };
        self.add_stand_ins(name, &stored).await
    }

    async fn add_stand_ins(&mut self, name: &str, stored: &Stored) -> wasmtime::Result<()> {
        self.real(Resource::new_borrow(TMP)).await?;
        let Some(tmp) = self.gate.tmp_path().map(Path::to_owned) else { return Ok(()) };
        let before = self.snapshot().await;
        let changes = self.gate.tmp_history.replay(name, stored, &before.listing);
        for file in self.gate.outer_files() {
            file.is_lost |= stored.written.contains(&before.open.range(..file.number).count());
        }
        let after = self.gate.threads.run(move || apply(&tmp, &changes).map(|()| list(&tmp))).await??;
        self.gate.tmp_history.end(name, &after);
        Ok(())
    }

    /// Ends the job if `path` in the directory `dir` is a stand-in. With `or_directory`, also if it may contain one.
    pub(super) async fn refuse_lost_file(&mut self, dir: u32, path: &str, or_directory: bool) -> FsResult<()> {
        let Some(step) = self.gate.tmp_history.first_lost.clone() else { return Ok(()) };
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
        Err(lost(&path, &step))
    }

    /// Ends the job if a replayed step had written to the open file `fd`.
    pub(super) fn refuse_lost_contents(&mut self, fd: u32) -> FsResult<()> {
        let Some(step) = self.gate.tmp_history.first_lost.clone() else { return Ok(()) };
        match self.gate.outer_file(fd) {
            Some(file) if file.is_lost => Err(lost(&file.path, &step)),
            _ => Ok(()),
        }
    }

    async fn emptied_sizes(&mut self) -> Sizes {
        let mut sizes = Sizes::new();
        for (path, (dir, name)) in self.gate.emptied.locations.clone() {
            let stat = self.inner.stat_at(Resource::new_borrow(dir), PathFlags::SYMLINK_FOLLOW, name);
            if let Ok(stat) = self.gate.threads.scope(stat).await {
                sizes.insert(path, stat.size);
            }
        }
        sizes
    }

    async fn snapshot(&mut self) -> Snapshot {
        let Some(tmp) = self.gate.tmp_path().map(Path::to_owned) else { return Snapshot::default() };
        let files: Vec<_> = self.gate.outer_files().map(|outer| (outer.number, Arc::clone(&outer.file))).collect();
        let take = move || {
            let open = files.iter().filter_map(|(number, file)| Some((*number, stamp(&file.metadata().ok()?))));
            Snapshot { listing: list(&tmp), open: open.collect() }
        };
        self.gate.threads.run(take).await.unwrap_or_default()
    }
}

fn lost(path: &str, step: &str) -> FsError {
    FsError::trap(Refusal::Fatal(format!(
        "{path} is lost: it was written while a step of an earlier attempt was running, and each attempt has its own \
         /tmp. Keep the file in a directory that `dirs` grants, or write, use and delete it in one step. \
         `jobq retry ID --from {step}` then writes it again"
    )))
}
