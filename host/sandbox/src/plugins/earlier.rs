//! Versions that are no longer in the plugin directory and may have to serve again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::admission::Digest;
use super::loader::Ticket;
use super::version::Version;
use crate::LoadOptions;

/// Earlier plugin versions, by SHA-256 and by how they were loaded.
#[derive(Default)]
pub(super) struct EarlierVersions {
    versions: BTreeMap<(Digest, LoadOptions), Earlier>,
}

enum Earlier {
    /// The version is being loaded from its copy in the cache.
    Loading {
        _ticket: Ticket,
    },
    Loaded(Arc<Version>),
    /// The cache has no copy of the version, or the copy doesn't load.
    Missing,
}

impl EarlierVersions {
    /// Keeps a version that has just been replaced, so that a rollback needn't load it again.
    pub(super) fn add(&mut self, version: Arc<Version>) {
        let key = (version.digest(), version.options().clone());
        self.versions.insert(key, Earlier::Loaded(version));
    }

    /// Records the result of loading a copy from the cache. `version` is `None` if loading failed.
    pub(super) fn loaded(&mut self, digest: Digest, options: LoadOptions, version: Option<Version>) {
        let version = version.map_or(Earlier::Missing, |version| Earlier::Loaded(Arc::new(version)));
        self.versions.insert((digest, options), version);
    }

    /// Returns the loaded version with this digest, preferably one that was loaded with `options`.
    pub(super) fn get(&self, digest: Digest, options: &LoadOptions) -> Option<&Arc<Version>> {
        if let Some(Earlier::Loaded(version)) = self.versions.get(&(digest, options.clone())) {
            return Some(version);
        }
        let mut others = self.versions.iter().filter(|((other, _), _)| *other == digest);
        others.find_map(|(_, version)| match version {
            Earlier::Loaded(version) => Some(version),
            Earlier::Loading { .. } | Earlier::Missing => None,
        })
    }

    /// Calls `load` for those of the first `count` versions in `digests` that are neither loaded nor loading. Versions
    /// that are known to be missing don't count.
    pub(super) fn prepare(
        &mut self,
        digests: &[Digest],
        options: &LoadOptions,
        count: usize,
        load: impl Fn(Digest) -> Ticket,
    ) {
        let is_missing =
            |digest: &&Digest| matches!(self.versions.get(&(**digest, options.clone())), Some(Earlier::Missing));
        let wanted: Vec<Digest> = digests.iter().filter(|digest| !is_missing(digest)).take(count).copied().collect();
        for digest in wanted {
            self.versions
                .entry((digest, options.clone()))
                .or_insert_with(|| Earlier::Loading { _ticket: load(digest) });
        }
    }

    pub(super) fn is_loading(&self) -> bool {
        self.versions.values().any(|version| matches!(version, Earlier::Loading { .. }))
    }

    /// Forgets every version that isn't in `digests`, and stops loading it.
    pub(super) fn retain(&mut self, digests: &BTreeSet<Digest>) {
        self.versions.retain(|(digest, _), _| digests.contains(digest));
    }
}
