//! The `generate_report` handler, which turns a CSV file of sales into an HTML report.
//!
//! It is an ordinary program that knows nothing about jobq: it reads the payload from stdin, prints the result to
//! stdout and errors to stderr. It exits with 2 if its input is invalid, and with 1 if another attempt may succeed.
//!
//! `{"path": "sales.csv", "title": "November"}` reads a file in `/data` and writes the report to `/reports`.

mod bars;
mod html;
mod payload;
mod report;
mod reports;

use std::env;
use std::io::{self, Write};
use std::ops::ControlFlow;
use std::path::Path;
use std::process::ExitCode;

use sales::{By, Failure, Totals, add_up};

use crate::payload::Payload;

/// The guest path of the directory that reports are written to.
const REPORTS: &str = "/reports";

/// The result of the job, which is printed to stdout.
#[derive(serde::Serialize)]
struct Written {
    /// The name of the report, relative to [`REPORTS`].
    file: String,
    rows: u64,
    total: String,
    bytes: usize,
}

fn main() -> ExitCode {
    let Err(failure) = run() else { return ExitCode::SUCCESS };
    eprintln!("{failure}");
    match failure {
        Failure::Retry(_) => ExitCode::from(1),
        Failure::Fatal(_) => ExitCode::from(2),
    }
}

fn run() -> Result<(), Failure> {
    let json = io::read_to_string(io::stdin())
        .map_err(|error| Failure::Retry(format!("failed to read the payload from stdin: {error}")))?;
    let payload = Payload::parse(&json).map_err(Failure::Fatal)?;
    let file = payload.file_name(env::var("JOBQ_JOB_ID").ok().as_deref()).map_err(Failure::Fatal)?;

    let totals = read(&payload)?;
    let page = report::page(&payload.title(), &totals);
    reports::write(Path::new(REPORTS), &file, &page).map_err(Failure::Retry)?;

    let written = Written { file, rows: totals.all.rows, total: totals.all.total.to_string(), bytes: page.len() };
    let print = || writeln!(io::stdout(), "{}", serde_json::to_string(&written)?);
    print().map_err(|error| Failure::Retry(format!("failed to print the result: {error}")))
}

fn read(payload: &Payload) -> Result<Totals, Failure> {
    payload.path.read(|file, _| add_up(file, &payload.options(), By::Month, |_| ControlFlow::Continue(())))
}
