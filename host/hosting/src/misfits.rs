//! Finds the schedules and the waiting jobs whose payloads don't fit a typed export.

use jobq_queue::{Filter, Inspector, ScheduleSpec, Status, StoreError};
use jobq_sandbox::Plugin;

/// The most waiting jobs of one type that are checked.
const MAX_JOBS: usize = 10_000;

/// Explains why `plugin` could never run the jobs of `schedule`, if that is so.
pub fn of_schedule(plugin: &Plugin, schedule: &ScheduleSpec) -> Option<String> {
    let ScheduleSpec { name, job_type, payload, .. } = schedule;
    let problem = plugin.mismatch(payload)?;
    Some(format!("every job of the schedule `{name}` would be dead, because it doesn't fit `{job_type}`: {problem}"))
}

/// Explains which waiting jobs of `job_type` `plugin` could never run, if there are any.
///
/// # Errors
///
/// Returns any error from the store.
pub async fn of_waiting_jobs(
    store: &dyn Inspector,
    job_type: &str,
    plugin: &Plugin,
) -> Result<Option<String>, StoreError> {
    if plugin.export().is_none() {
        return Ok(None);
    }
    let states = vec![Status::Pending, Status::Failed];
    let mut filter = Filter { states, job_type: Some(job_type.to_owned()), limit: MAX_JOBS, ..Filter::default() };
    let mut count = 0;
    let mut first = None;
    loop {
        let page = store.list(filter.clone()).await?;
        for job in &page.jobs {
            tokio::task::coop::consume_budget().await;
            let Some(problem) = plugin.mismatch(&job.payload) else { continue };
            count += 1;
            first.get_or_insert((job.id.clone(), problem));
        }
        filter.limit = filter.limit.saturating_sub(page.jobs.len());
        filter.after = page.next;
        if filter.after.is_none() || filter.limit == 0 {
            break;
        }
    }
    Ok(first.map(|(id, problem)| {
        format!(
            "{count} of the waiting jobs of `{job_type}` would be dead, because they don't fit this version. In job {id}, \
             {problem}. Make a new parameter an `option`, or first let those jobs finish, edit them or cancel them"
        )
    }))
}
