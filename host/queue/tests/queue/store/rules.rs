//! The rules that a claim stores with each attempt (I26).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{
    AttemptRules, Backoff, Claim, ExternalRules, Group, LeaseState, NewJob, Outcome, OutcomePolicy, RetryPolicy,
    TypeRules, WriteContext,
};

use super::{DAY, HOUR, Queue, claim, claim_under, job, job_type, want};

/// Returns rules in which nothing has its default.
fn unusual() -> TypeRules {
    let backoff = Backoff { base: HOUR, max: DAY, jitter: 0.25 };
    let retry = RetryPolicy {
        max_attempts: 7,
        backoff,
        dead_on: BTreeSet::from([Outcome::Lost, Outcome::Trapped]),
        by_outcome: BTreeMap::from([(
            Outcome::TimedOut,
            OutcomePolicy { max_attempts: Some(2), backoff: Some(backoff) },
        )]),
    };
    let external = ExternalRules {
        timeout: HOUR,
        max_timeout: 2 * HOUR,
        max_retry_after: 3 * HOUR,
        hold_group_on_retry_after: true,
        keep_steps: true,
        max_result: 5,
        max_log: 6,
        read_results: [job_type("mail")].into_iter().collect(),
    };
    TypeRules { retry, external: Some(external) }
}

#[test]
async fn a_claim_stores_the_rules_of_each_type() {
    let queue = Queue::fresh();
    let grouped = NewJob { group: Some(Group::parse("acme").unwrap()), ..job("work") };
    queue.store.enqueue(WriteContext::local(), vec![job("work"), grouped, job("mail"), job("plain")]).await.unwrap();
    let mut one_attempt = TypeRules::default();
    one_attempt.retry.max_attempts = 1;
    let rules = BTreeMap::from([(job_type("work"), unusual()), (job_type("mail"), one_attempt)]);
    let wants = vec![want("work", 2), want("mail", 1), want("plain", 1)];
    let request = Claim { wants, lease: DAY, rules: Arc::new(rules.clone()), ..claim("work", 4) };
    let jobs = queue.store.claim(request).await.unwrap().jobs;
    assert_eq!(jobs.len(), 4);
    for job in jobs {
        let LeaseState::Held(held) = queue.store.lease_states(vec![job.lease]).await.unwrap().remove(0) else {
            panic!("the lease has ended");
        };
        let of_type = rules.get(&job.job_type).cloned().unwrap_or_default();
        assert_eq!(held.rules, AttemptRules { lease: DAY, of_type });
    }
}

#[test]
async fn an_external_attempt_is_overdue_at_the_deadline_of_its_claim() {
    let (queue, clock) = Queue::with_clock();
    let start = clock.now();
    for timeout in [Some(HOUR / 2), None, Some(DAY)] {
        queue.add(NewJob { timeout, ..job("work") }).await;
    }
    queue.store.claim(claim_under("work", 3, unusual())).await.unwrap();
    queue.running().await;
    for (elapsed, expected) in [
        (HOUR / 2 - Duration::from_millis(1), [false, false, false, false]),
        (HOUR / 2, [true, false, false, false]),
        (HOUR, [true, true, false, false]),
        (2 * HOUR, [true, true, true, false]),
    ] {
        clock.set(start.after(elapsed));
        let attempts = queue.store.running_attempts().await.unwrap();
        assert_eq!(attempts.iter().map(|attempt| attempt.is_overdue).collect::<Vec<_>>(), expected, "{elapsed:?}");
    }
}
