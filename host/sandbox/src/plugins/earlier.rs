//! Versions that are no longer in the plugin directory and may have to serve again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::admission::Digest;
use super::version::Version;
use crate::Metering;

/// Earlier versions by SHA-256 and engine.
#[derive(Default)]
pub(super) struct EarlierVersions {
    versions: BTreeMap<(Digest, Metering), Earlier>,
}

enum Earlier {
    /// It is being loaded from its copy in the cache.
    Loading,
    Loaded(Arc<Version>),
    /// There is no copy of it that loads.
    Missing,
}

impl EarlierVersions {
    /// Adds a version that has been replaced.
    pub(super) fn add(&mut self, version: Arc<Version>) {
        let key = (version.digest(), version.plugin().metering());
        self.versions.insert(key, Earlier::Loaded(version));
    }

    /// A copy was loaded, or could not be.
    pub(super) fn loaded(&mut self, digest: Digest, metering: Metering, version: Option<Version>) {
        let version = version.map_or(Earlier::Missing, |version| Earlier::Loaded(Arc::new(version)));
        self.versions.insert((digest, metering), version);
    }

    /// A version; one on another engine, if it isn't loaded for this one.
    pub(super) fn get(&self, digest: Digest, metering: Metering) -> Option<&Arc<Version>> {
        let others = [Metering::Fuel, Metering::Time].into_iter().filter(|other| *other != metering);
        for metering in std::iter::once(metering).chain(others) {
            if let Some(Earlier::Loaded(version)) = self.versions.get(&(digest, metering)) {
                return Some(version);
            }
        }
        None
    }

    /// Takes up to `count` of `digests` that aren't known to be missing, and returns those that still have to be
    /// loaded.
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

    /// Whether one is being loaded.
    pub(super) fn is_loading(&self) -> bool {
        self.versions.values().any(|version| matches!(version, Earlier::Loading))
    }

    /// Those that are loaded.
    pub(super) fn all(&self) -> impl Iterator<Item = &Arc<Version>> {
        self.versions.values().filter_map(|version| match version {
            Earlier::Loaded(version) => Some(version),
            Earlier::Loading | Earlier::Missing => None,
        })
    }

    /// Forgets all but these.
    pub(super) fn retain(&mut self, digests: &BTreeSet<Digest>) {
        self.versions.retain(|(digest, _), _| digests.contains(digest));
    }
}
