//! Decides which job types take their new settings now, and which wait for their new plugin. Pure: no clock, no I/O.
//!
//! The old plugin may need a grant that the new one doesn't, so a type's grants and its plugin change together.

use std::collections::BTreeSet;

use jobq_config::Settings;
use jobq_queue::JobType;

/// Returns the types that keep the options of `in_effect` instead of taking those of `accepted`. `upgrades` are the
/// types whose plugin file isn't the version that serves them.
pub(super) fn postponed(in_effect: &Settings, accepted: &Settings, upgrades: &BTreeSet<String>) -> Vec<JobType> {
    let mut postponed = in_effect.changed_types(accepted);
    postponed.retain(|job_type| {
        let name = job_type.as_str();
        let old = in_effect.resolve(name).options;
        let new = accepted.resolve(name).options;
        let concerns_plugin = old.grants != new.grants || old.command != new.command;
        concerns_plugin && upgrades.contains(name)
    });
    postponed
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use jobq_config::Environment;

    #[test]
    fn new_grants_wait_for_the_plugin_and_new_limits_do_not() {
        let parse = |text| jobq_config::check(text, "jobq.toml", Path::new(""), &Environment::default()).unwrap();
        let old = parse("[jobs.a]\nenv = { A = '1' }");
        let waits =
            |new, upgrade: &str| !postponed(&old, &parse(new), &BTreeSet::from([upgrade.to_owned()])).is_empty();
        assert!(waits("[jobs.a]\nenv = { B = '1' }", "a"));
        assert!(!waits("[jobs.a]\nenv = { B = '1' }", "b"));
        assert!(!waits("[jobs.a]\nenv = { A = '1' }\nmax_running = 1", "a"));
    }
}
