//! Decides whether a daemon counts as failing, from the errors of its calls to the store.

use std::time::{Duration, Instant};

use jobq_queue::Claims;

/// How long errors must keep occurring before the daemon counts as failing. This prevents a single error from taking
/// the daemon out of a load balancer.
const MIN_STREAK: Duration = Duration::from_secs(1);

/// A streak of errors ends when no error has occurred for this long. A failed call is retried within five seconds, so
/// this is long enough for a streak to continue from one retry to the next.
const MAX_GAP: Duration = Duration::from_secs(12);

/// How long the daemon counts as failing after the database refused every job that a claim tried to lease. The period
/// ends early if a later claim succeeds in leasing a job.
const REFUSAL: Duration = Duration::from_secs(60);

/// The recent failures of a daemon.
#[derive(Debug, Default)]
pub(crate) struct Streaks {
    claims: Option<Streak>,
    writes: Option<Streak>,
    refusal: Option<(Instant, String)>,
}

/// The kind of call that failed. Failed claims are tracked apart from other errors, so that a successful claim can end
/// their streak.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Call {
    Claim,
    Other,
}

#[derive(Debug)]
struct Streak {
    first: Instant,
    last: Instant,
    message: String,
}

impl Streaks {
    pub(crate) fn failed(&mut self, call: Call, message: String, now: Instant) {
        let streak = if call == Call::Claim { &mut self.claims } else { &mut self.writes };
        let first = match streak {
            Some(ongoing) if now < ongoing.last + MAX_GAP => ongoing.first,
            _ => now,
        };
        *streak = Some(Streak { first, last: now, message });
    }

    pub(crate) fn claimed(&mut self, claims: &Claims, now: Instant) {
        self.claims = None;
        if !claims.jobs.is_empty() {
            self.refusal = None;
        } else if let Some(refusal) = &claims.refusal {
            self.refusal = Some((now, refusal.clone()));
        }
    }

    /// Returns the latest error if the daemon counts as failing.
    pub(crate) fn failure(&self, now: Instant) -> Option<&str> {
        for streak in self.claims.iter().chain(&self.writes) {
            if streak.last >= streak.first + MIN_STREAK && now < streak.last + MAX_GAP {
                return Some(&streak.message);
            }
        }
        match &self.refusal {
            Some((at, message)) if now < *at + REFUSAL => Some(message),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_that_go_on_count() {
        let mut streaks = Streaks::default();
        let start = Instant::now();
        for now in [start, start + MAX_GAP] {
            streaks.failed(Call::Other, "blip".into(), now);
            assert_eq!(streaks.failure(now), None);
        }
        let now = start + MAX_GAP + MIN_STREAK;
        streaks.failed(Call::Other, "again".into(), now);
        streaks.claimed(&Claims::default(), now);
        assert_eq!([streaks.failure(now), streaks.failure(now + MAX_GAP)], [Some("again"), None]);
    }

    #[test]
    fn a_claim_that_succeeds_ends_a_streak_of_claims() {
        let mut streaks = Streaks::default();
        let start = Instant::now();
        let now = start + MIN_STREAK;
        [start, now].into_iter().for_each(|at| streaks.failed(Call::Claim, "no".into(), at));
        assert_eq!(streaks.failure(now), Some("no"));
        streaks.claimed(&Claims::default(), now);
        assert_eq!(streaks.failure(now), None);
    }

    #[test]
    fn a_refusal_outlasts_claims_that_find_nothing() {
        let mut streaks = Streaks::default();
        let now = Instant::now();
        streaks.claimed(&Claims { refusal: Some("refused".into()), ..Claims::default() }, now);
        streaks.claimed(&Claims::default(), now);
        assert_eq!([streaks.failure(now), streaks.failure(now + REFUSAL)], [Some("refused"), None]);
    }
}
