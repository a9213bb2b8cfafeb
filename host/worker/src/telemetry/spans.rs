//! Attempts as spans of a trace. What exports them is up to the program.

use jobq_queue::{Claimed, TraceParent};

use crate::AttemptEnd;

/// Begins a span for each attempt.
pub trait AttemptTracer: Send + Sync {
    /// The handler of a job starts now.
    fn start(&self, job: &Claimed) -> Box<dyn AttemptSpan>;
}

/// The span of an attempt that runs. It is dropped without an end if the process has to stop the attempt.
pub trait AttemptSpan: Send + Sync {
    /// What the requests and the follow-up jobs of the handler continue.
    fn trace_parent(&self) -> Option<TraceParent>;

    /// The attempt has ended.
    fn end(self: Box<Self>, end: &AttemptEnd);
}
