//! `jobq plugin dev`: rebuilds the project and reruns its test cases whenever a file changes.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::Duration;

use anyhow::Context as _;

use super::build::{Built, build, current_dir};
use super::project::{Project, Sources};
use crate::context::Context;
use crate::exit::{self, Code};
use crate::print::output::print_stderr;

/// How often the project is scanned for changes. A build starts only once two consecutive scans give the same result,
/// so that an editor can finish saving several files.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The line that is printed after each build and its test cases.
const WAITING: &str = "waiting for changes";

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
Runs `jobq plugin build` and then the test cases whenever the project or the
settings change. Press Ctrl-C to stop. The cases run with the limits and grants
of the plugin's job type, including any network access.

Examples:
  jobq plugin dev
  jobq plugin dev --config ../jobq.toml --cases refunds.ndjson";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The file of test cases, in the format that `jobq plugin run` describes [default: cases.ndjson, if it exists]
    #[arg(long, value_name = "FILE")]
    cases: Option<PathBuf>,
    /// Return from durable sleeps immediately instead of snoozing
    #[arg(long)]
    skip_sleeps: bool,
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let dir = current_dir()?;
    Project::detect(&dir)?;
    loop {
        let watched = Watched::new(&dir, args, context);
        let mut sources = watched.scan();
        if let Err(error) = build_and_test(&dir, args, context, || sources = watched.scan()) {
            exit::report(&error);
        }

        print_stderr(WAITING);
        let changed = watched.wait_for_change(&sources);
        print_stderr(format!("\n{} changed", changed.strip_prefix(&dir).unwrap_or(&changed).display()));
    }
}

/// Builds the project and runs its cases. `on_start` is called just before the build reads the sources.
fn build_and_test(dir: &Path, args: &Args, context: &Context, on_start: impl FnOnce()) -> anyhow::Result<()> {
    let project = Project::detect(dir)?;
    let built = build(&project, on_start)?;
    run_cases(&built, args, context)
}

/// Runs the cases in a child process, which reads the settings afresh and reports its own errors.
fn run_cases(built: &Built, args: &Args, context: &Context) -> anyhow::Result<()> {
    print_stderr(built.summary());
    let default = Path::new("cases.ndjson");
    let cases = match &args.cases {
        Some(cases) => cases,
        None if default.exists() => default,
        None => return Ok(()),
    };

    let mut command = Command::new(std::env::current_exe().context("cannot find the jobq executable")?);
    command.args(context.flags()).args(["plugin", "run", &built.file, &format!("@{}", cases.display())]);
    if args.skip_sleeps {
        command.arg("--skip-sleeps");
    }
    command.status().context("cannot run the cases")?;
    Ok(())
}

struct Watched<'a> {
    dir: &'a Path,
    /// The settings file and the file of test cases, which may be outside `dir`.
    others: Vec<PathBuf>,
    /// Directories that handlers write to. They aren't watched, because every test run would then trigger another
    /// build.
    outputs: Vec<PathBuf>,
}

impl<'a> Watched<'a> {
    fn new(dir: &'a Path, args: &Args, context: &Context) -> Self {
        let mut others: Vec<_> = args.cases.iter().cloned().chain(context.settings_flag()).collect();
        let Ok((settings, _)) = context.load_valid_parts() else { return Self { dir, others, outputs: Vec::new() } };
        if let Some(file) = &settings.file {
            others.push(file.clone());
        }

        let types = settings.plugins.types.keys().map(|name| settings.worker.job_types.of(name.as_str()));
        let writable = types.flat_map(|options| &options.grants.dirs).filter(|grant| grant.write);
        Self { dir, others, outputs: writable.filter_map(|grant| grant.host.canonicalize().ok()).collect() }
    }

    fn scan(&self) -> Sources {
        Sources::scan(self.dir, &self.outputs, &self.others)
    }

    /// Blocks until the watched files differ from `built`, the snapshot taken for the last build, and have stopped
    /// changing. Returns the path of one changed file.
    fn wait_for_change(&self, built: &Sources) -> PathBuf {
        let mut previous = self.scan();
        loop {
            thread::sleep(POLL_INTERVAL);
            let current = self.scan();
            if current == previous
                && let Some(changed) = current.changed_since(built).find(|path| !is_own_log(path))
            {
                return changed.to_owned();
            }
            previous = current;
        }
    }
}

/// Whether a file ends with the `WAITING` line, and so is probably this command's own output, saved by `tee`. Treating
/// it as a source would make each build trigger the next.
fn is_own_log(path: &Path) -> bool {
    let mut end = [0; WAITING.len() + 1];
    let Ok(mut file) = File::open(path) else { return false };
    let read = file.seek(SeekFrom::End(-(end.len() as i64))).and_then(|_| file.read_exact(&mut end));
    read.is_ok() && end.starts_with(WAITING.as_bytes())
}
