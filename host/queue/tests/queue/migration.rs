//! What the migration from jobq 0.3.0 does to a queue's rows, on both databases.

use jobq_harness::Backend;
use jobq_queue::postgres::{PostgresOptions, PostgresStore};
use jobq_queue::sqlite::SqliteStore;
use jobq_queue::{OpenMode, Status, Store};

use crate::store::job_type;
use crate::{postgres, sqlite};

/// The queue that jobq 0.3.0 saved, on the current backend.
enum OldQueue {
    Sqlite(sqlite::File),
    Postgres(Box<PostgresOptions>),
}

impl OldQueue {
    async fn restore() -> Self {
        if Backend::current() == Backend::Sqlite {
            return Self::Sqlite(sqlite::upgrade::queue_of_0_3_0());
        }
        let (options, _) = postgres::upgrade::queue_of_0_3_0().await;
        Self::Postgres(Box::new(options))
    }

    /// Opens the queue, which migrates it.
    fn upgrade(&self) -> Box<dyn Store> {
        match self {
            Self::Sqlite(file) => Box::new(SqliteStore::open(file.options(), OpenMode::Existing).unwrap()),
            Self::Postgres(options) => {
                Box::new(PostgresStore::open(PostgresOptions::clone(options), OpenMode::Existing).unwrap())
            }
        }
    }
}

#[test]
async fn the_jobs_and_the_deployment_are_kept() {
    let queue = OldQueue::restore().await;
    let store = queue.upgrade();

    let counts = store.counts().await.unwrap();
    assert_eq!(counts[&Status::Pending], 7);
    for status in [Status::Running, Status::Failed, Status::Completed, Status::Dead, Status::Cancelled] {
        assert_eq!(counts[&status], 1, "{status:?}");
    }
    assert_eq!(store.deployments(job_type("shop.order")).await.unwrap().len(), 1);
}
