//! Servers and databases that aren't configured as jobq would choose.

use std::sync::Arc;

use jobq_queue::postgres::{OpenError, PostgresOptions, PostgresStore};
use jobq_queue::{OpenMode, Status};

use super::external::connect;
use super::{options, options_at, url};
use crate::store::{Queue, job};

#[test]
async fn writes_choose_their_own_isolation_level() {
    let options = options_at(&format!("{}?options=-c%20default_transaction_isolation%3Dserializable", url()));
    let admin = connect(url(), "jobq").await;
    let schema = options.schema.clone();
    let queue = Queue::of(Arc::new(PostgresStore::open(options, OpenMode::Create).unwrap()));
    let check = "CHECK (current_setting('transaction_isolation') = 'read committed' \
                 AND current_setting('default_transaction_isolation') = 'serializable')";
    admin.batch_execute(&format!("ALTER TABLE {schema}.jobs ADD {check}")).await.unwrap();
    queue.add(job("other")).await;
    queue.in_state(Status::Completed).await;
}

#[test]
async fn a_database_that_cannot_store_unicode_is_refused() {
    let name = options().schema;
    let create = format!("CREATE DATABASE {name} TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'");
    connect(url(), "jobq").await.batch_execute(&create).await.unwrap();
    let (server, _) = url().rsplit_once('/').unwrap();
    let refused = PostgresStore::open(PostgresOptions::new(&format!("{server}/{name}")).unwrap(), OpenMode::Create);
    assert!(matches!(refused, Err(OpenError::Encoding(encoding)) if encoding == "LATIN1"));
}
