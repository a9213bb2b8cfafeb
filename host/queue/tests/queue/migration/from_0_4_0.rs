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

#[test]
async fn a_schedule_that_a_release_has_set_with_its_type_belongs_to_that_project() {
    let queue = OldQueue::restore("0.4.0").await;
    let set = |name: &str, job_type: &str| {
        let after = serde_json::json!({
            "name": name, "job_type": job_type, "payload": "{}", "cron": null, "every_ms": 60_000, "zone": "UTC",
            "missed": "last", "overlap": "allow", "jitter_ms": 0,
        });
        serde_json::json!({ "name": name, "before": null, "after": after })
    };
    let contents = serde_json::json!({
        "types": [{ "name": "bill", "before": null, "after": null, "changes": [] }],
        "schedules": [set("x-deployed", "bill"), set("x-edited", "bill"), set("x-foreign", "mail")],
    });
    let columns = "owner, number, pattern, released_at, released_by, contents";
    let copy = |number: u32, contents: &str| {
        format!(
            "INSERT INTO jobs__releases ({columns}) SELECT 'x', {number}, '*', released_at, '', '{contents}'
             FROM jobs__releases LIMIT 1"
        )
    };
    queue.execute(&copy(1, &contents.to_string())).await;
    queue.execute(&copy(2, "not JSON")).await;
    queue
        .execute(
            "INSERT INTO jobs__schedules (name, type, every_ms) VALUES
             ('x-deployed', 'bill', 60000), ('x-edited', 'bill', 1000), ('x-foreign', 'mail', 60000), ('x-own', 'bill', 60000)",
        )
        .await;

    let mut schedules = queue.upgrade().unwrap().schedules().await.unwrap().all;
    schedules.retain(|schedule| schedule.spec.name.starts_with("x-"));
    let projects: Vec<_> = schedules.iter().map(|schedule| schedule.deployed_with.as_deref()).collect();
    assert_eq!(projects, [Some("bill"), None, None, None]);
}
