//! Prints a benchmark's progress and its report.

use jobq::bench::{Context, Delivery, one};
use serde::Serialize;

/// A callback that reports what is being measured, because a benchmark can take minutes.
pub(crate) type Progress<'a> = &'a mut dyn FnMut(&str);

/// Prints the figures, then fails if a job was not done exactly once.
pub(crate) fn print<R: Serialize>(
    context: &Context,
    report: &R,
    text: fn(&R) -> String,
    delivered_once: &Delivery,
) -> anyhow::Result<()> {
    one(context.format(), report, || text(report))?;
    delivered_once.require()
}
