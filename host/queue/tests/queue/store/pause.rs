//! Pause and resume: no job of a paused type is claimed.

use std::time::Duration;

use jobq_queue::{Claim, PauseScope, Status, WriteContext};

use super::{HOUR, MayHaveMore, Queue, claim, due_in, job, job_type, next_in, want};

fn work() -> PauseScope {
    PauseScope::Type(job_type("work"))
}

/// Claims jobs, and returns their types and the claim's [`next_in`] for the type `work`.
async fn claimed(queue: &Queue) -> (Vec<String>, Result<Option<Duration>, MayHaveMore>) {
    let wants = vec![want("work", 9), want("mail", 9)];
    let claims = queue.store.claim(Claim { wants, ..claim("work", 9) }).await.unwrap();
    let next = next_in(&claims, "work");
    (claims.jobs.into_iter().map(|job| job.job_type.to_string()).collect(), next)
}

#[test]
async fn a_paused_type_is_not_claimed_until_it_is_resumed() {
    let queue = Queue::fresh();
    queue.store.pause(WriteContext::local(), work(), None, Some("broken".to_owned())).await.unwrap();
    let waiting = queue.add(job("work")).await;
    queue.add(job("mail")).await;
    assert_eq!(claimed(&queue).await, (vec!["mail".to_owned()], Ok(None)));
    assert_eq!(queue.job(&waiting).await.status, Status::Pending);
    let ended = queue.store.resume(WriteContext::local(), work()).await.unwrap().unwrap();
    assert_eq!((ended.until, ended.reason.as_deref()), (None, Some("broken")));
    assert_eq!(claimed(&queue).await.0, ["work"]);
    assert_eq!(queue.store.resume(WriteContext::local(), work()).await.unwrap(), None);
}

#[test]
async fn a_pause_of_all_types_covers_each_and_is_resumed_apart() {
    let queue = Queue::fresh();
    queue.add(job("work")).await;
    queue.add(job("mail")).await;
    queue.store.pause(WriteContext::local(), PauseScope::AllTypes, None, None).await.unwrap();
    queue.store.pause(WriteContext::local(), work(), Some(HOUR), None).await.unwrap();
    assert_eq!(claimed(&queue).await, (vec![], Ok(None)), "the longer pause counts");
    queue.store.resume(WriteContext::local(), PauseScope::AllTypes).await.unwrap().unwrap();
    let (taken, next) = claimed(&queue).await;
    assert_eq!(taken, ["mail"]);
    assert!(next.unwrap().unwrap() > HOUR / 2, "{next:?}");
}

#[test]
async fn a_pause_ends_by_itself() {
    let queue = Queue::fresh();
    queue.add(job("work")).await;
    queue.store.pause(WriteContext::local(), work(), Some(Duration::from_millis(1)), None).await.unwrap();
    while claimed(&queue).await.0.is_empty() {
        tokio::task::yield_now().await;
    }
    assert_eq!(queue.store.types().await.unwrap().pause_of("work"), None);
    assert_eq!(queue.store.resume(WriteContext::local(), work()).await.unwrap(), None, "it is over");
}

#[test]
async fn running_jobs_end_while_their_type_is_paused() {
    let queue = Queue::fresh();
    let running = queue.running().await;
    queue.store.pause(WriteContext::local(), work(), None, None).await.unwrap();
    queue.store.complete(super::receipt(&running), "done".into(), vec![]).await.unwrap();
    assert_eq!(queue.job(&running.id).await.status, Status::Completed);
}

#[test]
async fn the_states_of_types_are_listed() {
    let queue = Queue::fresh();
    assert_eq!(queue.store.types().await.unwrap(), Default::default());
    queue.add(due_in(HOUR)).await;
    let own = queue.store.pause(WriteContext::local(), work(), Some(HOUR), None).await.unwrap();
    let all =
        queue.store.pause(WriteContext::local(), PauseScope::AllTypes, None, Some("move".to_owned())).await.unwrap();
    let states = queue.store.types().await.unwrap();
    assert_eq!((states.all.as_ref(), states.by_type["work"].pause.as_ref()), (Some(&all), Some(&own)));
    assert_eq!(states.pause_of("work"), Some(&all));
}

#[test]
async fn a_pause_extends_another_but_never_shortens_it() {
    for scope in [work(), PauseScope::AllTypes] {
        let queue = Queue::fresh();
        let pause = async |length| {
            queue.store.pause(WriteContext::local(), scope.clone(), length, Some(format!("{length:?}"))).await.unwrap()
        };
        let short = pause(Some(HOUR)).await;
        let long = pause(Some(2 * HOUR)).await;
        assert!(long.until > short.until);
        assert_eq!(pause(Some(HOUR)).await, long);
        let endless = pause(None).await;
        assert_eq!(endless.until, None);
        assert_eq!(pause(Some(HOUR)).await, endless);
        assert_eq!(queue.store.types().await.unwrap().pause_of("work"), Some(&endless));
    }
}
