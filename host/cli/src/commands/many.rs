//! Job selection for `retry`, `cancel` and `delete`, by id or by filter. Jobs are changed in batches, with one
//! transaction per batch.

use std::collections::BTreeSet;
use std::sync::Arc;

use jobq_config::Settings;
use jobq_daemon::api::RequestError;
use jobq_daemon::api::addition::Addition;
use jobq_daemon::api::fleet::known_types::unknown_type;
use jobq_daemon::api::jobs::change::{BATCH, Change, ChangedJob, DryRun, OperationWords, Queue, retry_together, words};
use jobq_daemon::api::jobs::lookup::{job_id, no_such_job};
use jobq_daemon::api::jobs::recovery::kept_failure;
use jobq_daemon::api::jobs::selection::Selection;
use jobq_queue::{DropSteps, Filter, Id, JobRef, JobTime, OpenMode, Selected, Status, Store, StoreError, WriteContext};
use tokio::task::JoinSet;

use crate::args::filter::{FilterArgs, State};
use crate::args::parse;
use crate::context::Context;
use crate::exit::{Code, Failure, code_of, report};
use crate::print::output;
use crate::print::output::{Format, print_stderr};
use crate::print::terminal::LiveLine;

/// The arguments that select jobs.
#[derive(Debug, clap::Args)]
pub(crate) struct Selector {
    /// The jobs' ids, or unique prefixes of them
    #[arg(value_name = "ID", value_parser = Id::parse, conflicts_with_all = ["FilterArgs", "all", "limit"])]
    ids: Vec<Id>,
    /// Print the number of matching jobs and the first few ids, without changing anything
    #[arg(long)]
    dry_run: bool,
    // This heading also applies to the flags that follow.
    #[command(flatten, next_help_heading = "Filters (instead of ids)")]
    filter: FilterArgs,
    /// Select every job in the command's default states. Required if you give no ids and no other filter
    #[arg(long, help_heading = "Filters (instead of ids)")]
    all: bool,
    /// Select at most this many jobs, starting with those that finished first or are due first
    #[arg(long, value_name = "N", value_parser = parse::count, help_heading = "Filters (instead of ids)")]
    limit: Option<usize>,
}

/// Limits `--status` to the states that the command can change.
pub(crate) fn states(status: clap::Arg, from: &'static [Status]) -> clap::Arg {
    status.value_parser(State::parser(from))
}

impl Selector {
    /// Applies `change` to the jobs whose ids were given or, if there are no ids, to the jobs that match the filter.
    pub(crate) fn run(&self, change: &Change, context: &Context) -> anyhow::Result<Code> {
        let operation = change.operation();
        let selection = if self.ids.is_empty() { Some(self.selection(operation)?) } else { None };
        let settings = context.queue_settings()?;
        let store = if self.dry_run {
            context.open_to_read(&settings)?
        } else {
            context.open(&settings, OpenMode::Existing)?
        };
        let is_addition = matches!(change, Change::Retry(_)) && !self.dry_run;
        if is_addition {
            context.read_tenants(&settings);
        }

        context.block_on(async {
            let write = if is_addition {
                self.addition(&*store).await?.admit(&*store, WriteContext::local(), &settings).await?
            } else {
                WriteContext::local().clone()
            };
            let queue = Queue { store, context: write };
            match selection {
                None if self.dry_run => dry_run_by_id(operation, &self.ids, &queue, context).await,
                None => {
                    let done = change_by_id(change, &self.ids, &queue, context.format()).await;
                    if matches!(change, Change::Delete) {
                        queue.store.erase_deleted().await;
                    }
                    done
                }
                Some(selection) => {
                    let selected = queue.store.select(selection.clone()).await?;
                    self.change_selected(change, &selected, &selection.states, &queue, &settings, context).await
                }
            }
        })
    }

    /// Describes a retry of the selected jobs. An id that names no job is reported later.
    async fn addition(&self, store: &dyn Store) -> Result<Addition, StoreError> {
        let mut types = BTreeSet::from_iter(self.filter.job_type.clone());
        for typed in &self.ids {
            if let Ok(id) = job_id(store, typed).await {
                types.extend(Addition::to_job(store, &id, 0).await?.types);
            }
        }
        Ok(Addition { types, bytes: 0 })
    }

    fn selection(&self, operation: &OperationWords) -> Result<Filter, Failure> {
        let hint = format!(
            "give ids, or a filter such as `--type`; `--all` selects every job that is {}; `--dry-run` previews them",
            words(operation.default)
        );
        Selection { filter: self.filter.filter(JobTime::Latest)?, all: self.all, limit: self.limit }
            .resolve(operation, &hint)
    }

    /// Changes the selected jobs, skipping any whose state is no longer listed in `from`. With `--dry-run`, only prints
    /// a summary of the selection.
    async fn change_selected(
        &self,
        change: &Change,
        selected: &Selected,
        from: &[Status],
        queue: &Queue,
        settings: &Settings,
        context: &Context,
    ) -> anyhow::Result<Code> {
        let operation = change.operation();
        if selected.jobs.is_empty()
            && let Some(hint) = self.filter.job_type.as_deref().and_then(|typed| unknown_type(typed, settings))
        {
            print_stderr(hint);
        }
        if self.dry_run {
            return report_dry_run(operation.name, selected, context);
        }

        let mut line = LiveLine::on_stderr();
        let all = selected.jobs.len();
        let draw = |changed| {
            if let Some(line) = &mut line {
                line.draw(&format!("{} {changed} of {all}", operation.done));
            }
        };
        let sum = change.many(queue, &selected.jobs, from, draw).await?;
        drop(line);

        if sum.key_taken > 0 {
            print_stderr(format!(
                "skipped {}: another job holds the key, or has replaced the job",
                jobs(sum.key_taken)
            ));
        }
        if sum.no_step > 0 {
            print_stderr(format!("skipped {}: no such step, or a retry might not reach it", jobs(sum.no_step)));
        }
        if sum.gone > 0 {
            print_stderr(format!("skipped {}: changed in the meantime", jobs(sum.gone)));
        }
        for obstacle in &sum.obstacles {
            print_stderr(format!("skipped {}: {obstacle}", jobs(sum.kept)));
        }
        output::one(context.format(), &change.object(&sum), || format!("{} {}", operation.done, jobs(sum.changed)))?;
        Ok(Code::Ok)
    }
}

/// Changes the jobs with these ids. A job that is missing or in the wrong state is reported and skipped, and the first
/// such error decides the exit code.
async fn change_by_id(change: &Change, ids: &[Id], queue: &Queue, format: Format) -> anyhow::Result<Code> {
    let new_status = change.operation().now;
    let mut code = Code::Ok;
    let mut done = Vec::new();
    let mut line = if format == Format::Table { None } else { LiveLine::on_stderr() };
    for batch in ids.chunks(BATCH) {
        for (id, was) in batch.iter().zip(change_batch(change, batch, queue).await?) {
            let entry = ChangedJob { id: id.as_str().to_owned(), was: None, status: None, error: None };
            match was {
                Ok(was) => {
                    if format == Format::Table {
                        print_stderr(format!("{id} was {was} and is now {new_status}"));
                    }
                    if matches!(change, Change::Retry(DropSteps::None)) {
                        warn_of_kept_failure(id, queue).await?;
                    }
                    done.push(ChangedJob { was: Some(was.as_str()), status: Some(new_status), ..entry });
                }
                Err(error) if is_about_one_job(&error) => {
                    let error_code = report(&error);
                    if code == Code::Ok {
                        code = error_code;
                    }
                    done.push(ChangedJob { error: Some(error.to_string()), ..entry });
                }
                Err(error) => return Err(error),
            }
        }
        if let Some(line) = &mut line {
            line.draw(&format!("{new_status} {} of {}", done.len(), ids.len()));
        }
    }
    drop(line);
    if format != Format::Table {
        output::many(format, &done, String::new)?;
    }
    Ok(code)
}

/// Prints a warning if retrying a job won't run one of its failed steps again.
async fn warn_of_kept_failure(typed: &Id, queue: &Queue) -> anyhow::Result<()> {
    // The job may have run and been deleted since.
    let Ok(id) = job_id(&*queue.store, typed).await else { return Ok(()) };
    if let Some(warning) = kept_failure(&id.to_string(), &queue.store.steps(&id).await?) {
        print_stderr(format!("note: {warning}"));
    }
    Ok(())
}

/// Changes a batch of jobs, and returns the state that each job was in before.
async fn change_batch(change: &Change, ids: &[Id], queue: &Queue) -> anyhow::Result<Vec<anyhow::Result<Status>>> {
    let Change::Retry(steps) = change else {
        // Jobs are cancelled or deleted with one call each. The calls run concurrently, so that the store can commit
        // them together.
        return run_concurrently(ids, |id| change.clone().one(queue.clone(), id)).await;
    };
    Ok(retry_together(queue, ids, steps).await?.into_iter().map(|status| Ok(status?)).collect())
}

/// Calls `act` for all ids concurrently, and returns the results in the order of `ids`.
async fn run_concurrently<F, T>(ids: &[Id], act: impl Fn(Id) -> F) -> anyhow::Result<Vec<anyhow::Result<T>>>
where
    F: Future<Output = Result<T, RequestError>> + Send + 'static,
    T: Send + 'static,
{
    let mut calls = JoinSet::new();
    for (at, id) in ids.iter().enumerate() {
        let call = act(id.clone());
        calls.spawn(async move { (at, call.await.map_err(anyhow::Error::from)) });
    }
    let mut results = Vec::with_capacity(ids.len());
    while let Some(result) = calls.join_next().await {
        results.push(result?);
    }
    results.sort_by_key(|(at, _)| *at);
    Ok(results.into_iter().map(|(_, result)| result).collect())
}

/// Prints which of the jobs could be changed, without changing them.
async fn dry_run_by_id(
    operation: &OperationWords,
    ids: &[Id],
    queue: &Queue,
    context: &Context,
) -> anyhow::Result<Code> {
    let mut code = Code::Ok;
    let mut selected = Selected::default();
    for batch in ids.chunks(BATCH) {
        let preview = |typed| preview(queue.store.clone(), operation.done, operation.from, typed);
        for found in run_concurrently(batch, preview).await? {
            match found {
                Ok((id, job)) => {
                    selected.jobs.push(job);
                    if selected.first.len() < Selected::FIRST {
                        selected.first.push(id);
                    }
                }
                Err(error) if is_about_one_job(&error) => {
                    let error_code = report(&error);
                    if code == Code::Ok {
                        code = error_code;
                    }
                }
                Err(error) => return Err(error),
            }
        }
    }
    report_dry_run(operation.name, &selected, context)?;
    Ok(code)
}

/// Finds the job whose id or id prefix is `typed`. Fails unless the job's state is listed in `from`. The error message
/// says that the job "cannot be `done`", so `done` is a word such as `retried`.
async fn preview(
    store: Arc<dyn Store>,
    done: &'static str,
    from: &'static [Status],
    typed: Id,
) -> Result<(Id, JobRef), RequestError> {
    let id = job_id(&*store, &typed).await?;
    let job = store.find(&id).await?.ok_or_else(|| no_such_job(&id))?;
    if from.contains(&job.status) {
        return Ok((id, job.reference));
    }
    let message = format!("job {id} is {} and cannot be {done}", job.status);
    let hint = format!("only {} jobs can be", words(from).replace(" or ", " and "));
    Err(Failure::new(Code::Conflict, message).hint(hint).into())
}

/// Whether an error only concerns one job, so that the remaining jobs can still be changed.
fn is_about_one_job(error: &anyhow::Error) -> bool {
    matches!(code_of(error), Code::NotFound | Code::Conflict | Code::Usage)
}

/// Prints how many jobs a dry run selected, and the first few ids.
pub(crate) fn report_dry_run(operation: &str, selected: &Selected, context: &Context) -> anyhow::Result<Code> {
    let object = DryRun::from(selected);
    output::one(context.format(), &object, || {
        let mut lines = vec![format!("would {operation} {}", jobs(object.matched))];
        lines.extend(object.first.iter().map(|id| format!("  {}", output::cell(id, 255))));
        let more = object.matched.saturating_sub(object.first.len());
        if more > 0 {
            lines.push(format!("  and {more} more"));
        }
        lines.join("\n")
    })?;
    Ok(Code::Ok)
}

pub(crate) fn jobs(count: usize) -> String {
    if count == 1 { "1 job".to_owned() } else { format!("{count} jobs") }
}
