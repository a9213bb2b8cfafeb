//! Versions that are no longer in the plugin directory and may have to serve again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::admission::Digest;
use super::version::Version;
use crate::Metering;

/// Earlier plugin versions, by SHA-256 and by whether their code counts fuel.
#[derive(Default)]
pub(super) struct EarlierVersions {
    versions: BTreeMap<(Digest, Metering), Earlier>,
}

enum Earlier {
    /// The version is being loaded from its copy in the cache.
    Loading,
    Loaded(Arc<Version>),
    /// The cache has no copy of the version, or the copy doesn't load.
    Missing,
}

impl EarlierVersions {
    /// Keeps a version that has just been replaced, so that a rollback needn't load it again.
    pub(super) fn add(&mut self, version: Arc<Version>) {
        let key = (version.digest(), version.plugin().metering());
        self.versions.insert(key, Earlier::Loaded(version));
    }

    /// Records the result of loading a copy from the cache. `version` is `None` if loading failed.
    pub(super) fn loaded(&mut self, digest: Digest, metering: Metering, version: Option<Version>) {
        let version = version.map_or(Earlier::Missing, |version| Earlier::Loaded(Arc::new(version)));
        self.versions.insert((digest, metering), version);
    }

    /// Returns the loaded version with this digest. Code that was compiled for `metering` is preferred. Otherwise, code
    /// for the other engine (with or without fuel) is returned.
    pub(super) fn get(&self, digest: Digest, metering: Metering) -> Option<&Arc<Version>> {
        let others = [Metering::Fuel, Metering::Time].into_iter().filter(|other| *other != metering);
        for metering in std::iter::once(metering).chain(others) {
            if let Some(Earlier::Loaded(version)) = self.versions.get(&(digest, metering)) {
                return Some(version);
            }
        }
        None
    }

    /// Returns the versions that the caller has to load, and marks them as loading.
    ///
    /// Only the first `count` versions in `digests` are considered, not counting versions that are known to be missing.
    /// Of these, the versions that are neither loaded nor loading are returned.
    pub(super) fn prepare(&mut self, digests: &[Digest], metering: Metering, count: usize) -> Vec<Digest> {
        let is_missing = |digest: &&Digest| matches!(self.versions.get(&(**digest, metering)), Some(Earlier::Missing));
        let wanted: Vec<Digest> = digests.iter().filter(|digest| !is_missing(digest)).take(count).copied().collect();
        let is_new = |digest: &Digest| !self.versions.contains_key(&(*digest, metering));
        let new: Vec<Digest> = wanted.into_iter().filter(is_new).collect();
        for digest in &new {
            self.versions.insert((*digest, metering), Earlier::Loading);
        }
        new
    }

    pub(super) fn is_loading(&self) -> bool {
        self.versions.values().any(|version| matches!(version, Earlier::Loading))
    }

    /// Returns the loaded versions, leaving out those that are still loading or missing.
    pub(super) fn all(&self) -> impl Iterator<Item = &Arc<Version>> {
        self.versions.values().filter_map(|version| match version {
            Earlier::Loaded(version) => Some(version),
            Earlier::Loading | Earlier::Missing => None,
        })
    }

    /// Forgets every version that isn't in `digests`.
    pub(super) fn retain(&mut self, digests: &BTreeSet<Digest>) {
        self.versions.retain(|(digest, _), _| digests.contains(digest));
    }
}
