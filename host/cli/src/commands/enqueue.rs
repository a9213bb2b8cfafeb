//! `jobq enqueue`: adds one job, or many from a file in one transaction.

use std::cell::LazyCell;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use jobq_config::Settings;
use jobq_daemon::api::RequestError;
use jobq_daemon::api::addition::Addition;
use jobq_daemon::api::fleet::daemons;
use jobq_daemon::api::fleet::known_types::require_known;
use jobq_daemon::api::jobs::authorize::authorize_all;
use jobq_daemon::api::jobs::new_job::{EnqueuedObject, JobFields, ManyJobs};
use jobq_queue::{Enqueued, JobType, NewJob, OpenMode, Priority, Quota, Store, TraceParent, WriteContext};
use jobq_sandbox::plugins::PluginTypes;
use jobq_worker::authorization::Caller;

use super::enqueue_wait;
use crate::args::input::{read_file, read_payload};
use crate::args::parse;
use crate::context::Context;
use crate::endpoint;
use crate::exit::{self, Code, Failure};
use crate::print::output::print_stderr;
use crate::print::{output, render};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Prints the id of each job. With `--wait`, the exit codes are those of
`jobq wait`, and 5 if the job's handler doesn't load.

With `--bulk`, either all of the jobs are enqueued or none are. Each line is a
JSON object with a `type` and any of `payload`, `priority`, `at`, `in`,
`max_attempts`, `timeout`, `key`, `replace`, `max_wait`, `unique_for`, `group`,
`tags`, `start_within`, `after`, `after_settled` and `traceparent`. Give a line
a `ref` to let later lines refer to it in `after` and `after_settled`.

Examples:
  jobq enqueue process_csv @request.json --priority 1 --in 10s
  jobq enqueue send_email @welcome.json --key welcome-42 --wait=30s
  jobq enqueue reindex '{\"doc\": 7}' --key doc-7 --replace --in 5s --max-wait 1m  # debounce
  jobq enqueue --bulk many.ndjson";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The job type
    #[arg(value_name = "TYPE", required_unless_present = "bulk", conflicts_with = "bulk")]
    job_type: Option<String>,
    /// The payload: JSON text, `@FILE`, or `-` for standard input [default: {}]
    #[arg(value_name = "JSON", conflicts_with = "bulk")]
    payload: Option<String>,
    #[command(flatten)]
    options: Options,
    /// Wait for the job to finish, with an optional timeout. Prints the id on stderr and the result on stdout (or the
    /// whole job, with `-o json`)
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true, default_missing_value = "forever",
          value_parser = parse_wait, conflicts_with = "bulk")]
    wait: Option<Wait>,
    /// Enqueue many jobs from a file with one JSON object per line, or `-` for standard input
    #[arg(long, value_name = "FILE", conflicts_with_all = ["priority", "at", "delay", "max_attempts", "timeout", "key", "replace", "max_wait", "unique_for", "group", "tag", "start_within", "after", "after_settled", "traceparent"])]
    bulk: Option<PathBuf>,
    /// Enqueue the job even if nothing serves its type yet
    #[arg(long)]
    force: bool,
}

/// The options of one job. The fields in a `--bulk` file have the same names.
#[derive(Debug, Default, clap::Args)]
struct Options {
    /// The priority, from -32768 to 32767. Higher priorities run first [default: the job type's setting]
    #[arg(long, value_name = "N", value_parser = parse::priority, allow_negative_numbers = true)]
    priority: Option<Priority>,
    /// Schedule the job for this time: an RFC 3339 timestamp, a local time such as `"2026-12-01 03:00"`, or a time with
    /// a zone such as `"2026-12-01 03:00[Europe/Madrid]"`
    #[arg(long, value_name = "TIME", conflicts_with = "delay")]
    at: Option<String>,
    /// Delay the job by this long, such as `10s` or `2h`
    #[arg(long = "in", value_name = "DURATION")]
    delay: Option<String>,
    /// The maximum number of attempts [default: the job type's setting]
    #[arg(long, value_name = "N")]
    max_attempts: Option<u32>,
    /// The time limit for each attempt [default: the job type's setting]
    #[arg(long, value_name = "DURATION")]
    timeout: Option<String>,
    /// A unique key. If an unfinished job of the same type holds it, print that job's id instead of adding a job
    #[arg(long)]
    key: Option<String>,
    /// Replace the job that holds the key. If that job is already in progress, run after it instead
    #[arg(long, requires = "key", conflicts_with_all = ["after", "after_settled"])]
    replace: bool,
    /// Limit how long `--replace` can postpone the job, counted from when it was first enqueued
    #[arg(long, value_name = "DURATION", requires = "replace")]
    max_wait: Option<String>,
    /// Hold the key for this long, even if the job completes sooner
    #[arg(long, value_name = "DURATION", requires = "key")]
    unique_for: Option<String>,
    /// Add a tag that you can filter by later. Can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse::tag)]
    tag: Vec<(String, String)>,
    /// Cancel the job if it hasn't started this long after it is due [default: the job type's setting]
    #[arg(long, value_name = "DURATION")]
    start_within: Option<String>,
    /// The job's group, such as a customer. Groups are served round-robin, and `per_group` limits apply to each one
    #[arg(long)]
    group: Option<String>,
    /// Run after these jobs complete. If any of them dies or is cancelled, this job is cancelled
    #[arg(long, value_name = "ID,...", value_delimiter = ',')]
    after: Vec<String>,
    /// Run after these jobs finish, whether or not they succeed
    #[arg(long, value_name = "ID,...", value_delimiter = ',')]
    after_settled: Vec<String>,
    /// The W3C `traceparent` of the trace to continue [env: TRACEPARENT]
    #[arg(long, value_name = "TRACE")]
    traceparent: Option<String>,
}

/// Reads `TRACEPARENT` from the environment. An invalid value is ignored, as the W3C specification requires.
fn trace_of_process() -> Option<String> {
    std::env::var("TRACEPARENT").ok().filter(|text| TraceParent::parse(text).is_ok())
}

#[derive(Clone, Copy, Debug)]
struct Wait {
    timeout: Option<Duration>,
}

fn parse_wait(text: &str) -> Result<Wait, Failure> {
    let timeout = if text == "forever" { None } else { Some(parse::duration(text)?) };
    Ok(Wait { timeout })
}

pub(crate) fn run(args: Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.settings_of_types()?;
    context.read_tenants(&settings);
    if let Some(file) = &args.bulk {
        return bulk(file, &settings, args.force, context);
    }
    if let Some(hint) = hint_for_misplaced_timeout() {
        return Err(Failure::usage("a timeout for `--wait` must follow a `=`").hint(hint).into());
    }

    let text = read_payload(args.payload.as_deref().unwrap_or("{}"), settings.queue.max_payload)?;
    let fields = args.options.fields(args.job_type.unwrap_or_default())?;
    let mut job = fields.job(text, &settings)?;
    type_check(&settings, args.force, context)(&job.job_type)?;
    let per_group = &settings.resolve(job.job_type.as_str()).options.queue_limits.per_group;
    if job.group.is_none() && *per_group != Quota::default() {
        print_stderr(format!("the `per_group` limits of `{}` don't apply: the job has no `--group`", job.job_type));
    }

    let key = job.key.clone();
    let job_type = job.job_type.clone();
    let store = open(&settings, context)?;
    context.block_on(async {
        job.after = fields.find_parents(&*store).await?;
        let jobs = vec![job];
        authorize_all(&Caller::CommandLine, &jobs, &*store, &settings).await.map_err(RequestError::from)?;
        let write = Addition::of(&jobs).admit(&*store, WriteContext::local(), &settings).await?;
        if args.wait.is_some() {
            enqueue_wait::note_newer_file(&*store, &job_type, &settings).await?;
        }
        let results = store.enqueue(&write, jobs).await?;
        let result = results.into_iter().next().context("the store returned no result")?;
        match (&result, &key) {
            (Enqueued::Duplicate(id), Some(key)) => {
                print_stderr(format!("key `{key}` is held by job {id}; nothing was added"))
            }
            (Enqueued::Replaced(id), _) => {
                print_stderr(format!("replaced the payload and options of the waiting job {id}"))
            }
            _ => {}
        }

        if let Some(Wait { timeout }) = args.wait {
            print_stderr(result.id());
            return enqueue_wait::await_end(&*store, result.id(), &job_type, timeout, &settings, context.format())
                .await;
        }
        output::one(context.format(), &EnqueuedObject::from(&result), || result.id().to_string())?;
        Ok(Code::Ok)
    })
}

/// Returns a hint if the argument after `--wait` looks like a timeout, such as `30s` or `30`. The flag's value is
/// optional, so without a `=`, clap parses that argument as the job type or the payload.
pub(crate) fn hint_for_misplaced_timeout() -> Option<String> {
    let next = std::env::args_os().skip_while(|argument| argument != "--wait").nth(1)?;
    let typed = next.to_str()?;
    if typed.parse::<serde_json::Number>().is_ok() {
        Some(format!("did you mean `--wait={typed}s`? If {typed} is the payload, put it before `--wait`"))
    } else if parse::duration(typed).is_ok() {
        Some(format!("did you mean `--wait={typed}`?"))
    } else {
        None
    }
}

impl Options {
    /// Converts the options to `JobFields`, so that they are validated like a job from HTTP or from a `--bulk` file.
    fn fields(&self, job_type: String) -> Result<JobFields, Failure> {
        let tags = parse::tags(&self.tag)?;
        Ok(JobFields {
            r#type: job_type,
            priority: self.priority,
            at: self.at.clone(),
            r#in: self.delay.clone(),
            max_attempts: self.max_attempts,
            timeout: self.timeout.clone(),
            key: self.key.clone(),
            replace: self.replace,
            max_wait: self.max_wait.clone(),
            unique_for: self.unique_for.clone(),
            tags: tags.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            start_within: self.start_within.clone(),
            group: self.group.clone(),
            after: self.after.clone(),
            after_settled: self.after_settled.clone(),
            traceparent: self.traceparent.clone().or_else(trace_of_process),
            ..JobFields::default()
        })
    }
}

/// Opens or creates the queue. A user who has set `JOBQ_URL` may expect the jobs to go to that daemon, so they must not
/// disappear into a local queue that nothing serves.
fn open(settings: &Settings, context: &Context) -> anyhow::Result<Arc<dyn Store>> {
    if endpoint::url_variable().is_none() {
        return context.open(settings, OpenMode::Create);
    }
    let database = &settings.queue.database;
    let store = match context.open(settings, OpenMode::Existing) {
        Err(error) if exit::code_of(&error) == Code::NotFound => {
            let message =
                format!("`jobq enqueue` doesn't use JOBQ_URL, but writes to `{database}`, which has no queue");
            let hint = "send the job with a client or `POST /v1/jobs`; to use a queue here, unset JOBQ_URL, \
                        or wait until `jobq run` has started";
            return Err(Failure::new(Code::NotFound, message).hint(hint).into());
        }
        opened => opened?,
    };
    if context.block_on(async { Ok(daemons::running(&*store).await?) })?.is_empty() {
        print_stderr(format!("warning: no daemon is running on `{database}`, and jobs don't go to JOBQ_URL"));
    }
    Ok(store)
}

/// Returns a function that refuses an unknown job type, unless `force` is set.
fn type_check(settings: &Settings, force: bool, context: &Context) -> impl Fn(&JobType) -> Result<(), Failure> {
    let files = PluginTypes::read(&settings.plugins);
    let deployed = LazyCell::new(|| context.deployed_types(settings));
    move |job_type| {
        if force {
            return Ok(());
        }
        require_known(job_type, settings, &files, || &*deployed, "`--force` enqueues it anyway")
    }
}

/// Reads a `--bulk` file, which has one job per line. The error lists the invalid lines.
fn read_bulk(
    file: &Path,
    settings: &Settings,
    check_type: impl Fn(&JobType) -> Result<(), Failure>,
) -> Result<Vec<NewJob>, Failure> {
    let bytes = read_file(file)?;
    let mut jobs = Vec::new();
    let mut problems = Vec::new();
    let mut many = ManyJobs::new(settings);
    for (number, line) in bytes.split(|byte| *byte == b'\n').enumerate() {
        if line.trim_ascii().is_empty() {
            continue;
        }
        let checked = many.add(line).and_then(|job| {
            check_type(&job.job_type).map_err(|failure| failure.in_one_line())?;
            Ok(job)
        });
        match checked {
            Ok(job) => jobs.push(job),
            Err(problem) => problems.push(format!("  line {}: {problem}", number + 1)),
        }
    }
    if problems.is_empty() {
        return Ok(jobs);
    }

    let message =
        format!("nothing was added: `{}` has invalid lines:\n{}", file.display(), render::invalid_lines(problems));
    let hint = "expected one JSON object per line, such as {\"type\": \"send_email\", \"payload\": {}}";
    Err(Failure::usage(message).hint(hint))
}

fn bulk(file: &Path, settings: &Settings, force: bool, context: &Context) -> anyhow::Result<Code> {
    let jobs = read_bulk(file, settings, type_check(settings, force, context))?;
    let store = open(settings, context)?;
    let results = context.block_on(async {
        authorize_all(&Caller::CommandLine, &jobs, &*store, settings).await.map_err(RequestError::from)?;
        let write = Addition::of(&jobs).admit(&*store, WriteContext::local(), settings).await?;
        Ok(store.enqueue(&write, jobs).await?)
    })?;

    let duplicates = results.iter().filter(|result| matches!(result, Enqueued::Duplicate(_))).count();
    let objects: Vec<_> = results.iter().map(EnqueuedObject::from).collect();
    let ids = || results.iter().map(|result| result.id().as_str()).collect::<Vec<_>>().join("\n");
    if !results.is_empty() {
        output::many(context.format(), &objects, ids)?;
    }
    if duplicates > 0 {
        print_stderr(format!(
            "{duplicates} of {} jobs not added: another job holds the key, and its id is printed",
            results.len()
        ));
    }
    Ok(Code::Ok)
}
