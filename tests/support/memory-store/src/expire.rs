//! Cancels jobs whose first attempt didn't start by their deadline.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_queue::policy::expiry::deadline;
use jobq_queue::{AttemptWrite, CancelledBy, Expired, Job, JobRef, JobType, Lease, Outlook, Status, Timestamp};

use crate::table::Table;

impl Table {
    /// Cancels at most `limit` jobs that have not started in time.
    pub fn expire(&mut self, start_within: &BTreeMap<JobType, Duration>, limit: usize, now: Timestamp) -> Vec<Expired> {
        let is_overdue = |job: &&Job| {
            let within = start_within.get(job.job_type.as_str());
            let type_deadline = within.map(|within| deadline(job.scheduled_at, job.created_at, *within));
            let start_by = job.start_by.or(type_deadline);
            may_expire(job) && start_by.is_some_and(|start_by| start_by < now)
        };
        let overdue: Vec<JobRef> = self.jobs().filter(is_overdue).map(|job| job.reference).take(limit).collect();

        let mut expired = Vec::new();
        for job in overdue {
            if let Some(result) = self.change(job, |row| mark_expired(&mut row.job, now)) {
                expired.push(result);
            }
        }
        expired
    }

    /// Returns whether any job is running or has a start deadline of its own.
    pub fn outlook(&self) -> Outlook {
        let of_job = |job: &Job| match job.status {
            Status::Running => Outlook::Running,
            _ if may_expire(job) && job.start_by.is_some() => Outlook::Deadlines,
            _ => Outlook::Idle,
        };
        self.jobs().map(of_job).max().unwrap_or(Outlook::Idle)
    }

    /// Cancels a leased job that missed its start deadline before its guest started.
    pub fn expire_claimed(&mut self, lease: &Lease, now: Timestamp) -> AttemptWrite {
        let holds = self.change_held(lease, |row| {
            row.job.lease_until = None;
            row.job.worker = None;
            row.job.started_at = None;
            mark_expired(&mut row.job, now);
        });
        if holds { AttemptWrite::Done } else { AttemptWrite::LeaseLost }
    }
}

fn mark_expired(job: &mut Job, now: Timestamp) -> Expired {
    job.status = Status::Cancelled;
    job.completed_at = Some(now);
    job.cancelled_by = Some(CancelledBy::Expiry);
    job.error = Some(Expired::ERROR.to_owned());
    Expired { id: job.id.clone(), job_type: job.job_type.clone() }
}

fn may_expire(job: &Job) -> bool {
    job.status == Status::Pending && !job.blocked && job.started_at.is_none()
}
