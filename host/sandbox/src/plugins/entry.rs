//! What the registry publishes about each job type, and the log lines about its changes.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::SystemTime;

use super::names::FileName;
use super::pin::Digest;
use super::state::State;
use super::version::Version;

/// The plugin file and the active version of one job type.
#[derive(Clone)]
pub struct Entry {
    /// The file that should serve the type.
    pub file: FileName,
    /// The state of that file.
    pub state: State,
    /// When the file entered that state.
    pub since: SystemTime,
    /// The active version. While the file is compiling, broken, held or refused, this is an earlier version of it, or
    /// of the file that the settings named before.
    pub version: Option<Arc<Version>>,
    /// The SHA-256 of a version that will serve as soon as it is [approved](super::Registry::approve).
    pub candidate: Option<[u8; 32]>,
}

impl Entry {
    /// Returns the file's state and the SHA-256 of the active version.
    pub(super) fn served(&self) -> (&State, Option<Digest>) {
        (&self.state, self.version.as_ref().map(|version| version.digest()))
    }
}

/// The entry of each job type, by name.
pub(super) type Table = HashMap<String, Entry>;

/// Logs which version now serves a type, or why the type's newest version doesn't.
pub(super) fn log_change(job_type: &str, old: Option<&Entry>, new: &Entry) {
    let serving = |entry: &Entry| entry.version.as_ref().map(|version| version.digest());
    match (&new.state, serving(new)) {
        (State::Refused(reason) | State::Held(reason), serving) if old.is_none_or(|old| old.state != new.state) => {
            let effect = match serving {
                Some(digest) => format!("version {} is serving", short(digest)),
                None => "its jobs will wait".to_owned(),
            };
            let state = new.state.as_str();
            tracing::error!("plugin `{}` is {state} for type `{job_type}`: {reason}; {effect}", new.file);
        }
        (_, Some(digest)) if old.and_then(serving) != Some(digest) => {
            tracing::info!("plugin `{}` serves `{job_type}`: {}", new.file, short(digest));
        }
        _ => {}
    }
    if let Some(candidate) = new.candidate
        && old.is_none_or(|old| old.candidate != new.candidate)
    {
        tracing::debug!("version {} of plugin `{}` is loaded, and waits for approval", short(candidate), new.file);
    }
}

/// The first characters of a digest, as `jobq plugin list` shows it.
fn short(digest: Digest) -> String {
    hex::encode(&digest[..6])
}

/// Whether any entry was added, removed or changed, ignoring [`Entry::since`].
pub(super) fn differs(old: &Table, new: &Table) -> bool {
    let same = |a: &Entry, b: &Entry| {
        // Compare versions by pointer rather than by digest, because the same file may have been compiled again with or
        // without fuel counting.
        let version = |entry: &Entry| entry.version.as_ref().map(Arc::as_ptr);
        a.state == b.state && a.file == b.file && a.candidate == b.candidate && version(a) == version(b)
    };
    old.len() != new.len() || new.iter().any(|(name, entry)| !old.get(name).is_some_and(|other| same(entry, other)))
}
