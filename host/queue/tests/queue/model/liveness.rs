//! Liveness: once the faults stop, a worker that sleeps for as long as each claim tells it to finishes every job.

use super::invariants::Fact;
use super::operation::{Operation, Pick, Work};
use super::run::Run;
use super::stop::{Checked, ensure};

pub(super) async fn drain(run: &mut Run) -> Checked {
    for job_type in [None, Some(0), Some(1)] {
        run.step(&Operation::Resume { job_type }).await?;
    }
    let complete = Work::Complete { follow_ups: Vec::new(), drops_steps: false };
    let complete = Operation::Work { lease: Pick::Oldest, is_valid: true, work: complete };
    let claim = Operation::Claim { worker: 0, slots: 99, per_type: [99; 2], ahead: 0 };
    let mut idle_claims = 0;
    loop {
        while let Fact::Worked { .. } = run.step(&complete).await? {}
        let Fact::Claimed(claims) = run.step(&claim).await? else { unreachable!() };
        let unfinished: Vec<_> = run.oracle.jobs().iter().filter(|job| !job.status.is_terminal()).collect();
        if unfinished.is_empty() {
            return run.oracle.check_drained();
        }
        // Each job may cause four empty claims: one each for its due time, its group's hold, its group's rate limit and
        // its type's rate limit.
        idle_claims = if claims.jobs.is_empty() { idle_claims + 1 } else { 0 };
        ensure!(idle_claims <= 4 * unfinished.len(), "I14: stuck: {:?}, {unfinished:?}", claims.exhausted);
        if claims.jobs.is_empty() {
            let next_in = claims.exhausted.iter().filter_map(|exhausted| exhausted.next_in).min();
            run.clock.set(run.clock.now().after(next_in.unwrap_or_default()));
        }
    }
}
