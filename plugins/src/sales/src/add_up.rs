//! Computes the totals of a file.

use std::io::Read;
use std::ops::ControlFlow;

use crate::failure::Failure;
use crate::header::Header;
use crate::options::Options;
use crate::records::Records;
use crate::sale::SaleParser;
use crate::totals::{By, Totals};

/// The number of rows between progress reports.
const PROGRESS_INTERVAL: u64 = 1_000;

/// Adds up a file. Calls `on_progress` periodically with the number of rows so far; returning `Break` cancels.
///
/// # Errors
/// Fatal if the options are invalid or a line doesn't fit them. A retry if the file can't be read.
pub fn add_up(
    file: impl Read,
    options: &Options,
    by: By,
    mut on_progress: impl FnMut(u64) -> ControlFlow<()>,
) -> Result<Totals, Failure> {
    options.check().map_err(|problem| Failure::Fatal(problem.into()))?;

    let mut records = Records::new(file, options);
    let Some(first) = records.next()? else {
        return Err(Failure::Fatal("the file is empty; it needs at least a header".into()));
    };
    let header = Header::parse(&first.fields, &options.columns).map_err(|problem| Failure::at(first.line, problem))?;

    let mut parser = SaleParser::new(header, options);
    let mut totals = Totals::new(by);
    while let Some(record) = records.next()? {
        let at_line = |problem| Failure::at(record.line, problem);
        let sale = parser.parse(&record.fields).map_err(at_line)?;
        totals.add(&sale).map_err(at_line)?;

        let rows = totals.all.rows;
        if rows.is_multiple_of(PROGRESS_INTERVAL) && on_progress(rows).is_break() {
            return Err(Failure::Fatal(format!("cancelled after {rows} rows")));
        }
    }
    Ok(totals)
}
