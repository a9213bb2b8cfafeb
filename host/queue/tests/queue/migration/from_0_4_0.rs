//! What the migration from jobq 0.4.0 does to a queue.

use jobq_queue::{Filter, Tags};

use super::OldQueue;

#[test]
async fn what_the_new_schema_forbids_is_converted() {
    let queue = OldQueue::restore("0.4.0").await;
    let old = match &queue {
        OldQueue::Sqlite(_) => {
            r#"CREATE INDEX "jobs__tag_case" ON "jobs" (json_extract(tags, '$."case"'))
               WHERE json_extract(tags, '$."case"') IS NOT NULL;
               UPDATE jobs SET tags = '{"case": "completed", "list": "[\"a\"]"}' WHERE seq = 1"#
        }
        OldQueue::Postgres(..) => {
            r#"UPDATE jobs__schedules SET next_at = 'infinity';
               UPDATE jobs SET tags = '{"case": "completed", "list": ["a"]}' WHERE seq = 1"#
        }
    };
    queue.execute(old).await;

    let store = queue.upgrade().unwrap();
    store.index_tags(vec!["case".to_owned()]).await.unwrap();
    let mut tags = Tags::default();
    tags.set("case", "completed").unwrap();
    let [found] = store.list(Filter { tags, limit: 9, ..Filter::default() }).await.unwrap().jobs.try_into().unwrap();
    assert_eq!(found.tags.get("list"), Some(r#"["a"]"#));
    if let OldQueue::Sqlite(_) = queue {
        assert_eq!(queue.texts("SELECT name FROM sqlite_schema WHERE name = 'jobs__tag_case'").await, [""; 0]);
    }
}
