//! The follow-up jobs that an attempt has enqueued, and what will commit each: a step or the completion (I21).

use std::collections::{BTreeMap, BTreeSet};

use jobq_queue::{Id, NewJob};
use jobq_sandbox::{FollowUpError, Owner, StepError};

/// The follow-up jobs of one attempt that aren't in the queue yet.
#[derive(Debug, Default)]
pub struct Uncommitted {
    /// The steps that have begun and not finished.
    open: BTreeMap<String, Commit>,
    /// How many steps have begun.
    begun: u64,
    jobs: Vec<Entry>,
    /// The jobs that held the keys of follow-ups, each with the transaction that would have committed the follow-up.
    holders: Vec<(Id, Commits)>,
}

/// A transaction that can commit jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Commit {
    /// The transaction that finishes the step with this number. Steps are numbered as they begin, so each try of
    /// a step gets a new number.
    Step(u64),
    Completion,
}

/// The transactions that may commit a job. Whichever happens first commits it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Commits(BTreeSet<Commit>);

impl Commits {
    /// Returns whether the job can be committed before the attempt completes.
    pub fn include_step(&self) -> bool {
        self.0.iter().any(|commit| *commit != Commit::Completion)
    }
}

#[derive(Debug)]
struct Entry {
    /// The id that the guest was given. If the job replaces the holder of its key, this is the holder's id.
    id: Id,
    job: NewJob,
    commits: Commits,
}

impl Uncommitted {
    /// Opens a step whose work is about to run.
    pub fn begun(&mut self, step: &str) {
        self.begun += 1;
        self.open.insert(step.to_owned(), Commit::Step(self.begun));
    }

    /// Closes a step without committing its jobs.
    pub fn failed(&mut self, step: &str) {
        self.open.remove(step);
    }

    /// Returns what would commit a job that is enqueued now.
    ///
    /// # Errors
    ///
    /// Returns [`FollowUpError::Invalid`] if `owner` names a step that isn't open.
    pub fn commits(&self, owner: &Owner) -> Result<Commits, FollowUpError> {
        Ok(Commits(match owner {
            Owner::Attempt => [Commit::Completion].into(),
            Owner::Step(name) => {
                // The error doesn't quote the name, which hasn't been checked for length or secrets.
                let closed =
                    || FollowUpError::Invalid("the job's step isn't open: it hasn't begun, or has finished".into());
                [*self.open.get(name).ok_or_else(closed)?].into()
            }
            // Commit the job with whichever open step finishes first, or else when the attempt completes. Tying the job
            // to the innermost step alone could lose it: if that step fails and the guest catches the error, the step
            // stays open and never finishes.
            Owner::Innermost => self.open.values().copied().chain([Commit::Completion]).collect(),
        }))
    }

    /// Returns the id of the uncommitted job that holds the unique key of `job`, if there is one.
    ///
    /// The holder's step may never finish, so `job` is kept as a fallback under the same id. Whichever of the two is
    /// committed first is enqueued, and the other is dropped.
    pub fn share_holder(&mut self, job: &NewJob, commits: &Commits) -> Option<Id> {
        let holder = self.jobs.iter().find(|entry| entry.job.shares_key_with(job))?;
        let id = holder.id.clone();
        // Keep `job` as a fallback only if both of these hold. First, `id` is the holder's own id. If it isn't, the
        // holder replaces a job in the queue, so a job with this id exists whatever is committed. Second, some
        // transaction would commit `job` but not the holder.
        if holder.job.id == id && !holder.commits.0.is_superset(&commits.0) {
            self.add(id.clone(), NewJob { id: id.clone(), is_id_known: true, ..job.clone() }, commits.clone());
        }
        Some(id)
    }

    /// Adds a job that the guest knows as `id`.
    pub fn add(&mut self, id: Id, job: NewJob, commits: Commits) {
        self.jobs.push(Entry { id, job, commits });
    }

    /// Notes that the guest was given the id of `holder` for a job whose key was taken.
    pub fn add_holder(&mut self, holder: Id, commits: Commits) {
        self.holders.push((holder, commits));
    }

    /// Returns the [holders](jobq_queue::StepFinish::holders) to store with `step`.
    pub fn holders_of_step(&self, step: &str) -> Vec<Id> {
        let Some(commit) = self.open.get(step) else { return Vec::new() };
        let of_step = self.holders.iter().filter(|(_, commits)| commits.0.contains(commit));
        of_step.map(|(holder, _)| holder.clone()).collect()
    }

    /// Returns whether the guest was given this id for a job that isn't committed.
    pub fn contains(&self, id: &Id) -> bool {
        self.jobs.iter().any(|entry| entry.id == *id)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.jobs.is_empty()
    }

    /// Checks that a handler may wait for these jobs, as far as its uncommitted follow-ups are concerned.
    ///
    /// # Errors
    ///
    /// Returns [`StepError::Invalid`] if one of them isn't in the queue yet.
    pub fn check_committed(&self, ids: &[Id]) -> Result<(), StepError> {
        let uncommitted: BTreeSet<&Id> = self.jobs.iter().map(|entry| &entry.job.id).collect();
        match ids.iter().find(|id| uncommitted.contains(id)) {
            Some(id) => Err(StepError::Invalid(format!(
                "job `{id}` isn't committed yet; enqueue it inside a step, and wait for it after that step has finished"
            ))),
            None => Ok(()),
        }
    }

    /// Returns whether any job was enqueued outside every step.
    pub fn has_any_outside_steps(&self) -> bool {
        self.jobs.iter().any(|entry| !entry.commits.include_step())
    }

    /// Returns the jobs to commit with `step`, in the order in which they were enqueued.
    ///
    /// # Errors
    ///
    /// Returns [`StepError::Invalid`] if one of them waits for a job that would only be committed later.
    pub fn of_step(&self, step: &str) -> Result<Vec<NewJob>, StepError> {
        let Some(commit) = self.open.get(step) else { return Ok(Vec::new()) };
        let (now, later): (Vec<&Entry>, Vec<&Entry>) =
            self.jobs.iter().partition(|entry| entry.commits.0.contains(commit));
        // Collect the ids that won't exist in the queue when this step finishes, so that a dependency on one can be
        // refused. Use `entry.job.id`, not `entry.id`. The two differ if the entry replaces a job in the queue, and
        // `entry.id` then names that existing job, which is fine to depend on.
        let mut later: BTreeSet<&Id> = later.into_iter().map(|entry| &entry.job.id).collect();

        let mut jobs = Vec::new();
        let mut seen = BTreeSet::new();
        for entry in now {
            if seen.insert(&entry.job.id) {
                later.remove(&entry.job.id);
                jobs.push(entry.job.clone());
            }
        }

        if let Some(after) = jobs.iter().flat_map(|job| &job.after).find(|after| later.contains(&after.parent)) {
            return Err(StepError::Invalid(format!(
                "one of its jobs waits for job {}, which was enqueued outside the step and doesn't exist yet; enqueue that \
                 job in this step or an earlier one",
                after.parent
            )));
        }
        Ok(jobs)
    }

    /// Closes a step that has `committed` the jobs from [`of_step`](Self::of_step).
    pub fn finished(&mut self, step: &str, committed: &[NewJob]) {
        self.open.remove(step);
        let committed: BTreeSet<&Id> = committed.iter().map(|job| &job.id).collect();
        self.jobs.retain(|entry| !committed.contains(&entry.job.id));
    }

    /// Removes all jobs. Returns those that the completion commits, and those whose step hasn't finished.
    pub fn take(&mut self) -> (Vec<NewJob>, Vec<NewJob>) {
        let (kept, dropped): (Vec<Entry>, Vec<Entry>) =
            self.jobs.drain(..).partition(|entry| entry.commits.0.contains(&Commit::Completion));
        let mut seen = BTreeSet::new();
        let mut jobs = |entries: Vec<Entry>| {
            let mut distinct = Vec::new();
            for Entry { job, .. } in entries {
                if seen.insert(job.id.clone()) {
                    distinct.push(job);
                }
            }
            distinct
        };
        (jobs(kept), jobs(dropped))
    }
}

#[cfg(test)]
mod tests {
    use jobq_queue::{Dependency, JobType, Key, Payload};

    use super::*;

    fn job(id: &str) -> NewJob {
        let payload = Payload::parse("{}".to_owned(), 2).unwrap();
        NewJob { id: Id::stored(id), ..NewJob::new(JobType::parse("mail").unwrap(), payload) }
    }

    fn step(name: &str) -> Owner {
        Owner::Step(name.to_owned())
    }

    fn ids(jobs: &[NewJob]) -> String {
        jobs.iter().map(|job| job.id.as_str()).collect()
    }

    impl Uncommitted {
        fn enqueue(&mut self, job: NewJob, owner: &Owner) {
            let commits = self.commits(owner).unwrap();
            if self.share_holder(&job, &commits).is_none() {
                self.add(job.id.clone(), job, commits);
            }
        }

        fn finish(&mut self, name: &str) -> String {
            let jobs = self.of_step(name).unwrap();
            self.finished(name, &jobs);
            ids(&jobs)
        }
    }

    #[test]
    fn overlapping_steps_commit_only_their_own_jobs() {
        let mut jobs = Uncommitted::default();
        ["one", "two", "failed"].into_iter().for_each(|name| jobs.begun(name));
        for (id, owner) in [("a", step("two")), ("b", Owner::Attempt), ("c", step("one")), ("d", step("failed"))] {
            jobs.enqueue(job(id), &owner);
        }
        assert_eq!([jobs.finish("one"), jobs.finish("two")], ["c", "a"]);
        assert!(jobs.commits(&step("one")).is_err() && jobs.commits(&step("other")).is_err());
        let (kept, dropped) = jobs.take();
        assert_eq!([ids(&kept), ids(&dropped)], ["b", "d"]);
    }

    #[test]
    fn a_job_without_a_named_owner_survives_a_step_that_failed() {
        let mut jobs = Uncommitted::default();
        jobs.enqueue(job("a"), &Owner::Innermost);
        for (name, id) in [("outer", "b"), ("inner", "c")] {
            jobs.begun(name);
            jobs.enqueue(job(id), &Owner::Innermost);
        }
        assert_eq!(jobs.finish("inner"), "c");
        jobs.begun("failed");
        jobs.enqueue(job("d"), &Owner::Innermost);
        assert_eq!(jobs.finish("outer"), "bd");
        jobs.enqueue(job("e"), &Owner::Innermost);
        assert_eq!(ids(&jobs.take().0), "ae");
    }

    #[test]
    fn a_step_that_begins_again_does_not_commit_the_jobs_of_its_first_run() {
        let mut jobs = Uncommitted::default();
        for id in ["a", "b"] {
            jobs.failed("mail");
            jobs.begun("mail");
            jobs.enqueue(job(id), &step("mail"));
        }
        assert_eq!(jobs.finish("mail"), "b");
    }

    #[test]
    fn the_holder_of_a_key_is_committed_by_either_owner() {
        let keyed = |id: &str| {
            let payload = Payload::parse(format!("\"{id}\""), 9).unwrap();
            NewJob { key: Key::parse("k").ok(), payload, ..job(id) }
        };
        let mut jobs = Uncommitted::default();
        jobs.begun("mail");
        jobs.enqueue(keyed("a"), &Owner::Attempt);
        jobs.enqueue(keyed("b"), &step("mail"));
        assert_eq!(jobs.finish("mail"), "a");
        jobs.begun("failed");
        jobs.enqueue(keyed("c"), &step("failed"));
        jobs.enqueue(keyed("d"), &Owner::Attempt);
        let (kept, dropped) = jobs.take();
        assert_eq!(
            (ids(&kept).as_str(), &kept[0].payload),
            ("c", &keyed("d").payload),
            "not the failed step's payload"
        );
        assert!(dropped.is_empty());
    }

    #[test]
    fn a_step_cannot_commit_a_job_before_its_parent() {
        let mut jobs = Uncommitted::default();
        jobs.enqueue(job("a"), &Owner::Attempt);
        jobs.begun("mail");
        let after = vec![Dependency { parent: Id::stored("a"), any_end: false }];
        jobs.enqueue(NewJob { after, ..job("b") }, &step("mail"));
        assert!(jobs.of_step("mail").unwrap_err().to_string().contains("waits for job a, which was enqueued outside"));
    }
}
