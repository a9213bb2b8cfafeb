//! A temporary PostgreSQL queue, in its own schema, for one measurement.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use jobq_queue::postgres::{self, PostgresOptions, PostgresStore, PostgresUrl};
use jobq_queue::{Durability, OpenMode, Store, TableName};

use super::delivery::{Audit, Delivery};
use super::workload::Workload;

/// Returns three counts for the job type `$1`: all jobs, completed jobs, and jobs that completed in exactly one
/// recorded attempt. A fourth column has the error of one dead job, if there is any.
const AUDIT: &str = "SELECT count(*),
       count(*) FILTER (WHERE status = 'completed'),
       count(*) FILTER (WHERE status = 'completed' AND attempts = 1 AND 'completed' = (
         SELECT string_agg(outcome, ',') FROM jobs__attempts AS attempt WHERE attempt.seq = job.seq)),
       min(error) FILTER (WHERE status = 'dead')
FROM jobs AS job WHERE type = $1";

pub(super) struct ServerQueue {
    url: PostgresUrl,
    schema: TableName,
}

impl ServerQueue {
    /// Creates a queue in a new schema of the database at `url`, and opens it.
    pub(super) async fn create(url: &str, durability: Durability) -> anyhow::Result<(Self, Arc<dyn Store>)> {
        static QUEUES: AtomicU64 = AtomicU64::new(0);
        let number = QUEUES.fetch_add(1, Ordering::Relaxed);
        let schema = TableName::parse(&format!("jobq_bench_{}_{number}", std::process::id()))?;
        let options = PostgresOptions { schema: schema.clone(), durability, ..PostgresOptions::new(url)? };
        let url = options.url.clone();
        let store = tokio::task::spawn_blocking(|| PostgresStore::open(options, OpenMode::Create)).await??;
        Ok((Self { url, schema }, Arc::new(store)))
    }

    /// Checks that all of the `jobs` enqueued for `workload` were done exactly once, and deletes the queue.
    pub(super) async fn check_and_drop(&self, workload: &Workload, jobs: usize) -> anyhow::Result<Delivery> {
        let client = postgres::connect(&self.url).await?;
        let schema = &self.schema;
        client.batch_execute(&format!("SET search_path TO {schema}")).await?;
        let found = client.query_one(AUDIT, &[&workload.job_type.as_str()]).await?;
        let audit = Audit { all: found.get(0), completed: found.get(1), once: found.get(2), dead_error: found.get(3) };

        client.batch_execute(&format!("SET client_min_messages = warning; DROP SCHEMA {schema} CASCADE")).await?;
        Ok(audit.judge(i64::try_from(jobs)?))
    }
}
