//! The status reports that daemons publish.

use jobq_queue::{
    Daemon, ExternalWorker, Lifetime, PluginReport, PluginSource, PluginState, Remedy, SettingsProblem, SettingsReport,
    Timestamp, TypeLimits, WorkerName, WriteContext,
};

use super::limits::max_running;
use super::schedules::spec;
use super::type_patterns::pattern;
use super::{Queue, is_since, job_type};

pub(super) fn daemon(worker: &str) -> Daemon {
    Daemon {
        worker: worker.into(),
        pid: 42,
        started_at: Timestamp::from_millis(1_700_000_000_000),
        seen_at: Timestamp::from_millis(0),
        slots: 8,
        busy: 3,
        paused_at: None,
        settings: SettingsReport {
            retention: jobq_queue::Retention {
                completed: Some(std::time::Duration::from_secs(60)),
                ..Default::default()
            },
            file: Some("/etc/jobq/jobq.toml".to_owned()),
            finished_reloads: 1,
            loaded_at_ms: 1_700_000_000_002,
            limited_types: vec!["a".into()],
            served_patterns: vec!["acme.*".into()],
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
        source: PluginSource::File(format!("{name}.wasm")),
        state: PluginState::Serving,
        digest: Some("ab".repeat(32)),
        reason: None,
        since: Timestamp::from_millis(1_700_000_000_001),
        attempts: 7,
    }
}

#[test]
async fn every_source_and_state_of_a_plugin_is_read_back() {
    let queue = Queue::fresh();
    let file = PluginSource::File("(deployed).js".into());
    let sources = [file, PluginSource::Deployment, PluginSource::ExternalWorkers, PluginSource::Function];
    let mut plugins = Vec::new();
    for (number, (state, source)) in PluginState::ALL.into_iter().zip(sources.into_iter().cycle()).enumerate() {
        plugins.push(PluginReport { source, state, ..plugin(&format!("t{number}")) });
    }
    queue.store.announce(Daemon { plugins: plugins.clone(), ..daemon("one") }).await.unwrap();
    assert_eq!(queue.store.daemons().await.unwrap()[0].plugins, plugins);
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
async fn a_report_is_complete_if_only_its_differences_are_written() {
    let queue = Queue::fresh();
    let mut previous = daemon("one");
    queue.store.announce(previous.clone()).await.unwrap();
    let changes: [fn(&mut Daemon); 6] = [
        |_| {},
        |daemon| daemon.busy = 0,
        |daemon| daemon.plugins = vec![PluginReport { attempts: 8, ..plugin("b") }, plugin("c")],
        |daemon| daemon.schedules.clear(),
        |daemon| daemon.settings.finished_reloads = 2,
        // The report of a daemon that was frozen for long has been removed.
        |daemon| daemon.worker = "forgotten".into(),
    ];
    for change in changes {
        let mut next = previous.clone();
        change(&mut next);
        queue.store.announce_again(next.clone(), previous).await.unwrap();
        let stored = queue.store.daemons().await.unwrap().remove(0);
        assert_eq!(Daemon { seen_at: next.seen_at, ..stored }, next);
        previous = next;
    }
}

#[test]
async fn a_daemon_learns_that_another_has_stopped_or_written_shared_settings() {
    let queue = Queue::fresh();
    for worker in ["one", "two"] {
        queue.store.announce(daemon(worker)).await.unwrap();
    }
    let mut seen = 0;
    let mut has_changed = async || {
        let revision = queue.store.daemon_requests(&WorkerName::new("one")).await.unwrap().shared_revision;
        std::mem::replace(&mut seen, revision) != revision
    };
    assert!(!has_changed().await);
    queue.store.set_schedules(vec![spec("a")], vec![]).await.unwrap();
    assert!(has_changed().await);
    let limits = TypeLimits { total: max_running(1), ..TypeLimits::default() };
    queue.store.set_limits(WriteContext::local(), vec![(job_type("a"), limits)]).await.unwrap();
    assert!(has_changed().await);
    queue.store.set_lifetimes([(pattern("a"), Lifetime::default())].into()).await.unwrap();
    assert!(has_changed().await);
    queue.store.forget_lifetime(pattern("b")).await.unwrap();
    assert!(!has_changed().await);
    queue.store.forget_lifetime(pattern("a")).await.unwrap();
    assert!(has_changed().await);
    assert!(queue.store.lifetimes().await.unwrap().is_empty());
    queue.store.retire(&WorkerName::new("two")).await.unwrap();
    assert!(has_changed().await);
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
