//! Incidents for hooks: each is recorded when it happens, and reported once.

use std::time::Duration;

use jobq_queue::{HookAdvance, HookState, NewJob, Next, PendingHookEvents, Status, Tags, WriteContext};

use super::{Queue, failure, job, receipt};

impl Queue {
    pub(super) async fn pending_events(&self) -> PendingHookEvents {
        self.store.pending_hook_events("oncall").await.unwrap()
    }

    /// Changes the hook's state from `before` to `after`, and enqueues a job that delivers its message.
    pub(super) async fn advance_hook(&self, before: Option<HookState>, after: HookState) -> bool {
        let mut tags = Tags::default();
        tags.set(HookState::TAG, "oncall").unwrap();
        let job = Some(NewJob { tags, ..job("webhook") });
        self.store.advance_hook(HookAdvance { hook: "oncall".into(), before, after, job }).await.unwrap()
    }

    pub(super) async fn end(&self, job_type: &str, next: Next) {
        let claims = self.store.claim(super::claim(job_type, 1)).await.unwrap();
        self.store.fail(WriteContext::local(), receipt(&claims.jobs[0]), failure(next)).await.unwrap();
    }
}

#[test]
async fn deaths_are_noted_once_there_is_a_hook() {
    let queue = Queue::fresh();
    queue.add(job("work")).await;
    queue.end("work", Next::Dead).await;
    let new = queue.pending_events().await;
    assert_eq!((new.state, new.incidents.len(), new.newest), (None, 0, 0));
    let start = HookState::default();
    assert!(queue.advance_hook(None, start.clone()).await);

    queue.add(job("work")).await;
    queue.end("work", Next::Retry(Duration::ZERO)).await;
    assert!(queue.pending_events().await.incidents.is_empty(), "it failed and will run again");
    queue.end("work", Next::Dead).await;
    // The hook's own job dies too, which must not count as an incident.
    queue.end("webhook", Next::Dead).await;
    let pending = queue.pending_events().await;
    let [incident] = &pending.incidents[..] else { panic!("{pending:?}") };
    assert_eq!(incident.job_type, "work");
    assert_eq!((pending.state, pending.newest), (Some(start), incident.number));
    assert!(incident.error.is_some());
}

#[test]
async fn of_many_daemons_one_advances_the_hook() {
    let queue = Queue::fresh();
    let state_at = |watermark| HookState {
        watermark,
        last_at: Some(jobq_queue::Timestamp::from_millis(7)),
        late_types: ["mail".into(), "work".into()].into(),
    };
    assert!(queue.advance_hook(None, state_at(1)).await);
    assert!(!queue.advance_hook(None, state_at(2)).await);
    assert!(queue.advance_hook(Some(state_at(1)), state_at(2)).await);
    assert!(!queue.advance_hook(Some(state_at(1)), state_at(3)).await);
    assert_eq!(queue.pending_events().await.state, Some(state_at(2)));
    assert_eq!(queue.store.counts().await.unwrap().get(&Status::Pending), Some(&2));
}
