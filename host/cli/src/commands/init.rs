//! `jobq init`: creates a settings file, a plugin directory and a guide for coding agents.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use serde::Serialize;

use crate::bundled;
use crate::commands::plugin::application::Ecosystem;
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output;
use crate::print::output::print_stderr;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Creates `jobq.toml`, `plugins/`, a `.gitignore` for the database and `.jobq/`,
and `AGENTS.md`, a short guide for coding agents. Existing files are never
overwritten. Beside a `package.json` or `pyproject.toml`, the settings have
`reuse = true`.

Examples:
  jobq init
  jobq init queue  # in a new directory";

const SETTINGS: &str = include_str!("init/jobq.toml");

/// The start of `[defaults]` in an existing application, whose libraries are costly to set up for every job.
const DEFAULTS_WITH_REUSE: &str = "\
[defaults]
# A script's instance, with its globals and connections, serves the next job of the same type and
# group, as a worker's process does. Remove this line to isolate every job from the ones before it.
reuse = true
";

const AGENT_GUIDE: &str = include_str!("init/AGENTS.md");

/// The `.gitignore` entries: the database files, the cache of a user without a home directory, and the secrets that
/// `jobq dev` reads.
const IGNORED: &str = "/jobq.db*\n/.jobq/\n.env\n";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The project directory, which is created if necessary [default: .]
    #[arg(value_name = "DIR")]
    dir: Option<PathBuf>,
}

/// The JSON report of what was created.
#[derive(Debug, Serialize)]
struct Report {
    dir: String,
    files: Vec<&'static str>,
    next: Vec<String>,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let dir = args.dir.as_deref().unwrap_or(Path::new(""));
    let plugins = dir.join("plugins");
    if plugins.symlink_metadata().is_ok() && !plugins.is_dir() {
        return Err(exists(&plugins)
            .hint("jobq needs this path for its plugin directory; move the file, or choose another directory")
            .into());
    }

    if let Some(dir) = &args.dir {
        fs::create_dir_all(dir).with_context(|| format!("cannot create `{}`", dir.display()))?;
    }
    let mut files = Vec::new();
    if !create(&dir.join("jobq.toml"), &settings_for(dir))? {
        let failure = exists(&dir.join("jobq.toml"));
        return Err(failure
            .hint("run `jobq check` to validate it, or `jobq init DIR` to use another directory")
            .into());
    }
    files.push("jobq.toml");
    if !plugins.exists() {
        fs::create_dir(&plugins).with_context(|| format!("cannot create `{}`", plugins.display()))?;
        files.push("plugins/");
    }
    if create(&dir.join(".gitignore"), IGNORED)? {
        files.push(".gitignore");
    } else {
        let lines = IGNORED.lines().collect::<Vec<_>>().join(", ");
        print_stderr(format!("note: `.gitignore` exists and was not changed; make sure that it has {lines}"));
    }
    if create(&dir.join("AGENTS.md"), AGENT_GUIDE)? {
        files.push("AGENTS.md");
    } else if create(&dir.join("AGENTS.jobq.md"), AGENT_GUIDE)? {
        files.push("AGENTS.jobq.md");
        print_stderr("note: `AGENTS.md` exists and was not changed; refer to `AGENTS.jobq.md` in it");
    }

    let shown = args.dir.as_deref().unwrap_or(Path::new("."));
    let report = Report { dir: shown.display().to_string(), files, next: next_commands(args.dir.as_deref()) };
    output::one(context.format(), &report, || render_text(&report))?;
    Ok(Code::Ok)
}

fn settings_for(dir: &Path) -> String {
    let is_application = Ecosystem::ALL.iter().any(|ecosystem| dir.join(ecosystem.manifest()).is_file());
    if is_application { SETTINGS.replace("[defaults]\n", DEFAULTS_WITH_REUSE) } else { SETTINGS.to_owned() }
}

fn exists(path: &Path) -> Failure {
    Failure::new(Code::Conflict, format!("`{}` already exists; nothing was changed", path.display()))
}

/// Writes a new file. Returns `false` if the path already exists.
fn create(path: &Path, text: &str) -> anyhow::Result<bool> {
    let written = File::create_new(path).and_then(|mut file| file.write_all(text.as_bytes()));
    match written {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        written => written.map(|()| true).with_context(|| format!("cannot write `{}`", path.display())),
    }
}

fn next_commands(dir: Option<&Path>) -> Vec<String> {
    let mut commands = Vec::new();
    if let Some(dir) = dir {
        commands.push(format!("cd {}", dir.display()));
    }
    commands.extend(["jobq plugin new hello --lang ts", "jobq dev"].map(str::to_owned));
    commands
}

fn render_text(report: &Report) -> String {
    let mut lines = Vec::new();
    for command in &report.next {
        let comment = match command.as_str() {
            "jobq dev" => "# start a daemon that prints what each job does",
            _ if command.starts_with("jobq plugin new") => "# create a handler (or js, python, go, rust)",
            _ => "",
        };
        lines.push(format!("  {command:<36}{comment}").trim_end().to_owned());
    }
    let next = lines.join("\n");
    let bundled = bundled::PLUGINS.map(|plugin| plugin.name).join(", ");
    format!(
        "created in {}:\n  {}\n\nnext:\n{next}\n\n`jobq plugin add NAME` installs a bundled plugin:\n  {bundled}",
        report.dir,
        report.files.join("\n  ")
    )
}
