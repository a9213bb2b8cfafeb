//! Reads the payloads, signals and files that are given as arguments.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use jobq_config::MAX_PAYLOAD;
use jobq_queue::{Payload, Signal};
use serde_json::value::RawValue;

use crate::exit::{Code, Failure};

/// Reads a payload of at most `max` bytes: JSON text, `@FILE`, or `-` for standard input.
pub(crate) fn read_payload(argument: &str, max: usize) -> Result<String, Failure> {
    read_text(argument, "the payload", max, "`queue.max_payload`")
}

/// Reads a payload for the API, which checks it against the queue's own `max_payload`.
pub(crate) fn read_json_payload(argument: &str) -> Result<Box<RawValue>, Failure> {
    let payload = Payload::parse(read_text(argument, "the payload", MAX_PAYLOAD, "any queue")?, MAX_PAYLOAD);
    to_json(payload.map_err(|error| Failure::usage(error.to_string()))?.into_text())
}

/// Wraps JSON text, so that it is sent unchanged.
pub(crate) fn to_json(text: String) -> Result<Box<RawValue>, Failure> {
    RawValue::from_string(text).map_err(|error| Failure::usage(error.to_string()))
}

/// Reads and validates a signal. `value` is JSON text, `@FILE`, or `-` for standard input, and defaults to `null`.
pub(crate) fn read_signal(name: &str, value: Option<&str>) -> Result<Signal, Failure> {
    let value = read_text(value.unwrap_or("null"), "the value", Signal::MAX_VALUE, "a signal")?;
    Signal::new(name.to_owned(), value).map_err(|error| Failure::usage(error.to_string()))
}

/// Returns the argument itself, or the content of `@FILE` or of standard input without its final newline.
///
/// A file or standard input of more than `max` bytes is refused. The error message uses `subject` to name the input,
/// such as "the payload", and `limit` to name what sets the maximum.
fn read_text(argument: &str, subject: &str, max: usize, limit: &str) -> Result<String, Failure> {
    let from = match argument.strip_prefix('@') {
        Some(file) => Path::new(file),
        None if argument == "-" => Path::new("-"),
        None => return Ok(argument.to_owned()),
    };

    // The final newline, which may be `\r\n`, doesn't count towards the limit.
    let with_newline = max.saturating_add(2);
    let bytes = read(from, with_newline.saturating_add(1))?;
    if bytes.len() > with_newline {
        return Err(Failure::usage(format!("{subject} is larger than the {max} bytes that {limit} allows")));
    }

    let text = String::from_utf8(bytes).map_err(|error| {
        Failure::usage(format!("{subject} is not UTF-8: invalid byte at offset {}", error.utf8_error().valid_up_to()))
    })?;
    let Some(line) = text.strip_suffix('\n') else { return Ok(text) };
    Ok(line.strip_suffix('\r').unwrap_or(line).to_owned())
}

/// Reads a whole file, or standard input for `-`.
pub(crate) fn read_file(path: &Path) -> Result<Vec<u8>, Failure> {
    read(path, usize::MAX)
}

/// Reads at most `limit` bytes from a file, or from standard input for `-`.
fn read(path: &Path, limit: usize) -> Result<Vec<u8>, Failure> {
    let limit = u64::try_from(limit).unwrap_or(u64::MAX);
    let mut bytes = Vec::new();
    let read = if path == Path::new("-") {
        std::io::stdin().take(limit).read_to_end(&mut bytes)
    } else {
        File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes))
    };
    match read {
        Ok(_) => Ok(bytes),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            Err(Failure::new(Code::NotFound, format!("there is no file `{}`", path.display())))
        }
        Err(error) => Err(Failure::usage(format!("cannot read `{}`: {error}", path.display()))),
    }
}
