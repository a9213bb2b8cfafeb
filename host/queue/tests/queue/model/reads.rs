//! Reads everything that a store can report, beyond the rows of its jobs.

use std::fmt::Debug;

use jobq_queue::{Counts, Filter, LogCursor, Order, Search, Status, Store, Tags, Waiting};

use super::invariants::Oracle;
use super::operation::{MINUTE, TYPES};
use super::stop::{Checked, ensure};
use crate::store::job_type;

/// Returns the replies for the transcript, and checks those that the oracle can predict.
pub(super) async fn everything(store: &dyn Store, oracle: &Oracle) -> Checked<Vec<Box<dyn Debug>>> {
    let mut found: Vec<Box<dyn Debug>> = Vec::new();
    let mut counts = Counts::new();
    for job in oracle.jobs() {
        let id = &job.id;
        *counts.entry(job.status).or_default() += 1;
        found.push(Box::new((id.clone(), store.relatives(id).await?, store.obstacle(id).await?)));
        found.push(Box::new((store.manual_changes(id).await?, store.waits(id).await?)));
        if job.lease > 0 {
            let attempts = store.attempts(id).await?;
            let steps = store.steps(id).await?;
            oracle.check_history(id, &attempts, &steps)?;
            found.push(Box::new((attempts, steps, store.logs(id, LogCursor::default()).await?.lines)));
        }
    }
    let mut overview = store.overview().await?;
    if oracle.was_clock_set_back {
        // Completed jobs aren't compared. The databases keep a stored count of them, which they recount only once an
        // hour.
        overview.counts.remove(&Status::Completed);
        counts.remove(&Status::Completed);
    }
    ensure!(overview.counts == counts, "the counts are {:?}, but the rows add up to {counts:?}", overview.counts);
    found.push(Box::new((overview, store.due_within(5 * MINUTE).await?, store.types().await?)));
    found.push(Box::new((store.versions().await?, store.schedules().await?)));
    found.push(Box::new(store.holder(&job_type(TYPES[0]), "key0", None).await?));
    let states = vec![Status::Pending, Status::Running, Status::Failed];
    for states in [states, Vec::new()] {
        let listed = store.list(Filter { key: Some("key0".into()), states, ..Filter::default() }).await?;
        oracle.keys.check_list("key0", &listed.jobs, oracle.jobs())?;
    }
    for filter in filters() {
        let listed: Vec<_> =
            store.summaries(filter.clone()).await?.jobs.into_iter().map(|job| job.id.clone()).collect();
        found.push(Box::new((listed, store.matching(filter.clone(), 99).await?, store.select(filter).await?.first)));
    }
    Ok(found)
}

fn filters() -> [Filter; 10] {
    let few = Filter { limit: 3, ..Filter::default() };
    [
        Filter { order: Order::Scheduled, ..few.clone() },
        Filter { order: Order::Ended, ..few.clone() },
        Filter { key: Some("key0".into()), states: vec![Status::Pending, Status::Failed], ..few.clone() },
        Filter { group: Some("group0".into()), ..few.clone() },
        Filter { tags: Tags::stored(r#"{"urgent":"yes"}"#), ..few.clone() },
        Filter { waiting: Some(Waiting::Scheduled), ..few.clone() },
        Filter { waiting: Some(Waiting::Blocked), ..few.clone() },
        Filter { waiting: Some(Waiting::Suspended), ..few.clone() },
        Filter { search: Search::parse("T=YES").ok(), ..few.clone() },
        Filter { error: Some("PARENT".into()), ..few },
    ]
}
