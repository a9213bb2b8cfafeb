//! Decides which of its loaded versions serves each job type, and publishes the result.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::SystemTime;

use super::state::{RegistryThread, TypeSource, unit_of};
use crate::plugins::approval::Approvals;
use crate::plugins::entry::{Entry, Table, differs, log_change};
use crate::plugins::pin::pin_refusal;
use crate::plugins::state::State;
use crate::plugins::version::Version;

impl RegistryThread {
    /// Publishes which version serves each type.
    pub(super) fn publish(&mut self) {
        for wanted in self.types.values_mut() {
            let is_loaded = self.units.get(&unit_of(&wanted.source)).is_some_and(|unit| unit.version.is_some());
            if is_loaded {
                wanted.previous = None;
            }
        }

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
            return Some(Entry { file, state, since, version: None, candidate: None });
        };

        // Once the file has changed, the pinned version can't be loaded again, for example to count fuel.
        let is_usable_pin =
            |version: &&Arc<Version>| source.pin == Some(version.digest()) && *version.options() == source.options;
        let obstacle = self.obstacle(wanted, newest, serving);
        let (version, candidate) = match obstacle {
            None => (Some(newest), None),
            Some(State::Refused(_)) => (serving.filter(is_usable_pin), None),
            Some(_) => (serving, Some(newest.digest())),
        };
        // If the file is loading, broken or missing, report that instead of the obstacle to its last loaded version.
        let state = if state == State::Serving { obstacle.unwrap_or(state) } else { state };
        Some(Entry { file, state, since, version: version.cloned(), candidate })
    }

    /// Returns the state that keeps the loaded version `newest` out of service, or `None` if it may serve.
    fn obstacle(&self, wanted: &TypeSource, newest: &Version, serving: Option<&Arc<Version>>) -> Option<State> {
        let digest = newest.digest();
        if let Some(reason) = pin_refusal(digest, wanted.source.pin) {
            return Some(State::Refused(reason));
        }
        if self.approvals == Approvals::Automatic || serving.is_some_and(|serving| serving.digest() == digest) {
            return None;
        }
        match &wanted.approval {
            Some(approval) if approval.candidate == digest => approval.objection.clone().map(State::Held),
            _ => Some(State::Compiling),
        }
    }

    /// Returns the newest loaded version of a type. If the settings have switched the type to a file that isn't loaded
    /// yet, that is the version that served before the switch.
    fn newest_of<'a>(&'a self, wanted: &'a TypeSource) -> Option<&'a Arc<Version>> {
        let unit = self.units.get(&unit_of(&wanted.source));
        unit.and_then(|unit| unit.version.as_ref()).or(wanted.previous.as_ref())
    }

    /// Returns the types that an earlier version still serves, because their current file can't serve yet.
    pub(super) fn upgrades(&self) -> BTreeSet<String> {
        let table = self.table.load();
        let mut upgrades = BTreeSet::new();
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

            if matches!(entry.state, State::Compiling | State::Broken(_) | State::Held(_)) {
                upgrades.insert(name.clone());
            }
        }
        upgrades
    }
}
