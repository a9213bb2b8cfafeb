//! Once another job has acted on a job's outcome, only a manual retry runs that job again (I5).

use jobq_queue::{CancelledBy, Dependency, DropSteps, Id, NewJob, Status, WriteContext};

use super::{Queue, job, receipt};

fn after(parent: &Id, any_end: bool) -> NewJob {
    NewJob { after: vec![Dependency { parent: parent.clone(), any_end }], ..job("work") }
}

#[test]
async fn a_retried_parent_revives_no_job_whose_clean_up_has_started() {
    for is_deleted in [false, true] {
        let queue = Queue::fresh();
        let parent = queue.in_state(Status::Dead).await;
        let child = queue.add(after(&parent.id, false)).await;
        let sibling = queue.add(after(&parent.id, false)).await;
        queue.add(after(&child, true)).await;
        let clean_up = queue.claim(1).await.remove(0);
        if is_deleted {
            queue.store.complete(receipt(&clean_up), String::new(), vec![]).await.unwrap();
            queue
                .store
                .delete_many(WriteContext::local(), vec![clean_up.lease.job], vec![Status::Completed])
                .await
                .unwrap();
        }

        queue.store.retry(WriteContext::local(), &parent.id, DropSteps::None).await.unwrap();
        queue.claim(9).await;
        assert_eq!(queue.job(&sibling).await.status, Status::Pending);
        assert_eq!(queue.job(&child).await.cancelled_by, Some(CancelledBy::Queue));
        queue.store.retry(WriteContext::local(), &child, DropSteps::None).await.unwrap();
        assert_eq!(queue.job(&child).await.status, Status::Pending);
    }
}
