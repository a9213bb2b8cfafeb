//! What the migration from jobq 0.3.0 does to a queue's rows, on both databases.

use jobq_harness::Backend;
use jobq_queue::postgres::{PostgresOptions, PostgresStore};
use jobq_queue::sqlite::SqliteStore;
use jobq_queue::{CodeOwner, Deployment, Digest, TenantName};
use jobq_queue::{OpenMode, Status, Store};

use crate::store::job_type;
use crate::{postgres, sqlite};

/// The queue that jobq 0.3.0 saved, on the current backend.
enum OldQueue {
    Sqlite(sqlite::File),
    Postgres(Box<PostgresOptions>, tokio_postgres::Client),
}

impl OldQueue {
    async fn restore() -> Self {
        if Backend::current() == Backend::Sqlite {
            return Self::Sqlite(sqlite::upgrade::queue_of_0_3_0());
        }
        let (options, admin) = postgres::upgrade::queue_of_0_3_0().await;
        Self::Postgres(Box::new(options), admin)
    }

    /// Makes `shop` a tenant, which owns the deployed type.
    async fn sign_up(&self) {
        let insert = |token, time| {
            format!("INSERT INTO jobs__tenants VALUES ('shop', 'free', {token}, false, false, {time}, 1)")
        };
        match self {
            Self::Sqlite(file) => file.external().execute_batch(&insert("zeroblob(32)", "0")).unwrap(),
            Self::Postgres(_, admin) => admin.batch_execute(&insert("sha256('')", "now()")).await.unwrap(),
        }
    }

    /// Opens the queue, which migrates it.
    fn upgrade(&self) -> Box<dyn Store> {
        match self {
            Self::Sqlite(file) => Box::new(SqliteStore::open(file.options(), OpenMode::Existing).unwrap()),
            Self::Postgres(options, _) => {
                Box::new(PostgresStore::open(PostgresOptions::clone(options), OpenMode::Existing).unwrap())
            }
        }
    }
}

#[test]
async fn the_jobs_and_the_deployment_are_kept() {
    let queue = OldQueue::restore().await;
    queue.sign_up().await;
    let store = queue.upgrade();

    let counts = store.counts().await.unwrap();
    assert_eq!(counts[&Status::Pending], 7);
    for status in [Status::Running, Status::Failed, Status::Completed, Status::Dead, Status::Cancelled] {
        assert_eq!(counts[&status], 1, "{status:?}");
    }
    let [Deployment { version, spec, code_len, .. }] =
        store.deployments(job_type("shop.order")).await.unwrap().try_into().unwrap();
    let code = store.deployed_code(version.job_type.clone(), version.digest).await.unwrap().unwrap();
    assert_eq!((Digest::of(&code), code.len() as u64), (spec.code_digest, code_len));
    let owner = CodeOwner::Tenant(TenantName::parse("shop").unwrap());
    assert_eq!(store.versions_with_code(owner, spec.code_digest).await.unwrap(), [version]);
}
