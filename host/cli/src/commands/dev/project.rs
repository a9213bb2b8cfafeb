//! Rebuilds a plugin project and deploys its plugin whenever one of its files changes.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::Duration;

use anyhow::Context as _;
use jobq_daemon::config::Settings;

use super::builds::Builds;
use crate::commands::plugin::build::Built;
use crate::commands::plugin::project::Sources;
use crate::context::Context;
use crate::exit;
use crate::print::output::print_stderr;

/// How often the project is scanned for changes. A build starts only once two consecutive scans give the same result,
/// so that an editor can finish saving several files.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The start of the line that is printed before the first build.
const WATCHING: &str = "watching the project in";

/// How much of a file is searched for the `WATCHING` line, which may follow the daemon's first lines.
const LOG_START_BYTES: u64 = 16 << 10;

/// Builds the project in `dir` after every change, until `builds` is stopped.
pub(super) fn watch(dir: &Path, builds: &Builds, context: &Context) -> anyhow::Result<()> {
    print_stderr(format!("{WATCHING} {}", dir.display()));
    let (mut settings, _) = context.load_valid_parts()?;
    loop {
        let outputs = output_dirs(&settings);
        let sources = Sources::scan(dir, &outputs);
        if let Err(error) = build_and_deploy(dir, &settings.plugins.dir, builds) {
            exit::report(&error);
        }

        let Some(changed) = wait_for_change(dir, &outputs, &sources, builds) else { return Ok(()) };
        print_stderr(format!("{} changed", changed.strip_prefix(dir).unwrap_or(&changed).display()));
        if let Ok((current, _)) = context.load_valid_parts() {
            settings = current;
        }
    }
}

/// Runs `jobq plugin build` as a child process, so that `builds` can stop it. The child reports its own errors.
fn build_and_deploy(dir: &Path, plugin_dir: &Path, builds: &Builds) -> anyhow::Result<()> {
    let mut command = Command::new(std::env::current_exe().context("cannot find the jobq executable")?);
    command.args(["plugin", "build", "--output", "json"]).arg(dir);
    let Some(output) = builds.run(&mut command)? else { return Ok(()) };
    if !output.status.success() {
        return Ok(());
    }

    let built: Built = serde_json::from_slice(&output.stdout).context("cannot read the report of the build")?;
    // The daemon ignores hidden files, so it never reads half of the copy.
    let hidden = plugin_dir.join(format!(".{}.tmp", built.file));
    fs::create_dir_all(plugin_dir)
        .and_then(|()| fs::copy(dir.join(&built.file), &hidden))
        .and_then(|_| fs::rename(&hidden, plugin_dir.join(&built.file)))
        .with_context(|| format!("cannot copy `{}` to `{}`", built.file, plugin_dir.display()))?;
    print_stderr(built.summary());
    Ok(())
}

/// Returns the directories that handlers write to. They aren't watched, because every job would then trigger a build.
fn output_dirs(settings: &Settings) -> Vec<PathBuf> {
    let types = settings.plugins.types.keys().map(|name| settings.worker.job_types.of(name.as_str()));
    let writable = types.flat_map(|options| &options.grants.dirs).filter(|grant| grant.write);
    writable.filter_map(|grant| grant.host.canonicalize().ok()).collect()
}

/// Blocks until the files differ from `built`, the snapshot taken for the last build, and have stopped changing.
/// Returns the path of one changed file, or `None` if `builds` is stopped first.
fn wait_for_change(dir: &Path, outputs: &[PathBuf], built: &Sources, builds: &Builds) -> Option<PathBuf> {
    let mut previous = Sources::scan(dir, outputs);
    while !builds.is_stopped() {
        thread::sleep(POLL_INTERVAL);
        let current = Sources::scan(dir, outputs);
        if current == previous
            && let Some(changed) = current.changed_since(built).find(|path| !is_own_log(path))
        {
            return Some(changed.to_owned());
        }
        previous = current;
    }
    None
}

/// Whether a file has the `WATCHING` line, and so is probably this command's own output, saved by `tee`. Treating it as
/// a source would make each build trigger the next.
fn is_own_log(path: &Path) -> bool {
    let mut start = Vec::new();
    let read = File::open(path).and_then(|file| file.take(LOG_START_BYTES).read_to_end(&mut start));
    read.is_ok() && String::from_utf8_lossy(&start).lines().any(|line| line.starts_with(WATCHING))
}
