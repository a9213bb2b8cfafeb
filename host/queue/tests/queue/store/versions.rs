//! When each version of a type's handler went into service.

use jobq_queue::{Digest, Timestamp};

use super::{Queue, job_type};

impl Queue {
    /// Activates the version whose digest is filled with `byte`, and returns once the clock has moved on.
    async fn activate(&self, name: &str, byte: u8) {
        self.store.activate_versions(vec![(job_type(name), Digest([byte; 32]))]).await.unwrap();
        let written = Timestamp::now();
        while Timestamp::now() == written {
            tokio::task::yield_now().await;
        }
    }
}

#[test]
async fn the_latest_20_versions_of_a_type_are_kept() {
    let queue = Queue::fresh();
    queue.activate("other", 7).await;
    for number in 0..25 {
        queue.activate("work", number).await;
    }
    let versions = queue.store.versions().await.unwrap();
    let kept: Vec<u8> = versions.iter().filter(|it| it.job_type == "work").map(|it| it.digest.0[0]).collect();
    assert_eq!(kept, (5..25).collect::<Vec<u8>>());
    assert_eq!(versions.len(), 21);
}

#[test]
async fn a_version_is_activated_again_only_after_another_one() {
    let queue = Queue::fresh();
    queue.activate("work", 1).await;
    let first = queue.store.versions().await.unwrap();
    queue.activate("work", 1).await;
    assert_eq!(queue.store.versions().await.unwrap(), first);

    queue.activate("work", 2).await;
    queue.activate("work", 1).await;
    let [one, two] = queue.store.versions().await.unwrap().try_into().unwrap();
    assert!(one.activated_at > two.activated_at, "{one:?} {two:?}");
}
