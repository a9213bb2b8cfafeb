//! Sequences that a data migration has left behind their tables.

use jobq_queue::postgres::{PostgresOptions, PostgresStore};
use jobq_queue::{JobRef, OpenMode, WriteContext};
use tokio_postgres::Client;

use super::locks::{child_of, open, with_application};
use super::{options, url};
use crate::store::{Queue, job, keyed};

const SEQUENCES: &str = "FROM pg_sequences WHERE schemaname = current_schema()";

async fn reset_sequences(application: &Client) {
    let reset = format!("SELECT setval(sequencename::text, 1, false) {SEQUENCES}");
    application.batch_execute(&reset).await.unwrap();
}

/// Adds a row to every table that has a sequence, except that the only incident has already been deleted.
async fn use_every_sequence(queue: &Queue, application: &Client) {
    let parent = queue.add(job("work")).await;
    queue.add(child_of(&parent)).await;
    queue.store.cancel(WriteContext::local(), &parent).await.unwrap();
    application.batch_execute("INSERT INTO jobs__hooks (name, told) VALUES ('alert', 7)").await.unwrap();
}

#[test]
async fn opening_a_queue_advances_every_sequence() {
    let options = options();
    let (queue, application) = open(options.clone()).await;
    use_every_sequence(&queue, &application).await;
    queue.store.close().await;
    reset_sequences(&application).await;

    PostgresStore::open(options, OpenMode::Existing).unwrap();
    let unused = format!("SELECT string_agg(sequencename, ', ') {SEQUENCES} AND last_value IS NULL");
    assert_eq!(application.query_one(&unused, &[]).await.unwrap().get::<_, Option<String>>(0), None);
    let next = "SELECT nextval('jobs_seq_seq'), nextval('jobs__incidents_number_seq')";
    let next = application.query_one(next, &[]).await.unwrap();
    assert_eq!([next.get::<_, i64>(0), next.get(1)], [3, 8]);
}

#[test]
async fn an_enqueue_advances_a_sequence_that_fell_behind_while_the_queue_was_open() {
    let (queue, application) = with_application().await;
    use_every_sequence(&queue, &application).await;
    reset_sequences(&application).await;
    queue.add(job("work")).await;
    assert_eq!(queue.running().await.lease.job, JobRef::from_seq(3));

    reset_sequences(&application).await;
    let large = (0..501).map(|key| keyed(&key.to_string())).collect();
    queue.store.enqueue(WriteContext::local(), large).await.unwrap();
}

#[test]
async fn a_role_that_cannot_advance_a_sequence_is_told_what_to_run() {
    let options = options();
    let (queue, application) = open(options.clone()).await;
    queue.add(job("work")).await;
    queue.store.close().await;
    reset_sequences(&application).await;
    let schema = &options.schema;
    let grant = format!(
        "CREATE ROLE {schema} LOGIN; GRANT USAGE ON SCHEMA {schema} TO {schema};
         GRANT ALL ON ALL TABLES IN SCHEMA {schema} TO {schema};
         GRANT USAGE, SELECT ON ALL SEQUENCES IN SCHEMA {schema} TO {schema}"
    );
    application.batch_execute(&grant).await.unwrap();
    let url = PostgresOptions::new(&url().replace("jobq@", &format!("{schema}@"))).unwrap().url;
    let open = || PostgresStore::open(PostgresOptions { url: url.clone(), ..options.clone() }, OpenMode::Existing);

    let error = open().err().unwrap().to_string();
    application.batch_execute(error.split('`').nth(1).unwrap()).await.unwrap();
    open().unwrap();
}
