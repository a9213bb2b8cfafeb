//! The granted files that code outside steps has emptied, as by opening them with mode `w`.
//!
//! A replay empties such a file again, and skips the steps that had filled it. What the code outside steps writes comes
//! back, though. That code runs after each outcome, so only a change between a step's beginning and the next outcome is
//! known to be a step's.

use std::collections::BTreeMap;

/// The most files that are watched in one attempt.
const MAX_FILES: usize = 16;

/// The handle of a directory, and a path in it.
pub(super) type Location = (u32, String);

/// The sizes of files, by their paths as they are shown in errors.
pub(super) type Sizes = BTreeMap<String, u64>;

#[derive(Default)]
pub(crate) struct EmptiedFiles {
    /// Where the files are, by their paths as they are shown in errors.
    pub(super) locations: BTreeMap<String, Location>,
    /// Their sizes as a step began, if the handler has received no outcome since.
    before: Option<Sizes>,
    /// The first of them that a step has written to.
    written: Option<String>,
}

impl EmptiedFiles {
    /// Returns whether a replay would lose what a step has written.
    pub(crate) const fn has_written(&self) -> bool {
        self.written.is_some()
    }

    /// Called when the handler is about to receive the outcome of a step or a wait.
    pub(crate) fn note_outcome(&mut self) {
        self.before = None;
    }

    pub(super) fn add(&mut self, path: String, location: Location) {
        if self.locations.len() < MAX_FILES {
            self.locations.insert(path, location);
        }
    }

    pub(super) fn begin_step(&mut self, now: Sizes) {
        self.before.get_or_insert(now);
    }

    /// Returns a file that this step, or an earlier one of the attempt, has written to.
    pub(super) fn finish_step(&mut self, now: Sizes) -> Option<String> {
        let before = self.before.take().unwrap_or_default();
        let grown = now.into_iter().find(|(path, size)| before.get(path).is_some_and(|earlier| size > earlier));
        self.written = self.written.take().or(grown.map(|(path, _)| path));
        self.written.clone()
    }
}
