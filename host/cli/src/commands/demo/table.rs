//! The table of finished jobs.

use std::time::Duration;

use comfy_table::Cell;
use serde_json::{Value, json};

use super::jobs::FinishedJob;
use crate::print::output::{Column, cell};
use crate::print::{output, render, terminal};

pub(super) fn of(finished: &[FinishedJob]) -> String {
    let columns = [
        Column::Cut("JOB"),
        Column::Optional("TYPE"),
        Column::Whole("STATUS"),
        Column::Cut("ATTEMPTS"),
        Column::Optional("TIME"),
        Column::Optional("FUEL"),
        Column::Optional("MEMORY"),
        Column::Optional("WHY"),
        Column::Whole("RESULT"),
    ];
    output::table(columns, finished.iter().map(row))
}

fn row(end: &FinishedJob) -> [Cell; 9] {
    let outcomes: Vec<&str> = end.attempts.iter().map(|attempt| attempt.outcome.as_str()).collect();
    let time: Duration = end.attempts.iter().map(|attempt| attempt.duration).sum();
    let fuel = end.attempts.iter().filter_map(|attempt| attempt.fuel).sum::<u64>();
    let memory = end.attempts.iter().filter_map(|attempt| attempt.peak_memory).max().unwrap_or(0);
    [
        Cell::new(end.demo_job.about),
        Cell::new(&end.job.job_type),
        Cell::new(end.job.status).fg(terminal::status_colour(end.job.status)),
        Cell::new(cell(&outcomes.join(", "), 30)),
        Cell::new(format!("{} ms", time.as_millis())),
        Cell::new(if fuel == 0 { "-".to_owned() } else { render::count(fuel) }),
        Cell::new(bytesize::ByteSize::b(memory)),
        Cell::new(cell(end.job.error.as_deref().unwrap_or(""), 40)),
        Cell::new(if end.demo_job.ended_as_expected(&end.job) { "as expected" } else { "UNEXPECTED" }),
    ]
}

/// Returns the object that `-o json` prints for a job in place of its table row.
pub(super) fn object(end: &FinishedJob) -> Value {
    let duration: Duration = end.attempts.iter().map(|attempt| attempt.duration).sum();
    json!({
        "about": end.demo_job.about,
        "id": end.job.id.as_str(),
        "type": end.job.job_type,
        "status": end.job.status.as_str(),
        "outcomes": end.attempts.iter().map(|attempt| attempt.outcome.as_str()).collect::<Vec<_>>(),
        "duration_ms": u64::try_from(duration.as_millis()).unwrap_or(u64::MAX),
        "fuel": end.attempts.iter().filter_map(|attempt| attempt.fuel).sum::<u64>(),
        "peak_memory_bytes": end.attempts.iter().filter_map(|attempt| attempt.peak_memory).max(),
        "error": end.job.error,
        "as_expected": end.demo_job.ended_as_expected(&end.job),
    })
}
