//! Connections that stay open but go silent are replaced, and slow ones are kept.

use std::sync::Arc;
use std::time::Duration;

use jobq_harness::TIMEOUT;
use jobq_queue::postgres::{OpenError, PostgresOptions, PostgresStore};
use jobq_queue::{Enqueued, OpenMode, Status, WriteContext};
use tokio::time::timeout;
use tokio_postgres::Client;

use super::locks::{close_gate, connect_application, open_gate, until, until_at_gate};
use super::proxy::{Cut, Proxy};
use super::{options_at, url};
use crate::store::{DAY, Queue, job, keyed};

/// Returns options with which a call that isn't rescued from a silent connection waits for a day.
fn options(url: &str) -> PostgresOptions {
    PostgresOptions { response_timeout: DAY, silence_timeout: Duration::from_millis(100), ..options_at(url) }
}

/// Opens a queue, and an application's connection.
///
/// On a busy machine, a response can spend longer in the proxy than these tests' `silence_timeout`. If that happens
/// while the store opens, it reports the server as unreachable. This then tries again, as a daemon does.
async fn open(options: PostgresOptions) -> (Queue, Client) {
    let application = connect_application(&options).await;
    let mut opened = PostgresStore::open(options.clone(), OpenMode::Create);
    for _ in 0..10 {
        if matches!(opened, Err(OpenError::Unreachable(_))) {
            opened = PostgresStore::open(options.clone(), OpenMode::Create);
        }
    }
    (Queue::of(Arc::new(opened.unwrap())), application)
}

/// Returns the server processes that hold the lock by which this queue's stores show that they are alive.
async fn listeners(application: &Client, name: &str) -> Vec<i32> {
    let listeners = "SELECT pid FROM pg_locks JOIN pg_stat_activity USING (pid)
        WHERE locktype = 'advisory' AND classid = 1785684598 AND application_name = $1";
    application.query(listeners, &[&name]).await.unwrap().iter().map(|row| row.get(0)).collect()
}

#[test]
async fn the_writer_the_readers_and_the_side_lane_replace_silent_connections() {
    for parameters in ["", "?pgbouncer=true"] {
        let proxy = Proxy::start(url());
        let (queue, _) = open(options(&format!("{}{parameters}", proxy.url()))).await;
        let running = queue.running().await;
        let use_every_connection = async |round: usize| {
            assert_eq!(queue.store.renew(vec![running.lease.clone()]).await.unwrap(), []);
            let large = (0..501).map(|key| keyed(&format!("{round}-{key}"))).collect();
            queue.store.enqueue(WriteContext::local(), large).await.unwrap();
            for _ in 0..4 {
                assert_eq!(queue.store.counts().await.unwrap()[&Status::Pending], 501 * round as u64);
            }
        };
        use_every_connection(1).await;
        proxy.silence_all();
        timeout(TIMEOUT, use_every_connection(2)).await.unwrap();
    }
}

#[test]
async fn an_idle_listener_is_replaced_and_its_old_session_ends() {
    let proxy = Proxy::start(url());
    let options = options(&proxy.url());
    let name = options.schema.to_string();
    let (_queue, application) = open(options).await;
    let old = listeners(&application, &name).await;
    assert_eq!(old.len(), 1);
    proxy.silence_all();
    until(async || matches!(listeners(&application, &name).await[..], [new] if new != old[0])).await;
}

#[test]
async fn a_commit_that_vanishes_is_repeated_once() {
    let proxy = Proxy::start(url());
    let (queue, _) = open(options(&proxy.url())).await;
    proxy.cut_next(Cut::Silence);
    let added = timeout(TIMEOUT, queue.store.enqueue(WriteContext::local(), vec![keyed("k")])).await.unwrap();
    assert!(proxy.has_cut());
    assert!(matches!(added.as_deref(), Ok([Enqueued::Added(_)])), "{added:?}");
    assert_eq!(queue.all().await.len(), 1);
}

#[test]
async fn a_silent_handshake_is_overtaken_by_another() {
    let proxy = Proxy::start(url());
    proxy.silence_next();
    let options = PostgresOptions { response_timeout: TIMEOUT, ..options(&proxy.url()) };
    let queue = Queue::of(Arc::new(PostgresStore::open(options, OpenMode::Create).unwrap()));
    queue.add(job("work")).await;
}

#[test]
async fn a_slow_statement_keeps_its_connection() {
    for parameters in ["", "?pgbouncer=true"] {
        let (queue, application) = open(options(&format!("{}{parameters}", url()))).await;
        close_gate(&application, "jobs", "true").await;
        let pass_slowly = async {
            until_at_gate(&application).await;
            // The insert waits for ten times the silence timeout.
            application.batch_execute("SELECT pg_sleep(1)").await.unwrap();
            open_gate(&application).await;
        };
        tokio::join!(queue.add(job("work")), pass_slowly);
        let seq: i64 = application.query_one("SELECT seq FROM jobs", &[]).await.unwrap().get(0);
        assert_eq!(seq, 1, "an insert that was abandoned has used up a number");
    }
}
