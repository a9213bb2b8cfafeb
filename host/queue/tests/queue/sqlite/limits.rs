//! Limits and groups on SQLite: rows that other processes write, and rows that are no longer needed.

use std::time::Duration;

use jobq_queue::prelude::*;
use jobq_queue::{Group, NewJob, TypeLimits, WriteContext};

use super::File;
use crate::store::limits::rate;
use crate::store::{claim, job, job_type};

#[test]
async fn invalid_values_in_the_tables_of_limits_stop_no_other_type() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    external
        .execute_batch(
            "INSERT INTO jobs (type, group_key) VALUES ('work', 'a'), ('work', 'b'), ('mail', NULL), ('odd', 'a');
             INSERT INTO jobs__types (type, max_running, rate_starts, rate_ms, rate_burst) VALUES
               ('work', 9223372036854775807, 9223372036854775807, 9223372036854775807, 1),
               ('odd', NULL, 5, NULL, NULL), ('', 1, 1, 1, 1), ('no type', 1, 1, 1, 1);
             INSERT INTO jobs__rates (type, group_key, arrival) VALUES
               ('work', '', -9223372036854775808), ('work', 'a', 9223372036854775807), ('gone', 'x', 0);",
        )
        .unwrap();
    for name in ["work", "mail", "odd"] {
        assert!(!store.claim(claim(name, 9)).await.unwrap().jobs.is_empty(), "{name}");
    }
    store.types().await.unwrap();
    store.set_limits(WriteContext::local(), vec![(job_type("work"), Default::default())]).await.unwrap();
    assert_eq!(store.claim(claim("work", 9)).await.unwrap().jobs.len(), 1);
}

#[test]
fn the_table_refuses_groups_and_limits_that_make_no_sense() {
    let file = File::new();
    drop(file.store());
    let external = file.external();
    let long = "x".repeat(10_000);
    for group in ["", "a\0b", &long] {
        let refused = external.execute("INSERT INTO jobs (type, group_key) VALUES ('work', ?1)", [group]).unwrap_err();
        assert!(refused.to_string().contains("group_key must have 1 to 255 bytes"), "{refused}");
    }
    for limit in ["max_running", "rate_starts", "key_rate_ms"] {
        external.execute(&format!("INSERT INTO jobs__types (type, {limit}) VALUES ('work', 0)"), []).unwrap_err();
    }
}

#[test]
async fn groups_that_are_not_utf_8_are_served_round_robin_like_others() {
    let file = File::new();
    let store = file.store();
    let add = "INSERT INTO jobs (type, group_key) VALUES ('work', CAST(x'ff' AS TEXT)), ('work', CAST(x'ff' AS TEXT)),
               ('work', CAST(x'fe' AS TEXT)), ('work', 'a')";
    file.external().execute(add, []).unwrap();
    let claims = store.claim(claim("work", 9)).await.unwrap();
    let order: Vec<i64> = claims.jobs.iter().map(|job| job.lease.job.seq()).collect();
    assert_eq!(order, [4, 3, 1, 2]);
}

#[test]
async fn rates_that_are_not_in_use_leave_no_rows() {
    let file = File::new();
    let store = file.store();
    let per_group = rate(1000, Duration::from_millis(1), 1);
    store
        .set_limits(WriteContext::local(), vec![(job_type("work"), TypeLimits { per_group, ..TypeLimits::default() })])
        .await
        .unwrap();
    for number in 0..100 {
        let group = Some(Group::parse(&number.to_string()).unwrap());
        store.enqueue(WriteContext::local(), vec![NewJob { group, ..job("work") }]).await.unwrap();
        tokio::time::sleep(Duration::from_millis(1)).await;
        assert_eq!(store.claim(claim("work", 9)).await.unwrap().jobs.len(), 1);
    }
    let rows: i64 = file.external().query_row("SELECT count(*) FROM jobs__rates", [], |row| row.get(0)).unwrap();
    assert!(rows <= 3, "{rows}");
}
