//! When to hand an external worker the jobs that are suspected of crashing it.
//!
//! This is [isolation](super::isolation) for a worker that knows nothing about it. The daemon withholds jobs until the
//! worker's other attempts have ended, and then lets the suspect run alone. Both waits are limited by the suspect's
//! [head start](jobq_queue::Crashes::head_start). The worker may send each claim to another daemon, so everything is
//! derived from its running attempts in the queue.

use std::time::Duration;

use jobq_queue::{Crashes, ExternalAttempt};

/// Which of the jobs that were claimed for a worker it gets. The others are unclaimed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Handover {
    All,
    /// Only the suspect with this index.
    Only(usize),
    /// None, because the next job has these crashes, and has to [`wait`].
    Withheld(Crashes),
}

/// Decides about the `claimed` jobs, given their crashes and the worker's `other` running attempts.
pub(crate) fn handover(claimed: &[Crashes], other: &[ExternalAttempt]) -> Handover {
    // As in a pool, the suspect with the fewest crashes has the first turn.
    let suspects = claimed.iter().copied().enumerate().filter(|(_, crashes)| crashes.is_suspect());
    let suspect = suspects.min_by_key(|(_, crashes)| *crashes);
    let next = suspect.map(|(_, crashes)| crashes).unwrap_or_default();
    if !wait(next, other).is_zero() {
        return Handover::Withheld(next);
    }
    suspect.map_or(Handover::All, |(index, _)| Handover::Only(index))
}

/// Returns how long a job with the crashes `next` has to wait, unless the worker's `running` attempts end earlier.
pub(crate) fn wait(next: Crashes, running: &[ExternalAttempt]) -> Duration {
    let wait_for =
        |attempt: &ExternalAttempt| (alone_for(attempt.crashes) + alone_for(next)).saturating_sub(attempt.age);
    running.iter().map(wait_for).max().unwrap_or_default()
}

fn alone_for(crashes: Crashes) -> Duration {
    if crashes.is_suspect() { crashes.head_start() } else { Duration::ZERO }
}

#[cfg(test)]
mod tests {
    use jobq_queue::JobRef;

    use super::*;

    /// Takes the crashes of the claimed jobs, and the crashes and age in seconds of the running ones.
    fn decide(claimed: &[u32], running: &[(u32, u64)]) -> Handover {
        let attempt = |(crashes, age): &(u32, u64)| ExternalAttempt {
            job: JobRef::from_seq(1),
            crashes: Crashes(*crashes),
            age: Duration::from_secs(*age),
        };
        let claimed: Vec<Crashes> = claimed.iter().copied().map(Crashes).collect();
        handover(&claimed, &running.iter().map(attempt).collect::<Vec<_>>())
    }

    #[test]
    fn a_suspect_goes_alone_to_a_worker_that_runs_nothing() {
        assert_eq!(decide(&[0, 1], &[(1, 0)]), Handover::All);
        assert_eq!(decide(&[0, 3, 2, 2], &[]), Handover::Only(2));
    }

    #[test]
    fn a_suspect_waits_for_running_jobs_longer_after_each_crash() {
        assert_eq!(decide(&[0, 2], &[(0, 9), (0, 1)]), Handover::Withheld(Crashes(2)));
        assert_eq!(decide(&[2], &[(0, 2)]), Handover::Only(0));
        assert_eq!(decide(&[3], &[(0, 7)]), Handover::Withheld(Crashes(3)));
    }

    #[test]
    fn a_running_suspect_keeps_others_away_for_its_head_start() {
        assert_eq!(decide(&[0], &[(2, 1)]), Handover::Withheld(Crashes(0)));
        assert_eq!(decide(&[0], &[(2, 2)]), Handover::All);
        assert_eq!(decide(&[2], &[(2, 3)]), Handover::Withheld(Crashes(2)));
        assert_eq!(decide(&[2], &[(2, 4)]), Handover::Only(0));
    }
}
