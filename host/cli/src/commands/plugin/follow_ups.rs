//! The follow-up jobs of an attempt without a queue. They are checked by the daemon's rules, and only listed.

use std::sync::Arc;

use async_trait::async_trait;
use jobq_queue::{JobType, NewJob, OnHeldKey};
use jobq_sandbox::{FollowUp, FollowUpError, FollowUps, Owner, StartedStep, StepError, Steps};
use jobq_worker::{JobTypes, Uncommitted};
use parking_lot::Mutex;

/// What the daemon would do with a follow-up job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    /// Its step has finished, so it exists however the attempt ends.
    Committed,
    /// It exists if the attempt completes.
    OnCompletion,
    /// Its step didn't finish.
    Dropped,
}

/// Collects follow-ups, and watches the steps to see which they belong to.
pub(super) struct Collector {
    parent: JobType,
    rules: Arc<JobTypes>,
    steps: Arc<dyn Steps>,
    skips_sleeps: bool,
    uncommitted: Mutex<Uncommitted>,
    committed: Mutex<Vec<NewJob>>,
}

impl Collector {
    pub(super) fn new(parent: JobType, rules: Arc<JobTypes>, steps: Arc<dyn Steps>, skips_sleeps: bool) -> Self {
        Self { parent, rules, steps, skips_sleeps, uncommitted: Mutex::default(), committed: Mutex::default() }
    }

    /// Returns all jobs. One that another has replaced is left out.
    pub(super) fn take(&self) -> Vec<(NewJob, Fate)> {
        let committed = std::mem::take(&mut *self.committed.lock());
        let (on_completion, dropped) = self.uncommitted.lock().take();
        let mut all: Vec<(NewJob, Fate)> = Vec::new();
        for (jobs, fate) in
            [(committed, Fate::Committed), (on_completion, Fate::OnCompletion), (dropped, Fate::Dropped)]
        {
            for job in jobs {
                match all.iter_mut().find(|(other, of_other)| *of_other == fate && other.shares_key_with(&job)) {
                    Some((holder, _)) => *holder = job,
                    None => all.push((job, fate)),
                }
            }
        }
        all
    }
}

#[async_trait]
impl FollowUps for Collector {
    async fn enqueue(&self, job: FollowUp, owner: Owner) -> Result<String, FollowUpError> {
        let job = self.rules.follow_up(job)?;
        self.rules.check_follow_up(self.parent.as_str(), &job)?;
        let mut jobs = self.uncommitted.lock();
        let commits = jobs.commits(&owner)?;
        let committed =
            || self.committed.lock().iter().find(|other| other.shares_key_with(&job)).map(|other| other.id.clone());
        let id = jobs.share_holder(&job, &commits).or_else(committed).unwrap_or_else(|| job.id.clone());
        if id == job.id || job.on_held_key != OnHeldKey::Keep {
            jobs.add(id.clone(), job, commits);
        }
        Ok(id.to_string())
    }
}

#[async_trait]
impl Steps for Collector {
    async fn begin(&self, name: &str) -> Result<StartedStep, StepError> {
        let started = self.steps.begin(name).await?;
        if started.value.is_none() {
            self.uncommitted.lock().begun(name);
        }
        Ok(started)
    }

    async fn finish(&self, name: &str, value: Vec<u8>) -> Result<(), StepError> {
        let jobs = self.uncommitted.lock().of_step(name)?;
        self.steps.finish(name, value).await?;
        self.uncommitted.lock().finished(name, &jobs);
        self.committed.lock().extend(jobs);
        Ok(())
    }

    async fn forget(&self, name: &str) -> Result<(), StepError> {
        self.steps.forget(name).await?;
        self.uncommitted.lock().forgotten(name);
        Ok(())
    }

    fn skips_sleeps(&self) -> bool {
        self.skips_sleeps
    }
}
