//! `jobq enqueue`: adds one job, or many from a file in one transaction.

use std::path::{Path, PathBuf};
use std::time::Duration;

use hyper::body::Bytes;
use jobq_config::Role;
use jobq_daemon::api::jobs::bulk::MAX_ERRORS;
use jobq_daemon::api::jobs::new_job::{EnqueuedJobs, EnqueuedObject, JobFields};
use jobq_queue::{Priority, TraceParent};
use serde_json::value::RawValue;

use super::wait::{self, OnLoadError};
use crate::args::input::{LineLimits, STDIN, filled_lines, name_of, read_json_payload, read_lines};
use crate::args::parse;
use crate::client::{Call, Refusal};
use crate::context::{Access, Context};
use crate::exit::{Code, Failure};
use crate::print::output::{self, print_stderr};

/// The limits of `--bulk`, whose jobs are all in memory at once.
const BULK_LIMITS: LineLimits = LineLimits { bytes: 256 << 20, lines: 5_000_000 };

const EXPECTED_LINES: &str = "expected one JSON object per line, such as {\"type\": \"send_email\", \"payload\": {}}";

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
    #[arg(long, value_name = "TIME", value_parser = parse::time, conflicts_with = "delay")]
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
    if let Some(file) = &args.bulk {
        return bulk(file, args.force, context);
    }
    if let Some(hint) = hint_for_misplaced_timeout() {
        return Err(Failure::usage("a timeout for `--wait` must follow a `=`").hint(hint).into());
    }
    let payload = read_json_payload(args.payload.as_deref().unwrap_or("{}"), context)?;
    let fields = args.options.fields(args.job_type.unwrap_or_default(), payload)?;
    let call = Call::post("/v1/jobs").query("force", args.force).query("notes", true).keyed().json(&fields)?;

    context.call(Access::Create, async |client| {
        if args.wait.is_some() {
            client.require_role(Role::Read).await?;
        }
        let enqueued: EnqueuedObject = client.send(call).await?;
        let id = &enqueued.id;
        for note in &enqueued.notes {
            print_stderr(format!("note: {note}"));
        }
        if enqueued.replaced {
            print_stderr(format!("replaced the payload and options of the waiting job {id}"));
        } else if !enqueued.added
            && let Some(key) = &fields.key
        {
            print_stderr(format!("key `{key}` is held by job {id}; nothing was added"));
        }

        let Some(Wait { timeout }) = args.wait else {
            output::one(context.format(), &enqueued, || id.clone())?;
            return Ok(Code::Ok);
        };
        print_stderr(id);
        wait::await_end(client, vec![id.clone()], timeout, OnLoadError::Fail, context.format()).await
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
    fn fields(&self, job_type: String, payload: Box<RawValue>) -> Result<JobFields, Failure> {
        Ok(JobFields {
            r#type: job_type,
            payload: Some(payload),
            priority: self.priority,
            at: self.at.clone(),
            r#in: self.delay.clone(),
            max_attempts: self.max_attempts,
            timeout: self.timeout.clone(),
            key: self.key.clone(),
            replace: self.replace,
            max_wait: self.max_wait.clone(),
            unique_for: self.unique_for.clone(),
            tags: parse::tag_map(&self.tag)?,
            start_within: self.start_within.clone(),
            group: self.group.clone(),
            after: self.after.clone(),
            after_settled: self.after_settled.clone(),
            traceparent: self.traceparent.clone().or_else(trace_of_process),
            ..JobFields::default()
        })
    }
}

fn bulk(file: &Path, force: bool, context: &Context) -> anyhow::Result<Code> {
    let text = read_lines(file, &BULK_LIMITS)?;
    if filled_lines(&text).next().is_none() {
        if file != STDIN {
            return Err(Failure::usage(format!("{} has no jobs", name_of(file))).hint(EXPECTED_LINES).into());
        }
        // The command before it in a pipeline may have found nothing to do.
        print_stderr("nothing was added: standard input has no jobs");
        return Ok(Code::Ok);
    }

    let lines = Bytes::from(text);
    let call = Call::post("/v1/jobs/bulk").query("force", force).keyed().body("application/x-ndjson", lines.clone());
    let EnqueuedJobs { jobs } = context
        .call(Access::Create, async |client| client.send(call).await)
        .map_err(|error| with_line_numbers(error, file, &lines))?;

    output::many(context.format(), &jobs, || jobs.iter().map(|job| &*job.id).collect::<Vec<_>>().join("\n"))?;
    let duplicates = jobs.iter().filter(|job| !job.added && !job.replaced).count();
    if duplicates > 0 {
        let all = jobs.len();
        print_stderr(format!("{duplicates} of {all} jobs not added: another job holds the key, and its id is printed"));
    }
    Ok(Code::Ok)
}

/// If `error` is about invalid jobs, lists them by their place in `file`, which has these `lines`.
fn with_line_numbers(error: anyhow::Error, file: &Path, lines: &[u8]) -> anyhow::Error {
    let Some(refusal) = Refusal::behind(&error).filter(|refusal| !refusal.errors.is_empty()) else { return error };
    let numbers: Vec<usize> =
        filled_lines(str::from_utf8(lines).unwrap_or_default()).map(|(number, _)| number).collect();

    let mut message = format!("nothing was added: `{}` has invalid lines:", file.display());
    for job in &refusal.errors {
        message += &format!("\n  line {}: {}", numbers.get(job.index).unwrap_or(&0), job.detail);
    }
    if refusal.errors.len() == MAX_ERRORS {
        message += "\n  later lines weren't checked";
    }
    Failure::usage(message).hint(EXPECTED_LINES).into()
}
