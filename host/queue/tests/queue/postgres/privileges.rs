//! The trigger functions run with the privileges of the queue's owner, so no other role may use them for its own ends.

use std::assert_matches;

use jobq_queue::OpenMode;
use jobq_queue::postgres::{OpenError, PostgresOptions, PostgresStore, PostgresUrl, schema};
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

use super::external::connect;
use super::{options, url};

/// Returns a session of a new role whose only privilege is `USAGE` on the schema.
async fn reader(owner: &Client, PostgresOptions { schema, .. }: &PostgresOptions) -> Client {
    let create = format!("CREATE ROLE reader_{schema} LOGIN; GRANT USAGE ON SCHEMA {schema} TO reader_{schema}");
    owner.batch_execute(&create).await.unwrap();
    connect(url(), &format!("reader_{schema}")).await
}

/// The name and the settings of each `SECURITY DEFINER` function.
async fn functions(owner: &Client, options: &PostgresOptions) -> Vec<(String, Vec<String>)> {
    let query =
        "SELECT oid::regproc::text, proconfig FROM pg_proc WHERE prosecdef AND pronamespace = $1::text::regnamespace";
    let rows = owner.query(query, &[&options.schema.as_str()]).await.unwrap();
    assert!(rows.len() >= 4, "{rows:?}");
    rows.iter().map(|row| (row.get(0), row.get(1))).collect()
}

fn attach(function: &str) -> String {
    format!(
        "CREATE TEMP TABLE IF NOT EXISTS bait (seq bigint, parent bigint, type text);
         CREATE OR REPLACE TRIGGER bait BEFORE INSERT ON bait FOR EACH ROW EXECUTE FUNCTION {function}()"
    )
}

#[test]
async fn another_role_cannot_attach_a_trigger_function_to_its_own_table() {
    let migrated = options();
    let scripted = options();
    let owner = connect(url(), "jobq").await;
    PostgresStore::open(migrated.clone(), OpenMode::Create).unwrap();
    owner.batch_execute(&schema(&scripted)).await.unwrap();
    for options in [migrated, scripted] {
        let reader = reader(&owner, &options).await;
        for (function, settings) in functions(&owner, &options).await {
            let error = reader.batch_execute(&attach(&function)).await.unwrap_err();
            assert_eq!(error.code(), Some(&SqlState::INSUFFICIENT_PRIVILEGE), "{function}: {error:?}");
            assert_eq!(settings, ["search_path=pg_catalog, pg_temp"], "{function}");
        }
    }
}

#[test]
async fn a_trigger_function_refuses_other_tables_even_after_a_blanket_grant() {
    let options = options();
    let owner = connect(url(), "jobq").await;
    PostgresStore::open(options.clone(), OpenMode::Create).unwrap();
    owner
        .batch_execute(&format!("GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA {} TO PUBLIC", options.schema))
        .await
        .unwrap();
    let reader = reader(&owner, &options).await;
    for (function, _) in functions(&owner, &options).await {
        reader.batch_execute(&attach(&function)).await.unwrap();
        let error = reader.batch_execute("INSERT INTO bait DEFAULT VALUES").await.unwrap_err();
        assert_eq!(error.code(), Some(&SqlState::INSUFFICIENT_PRIVILEGE), "{function}: {error:?}");
    }
}

#[test]
async fn a_role_that_may_not_migrate_is_told_that_the_owner_must() {
    let options = options();
    let owner = connect(url(), "jobq").await;
    super::upgrade::restore("0.3.0", &options);
    reader(&owner, &options).await;
    let name = &options.schema;
    owner.batch_execute(&format!("GRANT pg_read_all_data TO reader_{name}")).await.unwrap();
    let url = PostgresUrl::parse(&url().replace("//jobq@", &format!("//reader_{name}@"))).unwrap();
    let open =
        || PostgresStore::open(PostgresOptions { url: url.clone(), ..options.clone() }, OpenMode::Create).map(drop);
    let refused = open();
    assert_matches!(refused, Err(OpenError::Older { .. }));
    owner.batch_execute(&schema(&options)).await.unwrap();
    open().unwrap();
}
