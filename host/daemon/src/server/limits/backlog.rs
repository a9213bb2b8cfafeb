//! Enforces `max_pending` without counting the waiting jobs for every request.
//!
//! The number of waiting jobs is estimated. The estimate is a cached count from the database, plus the jobs that this
//! server has admitted but that hadn't been written when the count began.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;

use jobq_queue::{Status, Store};

use crate::api::status::count;
use crate::server::cached::Cached;
use crate::server::problem::Problem;

/// An estimate of the number of waiting jobs.
#[derive(Default)]
pub(crate) struct Backlog {
    /// A cached pair: the number of pending and failed jobs in the database, and the value that the `settled` field had
    /// just before those jobs were counted.
    counted: Cached<(u64, u64)>,
    /// The total number of jobs that `reserve` has accepted since the server started.
    admitted: AtomicU64,
    /// How many of the `admitted` jobs are no longer being written, because their enqueue has committed or failed.
    settled: Arc<AtomicU64>,
}

/// Room under `max_pending` for jobs that are about to be enqueued. Drop it when the enqueue has committed or failed.
pub(crate) struct Reservation<'b> {
    backlog: &'b Backlog,
    jobs: u64,
}

impl Backlog {
    /// Reserves room for `jobs` new jobs. Fails with 429 if more than `limit` jobs would then be waiting.
    pub(crate) async fn reserve(
        &self,
        store: Arc<dyn Store>,
        jobs: u64,
        limit: u64,
    ) -> Result<Reservation<'_>, Problem> {
        let settled = self.settled.clone();
        let recount = async move {
            let settled = settled.load(SeqCst);
            let counts = store.counts().await?;
            Ok((count(&counts, Status::Pending) + count(&counts, Status::Failed), settled))
        };
        let (counted, settled) = self.counted.get(recount).await?;
        let waiting = |admitted: u64| counted + (admitted - settled);
        let admit = |admitted| if waiting(admitted) + jobs <= limit { Some(admitted + jobs) } else { None };
        if self.admitted.try_update(SeqCst, SeqCst, admit).is_ok() {
            return Ok(Reservation { backlog: self, jobs });
        }
        let detail = format!(
            "the queue has no room for {jobs} more: `max_pending` in [server] of jobq.toml allows {limit} waiting jobs"
        );
        let hint = if jobs > limit { "split the request" } else { "try again later" };
        Err(Problem::too_many_requests(detail, 5).hint(hint))
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.backlog.settled.fetch_add(self.jobs, SeqCst);
    }
}
