//! What a workflow's earlier attempts mean for the next: whether they count, and whether the job is stuck.

use jobq_queue::{JobRef, JobType, Outcome, Resumed, Status, Timestamp};

use crate::history::{Row, Stuck};
use crate::table::Table;

impl Row {
    pub(crate) fn forgiven(&self) -> u32 {
        let settled = self.steps.iter().map(|step| &step.record).filter(|step| step.turn.is_some());
        settled.max_by_key(|step| step.turn).map_or(0, |step| step.attempt.saturating_sub(1))
    }

    pub(crate) fn stuck_since(&self) -> Option<Timestamp> {
        let applies =
            |stuck: &Stuck| self.has_steps && self.job.status == Status::Failed && stuck.lease == self.job.lease;
        self.stuck.filter(applies).map(|stuck| stuck.since)
    }

    pub(crate) fn resumed(&self) -> Resumed {
        if !self.has_steps {
            return Resumed::default();
        }
        let continued = self.history.attempts.iter().last().filter(|attempt| attempt.outcome == Outcome::Continued);
        Resumed {
            forgiven: self.forgiven(),
            stuck_since: self.stuck.map(|stuck| stuck.since),
            continued_at: continued.map(|attempt| attempt.started_at.after(attempt.duration)),
        }
    }
}

impl Table {
    /// Makes the stuck jobs of a type due.
    pub fn wake_stuck(&mut self, job_type: &JobType, now: Timestamp) {
        let is_woken = |row: &&Row| row.job.job_type == job_type.as_str() && row.stuck_since().is_some();
        let woken: Vec<JobRef> = self.rows.values().filter(is_woken).map(|row| row.job.reference).collect();
        for job in woken {
            self.change(job, |row| row.job.scheduled_at = row.job.scheduled_at.min(now));
        }
    }
}
