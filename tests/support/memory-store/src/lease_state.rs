//! Looks up whether a lease is still held, or how its attempt ended.

use jobq_queue::{HeldJob, JobType, Lease, LeaseState, Status};

use crate::history::Row;
use crate::table::Table;

impl Table {
    /// Returns the state of each lease, in input order.
    pub fn lease_states(&self, leases: &[Lease]) -> Vec<LeaseState> {
        leases.iter().map(|lease| self.lease_state(lease)).collect()
    }

    fn lease_state(&self, lease: &Lease) -> LeaseState {
        let Some(row) = self.rows.get(&lease.job) else { return LeaseState::Unknown };
        if row.holds(lease) && row.job.status == Status::Running {
            return held(row).map_or(LeaseState::Unknown, |job| LeaseState::Held(Box::new(job)));
        }
        let ended = row.history.attempts.iter().find(|attempt| attempt.lease == lease.token);
        ended.map_or(LeaseState::Unknown, |attempt| LeaseState::Ended(attempt.outcome))
    }
}

fn held(row: &Row) -> Option<HeldJob> {
    let job = &row.job;
    let lines = row.history.lines.iter().filter(|line| line.lease == job.lease);
    Some(HeldJob {
        id: job.id.clone(),
        job_type: JobType::parse(&job.job_type).ok()?,
        attempt: job.attempts.saturating_add(1),
        max_attempts: job.max_attempts,
        timeout: job.timeout,
        scheduled_at: job.scheduled_at,
        started_at: job.started_at?,
        rules: row.rules.clone(),
        has_steps: row.has_steps,
        resumed: row.resumed(),
        group: job.group.clone(),
        tags: job.tags.clone(),
        trace_parent: job.trace_parent.clone(),
        logged: lines.map(|line| (line.message.len() as u64).max(HeldJob::MIN_LINE)).sum(),
    })
}
