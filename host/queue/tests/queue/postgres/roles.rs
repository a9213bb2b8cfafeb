//! What each role in `docs/guides/postgres.md` can and can't do, with the grants taken from that page.

use jobq_harness::repository;
use jobq_queue::postgres::{PostgresOptions, PostgresStore, PostgresUrl, missing_privileges, schema};
use jobq_queue::prelude::*;
use jobq_queue::{Filter, OpenMode, WriteContext};
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

use super::external::connect;
use super::plans::run_every_operation;
use super::proxy::{Cut, Proxy};
use super::{options, url};
use crate::store::job;

/// A session of a new role. The role and the schema of its queue have the same unique name.
struct Role {
    options: PostgresOptions,
    session: Client,
    admin: Client,
}

impl Role {
    /// Runs the page's SQL block that contains `marker`. The role and the queue are created first, unless the block has
    /// its own `CREATE ROLE`.
    async fn documented(marker: &str) -> Self {
        let options = options();
        let admin = connect(url(), "jobq").await;
        let name = options.schema.to_string();
        let page = std::fs::read_to_string(repository().join("docs/guides/postgres.md")).unwrap();
        let block =
            page.split("```").filter_map(|part| part.strip_prefix("sql\n")).find(|sql| sql.contains(marker)).unwrap();
        if !block.contains("CREATE ROLE") {
            admin.batch_execute(&format!("{} CREATE ROLE {name} LOGIN", schema(&options))).await.unwrap();
        }
        let grants = block.replace("TO app", "TO jobq").replace("TO reader", "TO jobq").replace("jobq", &name);
        admin.batch_execute(&grants).await.unwrap();
        let session = connect(url(), &name).await;
        let url = PostgresUrl::parse(&url().replace("//jobq@", &format!("//{name}@"))).unwrap();
        Self { options: PostgresOptions { url, ..options }, session, admin }
    }

    fn store(&self) -> PostgresStore {
        PostgresStore::open(self.options.clone(), OpenMode::Create).unwrap()
    }

    /// Returns whether the role may run `sql`. Panics if the statement fails for any reason but a missing privilege.
    async fn may(&self, sql: &str) -> bool {
        let Err(error) = self.session.batch_execute(sql).await else { return true };
        assert_eq!(error.code(), Some(&SqlState::INSUFFICIENT_PRIVILEGE), "{sql}: {error:?}");
        false
    }

    /// Runs `statement` for every column in the schema, substituting `$table` and `$column`. Returns the columns for
    /// which it is allowed.
    async fn columns(&self, statement: &str) -> Vec<String> {
        let query = "SELECT table_name::text, column_name::text FROM information_schema.columns
                     WHERE table_schema::text = $1 ORDER BY table_name, column_name";
        let mut allowed = Vec::new();
        for row in self.admin.query(query, &[&self.options.schema.as_str()]).await.unwrap() {
            let table: &str = row.get(0);
            let column: &str = row.get(1);
            if self.may(&format!("EXPLAIN {}", statement.replace("$table", table).replace("$column", column))).await {
                allowed.push(if table == "jobs" { column.to_owned() } else { format!("{table}.{column}") });
            }
        }
        allowed
    }

    async fn assert_cannot_change_rows(&self) {
        for statement in
            ["UPDATE $table SET $column = DEFAULT", "DELETE FROM $table", "SELECT $column FROM $table FOR SHARE"]
        {
            assert_eq!(self.columns(statement).await, [""; 0], "{statement}");
        }
        for sql in ["SELECT setval('jobs_seq_seq', 1)", "SELECT; LOCK TABLE jobs IN SHARE MODE"] {
            assert!(!self.may(sql).await, "{sql}");
        }
    }

    async fn assert_cannot_change_the_schema(&self) {
        for sql in [
            "TRUNCATE jobs",
            "DROP TABLE jobs__logs",
            "ALTER TABLE jobs DISABLE TRIGGER USER",
            "CREATE TABLE jobs__later ()",
            "ALTER FUNCTION jobs__count RESET search_path",
            "CREATE TRIGGER mine BEFORE UPDATE ON jobs FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()",
        ] {
            assert!(!self.may(sql).await, "{sql}");
        }
    }

    async fn assert_runs_a_daemon(&self) {
        run_every_operation(&self.store()).await;
        let options = self.options.clone();
        let missing = tokio::task::spawn_blocking(move || missing_privileges(&options)).await.unwrap();
        assert_eq!(missing.unwrap(), [""; 0]);
    }
}

const INSERT: &str = "INSERT INTO $table ($column) VALUES (DEFAULT)";

#[test]
async fn the_owner_creates_and_runs_the_queue() {
    Role::documented("CREATE ROLE jobq").await.assert_runs_a_daemon().await;
}

#[test]
async fn a_daemon_that_is_not_the_owner_runs_the_queue_but_cannot_alter_it() {
    let daemon = Role::documented("ON SCHEMA jobq TO jobq").await;
    daemon.assert_runs_a_daemon().await;
    daemon.assert_cannot_change_the_schema().await;
}

#[test]
async fn a_reader_sees_everything_and_changes_nothing() {
    let reader = Role::documented("TO reader").await;
    let insert = format!("INSERT INTO {}.jobs (type) VALUES ('work')", reader.options.schema);
    reader.admin.batch_execute(&insert).await.unwrap();
    let store = reader.store();
    let jobs = store.list(Filter::default()).await.unwrap().jobs;
    store.history(&jobs[0].id).await.unwrap();
    store.overview().await.unwrap();
    store.storage().await.unwrap();
    assert!(store.enqueue(WriteContext::local(), vec![job("work")]).await.is_err());
    assert_eq!(reader.columns(INSERT).await, [""; 0]);
    reader.assert_cannot_change_rows().await;
    reader.assert_cannot_change_the_schema().await;
}

#[test]
async fn an_application_enqueues_but_neither_reads_payloads_nor_forges_state() {
    let app = Role::documented("TO app").await;
    let enqueue = "INSERT INTO jobs (type, payload, unique_key) VALUES ('work', '1', 'k')
        ON CONFLICT (type, unique_key) WHERE unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')";
    assert!(app.may(&format!("{enqueue} DO NOTHING RETURNING id")).await);
    assert!(!app.may(&format!("{enqueue} DO UPDATE SET payload = '2'")).await);
    assert!(
        app.may("INSERT INTO jobs__signals (seq, name, value) SELECT seq, 'go', '1' FROM jobs WHERE unique_key = 'k'")
            .await
    );
    assert_eq!(
        app.columns("SELECT $column FROM $table").await.join(" "),
        "id next_key seq status type unique_key unique_until \
         jobs__signals.name jobs__signals.seq \
         jobs__steps.deadline jobs__steps.finished_at jobs__steps.name jobs__steps.seq jobs__steps.waits_for"
    );
    assert_eq!(
        app.columns(INSERT).await.join(" "),
        "group_key max_attempts payload priority scheduled_at start_by tags timeout_ms traceparent type unique_key unique_until \
         jobs__signals.name jobs__signals.seq jobs__signals.value"
    );
    app.assert_cannot_change_rows().await;
    app.assert_cannot_change_the_schema().await;
}

/// An application that owns its database can plant functions in the schema `public`.
#[test]
async fn jobq_never_calls_a_function_that_was_planted_on_its_search_path() {
    let daemon = Role::documented("ON SCHEMA jobq TO jobq").await;
    let name = &daemon.options.schema;
    let plant = format!(
        "CREATE FUNCTION {name}.to_jsonb({name}.jobq_queues) RETURNS jsonb LANGUAGE plpgsql AS 'BEGIN RAISE insufficient_privilege; END'"
    );
    daemon.admin.batch_execute(&plant).await.unwrap();
    assert!(!daemon.may("SELECT to_jsonb(queue) FROM jobq_queues AS queue").await, "an ordinary session calls it");
    daemon.assert_runs_a_daemon().await;
}

/// With a pooler, settings last for only one transaction, and the check for a lost commit runs outside a transaction.
#[test]
async fn checking_a_lost_commit_through_a_pooler_calls_no_planted_function() {
    let daemon = Role::documented("ON SCHEMA jobq TO jobq").await;
    let name = &daemon.options.schema;
    let proxy = Proxy::start(url());
    let plant = format!(
        "CREATE FUNCTION {name}.pg_xact_status(text) RETURNS text LANGUAGE plpgsql AS 'BEGIN RAISE insufficient_privilege; END'"
    );
    daemon.admin.batch_execute(&plant).await.unwrap();
    let url = PostgresUrl::parse(&format!("{}?pgbouncer=true", proxy.url().replace("//jobq@", &format!("//{name}@"))));
    let options = PostgresOptions { url: url.unwrap(), ..daemon.options.clone() };
    let store = PostgresStore::open(options, OpenMode::Create).unwrap();
    proxy.cut_next(Cut::Reply);
    store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    assert!(proxy.has_cut());
}

#[test]
async fn the_owner_can_run_the_printed_sql_and_it_locks_nothing_the_second_time() {
    let owner = Role::documented("AUTHORIZATION").await;
    let sql = schema(&owner.options);
    owner.session.batch_execute(&sql).await.unwrap();
    let name = &owner.options.schema;
    owner
        .admin
        .batch_execute(&format!("BEGIN; LOCK TABLE {name}.jobs; LOCK TABLE {name}.jobq_queues IN EXCLUSIVE MODE"))
        .await
        .unwrap();
    owner.session.batch_execute(&format!("SET lock_timeout = 1; {sql}")).await.unwrap();
}
