//! `jobq run`: the daemon.

mod address;
pub(crate) mod dev;

use jobq_config::Needs;
use std::time::Duration;

use anyhow::Context as _;
use jobq_daemon::{Daemon, DaemonOptions, StartupSettings, open_queue, preflight};
use jobq_queue::{Monitor, Status};
use jobq_sandbox::plugins::{Entry, State};
use tokio::runtime::Runtime;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;

use self::dev::Dev;
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::attempts::print_attempts;
use crate::print::log::LogArgs;
use crate::print::output;
use crate::{compiler, systemd};

/// The maximum number of types that the start message lists.
const LISTED_TYPES: usize = 20;

/// A period that covers every future due time, because a job can be delayed by at most 1,000 years.
const FOREVER: Duration = Duration::from_secs(1100 * 366 * 86_400);

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
SIGTERM or SIGINT stops the daemon gracefully: running attempts have
`worker.shutdown_grace` to finish, and a second signal stops them immediately.
Meanwhile, the daemon claims no jobs, but still serves its HTTP API.

The daemon reloads its settings and secret files when they are saved, unless
`worker.auto_reload` is off. SIGHUP does the same as `jobq reload`.

With `--drain`, the daemon compiles its plugins, runs every due job and exits.
That includes follow-up jobs, retries without a delay, and jobs that must wait
for a rate limit. It leaves jobs that are due later, waiting for a signal,
paused, running in another daemon, or of a type that it doesn't serve. It exits
with 2 if a type was out of service because of a problem in its settings.

The daemon logs to stderr, with a warning for each dead job and an info line for
each failed attempt. It logs at most 10 of these lines per second for each job
type, and counts the rest. Set `JOBQ_LOG=debug` for more detail, or
`JOBQ_LOG=jobq_worker=debug` for a single crate or module.

With `--log-format json`, each line is an object with `timestamp` (RFC 3339),
`level` and `message`. Where they apply, lines also have `job`, `type`,
`attempt`, `trace_id`, `outcome`, `digest` (the first 12 characters), `error`
(the first line), `retry_at`, `due_at`, `worker`, `status` and `jobs` (a count).

Examples:
  jobq run
  jobq run --config /etc/jobq/jobq.toml
  jobq run --drain  # for tests and cron jobs
  JOBQ_WORKER__CONCURRENCY=8 jobq run --log-format json";

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Args {
    /// Run all due jobs, then exit
    #[arg(long)]
    drain: bool,
    #[command(flatten)]
    pub(crate) log: LogArgs,
}

/// The daemon's runtime, with its signal handlers installed.
pub(crate) struct Listening {
    runtime: Runtime,
    signals: Signals,
}

impl Listening {
    pub(crate) fn start() -> anyhow::Result<Self> {
        jobq_sandbox::install_crash_handler();
        let runtime =
            tokio::runtime::Builder::new_multi_thread().enable_all().build().context("cannot start the runtime")?;
        let signals = {
            let _entered = runtime.enter();
            Signals::new()?
        };
        Ok(Self { runtime, signals })
    }
}

/// What a daemon was started for.
pub(crate) enum Role {
    /// It runs until it is told to stop.
    Service,
    /// It exits once no job is due.
    Drain,
    /// It prints every attempt, and runs beside the builds and workers of a project.
    Dev(Dev),
}

pub(crate) fn run(args: &Args, listening: Listening, context: &Context) -> anyhow::Result<Code> {
    run_as(if args.drain { Role::Drain } else { Role::Service }, listening, context)
}

pub(crate) fn run_as(role: Role, listening: Listening, context: &Context) -> anyhow::Result<Code> {
    let Listening { runtime, signals } = listening;
    let served = runtime.block_on(serve(&role, signals, context));
    // The runtime shuts down without waiting for its blocking tasks, because one of them could be stuck in a guest's
    // call to an unresponsive file system. All outcomes have already been recorded.
    runtime.shutdown_background();
    served.map(|()| Code::Ok)
}

async fn serve(role: &Role, mut signals: Signals, context: &Context) -> anyhow::Result<()> {
    if let Role::Dev(dev) = role {
        tokio::select! {
            () = dev.wait_for_first_builds() => {}
            () = signals.stop() => return Ok(()),
        }
    }
    let Some(loaded) = load_settings(context, &mut signals).await else { return Ok(()) };
    let startup = loaded?;
    let settings = startup.settings();
    preflight::log_warnings(settings);

    let is_one_off = matches!(role, Role::Drain);
    let store = tokio::select! {
        opened = open_queue(settings, !is_one_off) => opened?,
        () = signals.stop() => return Ok(()),
    };
    let was_taken = !is_one_off && address::is_taken(settings);
    if was_taken {
        address::refuse_other_queue(settings).await?;
    }
    let ended_attempts = match role {
        Role::Dev(_) => Some(print_attempts(store.clone())),
        Role::Service | Role::Drain => None,
    };
    let options = DaemonOptions { compiler: compiler::child_process(settings), is_one_off, ended_attempts };
    let mut daemon = Daemon::start(startup, store.clone(), options).await?;
    // Another daemon may have started at the same time.
    if !is_one_off
        && !was_taken
        && daemon.url().is_none()
        && let Err(failure) = address::refuse_other_queue(daemon.settings()).await
    {
        daemon.stop(CancellationToken::new()).await;
        return Err(failure.into());
    }
    log_start(&daemon);
    tokio::spawn(systemd::supervise(daemon.health()));

    let end = run_to_end(&mut daemon, role, &mut signals).await;
    systemd::stopping();

    let grace = daemon.settings().worker.shutdown_grace;
    let job_types = &daemon.settings().worker.job_types;
    let has_rejected_type = job_types.tables().any(|(_, options)| options.is_out_of_service);
    let force = CancellationToken::new();
    let health = daemon.health();
    if let Role::Dev(dev) = role {
        tokio::select! {
            () = dev.stop_workers() => {}
            () = signals.stop() => force.cancel(),
        }
    }
    let stopped = daemon.stop(force.clone());

    match end {
        End::Drained => report_drained(&*store).await,
        // No outcome can be recorded any more, so waiting for the running attempts would only let them do more work
        // that is then repeated.
        End::Failed(Some(_)) => force.cancel(),
        _ if grace.is_zero() => tracing::info!("stopping"),
        _ => tracing::info!(
            "stopping: running attempts have {} to finish; a second signal stops them immediately",
            jobq_duration::format(grace)
        ),
    }
    tokio::spawn(async move {
        signals.stop().await;
        force.cancel();
    });
    stopped.await;
    tracing::info!("stopped");
    match end {
        End::Failed(Some(error)) => Err(error.into()),
        End::Failed(None) => Err(anyhow::anyhow!("a background task panicked; please report this bug")),
        End::Drained if has_rejected_type => Err(Failure::usage("a job type was out of service")
            .hint("`jobq check` shows the problems in its settings")
            .into()),
        End::Stopped | End::Drained => health.damage().map_or(Ok(()), |error| Err(error.into())),
    }
}

enum End {
    Stopped,
    Drained,
    Failed(Option<jobq_queue::StoreError>),
}

/// Waits until the daemon fails, receives a stop signal or has finished its role. In the meantime,
/// reloads the settings on every SIGHUP.
async fn run_to_end(daemon: &mut Daemon, role: &Role, signals: &mut Signals) -> End {
    let drained = daemon.drained();
    let mut finished = std::pin::pin!(async {
        match role {
            Role::Service => std::future::pending().await,
            Role::Drain => {
                drained.await;
                End::Drained
            }
            Role::Dev(dev) => {
                dev.stop.cancelled().await;
                End::Stopped
            }
        }
    });
    loop {
        if let Role::Dev(dev) = role {
            dev.publish(daemon);
        }
        tokio::select! {
            () = tokio::time::sleep(dev::PUBLISH_INTERVAL), if matches!(role, Role::Dev(_)) => {}
            error = daemon.supervise() => return End::Failed(error),
            end = &mut finished => return end,
            request = signals.next() => match request {
                Request::Stop => return End::Stopped,
                Request::Reload => daemon.reload(),
            },
        }
    }
}

/// Prints how many jobs remain after a drain.
async fn report_drained(store: &dyn Monitor) {
    let left = match describe_remaining(store).await {
        Ok(parts) if parts.is_empty() => "no job is left".to_owned(),
        Ok(parts) => format!("left: {}", parts.join(", ")),
        Err(error) => format!("left: cannot count the jobs that are left: {error}"),
    };
    output::print_stderr(format!("drained; {left}"));
}

/// Describes how many waiting jobs are due later, and how many are due but couldn't run. A count of zero is left out.
async fn describe_remaining(store: &dyn Monitor) -> Result<Vec<String>, jobq_queue::StoreError> {
    let counts = store.counts().await?;
    let waiting: u64 = [Status::Pending, Status::Failed].iter().filter_map(|status| counts.get(status)).sum();
    let due_later = store.due_within(FOREVER).await?;
    let due_now = waiting.saturating_sub(due_later);

    let mut parts = Vec::new();
    if due_later > 0 {
        parts.push(format!("{due_later} due later"));
    }
    if due_now > 0 {
        parts.push(format!("{due_now} due but unable to start; see `jobq why ID`"));
    }
    Ok(parts)
}

/// Loads the settings on another thread, because an unresponsive file system may block forever. Returns `None` if a
/// stop signal arrives first.
async fn load_settings(context: &Context, signals: &mut Signals) -> Option<anyhow::Result<StartupSettings>> {
    let context = context.clone();
    let reading = tokio::task::spawn_blocking(move || {
        let (location, environment) = context.sources(Needs::Everything)?;
        StartupSettings::load(location, environment)
    });
    tokio::select! {
        read = reading => Some(read.context("reading the settings failed").and_then(|settings| Ok(settings?))),
        () = signals.stop() => None,
    }
}

fn log_start(daemon: &Daemon) {
    let settings = daemon.settings();
    let entries = daemon.registry().entries();
    let served = entries.iter().filter(|(name, _)| settings.worker.runs(name));
    let describe = |(name, entry): (&String, &Entry)| match &entry.state {
        State::Serving => format!("`{name}`"),
        state => format!("`{name}` ({})", state.as_str()),
    };
    let job_types = &settings.worker.job_types;
    let external = job_types.external().filter(|name| !job_types.resolve(name.as_str()).options.is_out_of_service);
    let external = external.map(|name| format!("`{name}` (external workers)"));
    let deployed = job_types.patterns().map(|(pattern, _)| format!("deployments of `{pattern}`"));
    let tenants = job_types.plans().map(|(plan, _)| format!("tenants with the plan `{plan}`"));
    let types: Vec<String> = served.map(describe).chain(external).chain(deployed).chain(tenants).collect();
    let types = match types.len() {
        0 => "no type yet".to_owned(),
        1..=LISTED_TYPES => types.join(", "),
        all => format!("{} and {} more", types[..LISTED_TYPES].join(", "), all - LISTED_TYPES),
    };

    let dashboard = daemon.url().map_or(String::new(), |url| format!("; dashboard at {url}"));
    output::print_stderr(format!(
        "jobq is running: database {}, {} slots, plugins in {}; serves {types}{dashboard}",
        settings.queue.database,
        settings.worker.concurrency,
        settings.plugins.dir.display(),
    ));
}

/// What a Unix signal asks the daemon to do.
enum Request {
    Stop,
    Reload,
}

struct Signals {
    interrupt: Signal,
    terminate: Signal,
    hangup: Signal,
}

impl Signals {
    fn new() -> anyhow::Result<Self> {
        let listen = |kind| signal(kind).context("cannot listen for signals");
        Ok(Self {
            interrupt: listen(SignalKind::interrupt())?,
            terminate: listen(SignalKind::terminate())?,
            hangup: listen(SignalKind::hangup())?,
        })
    }

    /// Resolves at the next stop signal. A reload signal is left for [`next`](Self::next).
    async fn stop(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }

    async fn next(&mut self) -> Request {
        tokio::select! {
            _ = self.interrupt.recv() => Request::Stop,
            _ = self.terminate.recv() => Request::Stop,
            _ = self.hangup.recv() => Request::Reload,
        }
    }
}
