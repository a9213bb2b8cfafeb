//! `jobq man`: generates man pages from the same text as `--help`.

use std::path::{Path, PathBuf};
use std::{fs, io};

use clap::Command;
use clap_mangen::Man;

use crate::exit;
use crate::exit::{Code, Failure};
use crate::print::output;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Prints the `jobq(1)` man page. With `--dir`, writes a page for every command
instead.

Examples:
  jobq man | man -l -
  jobq man --dir ~/.local/share/man/man1  # then try: man jobq-enqueue";

const ENVIRONMENT: &str = "\
JOBQ_CONFIG          the settings file, unless --config is given
JOBQ_SECTION__KEY    overrides a setting, as in JOBQ_WORKER__CONCURRENCY=8
JOBQ_LOG             the log filter, such as debug or jobq::worker=debug
JOBQ_LOG_FORMAT      the daemon's log format: text or json
JOBQ_PYTHON_ENGINE   the file from `jobq engine build`, if it is elsewhere
HTTPS_PROXY          the proxy for JOBQ_URL; also HTTP_PROXY, ALL_PROXY, NO_PROXY
XDG_CACHE_HOME       replaces ~/.cache
XDG_STATE_HOME       replaces ~/.local/state
NO_COLOR             disables colour if set to a non-empty value";

const FILES: &str = "\
jobq.toml            the settings; relative paths are resolved from its directory
jobq.db              the queue, with jobq.db-wal and jobq.db-shm while it is open
jobq.db-jobq-*       a lock file for each running daemon
plugins/             the handlers; NAME.js, .ts, .py or .wasm serves the type NAME
~/.cache/jobq/       compiled handlers, which are safe to delete
~/.local/state/jobq/ the key that authenticates compiled handlers";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Write a page for every command to this directory, which is created if necessary
    #[arg(long)]
    dir: Option<PathBuf>,
}

pub(crate) fn run(args: &Args, command: Command) -> anyhow::Result<Code> {
    let mut command = command.disable_help_subcommand(true);
    command.build();
    let Some(dir) = &args.dir else {
        output::print(page(&command)?.trim_end_matches('\n'))?;
        return Ok(Code::Ok);
    };
    fs::create_dir_all(dir)
        .and_then(|()| write_all(&command, dir))
        .map_err(|error| Failure::usage(format!("cannot write the pages into `{}`: {error}", dir.display())))?;
    output::print_stderr(format!("wrote the pages to {}", dir.display()));
    Ok(Code::Ok)
}

/// Writes the pages for a command and its visible subcommands.
fn write_all(command: &Command, dir: &Path) -> io::Result<()> {
    fs::write(dir.join(format!("{}.1", page_name(command))), page(command)?)?;
    shown(command).try_for_each(|inner| write_all(inner, dir))
}

fn shown(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|inner| !inner.is_hide_set())
}

fn page_name(command: &Command) -> &str {
    command.get_display_name().unwrap_or_else(|| command.get_name())
}

/// Renders the man page of one command as roff.
fn page(command: &Command) -> io::Result<String> {
    let man = Man::new(command.clone()).source(concat!("jobq ", env!("CARGO_PKG_VERSION"))).manual("jobq manual");
    let mut page = Vec::new();
    man.render_title(&mut page)?;
    man.render_name_section(&mut page)?;
    man.render_synopsis_section(&mut page)?;
    man.render_description_section(&mut page)?;
    man.render_options_section(&mut page)?;
    if command.has_subcommands() {
        man.render_subcommands_section(&mut page)?;
    }

    let mut page = String::from_utf8_lossy(&page).into_owned();
    let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    // The general exit codes are removed here, because they are added below as the `EXIT STATUS` section.
    let help = help.replace(exit::HELP, "");
    for (name, text) in sections(&help).iter().filter(|(_, text)| !text.is_empty()) {
        page += &section(name, text);
    }
    page += &section("EXIT STATUS", exit::HELP.split_once('\n').map_or("", |(_, codes)| codes));
    page += &section("ENVIRONMENT", ENVIRONMENT);
    page += &section("FILES", FILES);
    page += &format!(".SH SEE ALSO\n{}\n", see_also(command).join(", "));
    Ok(page)
}

/// Splits the text that follows the options in `--help` into the `NOTES` and `EXAMPLES` sections of a man page.
fn sections(help: &str) -> [(&'static str, String); 2] {
    let mut notes = Vec::new();
    let mut examples = Vec::new();
    for block in help.trim().split("\n\n").filter(|block| !block.is_empty()) {
        match block.strip_prefix("Examples:\n") {
            Some(block) => examples.push(block),
            None => notes.push(block),
        }
    }
    [("NOTES", notes.join("\n\n")), ("EXAMPLES", examples.join("\n\n"))]
}

fn section(name: &str, text: &str) -> String {
    format!(".SH {name}\n{}", verbatim(text))
}

/// Returns references to `jobq(1)` and to the pages of this command's subcommands.
fn see_also(command: &Command) -> Vec<String> {
    let mut pages = Vec::new();
    if page_name(command) != "jobq" {
        pages.push("jobq");
    }
    pages.extend(shown(command).map(page_name));
    pages.iter().map(|page| format!("\\fB{}\\fR(1)", page.replace('-', "\\-"))).collect()
}

/// Escapes text so that roff doesn't reflow it.
fn verbatim(text: &str) -> String {
    let line = |line: &str| format!("\\&{}\n", line.replace('\\', "\\e").replace('-', "\\-"));
    format!(".nf\n{}.fi\n", text.lines().map(line).collect::<String>())
}
