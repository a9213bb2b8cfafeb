//! Job selection for `retry`, `cancel` and `delete`, by id or by filter. Jobs are changed in batches, with one
//! request per batch.

use jobq_daemon::api::format::enums::JobStatus;
use jobq_daemon::api::jobs::change::BATCH;
use jobq_daemon::api::jobs::counts::{Batch, ChangedJobs, DryRun, LeftJobs};
use jobq_daemon::api::jobs::filter::JobFilter;
use jobq_daemon::api::jobs::operations::OperationWords;
use jobq_daemon::api::jobs::selection::{ChangedEach, Counted, JobResult, SelectionBody};
use jobq_queue::{Id, Selected, Status};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::args::filter::{self, FilterArgs};
use crate::args::parse;
use crate::client::{Call, Client, job_failure};
use crate::context::{Access, Context};
use crate::exit::{Code, report};
use crate::print::output::{self, Format, print_stderr};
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
    status.value_parser(filter::states(from))
}

impl Selector {
    /// Changes the jobs whose ids were given or, if there are no ids, the jobs that match the filter. `options` holds
    /// the fields of the request that don't select jobs.
    pub(crate) fn run(
        &self,
        operation: &OperationWords,
        options: SelectionBody,
        context: &Context,
    ) -> anyhow::Result<Code> {
        let filter = self.filter.filter()?;
        let access = if self.dry_run { Access::Read } else { Access::Write };
        context.call(access, async |client| {
            let change = Change { operation, options, client, context };
            if self.ids.is_empty() {
                let selection = SelectionBody { filter, all: self.all, limit: self.limit, ..SelectionBody::default() };
                change.by_filter(selection, self.dry_run).await
            } else {
                change.by_id(&self.ids, self.dry_run).await
            }
        })
    }
}

/// A retry, a cancellation or a deletion.
struct Change<'a> {
    operation: &'a OperationWords,
    options: SelectionBody,
    client: &'a Client,
    context: &'a Context,
}

/// The JSON form of what has happened to a job that was given by id.
#[derive(Serialize)]
struct Entry {
    id: String,
    was: Option<&'static str>,
    status: Option<&'static str>,
    error: Option<String>,
}

impl Change<'_> {
    /// Selects the jobs with a dry run, and then changes them part by part. Each request is short, and a job that
    /// matches again after it has been changed isn't changed twice.
    async fn by_filter(&self, selection: SelectionBody, is_dry_run: bool) -> anyhow::Result<Code> {
        let filter = JobFilter {
            status: selection.filter.status.clone(),
            r#type: selection.filter.r#type.clone(),
            ..JobFilter::default()
        };
        let Counted { dry_run, parts, hint, .. } =
            self.send(SelectionBody { dry_run: true, split: !is_dry_run, ..selection }).await?;
        if let Some(hint) = hint {
            print_stderr(hint);
        }
        if is_dry_run {
            self.report_left(dry_run.left.as_ref());
            return report_dry_run(self.operation.name, &dry_run, self.context);
        }

        let done = self.operation.done;
        let mut line = LiveLine::on_stderr();
        let mut sum = Batch::default();
        for part in parts {
            let request =
                SelectionBody { filter: filter.clone(), all: true, only: Some(part), ..SelectionBody::default() };
            let changed: anyhow::Result<ChangedJobs> = self.send(request).await;
            sum.add(match changed {
                Ok(changed) => changed.into(),
                Err(error) if sum.changed == 0 => return Err(error),
                Err(error) => {
                    return Err(error.context(format!(
                        "{done} {} of {}, and then",
                        sum.changed,
                        jobs(dry_run.matched)
                    )));
                }
            });
            if let Some(line) = &mut line {
                line.draw(&format!("{done} {} of {}", sum.changed, dry_run.matched));
            }
        }
        drop(line);

        sum.gone =
            dry_run.matched.saturating_sub(sum.changed + sum.key_taken + sum.no_step + sum.parent_failed + sum.kept);
        sum.left = dry_run.left;
        report_skipped(&sum);
        self.report_left(sum.left.as_ref());
        let text = format!("{done} {}", jobs(sum.changed));
        output::one(self.context.format(), &(self.operation.counts)(sum), || text)?;
        Ok(Code::Ok)
    }

    /// Changes the jobs with these ids. A job that is missing or in the wrong state is reported and skipped, and the
    /// first such error decides the exit code.
    async fn by_id(&self, ids: &[Id], is_dry_run: bool) -> anyhow::Result<Code> {
        let format = self.context.format();
        let mut code = Code::Ok;
        let mut entries = Vec::new();
        let mut line = if format == Format::Table { None } else { LiveLine::on_stderr() };
        for batch in ids.chunks(BATCH) {
            let ids_of_batch = Some(batch.iter().map(Id::to_string).collect());
            let request = SelectionBody { ids: ids_of_batch, dry_run: is_dry_run, ..SelectionBody::default() };
            let ChangedEach { jobs } = self.send(request).await?;
            for job in jobs {
                let job_code = self.report(&job, is_dry_run);
                if code == Code::Ok {
                    code = job_code;
                }
                let status = job.was.map(|_| self.operation.now);
                let error = job.refusal.map(|refusal| refusal.detail);
                entries.push(Entry { id: job.id, was: job.was.map(JobStatus::as_str), status, error });
            }
            if let Some(line) = &mut line {
                line.draw(&format!("{} {} of {}", self.operation.now, entries.len(), ids.len()));
            }
        }
        drop(line);

        if is_dry_run {
            let matching: Vec<String> =
                entries.into_iter().filter(|entry| entry.was.is_some()).map(|entry| entry.id).collect();
            let first = matching.iter().take(Selected::FIRST).cloned().collect();
            let dry_run = DryRun { dry_run: true, matched: matching.len(), first, left: None };
            report_dry_run(self.operation.name, &dry_run, self.context)?;
        } else if format != Format::Table {
            output::many(format, &entries, String::new)?;
        }
        Ok(code)
    }

    /// Says on stderr which jobs match the filter but aren't selected, and how to select them.
    fn report_left(&self, left: Option<&LeftJobs>) {
        let Some(LeftJobs { other_states, over_limit }) = left else { return };
        for (status, count) in other_states {
            let is_eligible = self.operation.from.iter().any(|from| from.as_str() == status);
            let remedy = if is_eligible { format!("add `--status {status}`") } else { "cancel first".to_owned() };
            let matching = if *count == 1 { "matches, but is" } else { "match, but are" };
            print_stderr(format!("left {} that {matching} {status}; to include such jobs, {remedy}", jobs(*count)));
        }
        if *over_limit > 0 {
            print_stderr(format!("left {} beyond the limit", jobs(*over_limit)));
        }
    }

    /// Says on stderr what has happened to a job, and returns the exit code for that.
    fn report(&self, job: &JobResult, is_dry_run: bool) -> Code {
        if let Some(refusal) = &job.refusal {
            return report(&job_failure(refusal).into());
        }
        if let Some(was) = job.was
            && self.context.format() == Format::Table
            && !is_dry_run
        {
            print_stderr(format!("{} was {} and is now {}", job.id, was.as_str(), self.operation.now));
        }
        if let Some(note) = &job.note {
            print_stderr(format!("note: {note}"));
        }
        Code::Ok
    }

    async fn send<T: DeserializeOwned>(&self, selection: SelectionBody) -> anyhow::Result<T> {
        let SelectionBody { fresh, ref from_step, children, .. } = self.options;
        let body = SelectionBody { fresh, from_step: from_step.clone(), children, ..selection };
        let call = Call::post(format!("/v1/jobs/{}", self.operation.name)).json(&body)?;
        self.client.send(if body.dry_run { call.harmless() } else { call }).await
    }
}

fn report_skipped(sum: &Batch) {
    if sum.key_taken > 0 {
        print_stderr(format!("skipped {}: another job holds the key, or has replaced the job", jobs(sum.key_taken)));
    }
    if sum.no_step > 0 {
        print_stderr(format!("skipped {}: no such step, or a retry might not reach it", jobs(sum.no_step)));
    }
    if sum.parent_failed > 0 {
        let remedy = "retry the parent, or name the job by its id to run it without the parent";
        print_stderr(format!("skipped {}: a parent didn't complete; {remedy}", jobs(sum.parent_failed)));
    }
    if sum.gone > 0 {
        print_stderr(format!("skipped {}: changed in the meantime", jobs(sum.gone)));
    }
    for obstacle in &sum.obstacles {
        print_stderr(format!("skipped {}: {obstacle}", jobs(sum.kept)));
    }
}

/// Prints how many jobs a dry run selected, and the first few ids.
pub(crate) fn report_dry_run(operation: &str, object: &DryRun, context: &Context) -> anyhow::Result<Code> {
    output::one(context.format(), object, || {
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
