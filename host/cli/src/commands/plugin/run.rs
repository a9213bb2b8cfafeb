//! `jobq plugin run`: try a handler on one payload, a file of payloads, or a copy of a job in the queue.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{Id, Outcome, Payload, Status};
use jobq_sandbox::{Grants, Limits};
use serde::Serialize;

use super::attempt::{Attempt, Setup};
use super::cases::Case;
use super::crash::Crash;
use super::local_job::{LocalJob, StoredJob};
use super::outcomes::OutcomeArgs;
use super::plugin_file::{FileArgs, PluginFile, export_choices};
use super::{attempt, cases, steps_file};
use crate::args::input::read_payload;
use crate::args::parse;
use crate::context::Context;
use crate::exit::{Code, Failure, report_error};
use crate::print::output;
use crate::print::output::{Format, cell, print_stderr};

/// The maximum number of characters to show of a name or a result.
const SHOWN: usize = 100;

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
Runs one attempt in the same sandbox as the daemon, with the limits and grants
of the plugin's job type. Nothing is retried, and follow-up jobs are listed
instead of enqueued. The result goes to stdout, and the handler's log to stderr.

A payload file that ends in `.ndjson` or `.jsonl` holds one payload per line,
and each one must complete. A line like `{\"payload\": ..., \"expect\": ...}` is a
test case, which can also have a `name` and an `attempt`. `expect` is either the
expected result, or an object with an `outcome` and any of `error` (a substring
of the message), `result`, `fatal` and `after_ms`.

Each run is a new job, unless you store its steps in a file with `--steps`. The
next run with that file is the job's next attempt, and skips the completed
steps. Delete the file to start over.

A handler that waits for a signal or for other jobs is suspended, unless you
supply the outcome with `--signal`, `--timed-out` or `--awaited`. In a test
case, use the keys `signals`, `timed_out` and `awaited`.

`--job` reruns a job from the queue with its id, payload and stored steps,
without changing the queue. To avoid repeating side effects, the handler has no
network access and its directories are read-only, unless you add `--live`.

Exit codes:
  0    the attempt completed, or every test case passed
  1    a test case failed
  5    the plugin cannot be loaded
  75   the attempt ended in a retryable failure or a snooze
  100  the attempt hit a fatal error, a trap or a limit

Examples:
  jobq plugin run plugins/double.ts '{\"n\": 2}'
  jobq plugin run plugins/send_email.wasm @request.json --attempt 3 -o json
  jobq plugin run plugins/double.ts @cases.ndjson
  jobq plugin run images.wasm '{\"path\": \"/in/a.png\", \"width\": 200}' --export resize
  jobq plugin run plugins/report.wasm @request.json --profile profile.json
  jobq plugin run checkout.py @order.json --steps steps.json --crash-after charge
  jobq plugin run checkout.py @order.json --steps steps.json  # run the next attempt
  jobq plugin run checkout.py @order.json --signal 'approval={\"approved\": true}'
  jobq plugin run --job ID --skip-sleeps                        # use the deployed plugin
  jobq plugin run plugins/checkout.py --job ID                  # try a fix";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The plugin's `.js`, `.ts`, `.py`, `.pyz` or `.wasm` file. With `--job`, it defaults to the plugin that serves the job's type
    #[arg(required_unless_present = "job")]
    file: Option<PathBuf>,
    /// The payload: JSON text, `@FILE`, `-` for standard input, or `@FILE.ndjson` for one payload per line [default:
    /// {}]
    #[arg(value_name = "JSON")]
    payload: Option<String>,
    /// The job type whose limits and grants apply [default: the file name without its extension]
    #[arg(long = "type", value_name = "TYPE")]
    job_type: Option<String>,
    /// The function to call, such as `acme:images/convert#resize` [default: the job type's `export`]
    #[arg(long, value_name = "FUNCTION")]
    export: Option<String>,
    /// Write a profile of the attempt to this file, for the Firefox Profiler
    #[arg(long, value_name = "FILE")]
    profile: Option<PathBuf>,
    /// Rerun a copy of the job with this id or unique prefix
    #[arg(long, value_name = "ID", value_parser = Id::parse, conflicts_with_all = ["payload", "job_type", "steps"])]
    job: Option<Id>,
    /// With `--job`, allow the network access and file writes that the settings grant
    #[arg(long, requires = "job")]
    live: bool,
    /// End durable sleeps and the backoffs of steps immediately instead of snoozing
    #[arg(long)]
    skip_sleeps: bool,
    #[command(flatten)]
    outcomes: OutcomeArgs,
    /// The time limit for the attempt [default: the job type's setting]
    #[arg(long, value_name = "DURATION", value_parser = timeout)]
    timeout: Option<Duration>,
    /// The attempt number that the handler sees [default: 1, or taken from `--steps` or `--job`]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    attempt: Option<u32>,
    /// The maximum number of attempts that the handler sees [default: the job type's setting]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    max_attempts: Option<u32>,
    /// Store step results in this JSON file, so that the next run continues the same job
    #[arg(long, value_name = "FILE")]
    steps: Option<PathBuf>,
    /// Simulate a crash after this step has run, but before its result is stored
    #[arg(long, value_name = "STEP", requires = "steps")]
    crash_after: Option<String>,
    /// Simulate a crash just after this step's result is stored
    #[arg(long, value_name = "STEP", requires = "steps", conflicts_with = "crash_after")]
    crash_after_finish: Option<String>,
}

impl Args {
    fn crash(&self) -> Option<Crash> {
        let after_effect = self.crash_after.clone().map(Crash::AfterEffect);
        after_effect.or_else(|| self.crash_after_finish.clone().map(Crash::AfterFinish))
    }
}

fn timeout(text: &str) -> Result<Duration, Failure> {
    match parse::duration(text)? {
        limit if limit < Duration::from_millis(1) => Err(Failure::usage("expected at least 1ms")),
        limit => Ok(limit),
    }
}

/// The input to run: one payload, a file of test cases, or a job from the queue.
enum Work {
    One(Payload),
    Many(Vec<Case>),
    Stored(Box<StoredJob>),
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let outcomes = args.outcomes.parse()?;
    let (file, work) = find_work(args, context)?;
    if args.profile.is_some() && matches!(work, Work::Many(_)) {
        return Err(Failure::usage("`--profile` is for one attempt, not for a file of payloads")
            .hint("give one payload")
            .into());
    }
    let sandbox = file.sandbox()?;
    let mut options = file.load_options();
    options.export = args.export.clone().or(options.export);
    let version = file.load_with(options, &sandbox, &file.cache()).map_err(|error| match export_choices(&error) {
        [] => file.load_failure(&error),
        _ => file.load_failure(&error).hint("to try one of them, add `--export FUNCTION`"),
    })?;
    if let Some(note) = version.plugin().note()
        && !file.type_options.reuse
    {
        print_stderr(format!("note: {}", note.text(false)));
    }
    if let Some(warning) = version.plugin().warning() {
        print_stderr(format!("warning: {warning}"));
    }

    let stored = if let Work::Stored(stored) = &work { Some(&stored.job.summary) } else { None };
    let timeout = args
        .timeout
        .unwrap_or_else(|| file.type_options.timeout(stored.and_then(|job| job.timeout_ms).map(Duration::from_millis)));
    let is_restricted = stored.is_some() && !args.live;
    let setup = Setup {
        sandbox: &sandbox,
        version: &version,
        job_type: &file.job_type,
        job_types: Arc::new(file.settings.worker.job_types.clone()),
        limits: Limits { timeout, ..file.type_options.limits.clone() },
        grants: if is_restricted {
            without_effects(&file.type_options.grants)
        } else {
            file.type_options.grants.clone()
        },
        skips_sleeps: args.skip_sleeps,
        outcomes,
        profile: args.profile.as_deref(),
        max_attempts: args.max_attempts.or(stored.and_then(|job| job.max_attempts)),
    };

    let first = args.attempt.unwrap_or(1);
    let format = context.format();
    match (work, &args.steps) {
        (Work::One(payload), None) => context.block_on(run_job(&setup, LocalJob::new(&payload, first), format)),
        (Work::One(payload), Some(path)) => {
            let job = steps_file::resume(path, LocalJob::new(&payload, first))?;
            let job = LocalJob { attempt: args.attempt.unwrap_or(job.attempt), crash: args.crash(), ..job };
            steps_file::save(&job).map_err(Failure::usage)?;
            context.block_on(run_job(&setup, job, format))
        }
        (Work::Stored(stored), _) => {
            let are_grants_withheld = setup.grants.restored_by.is_some();
            introduce(&stored, are_grants_withheld);
            let code = context.block_on(run_job(&setup, stored.into_local(args.attempt), format))?;
            if are_grants_withheld && code != Code::Ok {
                print_stderr("hint: if the handler was denied something, try `--live` before you change jobq.toml");
            }
            Ok(code)
        }
        (Work::Many(cases), None) => context.block_on(run_cases(&setup, &cases, first, format)),
        (Work::Many(_), Some(_)) => {
            let failure = Failure::usage("`--steps` is for one job, not for a file of payloads");
            Err(failure.hint("give one payload; the steps of a test case are discarded when it ends").into())
        }
    }
}

fn find_work(args: &Args, context: &Context) -> anyhow::Result<(PluginFile, Work)> {
    if let Some(id) = &args.job {
        let stored = StoredJob::read(id, context)?;
        let file =
            PluginFile::of_type(&stored.job.summary.r#type, args.file.clone(), context)?.with_secrets(context)?;
        if file.type_options.command.stdout.is_some() && !args.live {
            let failure =
                Failure::usage(format!("`{}` writes a `stdout` file, so it can't run read-only", file.job_type));
            return Err(failure.hint("add `--live` to let it write the file").into());
        }
        return Ok((file, Work::Stored(Box::new(stored))));
    }

    let file = FileArgs { file: args.file.clone().unwrap_or_default(), job_type: args.job_type.clone() };
    let file = PluginFile::of(&file, context)?.with_secrets(context)?;
    let work = read(args.payload.as_deref().unwrap_or("{}"), file.settings.worker.job_types.max_payload)?;
    Ok((file, work))
}

/// Removes every grant that allows side effects outside the sandbox.
fn without_effects(grants: &Grants) -> Grants {
    // The pattern names every field, so that adding a kind of grant doesn't compile until it is handled here.
    let Grants {
        env,
        secrets,
        mut dirs,
        http: _,
        http_ceiling: _,
        headers: _,
        tcp: _,
        private_hosts: _,
        enqueue,
        restored_by: _,
        socket_buffers: _,
    } = grants.clone();
    for dir in &mut dirs {
        dir.write = false;
    }
    let rest = Grants { env, secrets, dirs, enqueue, ..Grants::default() };
    if rest == *grants {
        return rest;
    }
    Grants { restored_by: Some("`--live`, as well as a grant"), ..rest }
}

/// Prints which job is being rerun, and notes on how the rerun differs from an attempt in the daemon.
fn introduce(StoredJob { job, steps, .. }: &StoredJob, are_grants_withheld: bool) {
    let job = &job.summary;
    let finished = steps.iter().filter(|step| step.value.is_some()).count();
    let id = cell(job.id.as_str(), 255);
    let status = job.status.as_str();
    print_stderr(format!("rerunning a copy of job {id} ({status}); steps with a stored result: {finished}"));
    if job.status.0 == Status::Completed && steps.is_empty() {
        print_stderr("note: any steps will run again, because the job has kept none");
    }
    if are_grants_withheld {
        print_stderr("note: network access and writes are denied, whatever jobq.toml grants; `--live` allows them");
    }
}

fn read(argument: &str, max_payload: usize) -> Result<Work, Failure> {
    match argument.strip_prefix('@').map(Path::new) {
        Some(file) if cases::has_extension(file) => cases::read(file, max_payload).map(Work::Many),
        _ => read_payload(argument, max_payload).map(Work::One),
    }
}

async fn run_job(setup: &Setup<'_>, job: LocalJob, format: Format) -> anyhow::Result<Code> {
    let crash = job.crash.clone();
    let attempt = setup.attempt(job, |line| print_stderr(attempt::line(line))).await?;
    if format != Format::Table {
        output::one(format, &attempt, String::new)?;
    } else if let Some(result) = &attempt.result {
        output::print(result)?;
    }

    if let Some(error) = &attempt.error {
        report_error(error, None);
    }
    attempt.print_follow_ups();
    if let Some(crash) = crash
        && attempt.outcome != Outcome::Lost
    {
        print_stderr(format!("nothing crashed: this attempt did not finish a step `{}`", cell(crash.step(), SHOWN)));
    }
    let next = attempt.next().map_or(String::new(), |next| format!("; {next}"));
    print_stderr(format!("{}{next}", attempt.summary()));
    Ok(attempt.code())
}

/// The JSON result of a test case.
#[derive(Debug, Serialize)]
struct CaseResult<'a> {
    line: usize,
    name: Option<&'a str>,
    passed: bool,
    /// How the attempt differed from the expectation, or `None` if the case passed.
    difference: Option<String>,
    run: Attempt,
}

async fn run_cases(setup: &Setup<'_>, cases: &[Case], number: u32, format: Format) -> anyhow::Result<Code> {
    let mut results = Vec::new();
    for case in cases {
        let job = LocalJob::new(&case.payload, case.attempt.unwrap_or(number));
        let run = setup.attempt(LocalJob { outcomes: case.outcomes.clone(), ..job }, |_| {}).await?;
        if run.was_stopped() {
            print_stderr(format!("stopped by Ctrl-C at line {}", case.line));
            return Ok(Code::Interrupted);
        }
        let difference = case.difference(&run);
        let name = case.name.as_deref();
        let result = CaseResult { line: case.line, name, passed: difference.is_none(), difference, run };
        match format {
            Format::Table => show(&result)?,
            Format::Ndjson => output::one(format, &result, String::new)?,
            Format::Json => {}
        }
        results.push(result);
    }

    if format == Format::Json {
        output::many(format, &results, String::new)?;
    }
    let failed = results.iter().filter(|result| !result.passed).count();
    print_stderr(format!("{} passed, {failed} failed", results.len() - failed));
    Ok(if failed == 0 { Code::Ok } else { Code::Unexpected })
}

/// Prints a line for a test case. If the case failed, also prints the difference and the handler's log.
fn show(case: &CaseResult<'_>) -> anyhow::Result<()> {
    let word = if case.passed { "ok  " } else { "FAIL" };
    let name = case.name.map_or(String::new(), |name| format!(" {}", cell(name, SHOWN)));
    let result = case.run.result.as_deref().filter(|result| !result.is_empty());
    let result = result.map_or(String::new(), |result| format!(": {}", cell(result, SHOWN)));
    let line = case.line;
    let outcome = case.run.outcome.as_str();
    let took = case.run.took();
    output::print(&format!("{word} line {line}{name}: {outcome} after {took}{result}"))?;
    if let Some(difference) = &case.difference {
        for line in difference.lines() {
            output::print(&format!("     {}", cell(line, usize::MAX)))?;
        }
        case.run.print_log("     ");
    }
    Ok(())
}
