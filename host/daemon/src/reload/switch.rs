//! Decides which job types take their new settings now, and which wait for their new plugin. Pure: no clock, no I/O.
//!
//! The old plugin may need a grant that the new one doesn't, so a type's grants and its plugin change together.
//! A removed grant can't wait, because anyone who can break the plugin's file could then keep it.

use std::collections::BTreeSet;

use jobq_config::Settings;
use jobq_queue::JobType;
use jobq_worker::JobTypeOptions;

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

/// Returns the options of a postponed type's old plugin, if the `new` ones revoke any of its grants.
///
/// While the new plugin `is_loading`, the type's jobs wait for it, instead of failing for lack of that grant.
pub(super) fn without_revoked(old: &JobTypeOptions, new: &JobTypeOptions, is_loading: bool) -> Option<JobTypeOptions> {
    let grants = old.grants.common_with(&new.grants);
    let read_results = old.read_results.intersection(&new.read_results);
    if grants == old.grants && read_results == old.read_results {
        return None;
    }
    let is_out_of_service = old.is_out_of_service || new.is_out_of_service || is_loading;
    Some(JobTypeOptions { grants, read_results, is_out_of_service, ..old.clone() })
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
