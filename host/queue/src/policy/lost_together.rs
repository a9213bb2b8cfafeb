//! Finds the attempts that an external worker has lost together. Pure: no clock, no I/O.
//!
//! An external worker leaves no record of a crash: its leases just expire. If several do, any one of the jobs may have
//! killed the process, so none is blamed (see [`Lost::spare`](super::crash::Lost::spare)). The leases end at different
//! times, because a job may have been claimed after the others were last renewed. A rescue therefore waits for the
//! worker's other leases to expire or be renewed, which takes at most one more lease.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::{ExternalName, JobRef, Timestamp};

/// The lease of a running job.
#[derive(Clone, Debug)]
pub struct RunningLease {
    /// The job.
    pub job: JobRef,
    /// The worker that holds the lease.
    pub worker: Option<String>,
    /// When the lease ends.
    pub until: Option<Timestamp>,
    /// How long the lease lasts after each renewal.
    pub length: Duration,
    /// Whether the lease counts as expired.
    pub is_expired: bool,
}

/// A job whose lease has expired, and that can be rescued now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Abandoned {
    /// The job.
    pub job: JobRef,
    /// Whether the job ran on an external worker that has lost other attempts too.
    pub has_neighbours: bool,
}

/// Returns the jobs to rescue now, in the order of `leases`. These must be the leases of all running jobs, ordered by
/// their end.
pub fn to_rescue(leases: &[RunningLease], now: Timestamp) -> Vec<Abandoned> {
    let mut by_worker: BTreeMap<ExternalName<'_>, Loss> = BTreeMap::new();
    for lease in leases.iter().filter(|lease| lease.is_expired) {
        if let Some(worker) = lease.external_worker() {
            by_worker.entry(worker).or_insert_with(|| Loss::starting_with(lease, now)).attempts += 1;
        }
    }
    for lease in leases.iter().filter(|lease| !lease.is_expired) {
        if let Some(loss) = lease.external_worker().and_then(|worker| by_worker.get_mut(&worker))
            && lease.until < loss.ends_before
        {
            loss.may_grow = true;
        }
    }

    let mut expired = Vec::new();
    for lease in leases.iter().filter(|lease| lease.is_expired) {
        match lease.external_worker().and_then(|worker| by_worker.get(&worker)) {
            Some(loss) if loss.may_grow => {}
            Some(loss) => expired.push(Abandoned { job: lease.job, has_neighbours: loss.attempts > 1 }),
            None => expired.push(Abandoned { job: lease.job, has_neighbours: false }),
        }
    }
    expired
}

impl RunningLease {
    fn external_worker(&self) -> Option<ExternalName<'_>> {
        ExternalName::parse(self.worker.as_deref()?)
    }
}

/// The attempts that one external worker has lost so far.
struct Loss {
    attempts: usize,
    /// A lease that ends before this time hasn't been renewed since the first of the worker's leases expired.
    ends_before: Option<Timestamp>,
    /// Whether the worker holds such a lease that hasn't expired yet.
    may_grow: bool,
}

impl Loss {
    fn starting_with(first: &RunningLease, now: Timestamp) -> Self {
        // If the clock was set back, the lease ends in the future and can't be compared with the others.
        let ended_at = first.until.filter(|until| *until <= now);
        Self { attempts: 0, ends_before: ended_at.map(|ended_at| ended_at.after(first.length)), may_grow: false }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes each lease's worker and its end in seconds. The leases last 15 s, and the time is 100 s.
    fn rescued(leases: &[(&str, i64)]) -> Vec<(i64, bool)> {
        let lease = |(worker, until): &(&str, i64)| RunningLease {
            job: JobRef::from_seq(*until),
            worker: Some((*worker).to_owned()),
            until: Some(Timestamp::from_millis(until * 1000)),
            length: Duration::from_secs(15),
            is_expired: *until <= 100 || *until > 250,
        };
        let leases: Vec<RunningLease> = leases.iter().map(lease).collect();
        let expired = to_rescue(&leases, Timestamp::from_millis(100_000));
        expired.iter().map(|expired| (expired.job.seq(), expired.has_neighbours)).collect()
    }

    #[test]
    fn only_the_claims_of_one_external_worker_are_neighbours() {
        assert_eq!(rescued(&[("a~1", 98), ("a~2", 99)]), [(98, true), (99, true)]);
        for [one, other] in [["a~1", "b~1"], ["a~1@x", "a~2@y"], ["daemon", "daemon"]] {
            assert_eq!(rescued(&[(one, 98), (other, 99)]), [(98, false), (99, false)], "{one}, {other}");
        }
    }

    #[test]
    fn a_rescue_waits_until_the_other_leases_have_expired_or_were_renewed() {
        assert_eq!(rescued(&[("a~1", 98), ("b~1", 99), ("a~2", 103)]), [(99, false)]);
        assert_eq!(rescued(&[("a~1", 98), ("a~2", 114)]), [(98, false)]);
        assert_eq!(rescued(&[("a~1", 84), ("a~2", 97), ("a~3", 103)]), [(84, true), (97, true)], "the wait is over");
        assert_eq!(rescued(&[("a~2", 114), ("a~1", 900)]), [(900, false)], "the clock was set back");
    }
}
