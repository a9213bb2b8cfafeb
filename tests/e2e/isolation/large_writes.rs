//! On PostgreSQL, attempts with many follow-up jobs don't add up to one long transaction that delays lease renewals.

use serde_json::{Value, json};

use crate::project::TestProject;

#[test]
fn each_large_set_of_follow_ups_has_its_own_transaction() {
    const ATTEMPTS: usize = 6;
    let project = TestProject::new("[worker]\nconcurrency = 8\n[jobs.follow]\nenqueue = ['leaf']");
    for attempt in 0..ATTEMPTS {
        let leaf = |n| json!({ "type": "leaf", "unique_key": format!("{attempt}-{n}") });
        project.enqueue("follow", &json!({ "jobs": (0..200).map(leaf).collect::<Value>() }).to_string(), &[]);
    }
    let output = project.plugin("follow", "follow").jobq(&["run", "--drain"]);
    assert_eq!(output.code, 0, "{output:?}");
    assert_eq!(project.count("SELECT count(DISTINCT xmin::text) FROM jobs WHERE type = 'leaf'"), ATTEMPTS as i64);
}
