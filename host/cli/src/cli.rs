//! Parses the command line and runs a subcommand. Data goes to stdout, messages to stderr.

use crate::context::text_of;
use jobq_config::Variables;
use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use jobq_config::{credentials, suggest};
use jobq_daemon::api::jobs::operations;
use jobq_sandbox::plugins::Precompiled;

use crate::client::DaemonUrl;
use crate::commands::{
    backup, bench, cancel, check, cleanup, completions, dead, delete, demo, deploy, deployment, dev, edit, engine,
    enqueue, health, import, init, limits, list, logs, man, many, migrate, move_queue, pause, plugin, releases, reload,
    resume, retry, rollback, run, schedule, schema, show, signal, status, token, top, types, wait, why,
};
use crate::context::{Context, Global};
use crate::exit::{self, Code, Failure};
use crate::print::log::{self, LogFormat};
use crate::{compiler, help};

/// A background job queue on SQLite or PostgreSQL, with sandboxed WebAssembly handlers
#[derive(Debug, Parser)]
#[command(name = "jobq", version, max_term_width = 100, after_help = format!("{HELP}\n\n{}", exit::HELP))]
struct Cli {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: Command,
}

/// The text that follows the options in `--help`.
const HELP: &str = "\
Examples:
  jobq init                                      # create jobq.toml and plugins/
  jobq run                                       # start the daemon
  jobq enqueue process_csv @request.json --wait  # run a job and print its result
  jobq list --status dead                        # list jobs that failed permanently
  jobq retry --type process_csv                  # retry the dead jobs of a type
  jobq status --url https://jobs.example.com     # ask a daemon, with the token in JOBQ_TOKEN";

#[derive(Debug, Subcommand)]
enum Command {
    /// Start the daemon, which claims due jobs and runs their handlers
    #[command(after_help = run::HELP)]
    Run(run::Args),
    /// Start a daemon that rebuilds handlers on every change and prints their output
    #[command(after_help = dev::HELP)]
    Dev(dev::Args),
    /// Create a jobq.toml and a plugin directory
    #[command(after_help = init::HELP)]
    Init(init::Args),
    /// Run twenty sample jobs in a temporary queue
    #[command(after_help = demo::HELP)]
    Demo(demo::Args),
    /// Enqueue a job, or many jobs from a file
    #[command(after_help = enqueue::HELP)]
    Enqueue(enqueue::Args),
    /// Show job counts and running daemons
    #[command(after_help = status::HELP)]
    Status(status::Args),
    /// Show a live view of the queue
    #[command(after_help = top::HELP)]
    Top(top::Args),
    /// List jobs
    #[command(after_help = list::HELP, mut_arg("by", list::by))]
    List(list::Args),
    /// Summarise dead jobs by error
    #[command(after_help = dead::HELP)]
    Dead,
    /// Show a job with its attempts and steps
    #[command(after_help = show::HELP)]
    Show(show::Args),
    /// Explain why a job isn't running
    #[command(after_help = why::HELP)]
    Why(why::Args),
    /// Print a job's log
    #[command(after_help = logs::HELP)]
    Logs(logs::Args),
    /// Retry failed, dead or cancelled jobs now
    #[command(after_help = retry::HELP, override_usage = retry::USAGE, mut_arg("status", |arg| many::states(arg, operations::RETRY.from)))]
    Retry(retry::Args),
    /// Cancel unfinished jobs
    #[command(after_help = cancel::HELP, override_usage = cancel::USAGE, mut_arg("status", |arg| many::states(arg, operations::CANCEL.from)))]
    Cancel(cancel::Args),
    /// Send a signal, such as an approval, to a job
    #[command(after_help = signal::HELP, override_usage = signal::USAGE, allow_negative_numbers = true)]
    Signal(signal::Args),
    /// Edit a job that is waiting to run
    #[command(after_help = edit::HELP)]
    Edit(edit::Args),
    /// Pause a job type
    #[command(after_help = pause::HELP)]
    Pause(pause::Args),
    /// Resume a paused job type
    #[command(after_help = resume::HELP)]
    Resume(resume::Args),
    /// Reload the settings of the running daemons
    #[command(after_help = reload::HELP)]
    Reload,
    /// Delete jobs by id or filter
    #[command(after_help = delete::HELP, override_usage = delete::USAGE, mut_arg("status", |arg| many::states(arg, operations::DELETE.from)))]
    Delete(delete::Args),
    /// Wait for jobs to finish
    #[command(after_help = wait::HELP)]
    Wait(wait::Args),
    /// Delete old finished jobs
    #[command(after_help = cleanup::HELP)]
    Cleanup(cleanup::Args),
    /// Back up a SQLite database while it is in use
    #[command(after_help = backup::HELP)]
    Backup(backup::Args),
    /// Create or upgrade the queue's tables
    #[command(after_help = migrate::HELP)]
    Migrate,
    /// Print the SQL that creates the queue's tables
    #[command(after_help = schema::HELP)]
    Schema,
    /// Convert an existing SQLite job table into a queue
    #[command(after_help = import::HELP)]
    Import,
    /// Move a queue from SQLite to PostgreSQL
    #[command(after_help = move_queue::HELP)]
    Move(move_queue::Args),
    /// Check whether the daemon is ready
    #[command(after_help = health::HELP)]
    Health,
    /// Check the settings, plugins and machine for problems
    #[command(after_help = check::HELP)]
    Check(check::Args),
    /// Deploy a handler or a project to a running daemon
    #[command(after_help = deploy::HELP)]
    Deploy(deploy::Args),
    /// List the latest releases
    #[command(after_help = releases::HELP)]
    Releases(releases::Args),
    /// Undo a release
    #[command(after_help = rollback::HELP)]
    Rollback(rollback::Args),
    /// List, restore and delete deployments
    #[command(subcommand)]
    Deployment(deployment::Command),
    /// List, set, trigger and pause schedules
    #[command(subcommand)]
    Schedule(schedule::Command),
    /// Generate tokens for the HTTP API
    #[command(subcommand)]
    Token(token::Command),
    /// Create, build and test plugins
    #[command(subcommand)]
    Plugin(plugin::Command),
    /// Build the Python engine, if jobq was built from source
    #[command(subcommand)]
    Engine(engine::Command),
    /// Measure performance on this machine
    #[command(subcommand)]
    Bench(bench::Command),
    /// Print a shell completion script
    #[command(after_help = completions::HELP)]
    Completions(completions::Args),
    /// Generate man pages
    #[command(after_help = man::HELP)]
    Man(man::Args),
}

/// Returns the definition of the command line, which the documentation tests use.
#[doc(hidden)]
pub fn command() -> clap::Command {
    help::grouped(Cli::command())
}

/// What the executable of a release package contains. The default is nothing.
#[derive(Clone, Copy, Default)]
pub struct Embedded {
    /// The native code of the script engines.
    pub precompiled: Precompiled,
    /// The Python engine, compressed with Brotli.
    pub python_engine: Option<&'static [u8]>,
}

/// Parses the process's arguments, runs the subcommand and returns its exit code.
pub fn main(embedded: Embedded) -> ExitCode {
    let first_argument = std::env::args_os().nth(1).unwrap_or_default();
    if first_argument == compiler::COMMAND {
        engine::locate(embedded.python_engine, std::env::var_os(engine::ENGINE_VARIABLE));
        return compiler::run(embedded.precompiled);
    }
    if first_argument == compiler::PRECOMPILE_COMMAND {
        engine::locate(embedded.python_engine, std::env::var_os(engine::ENGINE_VARIABLE));
        return compiler::precompile_engines();
    }

    // `jobq run` installs its signal handlers before the command line is parsed. Parsing takes milliseconds, and a
    // signal that arrived in that time would otherwise kill the process.
    let is_daemon = first_argument == "run";
    let listening = if is_daemon { Some(run::Listening::start()) } else { None };

    let cli = match command().try_get_matches().and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(mut error) => {
            filter_suggestions(&mut error);
            suggest_wait_timeout(&mut error);
            redact_arguments(&mut error);
            _ = error.print();
            let code = if error.use_stderr() { Code::Usage } else { Code::Ok };
            return code.into();
        }
    };

    let context = Context::new(cli.global);
    // A command that needs the env file reports its problems.
    let variables = context.variables().unwrap_or_else(|_| Variables::of_process());
    let ran = start_log(&cli.command, &variables).and_then(|()| {
        if let Some(error) = variables.unreadable() {
            tracing::warn!("{error}; continuing without them, as with `--env-file=`");
        }
        let named = variables.get(engine::ENGINE_VARIABLE).map_err(|error| Failure::usage(error.to_string()))?;
        engine::locate(embedded.python_engine, named);
        dispatch(cli.command, &context, listening)
    });
    let code = ran.unwrap_or_else(|error| exit::report(&error));
    context.close();
    log::finish();
    code.into()
}

fn start_log(command: &Command, variables: &Variables) -> anyhow::Result<()> {
    let filter = text_of(variables, "JOBQ_LOG")?;
    let filter = filter.as_deref();
    let as_usage = |error: anyhow::Error| Failure::usage(error.to_string());
    match command {
        Command::Run(args) => log::start_for_daemon(args.log.format(variables).map_err(as_usage)?, filter),
        Command::Dev(_) => log::start_for_daemon(LogFormat::Text, filter),
        Command::Demo(args) => log::start_for_demo(args.log.format(variables).map_err(as_usage)?, filter),
        _ => log::start(filter),
    }
    Ok(())
}

/// Hides passwords in the arguments that clap quotes in errors.
fn redact_arguments(error: &mut clap::Error) {
    for kind in [ContextKind::InvalidValue, ContextKind::InvalidArg, ContextKind::InvalidSubcommand] {
        if let Some(ContextValue::String(typed)) = error.get(kind) {
            error.insert(kind, ContextValue::String(credentials::redact(typed)));
        }
    }
}

/// Removes clap's suggestions that aren't similar to what was typed, and its tip to pass an unknown flag as a value.
fn filter_suggestions(error: &mut clap::Error) {
    for (typed, suggested) in [
        (ContextKind::InvalidSubcommand, ContextKind::SuggestedSubcommand),
        (ContextKind::InvalidArg, ContextKind::SuggestedArg),
    ] {
        let Some(ContextValue::String(typed)) = error.get(typed) else { continue };
        let words: Vec<&str> = match error.get(suggested) {
            Some(ContextValue::String(word)) => vec![word],
            Some(ContextValue::Strings(words)) => words.iter().map(String::as_str).collect(),
            _ => continue,
        };
        let near = suggest::closest(typed, words).map(|near| ContextValue::Strings(vec![near.to_owned()]));
        error.remove(suggested);
        if let Some(near) = near {
            error.insert(suggested, near);
        }
    }
    if error.kind() == ErrorKind::UnknownArgument {
        error.remove(ContextKind::Suggested);
    }
}

/// Suggests `--wait=30s` if the `30s` of `--wait 30s` has caused an error about an unexpected argument.
fn suggest_wait_timeout(error: &mut clap::Error) {
    if error.kind() != ErrorKind::UnknownArgument {
        return;
    }
    let Some(ContextValue::String(typed)) = error.get(ContextKind::InvalidArg) else { return };
    if !typed.starts_with('-')
        && let Some(hint) = enqueue::hint_for_misplaced_timeout()
    {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![hint.into()]));
    }
}

/// Refuses a URL for a command that would ignore it, and act on another queue than the user means.
fn check_url(command: &Command, context: &Context) -> anyhow::Result<()> {
    match command {
        Command::Backup(_) | Command::Cleanup(_) | Command::Import | Command::Migrate | Command::Move(_) => {
            let Some(DaemonUrl { source, .. }) = context.url()? else { return Ok(()) };
            let failure =
                Failure::usage(format!("this command needs the database itself, but {source} names a daemon"));
            Err(failure.hint("run it on a host that can open the database, with `--url=` to ignore the URL").into())
        }
        // A daemon often shares its environment with its clients, so these ignore the variable.
        Command::Run(_) | Command::Dev(_) | Command::Demo(_) | Command::Bench(_) | Command::Check(_)
            if context.flags().url.as_ref().is_some_and(|url| !url.is_empty()) =>
        {
            Err(Failure::usage("this command works on this machine, and doesn't take `--url`").into())
        }
        _ => Ok(()),
    }
}

fn dispatch(
    command: Command,
    context: &Context,
    listening: Option<anyhow::Result<run::Listening>>,
) -> anyhow::Result<Code> {
    check_url(&command, context)?;
    match command {
        Command::Run(args) => run::run(&args, listening.unwrap_or_else(run::Listening::start)?, context),
        Command::Dev(args) => dev::run(&args, context),
        Command::Init(args) => init::run(&args, context),
        Command::Demo(args) => demo::run(&args, context),
        Command::Enqueue(args) => enqueue::run(args, context),
        Command::Status(args) if args.limits => limits::run(context),
        Command::Status(args) if args.types => types::run(context),
        Command::Status(_) => status::run(context),
        Command::Top(args) => top::run(&args, context),
        Command::List(args) => list::run(&args, context),
        Command::Dead => dead::run(context),
        Command::Show(args) => show::run(&args, context),
        Command::Why(args) => why::run(&args, context),
        Command::Logs(args) => logs::run(&args, context),
        Command::Retry(args) => retry::run(&args, context),
        Command::Cancel(args) => cancel::run(&args, context),
        Command::Signal(args) => signal::run(&args, context),
        Command::Edit(args) => edit::run(&args, context),
        Command::Pause(args) => pause::run(args, context),
        Command::Resume(args) => resume::run(&args, context),
        Command::Reload => reload::run(context),
        Command::Delete(args) => delete::run(&args, context),
        Command::Wait(args) => wait::run(&args, context),
        Command::Cleanup(args) => cleanup::run(&args, context),
        Command::Backup(args) => backup::run(&args, context),
        Command::Migrate => migrate::run(context),
        Command::Schema => schema::run(context),
        Command::Import => import::run(context),
        Command::Move(args) => move_queue::run(args, context),
        Command::Health => health::run(context),
        Command::Check(args) => check::run(&args, context),
        Command::Deploy(args) => deploy::run(&args, context),
        Command::Releases(args) => releases::run(&args, context),
        Command::Rollback(args) => rollback::run(&args, context),
        Command::Deployment(command) => deployment::run(&command, context),
        Command::Schedule(command) => schedule::run(command, context),
        Command::Token(command) => token::run(&command, context),
        Command::Plugin(command) => plugin::run(&command, context),
        Command::Engine(command) => engine::run(&command),
        Command::Bench(command) => bench::run(command, context),
        Command::Completions(args) => completions::run(&args, Cli::command()),
        Command::Man(args) => man::run(&args, Cli::command()),
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    #[test]
    fn the_command_line_is_consistent() {
        super::Cli::command().debug_assert();
    }

    #[test]
    fn the_help_lists_every_command_once() {
        let help = super::command().render_help().to_string();
        for name in super::Cli::command().get_subcommands().map(clap::Command::get_name) {
            assert_eq!(help.lines().filter(|line| line.starts_with(&format!("  {name} "))).count(), 1, "{name}");
        }
    }
}
