//! Decides which job types take their new settings now, and which wait for their new plugin. Pure: no clock, no I/O.
//!
//! The old plugin may need a grant that the new one doesn't, so a type's grants and its plugin change together.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use jobq_queue::JobType;
use jobq_sandbox::plugins::Upgrade;

use crate::config::Settings;

/// How long an operator's request waits for plugins to load. Whoever can write a plugin must not be able to delay the
/// revocation of a grant for longer.
const REQUEST_PATIENCE: Duration = Duration::from_secs(30);

/// Returns the types that keep the options of `in_effect` instead of taking those of `accepted`.
///
/// `upgrades` are the types whose plugin file isn't the version that serves them. `requested_at` is when an operator
/// asked for the reload, if one did.
pub(super) fn postponed(
    in_effect: &Settings,
    accepted: &Settings,
    upgrades: &BTreeMap<String, Upgrade>,
    requested_at: Option<Instant>,
    now: Instant,
) -> Vec<JobType> {
    let waits_for = |upgrade: &Upgrade| match requested_at {
        None => true,
        Some(requested_at) => *upgrade == Upgrade::Loading && now - requested_at < REQUEST_PATIENCE,
    };
    let mut postponed = in_effect.changed_types(accepted);
    postponed.retain(|job_type| {
        let name = job_type.as_str();
        let old = in_effect.worker.job_types.of(name);
        let new = accepted.worker.job_types.of(name);
        let concerns_plugin = old.grants != new.grants || old.command != new.command;
        concerns_plugin && upgrades.get(name).is_some_and(waits_for)
    });
    postponed
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::config::{self, Environment};

    #[test]
    fn new_grants_wait_for_the_plugin_and_a_request_waits_only_while_it_loads() {
        let parse = |text| config::check(text, "jobq.toml", Path::new(""), &Environment::default()).unwrap();
        let old = parse("[jobs.a]\nenv = { A = '1' }");
        let start = Instant::now();
        let waits = |new, upgrade, requested_at, elapsed| {
            let upgrades = BTreeMap::from([("a".to_owned(), upgrade)]);
            !postponed(&old, &parse(new), &upgrades, requested_at, start + elapsed).is_empty()
        };
        let swapped = "[jobs.a]\nenv = { B = '1' }";
        assert!(waits(swapped, Upgrade::Loading, None, REQUEST_PATIENCE));
        assert!(waits(swapped, Upgrade::Stalled, None, REQUEST_PATIENCE));
        assert!(waits(swapped, Upgrade::Loading, Some(start), Duration::ZERO));
        assert!(!waits(swapped, Upgrade::Loading, Some(start), REQUEST_PATIENCE));
        assert!(!waits(swapped, Upgrade::Stalled, Some(start), Duration::ZERO));
        assert!(!waits("[jobs.a]\nenv = { A = '1' }\nmax_running = 1", Upgrade::Loading, None, Duration::ZERO));
    }
}
