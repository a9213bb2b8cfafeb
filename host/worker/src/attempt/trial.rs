//! Decides whether an attempt counts towards the trial of a plugin version.

use jobq_queue::{Claimed, Digest, Outcome, TrialAttempt};

use crate::JobTypeOptions;
use crate::state::PoolState;

/// What is needed to count one attempt towards the trial of the plugin version that runs it.
pub(super) struct AttemptTrial<'a> {
    job: &'a Claimed,
    /// The plugin version that runs, or `None` for a native handler.
    digest: Option<Digest>,
    type_options: &'a JobTypeOptions,
    /// If `true`, the attempt counts towards the trial however it ends. If `false`, it counts only if it ends badly.
    /// This starts as `true` for a version that is on trial or quarantined.
    is_counted: bool,
}

impl<'a> AttemptTrial<'a> {
    /// Looks up whether the plugin version `digest` has passed its trial. Call this before the guest starts, because
    /// the trial can end while the guest runs.
    pub(super) fn begin(
        pool: &PoolState,
        job: &'a Claimed,
        digest: Option<Digest>,
        type_options: &'a JobTypeOptions,
    ) -> Self {
        let is_counted = digest.is_some_and(|digest| pool.counted_versions.contains(&job.job_type, digest));
        Self { job, digest, type_options, is_counted }
    }

    /// Leaves the attempt out of the trial, because it failed through no fault of the version.
    pub(super) fn excuse(&mut self) {
        self.is_counted = false;
    }

    /// Returns what the store needs to count the attempt, or `None` if the attempt doesn't count.
    ///
    /// A bad outcome is reported to the store even if the version has already passed its trial. A job that fails on
    /// such a proven version is itself at fault, so a later version won't be blamed for failing on the same job.
    pub(super) fn end(self, outcome: Outcome) -> Option<Box<TrialAttempt>> {
        let rules = self.type_options.trial.as_ref()?;
        let digest = self.digest?;
        if !self.is_counted && !rules.on.contains(&outcome) {
            return None;
        }
        Some(Box::new(TrialAttempt {
            job_type: self.job.job_type.clone(),
            digest,
            scheduled_at: self.job.scheduled_at,
            rules: rules.clone(),
            dead_on: self.type_options.policy.dead_on.clone(),
        }))
    }
}
