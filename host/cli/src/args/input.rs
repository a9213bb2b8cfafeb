//! Reads the payloads, signals and files that are given as arguments.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::fd::AsFd;
use std::path::Path;

use jobq_config::{MAX_PAYLOAD, TextFile};
use jobq_queue::{Payload, PayloadError, Signal};
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use crate::context::Context;
use crate::exit::{Code, Failure};

/// The name that stands for standard input.
pub(crate) const STDIN: &str = "-";

/// The bytes of a byte order mark and of a final `\r\n`, which don't count towards the limit of a value.
const AROUND_VALUE: usize = 5;

/// The most that a file with one JSON value per line may hold.
pub(crate) struct LineLimits {
    pub(crate) bytes: usize,
    /// A parsed line is many times larger than a short text, so `bytes` alone doesn't bound memory.
    pub(crate) lines: usize,
}

/// Reads a payload of at most `max` bytes: JSON text, `@FILE`, or `-` for standard input.
pub(crate) fn read_payload(argument: &str, max: usize) -> Result<Payload, Failure> {
    parse_payload(read_value(argument, "the payload", max, "`queue.max_payload`")?, max)
}

/// Reads a payload for the API, which checks it against the queue's own `max_payload`.
pub(crate) fn read_json_payload(argument: &str, context: &Context) -> anyhow::Result<Box<RawValue>> {
    // A daemon's limit isn't known here.
    let text = if file_of(argument).is_some() && context.url()?.is_none() {
        let max = context.queue_settings_quietly()?.queue.max_payload;
        read_value(argument, "the payload", max, "`queue.max_payload`")?
    } else {
        read_value(argument, "the payload", MAX_PAYLOAD, "any queue")?
    };
    Ok(to_json(parse_payload(text, MAX_PAYLOAD)?.into_text())?)
}

fn parse_payload(text: String, max: usize) -> Result<Payload, Failure> {
    let is_json = |line: &str| serde_json::from_str::<IgnoredAny>(line).is_ok();
    let has_value_per_line = filled_lines(&text).take(2).filter(|(_, line)| is_json(line)).count() == 2;
    Payload::parse(text, max).map_err(|error| match error {
        PayloadError::NotJson(_) if has_value_per_line => Failure::usage(
            "the payload is not JSON: it has several values, one per line",
        )
        .hint(
            "`jobq enqueue --bulk` takes a job per line, and `jobq plugin run` a payload per line of a `.ndjson` file",
        ),
        error => Failure::usage(error.to_string()),
    })
}

/// Wraps JSON text, so that it is sent unchanged.
pub(crate) fn to_json(text: String) -> Result<Box<RawValue>, Failure> {
    RawValue::from_string(text).map_err(|error| Failure::usage(error.to_string()))
}

/// Reads and validates a signal. `value` is JSON text, `@FILE`, or `-` for standard input, and defaults to `null`.
pub(crate) fn read_signal(name: &str, value: Option<&str>) -> Result<Signal, Failure> {
    let value = read_value(value.unwrap_or("null"), "the value", Signal::MAX_VALUE, "a signal")?;
    Signal::new(name.to_owned(), value).map_err(|error| Failure::usage(error.to_string()))
}

/// Returns the argument itself, or the content of `@FILE` or of standard input without its final newline.
///
/// A file or standard input of more than `max` bytes is refused. The error message uses `subject` to name the input,
/// such as "the payload", and `limit` to name what sets the maximum.
fn read_value(argument: &str, subject: &str, max: usize, limit: &str) -> Result<String, Failure> {
    let Some(path) = file_of(argument) else { return Ok(argument.to_owned()) };
    let mut text = read(path, max + AROUND_VALUE).map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => {
            Failure::usage(format!("{subject} is larger than the {max} bytes that {limit} allows"))
        }
        _ => unreadable(path, &error),
    })?;
    if text.is_empty() {
        return Err(Failure::usage(format!("{subject} is not JSON: {} is empty", name_of(path))));
    }
    let line = text.strip_suffix("\r\n").or_else(|| text.strip_suffix('\n')).unwrap_or(&text);
    text.truncate(line.len());
    Ok(text)
}

fn file_of(argument: &str) -> Option<&Path> {
    if argument == STDIN { Some(Path::new(STDIN)) } else { argument.strip_prefix('@').map(Path::new) }
}

/// Reads a file with one JSON value per line, or standard input for `-`.
pub(crate) fn read_lines(path: &Path, limits: &LineLimits) -> Result<String, Failure> {
    const SPLIT: &str = "split it into smaller files";
    let text = read(path, limits.bytes).map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => unreadable(path, &error).hint(SPLIT),
        _ => unreadable(path, &error),
    })?;
    if filled_lines(&text).nth(limits.lines).is_some() {
        return Err(Failure::usage(format!("{} has more than {} lines", name_of(path), limits.lines)).hint(SPLIT));
    }
    Ok(text)
}

/// Returns the lines that aren't blank, each with its number. The first line has the number 1.
pub(crate) fn filled_lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    (1..).zip(text.lines()).filter(|(_, line)| !line.trim_ascii().is_empty())
}

fn read(path: &Path, max_bytes: usize) -> io::Result<String> {
    let file = if path == STDIN { io::stdin().as_fd().try_clone_to_owned()?.into() } else { File::open(path)? };
    TextFile::read_from(file, max_bytes)?.into_text()
}

fn unreadable(path: &Path, error: &io::Error) -> Failure {
    if error.kind() == ErrorKind::NotFound {
        return Failure::new(Code::NotFound, format!("there is no file `{}`", path.display()));
    }
    Failure::usage(format!("cannot read {}: {error}", name_of(path)))
}

/// Returns what messages call an input.
pub(crate) fn name_of(path: &Path) -> String {
    if path == STDIN { "standard input".to_owned() } else { format!("`{}`", path.display()) }
}
