//! Checks unique keys from outside (I27), using the key that each job had when it was added.

use std::collections::BTreeMap;

use jobq_queue::{Delivery, Id, Job, Status, Timestamp};

use super::stop::{Checked, ensure};

/// A job type and a unique key.
type TypedKey = (String, String);

/// What is known about the keys of all jobs.
#[derive(Default)]
pub(super) struct Keys {
    keys: BTreeMap<Id, TypedKey>,
    /// The completed jobs whose `unique_for` is still running, and when it ends. Retention doesn't remove an entry.
    holds: BTreeMap<Id, Timestamp>,
}

impl Keys {
    /// Returns the key that the job was added with.
    pub(super) fn of(&self, id: &Id) -> Option<&str> {
        self.keys.get(id).map(|(_, key)| key.as_str())
    }

    /// Records that an operator has deleted a job, which frees its key.
    pub(super) fn deleted(&mut self, id: &Id) {
        self.holds.remove(id);
    }

    /// Checks the rows after an operation. `is_sql` is set for a plain `INSERT`, which has to check `unique_until`
    /// itself.
    pub(super) fn check(&mut self, before: &[Job], after: &[Job], is_sql: bool, now: Timestamp) -> Checked {
        for job in after {
            if let Some(key) = &job.key {
                self.keys.entry(job.id.clone()).or_insert_with(|| (job.job_type.clone(), key.clone()));
            }
        }
        self.record_holds(before, after, now);

        for job in after.iter().filter(|job| !job.status.is_terminal()) {
            let id = &job.id;
            let sharing = self.unfinished_with_key_of(id, after);
            let running = sharing.iter().filter(|other| other.status == Status::Running).count();
            ensure!(running <= 1, "I27: two jobs with the key of {id} hold leases");
            ensure!(sharing.len() <= 2, "I27: {} unfinished jobs have the key of {id}", sharing.len());
            if let [first, second] = sharing[..] {
                let is_behind = second.lease == 0 && second.blocked;
                ensure!(is_behind, "I27: {} has the key of {}, but doesn't wait for it", second.id, first.id);
            }

            let old = before.iter().find(|old| old.id == *id);
            let is_revived = old.is_some_and(|old| old.status.is_terminal());
            ensure!(!is_revived || sharing.len() <= 1, "I27: {id} runs again while an unfinished job has its key");
            if is_revived || (old.is_none() && !is_sql) {
                let holder = self.holds.keys().find(|holder| self.keys.get(*holder) == self.keys.get(id));
                ensure!(holder.is_none(), "I27: {id} will run, although the completed {holder:?} holds its key");
            }
        }
        Ok(())
    }

    fn record_holds(&mut self, before: &[Job], after: &[Job], now: Timestamp) {
        for old in before.iter().filter(|old| old.status == Status::Running) {
            let has_completed = after.iter().any(|new| new.id == old.id && new.status == Status::Completed);
            // A job that has been replaced passes its key on instead of holding it.
            let is_alone = self.unfinished_with_key_of(&old.id, before).len() == 1;
            if has_completed
                && is_alone
                && let Some(until) = old.unique_until
            {
                self.holds.insert(old.id.clone(), until);
            }
        }
        self.holds.retain(|_, until| *until > now);
    }

    /// Checks the reply to a signal that was sent to the key of the job `id`. `is_waiting` tells whether a job still
    /// needs the signal to end a wait. Returns whether the signal had to be refused.
    pub(super) fn check_signal(
        &self,
        id: &Id,
        reply: Option<&(Id, Delivery)>,
        jobs: &[Job],
        is_waiting: impl Fn(&Id) -> bool,
    ) -> Checked<bool> {
        let sharing = self.unfinished_with_key_of(id, jobs);
        let recipient = match sharing[..] {
            [] => return Ok(false),
            [only] => Some(&only.id),
            _ => sharing.iter().map(|job| &job.id).find(|id| is_waiting(id)),
        };
        match recipient {
            Some(recipient) => {
                let is_addressed = reply.is_some_and(|(id, _)| id == recipient);
                ensure!(is_addressed, "I27: the signal that was meant for {recipient} got the reply {reply:?}");
            }
            None => {
                let is_accepted =
                    matches!(reply, Some((_, Delivery::Delivered | Delivery::Duplicate | Delivery::Conflict)));
                ensure!(!is_accepted, "I27: two jobs have the key and neither waits, but the reply is {reply:?}");
            }
        }
        Ok(recipient.is_none())
    }

    /// Checks that a list by `key` has found every unfinished job with that key.
    pub(super) fn check_list(&self, key: &str, listed: &[Job], jobs: &[Job]) -> Checked {
        for job in jobs.iter().filter(|job| !job.status.is_terminal() && self.of(&job.id) == Some(key)) {
            ensure!(listed.iter().any(|found| found.id == job.id), "I27: the list for {key} misses {}", job.id);
        }
        Ok(())
    }

    /// Returns the unfinished jobs that have the type and key of the job `id`, oldest first.
    fn unfinished_with_key_of<'a>(&self, id: &Id, jobs: &'a [Job]) -> Vec<&'a Job> {
        let Some(key) = self.keys.get(id) else { return Vec::new() };
        jobs.iter().filter(|job| !job.status.is_terminal() && self.keys.get(&job.id) == Some(key)).collect()
    }
}
