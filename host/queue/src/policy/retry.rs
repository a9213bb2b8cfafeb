//! Decides whether a job is retried after a backoff or dead-lettered when an attempt fails or is lost.
//!
//! These functions are pure: randomness is passed in as an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::{NextTry, Outcome, Status, Timestamp};

/// Exponential backoff. The delay before the next attempt is `min(max, base * 2^(attempts - 1))`, plus or minus a
/// random fraction of up to `jitter`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Backoff {
    /// Delay after the first failed attempt. Default 5 s.
    pub base: Duration,
    /// The maximum delay, before jitter. Default 1 h.
    pub max: Duration,
    /// The fraction of the delay that is added or subtracted at random, from 0 to 1. Default 0.1.
    pub jitter: f64,
}

impl Default for Backoff {
    fn default() -> Self {
        Self { base: Duration::from_secs(5), max: Duration::from_secs(3600), jitter: 0.1 }
    }
}

impl Backoff {
    /// Returns the delay after `attempts` failed attempts. `chance` must be uniformly random between 0 and 1.
    pub fn delay(&self, attempts: u32, chance: f64) -> Duration {
        let doublings = attempts.saturating_sub(1);
        let factor = 1_u32.checked_shl(doublings).unwrap_or(u32::MAX);
        let delay = self.base.saturating_mul(factor).min(self.max);
        let swing = self.jitter.clamp(0.0, 1.0) * (2.0 * chance.clamp(0.0, 1.0) - 1.0);
        Duration::try_from_secs_f64(delay.as_secs_f64() * (1.0 + swing)).unwrap_or(delay)
    }
}

/// The maximum delay before another attempt, however it is set.
pub const MAX_DELAY: Duration = Duration::from_secs(366 * 86_400);

/// The shortest snooze. Without a minimum, a handler that always snoozes would keep the queue busy with claims and
/// writes.
const MIN_SNOOZE: Duration = Duration::from_millis(100);

/// Clamps the delay that a handler `asked` for to between 100 ms and 366 days.
pub fn snooze_delay(asked: Duration) -> Duration {
    asked.clamp(MIN_SNOOZE, MAX_DELAY)
}

/// How a job type retries.
#[derive(Clone, Debug, PartialEq)]
pub struct RetryPolicy {
    /// The maximum number of attempts since the job last finished a step, unless the job has its own limit. At least 1;
    /// default 3.
    pub max_attempts: u32,
    /// Delay between attempts.
    pub backoff: Backoff,
    /// Outcomes that make a job dead immediately. It doesn't apply when a [warm](Tries::warm) attempt runs out of
    /// memory or fuel.
    pub dead_on: BTreeSet<Outcome>,
    /// Overrides for specific outcomes.
    pub by_outcome: BTreeMap<Outcome, OutcomePolicy>,
}

impl Default for RetryPolicy {
    fn default() -> Self {
        Self { max_attempts: 3, backoff: Backoff::default(), dead_on: BTreeSet::new(), by_outcome: BTreeMap::new() }
    }
}

/// How a job type retries after one outcome. Counts only the attempts of a job that failed with this outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct OutcomePolicy {
    /// The number of such attempts that makes a job dead, even if its type allows more. If `None`, only the type's
    /// limit applies. It has the same exception as [`RetryPolicy::dead_on`].
    pub max_attempts: Option<u32>,
    /// The backoff after such an attempt. If `None`, the type's backoff applies.
    pub backoff: Option<Backoff>,
}

impl OutcomePolicy {
    /// The highest allowed `max_attempts`, which is also how many attempts the store keeps per job.
    pub const MAX_ATTEMPTS: u32 = 100;
}

/// What a retry policy needs to know about an attempt.
#[derive(Clone, Copy, Debug)]
pub struct Tries<'a> {
    /// The attempt number, starting at 1.
    pub attempt: u32,
    /// How many attempts are [forgiven](crate::Job::forgiven).
    pub forgiven: u32,
    /// The job's own limit of attempts.
    pub max_attempts: Option<u32>,
    /// How the earlier attempts that aren't forgiven ended. Matters only to a policy with [`RetryPolicy::by_outcome`].
    pub earlier: &'a [Outcome],
    /// Whether the attempt is known to have run in an instance that another job had used.
    pub warm: bool,
}

impl Tries<'_> {
    /// Returns how many of the job's attempts ended with `outcome`, including the attempt that has just ended with it.
    fn count_with_outcome(&self, outcome: Outcome) -> u32 {
        let earlier = self.earlier.iter().filter(|earlier| **earlier == outcome).count();
        u32::try_from(earlier).unwrap_or(u32::MAX).saturating_add(1)
    }
}

/// What happens to a job after a failed attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// Due again after this delay, at most 366 days.
    Retry(Duration),
    /// No further attempt.
    Dead,
}

impl Next {
    /// Returns the job's new status.
    pub const fn status(self) -> Status {
        match self {
            Self::Retry(_) => Status::Failed,
            Self::Dead => Status::Dead,
        }
    }

    /// Returns when the job is next due, or `None` if its due time doesn't change.
    pub fn due(self, now: Timestamp) -> Option<Timestamp> {
        match self {
            Self::Retry(delay) => Some(now.after(delay.min(MAX_DELAY))),
            Self::Dead => None,
        }
    }
}

impl NextTry {
    /// Returns when the next try is due, or `None` if there is none.
    pub fn due(self, now: Timestamp) -> Option<Timestamp> {
        match self {
            Self::After(delay) => Some(now.after(delay.min(MAX_DELAY))),
            Self::Snooze(delay) => Some(now.after(snooze_delay(delay))),
            Self::Never => None,
        }
    }
}

impl RetryPolicy {
    /// Decides what happens after an attempt fails with `outcome`. `asked` is a delay that the handler requested, which
    /// replaces the backoff.
    pub fn after_failure(&self, outcome: Outcome, tries: Tries<'_>, asked: Option<Duration>, chance: f64) -> Next {
        let outcome_limit = self.by_outcome.get(&outcome).and_then(|policy| policy.max_attempts);
        let is_at_outcome_limit = outcome_limit.is_some_and(|max| tries.count_with_outcome(outcome) >= max);
        let is_final_outcome = is_at_outcome_limit || self.dead_on.contains(&outcome);
        // Data from earlier jobs occupies memory, and collecting it uses fuel. A retry gets a fresh instance.
        let may_fit_when_fresh = tries.warm && matches!(outcome, Outcome::OutOfMemory | Outcome::OutOfFuel);
        let is_last = tries.attempt == self.last_attempt(tries.max_attempts, tries.forgiven, tries.attempt);
        if is_last || (is_final_outcome && !may_fit_when_fresh) {
            return Next::Dead;
        }
        Next::Retry(asked.unwrap_or_else(|| self.delay(outcome, tries, chance)))
    }

    /// Returns whether a job may run again after an interruption that isn't its fault, such as a shutdown. It may not
    /// if even a first lost attempt would make it dead, as with `max_attempts = 1` or `dead_on = ["lost"]`. `own` is
    /// the job's own limit of attempts.
    pub fn may_repeat(&self, own: Option<u32>) -> bool {
        let first_try = Tries { attempt: 1, forgiven: 0, max_attempts: own, earlier: &[], warm: false };
        self.after_failure(Outcome::Lost, first_try, None, 0.0) != Next::Dead
    }

    /// Returns the backoff after an attempt that has failed with `outcome`.
    pub fn delay(&self, outcome: Outcome, tries: Tries<'_>, chance: f64) -> Duration {
        match self.by_outcome.get(&outcome).and_then(|policy| policy.backoff) {
            Some(backoff) => backoff.delay(tries.count_with_outcome(outcome), chance),
            None => self.backoff.delay(tries.attempt.saturating_sub(tries.forgiven), chance),
        }
    }

    /// Returns the number of a job's last attempt, as seen from the one numbered `attempt`. The job has its `own` limit,
    /// or else the type's, in addition to the attempts that are `forgiven`. A manual retry can start an attempt beyond
    /// the limit, which is then the last.
    pub fn last_attempt(&self, own: Option<u32>, forgiven: u32, attempt: u32) -> u32 {
        own.unwrap_or(self.max_attempts).saturating_add(forgiven).max(attempt)
    }
}

/// Returns the error of a job that [may not be repeated](RetryPolicy::may_repeat) after the interruption `cause`.
pub fn not_repeated(cause: &str) -> String {
    format!(
        "lost: {cause}. The job's `max_attempts` or `dead_on` forbids another attempt. Check what it has already done, \
         and run `jobq retry ID` if that is safe"
    )
}

/// Why an attempt is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LossCause {
    /// The worker didn't renew its lease in time.
    LeaseExpired,
    /// The worker's process is known to have exited.
    WorkerDied,
}

impl LossCause {
    /// Returns the error message to store on the job.
    pub fn error(self, worker: Option<&str>) -> String {
        match (worker, self) {
            (Some(worker), Self::WorkerDied) => format!("lost: worker `{worker}` died"),
            (Some(worker), Self::LeaseExpired) => format!("lost: worker `{worker}` stopped renewing its lease"),
            (None, _) => "lost: its worker stopped renewing the lease".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn tries(attempt: u32, max: u32, earlier: &[Outcome]) -> Tries<'_> {
        Tries { attempt, forgiven: 0, max_attempts: Some(max), earlier, warm: false }
    }

    #[test]
    fn the_backoff_doubles_from_its_base() {
        let backoff = Backoff { jitter: 0.0, ..Backoff::default() };
        let seconds: Vec<u64> = (1..=4).map(|attempts| backoff.delay(attempts, 0.5).as_secs()).collect();
        assert_eq!(seconds, [5, 10, 20, 40]);
    }

    proptest! {
        #[test]
        fn a_backoff_never_overflows_and_stays_within_its_cap(
            base in 0..=u64::MAX / 1000, max in 0..=366_u64 * 86_400_000, jitter in 0.0..=1.0_f64,
            attempts in 0..=u32::MAX, chance in 0.0..=1.0_f64,
        ) {
            let max = Duration::from_millis(max);
            let backoff = Backoff { base: Duration::from_millis(base), max, jitter };
            let delay = backoff.delay(attempts, chance);
            prop_assert!(delay <= max.mul_f64(1.0 + jitter) + Duration::from_millis(1));
        }

        #[test]
        fn without_jitter_a_backoff_never_shrinks(base in 1..100_000_u64, attempts in 1..100_u32) {
            let backoff = Backoff { base: Duration::from_millis(base), jitter: 0.0, ..Backoff::default() };
            prop_assert!(backoff.delay(attempts, 0.5) <= backoff.delay(attempts + 1, 0.5));
        }

        #[test]
        fn delays_set_by_a_handler_are_bounded(ms in any::<u64>()) {
            let asked = Duration::from_millis(ms);
            let now = Timestamp::from_millis(0);
            let year_and_day = Duration::from_secs(366 * 86_400);
            let snooze = snooze_delay(asked);
            prop_assert!(snooze >= Duration::from_millis(100) && snooze <= year_and_day);
            prop_assert!(snooze == asked || asked < Duration::from_millis(100) || asked > year_and_day);
            prop_assert_eq!(Next::Retry(asked).due(now), Some(now.after(asked.min(year_and_day))));
        }

        #[test]
        fn a_job_is_dead_only_when_its_attempts_are_used_up_or_dead_on_says_so(
            attempt in 1..=u32::MAX, max in 1..=u32::MAX, named in any::<bool>(),
        ) {
            let dead_on = if named { BTreeSet::from([Outcome::TimedOut]) } else { BTreeSet::new() };
            let policy = RetryPolicy { dead_on, ..RetryPolicy::default() };
            let next = policy.after_failure(Outcome::TimedOut, tries(attempt, max, &[]), None, 0.5);
            prop_assert_eq!(next == Next::Dead, attempt >= max || named);
        }

        #[test]
        fn the_limit_of_an_outcome_counts_only_its_own_attempts(
            lost in 0..20_usize, failed in 0..20_usize, max in 1..20_u32, is_named in any::<bool>(),
        ) {
            let rule = OutcomePolicy { max_attempts: Some(max), ..OutcomePolicy::default() };
            let by_outcome = BTreeMap::from([(if is_named { Outcome::Lost } else { Outcome::TimedOut }, rule)]);
            let policy = RetryPolicy { by_outcome, ..RetryPolicy::default() };
            let earlier = [vec![Outcome::Lost; lost], vec![Outcome::Failed; failed]].concat();
            let next = policy.after_failure(Outcome::Lost, tries(1, 99, &earlier), None, 0.5);
            prop_assert_eq!(next == Next::Dead, is_named && lost + 1 >= max as usize);
        }
    }

    #[test]
    fn the_backoff_of_an_outcome_doubles_with_its_own_attempts() {
        let seconds = |base| Backoff { base: Duration::from_secs(base), jitter: 0.0, ..Backoff::default() };
        let rule = OutcomePolicy { backoff: Some(seconds(60)), ..OutcomePolicy::default() };
        let by_outcome = BTreeMap::from([(Outcome::TimedOut, rule), (Outcome::Lost, OutcomePolicy::default())]);
        let policy = RetryPolicy { backoff: seconds(1), by_outcome, ..RetryPolicy::default() };
        let earlier = [Outcome::TimedOut, Outcome::Lost, Outcome::Failed, Outcome::Failed];
        let delay = |outcome, asked| policy.after_failure(outcome, tries(5, 9, &earlier), asked, 0.5);
        assert_eq!(delay(Outcome::TimedOut, None), Next::Retry(Duration::from_secs(120)));
        assert_eq!(delay(Outcome::TimedOut, Some(Duration::ZERO)), Next::Retry(Duration::ZERO), "the handler decides");
        for without_own_backoff in [Outcome::Lost, Outcome::Failed] {
            assert_eq!(delay(without_own_backoff, None), Next::Retry(Duration::from_secs(16)), "{without_own_backoff}");
        }
    }
}
