//! Overlooks the moment in which a script is missing because it is being saved. Pure: no clock, no I/O.
//!
//! Some editors move the old file away before they write the new one. If that counted as a removal, the working version
//! would be gone when the new one turns out to have a mistake.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::names::FileName;
use crate::Language;

/// How long a script has to be missing before it counts as removed.
const GRACE: Duration = Duration::from_millis(100);

/// The scripts that have just disappeared, and when each was first missed.
#[derive(Default)]
pub(super) struct Removals(BTreeMap<FileName, Instant>);

impl Removals {
    /// Adds to `found` those of the `known` scripts that have only just disappeared. Returns whether there are any.
    pub(super) fn delay<T: Clone>(
        &mut self,
        known: &BTreeMap<FileName, T>,
        found: &mut BTreeMap<FileName, T>,
        now: Instant,
    ) -> bool {
        let earlier = std::mem::take(&mut self.0);
        for (name, file) in known {
            if found.contains_key(name) || Language::of(name).is_none() {
                continue;
            }
            let missed_at = earlier.get(name).copied().unwrap_or(now);
            if now - missed_at < GRACE {
                self.0.insert(name.clone(), missed_at);
                found.insert(name.clone(), file.clone());
            }
        }
        !self.0.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_counts_as_removed_once_it_has_stayed_away() {
        let known = BTreeMap::from([("a.ts".to_owned(), ()), ("b.wasm".to_owned(), ())]);
        let mut removals = Removals::default();
        let start = Instant::now();
        for (elapsed, expected) in [(Duration::ZERO, &["a.ts"][..]), (GRACE / 2, &["a.ts"]), (GRACE, &[])] {
            let mut found = BTreeMap::new();
            assert_eq!(removals.delay(&known, &mut found, start + elapsed), !expected.is_empty());
            assert_eq!(found.keys().collect::<Vec<_>>(), expected);
        }
    }
}
