//! What the steps of a job have done to `/tmp`.
//!
//! Code outside steps runs in every attempt, so the *outer* files and directories that it creates come back without
//! what steps had written into them, and often under another random name.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::tmp_listing::{Change, Changes, Listing, Stamp, changes};

/// The most snapshots that are kept for running steps.
const MAX_SNAPSHOTS: usize = 8;

/// The most outer entries that are taken for one that is gone.
const MAX_TWINS: usize = 4;

/// The most bytes of names that are stored with one step.
const MAX_NAMES: usize = 4 << 10;

/// An outer file that the guest has open.
pub(super) struct OuterFile {
    pub(super) file: Arc<File>,
    /// Its place in the order in which they were opened.
    pub(super) number: u64,
    /// Its path, as it is shown in errors.
    pub(super) path: String,
    /// Whether a replayed step had written to it.
    pub(super) is_lost: bool,
}

/// `/tmp` at one moment.
#[derive(Default, PartialEq, Eq)]
pub(super) struct Snapshot {
    pub(super) listing: Listing,
    /// The open outer files, by their numbers. They may have no name.
    pub(super) open: BTreeMap<u64, Stamp>,
}

/// What a step has done to `/tmp`.
#[derive(Serialize, Deserialize)]
pub(super) struct Stored {
    changes: Changes,
    /// The outer entries of the top directory as the step began, with the size of each file.
    outer: BTreeMap<String, Option<u64>>,
    /// The positions, among the open outer files, of those that the step has written to.
    pub(super) written: BTreeSet<usize>,
}

impl Stored {
    fn has_written(&self) -> bool {
        !self.written.is_empty() || self.changes.values().any(|change| matches!(change, Change::File(_)))
    }
}

#[derive(Default)]
pub(crate) struct TmpHistory {
    /// What `/tmp` held when each running step began. Steps that begin together share a snapshot.
    running: BTreeMap<String, Arc<Snapshot>>,
    /// The entries of the top directory when the latest step ended.
    known: BTreeSet<String>,
    outer: BTreeSet<String>,
    opened: u64,
    /// Whether a file that a step has written in this attempt was still there when the latest step ended.
    has_live_file: bool,
    /// The first replayed step that had written a file.
    pub(super) first_lost: Option<String>,
}

impl TmpHistory {
    /// Returns whether a new attempt would lose a file that a later step may need. Once a job has gone on without its
    /// files, they are taken for leftovers.
    pub(crate) const fn may_be_needed(&self) -> bool {
        self.has_live_file && self.first_lost.is_none()
    }

    pub(super) fn is_in_step(&self) -> bool {
        !self.running.is_empty()
    }

    /// Returns the record of a file that has just been opened, unless a step is running.
    pub(super) fn open(&mut self, file: Arc<File>, path: String) -> Option<OuterFile> {
        self.opened += 1;
        self.running.is_empty().then_some(OuterFile { file, number: self.opened, path, is_lost: false })
    }

    pub(super) fn begin(&mut self, step: &str, now: Snapshot) {
        self.note_outer(&now.listing);
        // Beyond the limit, a step answers for the changes since another running step began.
        let is_full = self.running.len() >= MAX_SNAPSHOTS;
        let shared = self.running.values().find(|known| is_full || ***known == now).cloned();
        self.running.insert(step.to_owned(), shared.unwrap_or_else(|| Arc::new(now)));
    }

    /// Called when a step has ended or has been replayed. Returns what `/tmp` held when it began.
    pub(super) fn end(&mut self, step: &str, now: &Listing) -> Arc<Snapshot> {
        self.known = top_level(now).map(|(name, _)| name.clone()).collect();
        self.running.remove(step).unwrap_or_default()
    }

    /// Ends a step, and returns what it has changed, if anything. Leaves out the names for which `is_secret` is true.
    pub(super) fn finish(&mut self, step: &str, now: &Snapshot, is_secret: impl Fn(&str) -> bool) -> Option<Stored> {
        let before = self.end(step, &now.listing);
        let has_changed = |(number, stamp): (&u64, &Stamp)| now.open.get(number).is_some_and(|later| later != stamp);
        let mut stored = Stored {
            changes: changes(&before.listing, &now.listing),
            outer: self.outer_in(&before.listing).map(|(name, size)| (name.clone(), size)).collect(),
            written: before.open.iter().enumerate().filter(|(_, file)| has_changed(*file)).map(|(at, _)| at).collect(),
        };
        let has_file = !now.open.is_empty() || now.listing.values().any(Option::is_some);
        self.has_live_file = stored.has_written() || (self.has_live_file && has_file);

        let mut size = 0;
        let mut is_stored = |name: &str| {
            size += name.len();
            size <= MAX_NAMES && !is_secret(name)
        };
        stored.outer.retain(|name, _| is_stored(name));
        stored.changes.retain(|path, _| is_stored(path));
        if stored.changes.is_empty() && stored.written.is_empty() { None } else { Some(stored) }
    }

    /// Returns the changes that repeat a `stored` step. Those of an outer entry that is gone go to each new one like it.
    pub(super) fn replay(&mut self, step: &str, stored: &Stored, now: &Listing) -> Changes {
        self.note_outer(now);
        if stored.has_written() {
            self.first_lost.get_or_insert_with(|| step.to_owned());
        }
        let mut changes = Changes::new();
        for (path, change) in &stored.changes {
            let (root, rest) = path.split_at(path.find('/').unwrap_or(path.len()));
            match stored.outer.get(root) {
                Some(old_size) if !now.contains_key(root) => {
                    let twins =
                        self.outer_in(now).filter(|(name, size)| size == old_size && !stored.outer.contains_key(*name));
                    changes.extend(twins.take(MAX_TWINS).map(|(name, _)| (format!("{name}{rest}"), *change)));
                }
                _ => changes.extend([(path.clone(), *change)]),
            }
        }
        changes
    }

    /// Whatever has appeared since the latest step ended is outer, unless a step is still running.
    fn note_outer(&mut self, now: &Listing) {
        if self.running.is_empty() {
            let is_outer = |name: &&String| self.outer.contains(*name) || !self.known.contains(*name);
            self.outer = top_level(now).map(|(name, _)| name).filter(is_outer).cloned().collect();
        }
    }

    fn outer_in<'a>(&self, listing: &'a Listing) -> impl Iterator<Item = (&'a String, Option<u64>)> {
        top_level(listing).filter(|(name, _)| self.outer.contains(*name))
    }
}

/// Returns the entries of the top directory, with the size of each file.
fn top_level(listing: &Listing) -> impl Iterator<Item = (&String, Option<u64>)> {
    listing.iter().filter(|(path, _)| !path.contains('/')).map(|(name, file)| (name, file.map(|(size, _)| size)))
}
