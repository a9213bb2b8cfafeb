//! Filters that can't use an index, on a table with many rows.

use std::time::Duration;

use jobq_queue::prelude::*;
use jobq_queue::{Filter, JobTime, Moment, Order, Status};
use rusqlite::params;

use super::File;
use crate::store::HOUR;

/// Inserts completed jobs one second apart, ending now. The first has the error `rare`, and all others `common`.
fn fill(file: &File, rows: u32) {
    let insert = "
        INSERT INTO jobs (type, status, error, created_at, completed_at)
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?1)
        SELECT 'many', 'completed', iif(i = 1, 'rare', 'common'), ?2 - (?1 - i) * 1000, ?2 - (?1 - i) * 1000 FROM n";
    file.external().execute(insert, params![rows, jobq_queue::Timestamp::now().as_millis()]).unwrap();
}

#[test]
async fn a_page_compares_a_limited_number_of_jobs_and_the_next_goes_on() {
    let file = File::new();
    let store = file.store();
    fill(&file, 30_000);
    let rare = Filter { error: Some("rare".into()), limit: 5, ..Filter::default() };
    for filter in [rare.clone(), Filter { states: vec![Status::Completed], order: Order::Ended, ..rare.clone() }] {
        let first = store.summaries(filter.clone()).await.unwrap();
        assert!(first.jobs.is_empty() && first.compared < 25_000 && first.next.is_some(), "{first:?}");
        let second = store.summaries(Filter { after: first.next, ..filter.clone() }).await.unwrap();
        assert_eq!((second.jobs.len(), second.next), (1, None));
        assert_eq!(first.compared + second.compared, 30_000);
        assert_eq!(store.matching(filter, 9).await.unwrap(), 1);
    }
    assert_eq!(store.select(rare).await.unwrap().jobs.len(), 1);
}

#[test]
async fn a_period_limits_what_is_compared() {
    let file = File::new();
    let store = file.store();
    fill(&file, 30_000);
    let minute = Some(Moment::Ago(Duration::from_secs(60)));
    for (order, by) in [(Order::Created, JobTime::Created), (Order::Ended, JobTime::Ended)] {
        let filter = Filter { order, by, since: minute, limit: 500, ..Filter::default() };
        let page = store.summaries(filter.clone()).await.unwrap();
        assert!((55..=61).contains(&page.jobs.len()) && page.next.is_none(), "{} {order:?}", page.jobs.len());
        assert!(page.compared < 5_000, "{} {order:?}", page.compared);
        let before = Filter { since: Some(Moment::Ago(8 * HOUR)), until: Some(Moment::Ago(7 * HOUR)), ..filter };
        let page = store.summaries(before).await.unwrap();
        assert!(page.compared < 6_000 && page.jobs.len() == 500, "{} {order:?}", page.compared);
    }
}

#[test]
async fn a_page_of_a_rare_type_covers_a_bounded_number_of_jobs() {
    let file = File::new();
    let store = file.store();
    let insert = "INSERT INTO jobs (type, status, completed_at)
                  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 30000)
                  SELECT iif(i <= 2, 'rare', 'many'), iif(i = 1, 'dead', 'completed'), i FROM n";
    file.external().execute(insert, []).unwrap();
    let rare = Filter { job_type: Some("rare".into()), limit: 50, ..Filter::default() };
    let completed = Filter { states: vec![Status::Completed], ..rare.clone() };

    for (filter, matches) in
        [(rare.clone(), 2), (completed.clone(), 1), (Filter { order: Order::Ended, ..completed }, 1)]
    {
        let first = store.summaries(filter.clone()).await.unwrap();
        assert!(first.jobs.is_empty() && first.next.is_some(), "{first:?}");
        let second = store.summaries(Filter { after: first.next, ..filter }).await.unwrap();
        assert_eq!((second.jobs.len(), second.next), (matches, None));
    }
    let dead = store.summaries(Filter { states: vec![Status::Dead], ..rare }).await.unwrap();
    assert_eq!((dead.jobs.len(), dead.compared), (1, 1));
}
