//! Servers and databases that aren't configured as jobq would choose.

use std::sync::Arc;

use jobq_queue::postgres::{OpenError, PostgresOptions, PostgresStore};
use jobq_queue::{ManualClock, OpenMode, Status, Timestamp};

use super::external::connect;
use super::{options, options_at, url};
use crate::store::{Queue, job, type_patterns};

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

#[test]
async fn patterns_do_not_depend_on_the_collation_of_the_database() {
    let name = options().schema;
    // Like that of most locales, this collation compares punctuation and case last.
    let create = format!("CREATE DATABASE {name} TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-u-ka-shifted'");
    connect(url(), "jobq").await.batch_execute(&create).await.unwrap();

    let (server, _) = url().rsplit_once('/').unwrap();
    let clock = Some(ManualClock::new(Timestamp::now()));
    let options = PostgresOptions { clock, ..options_at(&format!("{server}/{name}")) };
    let store = PostgresStore::open(options, OpenMode::Create).unwrap();
    let queue = Queue::of(Arc::new(store));
    type_patterns::check_deployments(&queue).await;
    type_patterns::check_schedules(&queue).await;
    type_patterns::check_statistics(&queue).await;
}
