//! Reads `.env`, where applications keep their variables during development.

use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;
use std::{env, fs, thread};

use anyhow::Context as _;
use dotenvor::Entry;

use super::changes::POLL_INTERVAL;
use crate::exit::Failure;
use crate::print::output::print_stderr;

/// Adds the variables of the `.env` beside `settings_file`, if there is one, unless they are set already.
///
/// A process can't safely change its own environment, so this starts the command again if a variable is missing.
pub(super) fn load(settings_file: &Path) -> anyhow::Result<()> {
    let file = settings_file.with_file_name(".env");
    // Some people give this name to a virtual environment.
    if file.is_file() {
        add_variables(&file)?;
    }
    let loaded = fs::read(&file).ok();
    thread::spawn(move || note_change(&file, loaded.as_deref()));
    Ok(())
}

fn add_variables(file: &Path) -> anyhow::Result<()> {
    let text = fs::read_to_string(file).with_context(|| format!("cannot read `{}`", file.display()))?;
    // The error has the position, but not the text, which may be a secret.
    let entries = dotenvor::parse_str(text.trim_start_matches('\u{feff}')).map_err(|error| {
        Failure::usage(format!("cannot read `{}`: {error}", file.display())).hint("write each line as NAME=value")
    })?;
    let unset = entries.into_iter().filter(|entry| env::var_os(&entry.key).is_none());
    let (ambiguous, missing): (Vec<_>, Vec<_>) = unset.partition(|entry| is_ambiguous(entry, &text));
    if !missing.is_empty() {
        return restart_with(missing);
    }

    print_stderr(format!("read the variables in {}", file.display()));
    for Entry { key, .. } in ambiguous {
        print_stderr(format!(
            "warning: {key} was skipped, because libraries disagree on what its `${{` or `#` means; \
             write out its value in single quotes"
        ));
    }
    Ok(())
}

/// Python's dotenv expands `${NAME}` and keeps a `#` inside a word, whereas Node's does neither.
fn is_ambiguous(Entry { key, value, .. }: &Entry, text: &str) -> bool {
    let has_reference = value.contains("${") && !text.contains(&format!("'{value}'"));
    has_reference || text.contains(&format!("{key}={value}#"))
}

/// Returns only if that fails.
fn restart_with(variables: Vec<Entry>) -> anyhow::Result<()> {
    let mut command = Command::new(env::current_exe().context("cannot find the jobq executable")?);
    command.args(env::args_os().skip(1));
    command.envs(variables.into_iter().map(|entry| (entry.key, entry.value)));
    Err(command.exec()).context("cannot set the variables of `.env`")
}

fn note_change(file: &Path, loaded: Option<&[u8]>) {
    while fs::read(file).ok().as_deref() == loaded {
        thread::sleep(POLL_INTERVAL);
    }
    print_stderr(format!("note: {} has changed; restart `jobq dev` to read it", file.display()));
}
