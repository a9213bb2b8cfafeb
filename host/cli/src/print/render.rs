//! Formats jobs, attempts and log lines as text. Their JSON forms are in [`jobq_daemon::api`].

use std::time::Duration;

use bytesize::ByteSize;
use comfy_table::Cell;
use jobq_daemon::api::format::cell::first_line;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::job::{Attempt, Change, LogLine};
use jobq_daemon::api::jobs::waits::Signal;

use super::output::{Column, cell, table};
use super::terminal;

/// The maximum number of invalid lines that are reported for a file.
const MAX_INVALID_LINES: usize = 20;

/// Formats attempts for display, one line each, with the first line of any error.
pub(crate) fn attempts(records: &[Attempt]) -> String {
    let dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
    let took = |millis| when::took(Duration::from_millis(millis));
    let columns = [
        Column::Whole("#"),
        Column::Whole("OUTCOME"),
        Column::Extra("STARTED"),
        Column::Whole("TOOK"),
        Column::Optional("COMPUTED"),
        Column::Optional("WAITED"),
        Column::Optional("FUEL"),
        Column::Optional("MEMORY"),
        Column::Extra("DIGEST"),
        Column::Cut("ERROR"),
    ];
    let row = |record: &Attempt| {
        let flag = if record.denied { " (denied)" } else { "" };
        let warm = if record.warm { " (warm)" } else { "" };
        [
            Cell::new(record.attempt),
            Cell::new(format!("{}{flag}", record.outcome.0)).fg(terminal::outcome_colour(record.outcome.0)),
            Cell::new(record.started_at),
            Cell::new(format!("{}{warm}", took(record.duration_ms))),
            Cell::new(dash(record.computed_ms.map(took))),
            Cell::new(dash(record.waited_ms.map(took))),
            Cell::new(dash(record.fuel.map(count))),
            Cell::new(dash(record.peak_memory_bytes.map(|bytes| ByteSize(bytes).display().iec().to_string()))),
            Cell::new(dash(record.digest.as_deref().map(short_digest))),
            Cell::new(first_line(record.error.as_deref().unwrap_or(""), 120)),
        ]
    };
    table(columns, records.iter().map(row))
}

/// Formats signals for display, one line each.
pub(crate) fn signals(signals: &[Signal]) -> String {
    let columns = [Column::Cut("SIGNAL"), Column::Extra("SENT"), Column::Optional("BY"), Column::Cut("VALUE")];
    let row = |signal: &Signal| {
        let sender = cell(signal.sent_by.as_deref().unwrap_or("-"), 60);
        [cell(&signal.name, 128), signal.sent_at.to_string(), sender, cell(&signal.preview, 200)]
    };
    table(columns, signals.iter().map(row))
}

/// Formats manual changes for display, one line each.
pub(crate) fn changes(changes: &[Change]) -> String {
    let columns = [Column::Whole("CHANGED"), Column::Optional("BY"), Column::Whole("ACTION"), Column::Cut("DETAIL")];
    let row = |change: &Change| {
        [change.time.to_string(), cell(&change.who, 60), cell(&change.action, 20), cell(&change.detail, 200)]
    };
    table(columns, changes.iter().map(row))
}

/// Shortens a digest to 12 characters, which is enough for people to tell versions apart.
pub(crate) fn short_digest(digest: &str) -> String {
    digest.chars().take(12).collect()
}

/// Formats a number with at most three digits, such as `950`, `12.3k`, `4.56M`.
pub(crate) fn count(number: u64) -> String {
    let mut value = number as f64;
    let mut unit = "";
    for next in ["k", "M", "G", "T", "P", "E"] {
        if value < 999.5 {
            break;
        }
        value /= 1000.0;
        unit = next;
    }
    let digits = if unit.is_empty() || value >= 99.95 {
        0
    } else if value >= 9.995 {
        1
    } else {
        2
    };
    format!("{value:.digits$}{unit}")
}

/// Formats a log line for display. Continuation lines, as in a traceback, are indented under the first.
pub(crate) fn log_text(line: &LogLine) -> String {
    let kind = line.level.as_deref().unwrap_or_else(|| line.source.as_str());
    let start = format!("{} #{} {kind:<6} ", line.time, line.attempt);
    let message = indented(&line.message, start.chars().count());
    format!("{start}{message}")
}

/// Lists the first problems in an input file, one per line, and counts the rest.
pub(crate) fn invalid_lines(mut problems: Vec<String>) -> String {
    if problems.len() > MAX_INVALID_LINES {
        let more = problems.len() - MAX_INVALID_LINES;
        problems.truncate(MAX_INVALID_LINES);
        problems.push(format!("  and {more} more"));
    }
    problems.join("\n")
}

/// Formats a note to print below a table.
pub(crate) fn note(text: impl AsRef<str>) -> String {
    format!("note: {}", paragraph(text.as_ref()))
}

/// Sanitises text for a terminal, keeping line breaks but no other control characters.
pub(crate) fn paragraph(text: &str) -> String {
    indented(text, 0)
}

/// Sanitises text for a terminal, keeping line breaks but no other control characters. Every line after the first is
/// indented by `spaces`.
pub(crate) fn indented(text: &str, spaces: usize) -> String {
    let lines: Vec<String> = text.lines().map(|line| cell(&line.replace('\t', "    "), usize::MAX)).collect();
    lines.join(&format!("\n{:spaces$}", ""))
}

#[cfg(test)]
mod tests {
    use super::count;

    #[test]
    fn large_numbers_keep_three_digits() {
        for (number, text) in [
            (0, "0"),
            (999, "999"),
            (1_000, "1.00k"),
            (12_345, "12.3k"),
            (999_499, "999k"),
            (999_999, "1.00M"),
            (1_000_000_000_000, "1.00T"),
            (u64::MAX, "18.4E"),
        ] {
            assert_eq!(count(number), text, "{number}");
        }
    }
}
