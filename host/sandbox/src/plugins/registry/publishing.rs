//! Decides which of its loaded versions serves each job type, and publishes the result.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::SystemTime;

use super::state::{RegistryThread, TypeSource, unit_of};
use crate::plugins::admission::{Admission, Digest, Newest};
use crate::plugins::approval::{Approvals, Switch, Upgrade, switch};
use crate::plugins::entry::{Entry, Table, differs, log_change};
use crate::plugins::loader::LoadFrom;
use crate::plugins::state::State;
use crate::plugins::version::Version;

/// The number of versions kept loaded per type: the active one, and one to roll back to.
const VERSIONS: usize = 2;

impl RegistryThread {
    /// Publishes which version serves each type, and starts loading the earlier versions that a rollback would need.
    pub(super) fn publish(&mut self) {
        for wanted in self.types.values_mut() {
            let is_loaded = self.units.get(&unit_of(&wanted.source)).is_some_and(|unit| unit.version.is_some());
            if is_loaded && let Some(previous) = wanted.previous.take() {
                self.earlier.add(previous);
            }
        }
        self.load_earlier();

        let old = self.table.load_full();
        let mut table = Table::new();
        for (name, wanted) in &self.types {
            let serving = old.get(name).and_then(|entry| entry.version.as_ref());
            if let Some(entry) = self.entry(wanted, serving) {
                table.insert(name.clone(), entry);
            }
        }
        // An approval is valid only once. If the same version is deployed again, its settings may have changed.
        for (name, wanted) in &mut self.types {
            if table.get(name).is_none_or(|entry| entry.candidate.is_none()) {
                wanted.approval = None;
            }
        }

        if differs(&old, &table) {
            for (name, entry) in &table {
                log_change(name, old.get(name), entry);
                self.loads.count(name, old.get(name).map(Entry::served), entry.served());
            }
            self.table.store(Arc::new(table));
            self.changes.send_modify(|change| *change += 1);
        }
    }

    /// Returns the new entry of a type. `serving` is the version in its current entry.
    fn entry(&self, wanted: &TypeSource, serving: Option<&Arc<Version>>) -> Option<Entry> {
        let source = &wanted.source;
        let unit = self.units.get(&unit_of(source))?;
        let (state, since) = unit.state.clone().unwrap_or((State::Compiling, SystemTime::now()));
        let file = source.file.clone();
        let Some(newest) = self.newest_of(wanted) else {
            return Some(Entry { file, state, since, version: None, newest: None, candidate: None });
        };

        let choice = source.admission.choose(newest.digest(), wanted.admitted.as_ref());
        let find = |digest: &Digest| {
            if *digest == newest.digest() { Some(newest) } else { self.earlier.get(*digest, &source.options) }
        };
        let chosen = choice.versions.iter().find_map(find);
        let switch = match chosen {
            Some(chosen) if self.approvals == Approvals::Required => {
                let serving = serving.map(|version| version.digest());
                switch(serving, chosen.digest(), &choice.newest, wanted.approval.as_ref())
            }
            _ => Switch::Now,
        };
        let version = if switch == Switch::Now { chosen.cloned() } else { serving.cloned() };
        let candidate = match switch {
            Switch::AfterApproval | Switch::Held(_) => chosen.map(|version| version.digest()),
            Switch::Now | Switch::AfterAdmission => None,
        };
        let state = match (state, choice.newest, switch) {
            (State::Serving, Newest::Undecided, _) | (State::Serving, _, Switch::AfterApproval) => State::Compiling,
            (State::Serving, Newest::Refused(reason), _) => State::Refused(reason),
            (State::Serving, _, Switch::Held(reason)) => State::Held(reason),
            (state, ..) => state,
        };
        let newest = match &unit.version {
            Some(version) if source.admission == Admission::Named => Some(version.digest()),
            _ => None,
        };
        Some(Entry { file, state, since, version, newest, candidate })
    }

    /// Loads the earlier versions that a type may have to roll back to, and drops those that no type needs.
    fn load_earlier(&mut self) {
        let mut needed = BTreeSet::new();
        for wanted in self.types.values() {
            let Some(newest) = self.newest_of(wanted).map(|version| version.digest()) else { continue };
            let mut versions = wanted.source.admission.choose(newest, wanted.admitted.as_ref()).versions;
            let count = if versions.contains(&newest) { VERSIONS - 1 } else { VERSIONS };
            versions.retain(|digest| *digest != newest);

            let options = &wanted.source.options;
            let load =
                |digest| self.loader.request(wanted.source.file.clone(), LoadFrom::Copy(digest), options.clone());
            self.earlier.prepare(&versions, options, count, load);
            needed.extend(versions);
        }
        self.earlier.retain(&needed);
    }

    /// Returns the newest loaded version of a type. If the settings have switched the type to a file that isn't loaded
    /// yet, that is the version that served before the switch.
    fn newest_of<'a>(&'a self, wanted: &'a TypeSource) -> Option<&'a Arc<Version>> {
        let unit = self.units.get(&unit_of(&wanted.source));
        unit.and_then(|unit| unit.version.as_ref()).or(wanted.previous.as_ref())
    }

    /// Returns the types that an earlier version serves while their file can't yet.
    pub(super) fn upgrades(&self) -> BTreeMap<String, Upgrade> {
        let table = self.table.load();
        let mut upgrades = BTreeMap::new();
        for (name, wanted) in &self.types {
            let Some(entry) = table.get(name) else { continue };
            let Some(version) = &entry.version else { continue };
            let Some(Ok(fingerprint)) = self.files.get(&entry.file) else { continue };
            // A script that is only loaded again for its new variables is no new version, and can run with them already.
            // If its settings waited for that load, top-level code could prevent the removal of a secret by failing.
            let is_same_script = self.loaded_scripts.get(&entry.file) == Some(&(fingerprint.clone(), version.digest()));
            if is_same_script && version.options().metering == wanted.source.options.metering {
                continue;
            }

            let loaded = self.units.get(&unit_of(&wanted.source)).and_then(|unit| unit.fingerprint.as_ref());
            if loaded != Some(fingerprint) || entry.state == State::Compiling {
                upgrades.insert(name.clone(), Upgrade::Loading);
            } else if matches!(entry.state, State::Broken(_) | State::Held(_)) {
                upgrades.insert(name.clone(), Upgrade::Stalled);
            }
        }
        upgrades
    }
}
