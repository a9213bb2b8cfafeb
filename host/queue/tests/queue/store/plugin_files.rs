//! Plugins that are kept in the queue.

use jobq_queue::Digest;

use super::{Queue, job_type};

#[test]
async fn a_pushed_plugin_is_kept_byte_for_byte_until_it_is_replaced_or_removed() {
    let queue = Queue::fresh();
    let other_jobs = queue.other_jobs().await;
    let content = |byte| vec![0, 1, 255, byte, 0];
    for (name, byte) in [("resize", 1), ("mail", 2), ("resize", 3)] {
        queue.store.push_plugin(job_type(name), Digest([byte; 32]), content(byte)).await.unwrap();
    }
    let pushed = queue.store.pushed_plugins().await.unwrap();
    let found: Vec<_> = pushed.iter().map(|plugin| (plugin.name.as_str(), plugin.digest)).collect();
    assert_eq!(found, [("mail", Digest([2; 32])), ("resize", Digest([3; 32]))]);
    assert!(!pushed[0].pushed_by.is_empty());
    assert_eq!(queue.store.pushed_content(job_type("resize")).await.unwrap(), Some(content(3)));
    assert_eq!(queue.store.pushed_content(job_type("other")).await.unwrap(), None);
    assert!(queue.store.remove_plugin(job_type("resize")).await.unwrap());
    assert!(!queue.store.remove_plugin(job_type("resize")).await.unwrap());
    assert_eq!(queue.store.pushed_plugins().await.unwrap(), pushed[..1]);
    other_jobs.are_unchanged(&queue).await;
}
