//! Checks every SQL statement of the crate: that it is valid, that its plan is cheap, and that some test executes it.

use std::collections::BTreeSet;

use jobq_queue::postgres::{PostgresOptions, connect};
use jobq_queue::statements::{self, Dialect};
use jobq_queue::{Event, Status, TableName};
use rusqlite::Connection;

/// The table's name is an SQL keyword, so that a statement fails if it hard-codes `jobs` or forgets to quote the name.
const TABLE: &str = "Order";

/// Asserts that the tests have executed every statement. This runs after them, unless a filter selected only some.
pub(crate) fn assert_all_were_executed() {
    if std::env::args().len() > 1 {
        return;
    }
    let mut missed = Vec::new();
    for dialect in [Dialect::Sqlite, Dialect::Postgres] {
        let (executed, others): (Vec<_>, Vec<_>) =
            statements::all(dialect).partition(|(statement, _)| statement.was_executed(dialect));
        // Without a server, the PostgreSQL tests are skipped.
        if !executed.is_empty() {
            missed.extend(others.iter().map(|(it, text)| format!("{dialect:?}, {}:{}: {text}", it.file, it.line)));
        }
    }
    assert!(missed.is_empty(), "no test executes these statements:\n{}", missed.join("\n"));
}

#[test]
async fn postgres_accepts_every_statement_under_other_names() {
    let options = PostgresOptions { table: TableName::parse(TABLE).unwrap(), ..crate::postgres::options() };
    let client = connect(&options.url).await.unwrap();
    client.batch_execute(&jobq_queue::postgres::schema(&options)).await.unwrap();
    let schema = options.schema.as_str();
    for (statement, text) in statements::all(Dialect::Postgres) {
        let text = text.replace("\"jobs", &format!("\"{schema}\".\"{TABLE}"));
        let prepared = client.prepare(&text.replace("{schema}", schema).replace("{jobs}", TABLE)).await;
        prepared.unwrap_or_else(|error| panic!("{}:{}: {error:?}", statement.file, statement.line));
    }
}

/// Tables with few rows: daemons, plugins, types with a state, running jobs and so on.
const SMALL: [&str; 11] = [
    "indexed_tags",
    "daemons",
    "plugins",
    "versions",
    "schedules",
    "types",
    "lifetimes",
    "lease",
    "counted",
    "hooks",
    "set_aside",
];

/// Lists, counts and bulk selections may read a whole index, but a worker's statements must not (I8).
#[test]
fn sqlite_runs_no_operation_by_scanning_or_sorting_the_jobs() {
    let connection = sqlite();
    let mut problems = Vec::new();
    for (statement, text) in statements::all(Dialect::Sqlite) {
        let steps = plan(&connection, &text.replace("\"jobs", &format!("\"{TABLE}")));
        let is_small =
            |step: &String| step == "SCAN version" || SMALL.iter().any(|name| step.contains(&format!("__{name}")));
        let is_first_row = text.starts_with("SELECT EXISTS (");
        let scans = |step: &String| (step.starts_with("SCAN job") || step.starts_with("SCAN Order")) && !is_small(step);
        if !statement.file.contains("/query/")
            && steps.iter().any(|step| scans(step) && !is_first_row || step.contains("TEMP B-TREE"))
        {
            problems.push(format!("{}:{}: {steps:?}", statement.file, statement.line));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
fn sqlite_counts_jobs_without_reading_their_rows() {
    let connection = sqlite();
    let counts = statements::all(Dialect::Sqlite)
        .filter(|(it, text)| it.file.ends_with("counts.rs") && text.contains("count(*)"));
    let plans: Vec<_> =
        counts.map(|(_, text)| plan(&connection, &text.replace("\"jobs", &format!("\"{TABLE}")))).collect();
    assert!(plans.len() > 5 && plans.iter().flatten().all(|step| step.contains("USING COVERING INDEX")), "{plans:#?}");
}

#[test]
fn every_set_of_states_in_the_sql_matches_the_state_machine() {
    let of = |is_in: fn(Status) -> bool| Status::ALL.into_iter().filter(|status| is_in(*status)).collect();
    let waiting: BTreeSet<Status> = of(|status| status.after(Event::Claim).is_some());
    let revivable = of(|status| status.is_terminal() && status.after(Event::Retry).is_some());
    let refusing_signals = of(|status| !status.accepts_signals());
    let known = [waiting, of(|status| !status.is_terminal()), of(Status::is_terminal), revivable, refusing_signals];

    let texts = [Dialect::Sqlite, Dialect::Postgres].into_iter().flat_map(statements::all).map(|(_, text)| text);
    let mut seen = BTreeSet::new();
    for sql in texts.chain([jobq_queue::sqlite::schema(&TableName::default())]) {
        for set in sets_of_states(&sql) {
            assert!(known.contains(&set), "{set:?}\n{sql}");
            seen.insert(set);
        }
    }
    assert_eq!(seen.len(), known.len());
    let held: BTreeSet<Status> = of(|status| status.after(Event::Complete).is_some());
    assert_eq!(held, BTreeSet::from([Status::Running]), "a fence requires `running`");
}

/// Returns each set of several states that `sql` tests for, as `status IN ('a', 'b')` or
/// `status = 'a' OR status = 'b'`.
fn sets_of_states(sql: &str) -> Vec<BTreeSet<Status>> {
    let sql = sql.split_whitespace().collect::<Vec<_>>().join(" ");
    let lists = sql.split("status IN (").skip(1).filter_map(|rest| rest.split(')').next());
    let words = |list: &str| list.split('\'').filter_map(Status::parse).collect();
    let mut sets: Vec<BTreeSet<Status>> = lists.map(words).collect();
    let starts = sql.match_indices("status = '").map(|(at, _)| at);
    sets.extend(starts.filter(|at| !sql[..*at].ends_with(" OR ")).map(|at| chain(&sql[at..])));
    sets.retain(|set| set.len() > 1);
    sets
}

/// The states of `status = 'a' OR status = 'b'` at the start of `rest`.
fn chain(mut rest: &str) -> BTreeSet<Status> {
    let mut set = BTreeSet::new();
    while let Some((word, after)) = rest.strip_prefix("status = '").and_then(|rest| rest.split_once('\'')) {
        set.extend(Status::parse(word));
        rest = after.strip_prefix(" OR ").unwrap_or_default();
    }
    set
}

fn sqlite() -> Connection {
    let connection = Connection::open_in_memory().unwrap();
    connection.execute_batch(&jobq_queue::sqlite::schema(&TableName::parse(TABLE).unwrap())).unwrap();
    connection
}

fn plan(connection: &Connection, sql: &str) -> Vec<String> {
    let explain = connection.prepare(&format!("EXPLAIN QUERY PLAN {sql}"));
    let mut explain = explain.unwrap_or_else(|error| panic!("{error}\n{sql}"));
    explain.raw_query().mapped(|row| row.get("detail")).map(Result::unwrap).collect()
}
