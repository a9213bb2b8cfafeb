//! Decides whether an attempt counts towards the trial of a plugin version.

use jobq_queue::{Claimed, Digest, Outcome, TrialAttempt};

use crate::JobTypeOptions;

/// Returns what the store needs to count an attempt on the plugin version `digest`, which is `None` unless the
/// version has yet to pass its trial. Returns `None` if `outcome` says nothing about the version.
pub(super) fn to_count(
    job: &Claimed,
    digest: Option<Digest>,
    type_options: &JobTypeOptions,
    outcome: Outcome,
) -> Option<Box<TrialAttempt>> {
    let rules = type_options.trial.as_ref()?;
    let digest = digest?;
    let is_evidence = outcome == Outcome::Completed || rules.on.contains(&outcome);
    if !is_evidence {
        return None;
    }
    Some(Box::new(TrialAttempt {
        job_type: job.job_type.clone(),
        digest,
        scheduled_at: job.scheduled_at,
        rules: rules.clone(),
        dead_on: type_options.policy.dead_on.clone(),
    }))
}
