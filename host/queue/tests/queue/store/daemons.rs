//! The status reports that daemons publish.

use jobq_queue::{
    Daemon, ExternalWorker, PluginReport, Remedy, SettingsProblem, SettingsReport, Timestamp, WorkerName,
};

use super::{Queue, is_since};

fn daemon(worker: &str) -> Daemon {
    Daemon {
        worker: worker.into(),
        pid: 42,
        started_at: Timestamp::from_millis(1_700_000_000_000),
        seen_at: Timestamp::from_millis(0),
        slots: 8,
        busy: 3,
        paused_at: None,
        settings: SettingsReport {
            finished_reloads: 1,
            retention: Some(jobq_queue::Retention::default()),
            changes: vec!["[worker]".into()],
            problems: vec![SettingsProblem { remedy: Remedy::Fix, job_type: None, message: "a \0 b".into() }],
        },
        external_workers: vec![ExternalWorker {
            name: "web 1".to_owned(),
            types: vec!["invoice".to_owned()],
            seen_at: Timestamp::from_millis(5),
        }],
        failure: Some("cannot claim".into()),
        schedules: vec!["hourly".into(), "nightly".into()],
        plugins: vec![plugin("a"), plugin("b")],
    }
}

fn plugin(name: &str) -> PluginReport {
    PluginReport {
        job_type: name.into(),
        file: format!("{name}.wasm"),
        state: "serving".into(),
        digest: Some("ab".repeat(32)),
        reason: None,
        since: Timestamp::from_millis(1_700_000_000_001),
        attempts: 7,
    }
}

#[test]
async fn a_report_replaces_the_previous_one() {
    let queue = Queue::fresh();
    let start = Timestamp::now();
    for worker in ["one", "two"] {
        queue.store.announce(daemon(worker)).await.unwrap();
    }
    let changed = Daemon { busy: 0, plugins: vec![plugin("c")], ..daemon("one") };
    queue.store.announce(changed.clone()).await.unwrap();
    let seen = queue.store.daemons().await.unwrap();
    assert!(seen.iter().all(|daemon| is_since(daemon.seen_at, start)));
    let expected = [changed, daemon("two")];
    let without_instant = seen.into_iter().map(|daemon| Daemon { seen_at: Timestamp::from_millis(0), ..daemon });
    assert_eq!(without_instant.collect::<Vec<_>>(), expected);
}

#[test]
async fn a_daemon_stays_paused_until_it_is_resumed() {
    let queue = Queue::fresh();
    let one = WorkerName::new("one");
    let two = WorkerName::new("two");
    let paused = async || {
        let daemons = queue.store.daemons().await.unwrap();
        let shown = daemons.iter().map(|daemon| daemon.paused_at.is_some()).collect::<Vec<_>>();
        assert_eq!(queue.store.daemon_requests(&one).await.unwrap().is_paused, shown[0]);
        shown
    };
    assert!(!queue.store.set_daemon_paused(&one, true).await.unwrap(), "it has not announced itself");
    for worker in ["one", "two"] {
        queue.store.announce(daemon(worker)).await.unwrap();
    }
    assert!(queue.store.set_daemon_paused(&one, true).await.unwrap());
    queue.store.announce(daemon("one")).await.unwrap();
    assert_eq!(paused().await, [true, false]);
    assert!(queue.store.set_daemon_paused(&one, false).await.unwrap());
    assert_eq!(paused().await, [false, false]);
    assert!(!queue.store.daemon_requests(&two).await.unwrap().is_paused);
}

#[test]
async fn requests_to_reload_are_numbered_for_each_daemon() {
    let queue = Queue::fresh();
    let one = WorkerName::new("one");
    let two = WorkerName::new("two");
    assert_eq!(queue.store.request_reload(&one).await.unwrap(), None, "it has not announced itself");
    for worker in ["one", "two"] {
        queue.store.announce(daemon(worker)).await.unwrap();
    }
    assert_eq!(queue.store.request_reload(&one).await.unwrap(), Some(1));
    queue.store.announce(daemon("one")).await.unwrap();
    assert_eq!(queue.store.request_reload(&one).await.unwrap(), Some(2));
    assert_eq!(queue.store.daemon_requests(&one).await.unwrap().reloads, 2);
    assert_eq!(queue.store.daemon_requests(&two).await.unwrap().reloads, 0);
}

#[test]
async fn retire_removes_only_that_daemon() {
    let queue = Queue::fresh();
    for worker in ["one", "two"] {
        queue.store.announce(daemon(worker)).await.unwrap();
    }
    queue.store.retire(&WorkerName::new("one")).await.unwrap();
    let left = queue.store.daemons().await.unwrap();
    assert_eq!((left.len(), left[0].worker.as_str(), left[0].plugins.len()), (1, "two", 2));
}
