//! A panic in a host function ends only its own attempt. A panic in a background task ends the pool.
//!
//! The pool runs in this process, so that the test can give it a service that panics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jobq_harness::TIMEOUT;
use jobq_memory::MemoryStore;
use jobq_queue::prelude::*;
use jobq_queue::{ChangeCursor, Digest, JobType, NewJob, Outcome, Payload, PluginReport, WriteContext};
use jobq_sandbox::plugins::{Compiler, PluginOptions, Registry};
use jobq_sandbox::{
    AttemptHandle, AttemptReport, Call, FollowUp, FollowUpError, FollowUps, Grants, Limits, Metering, Owner, Sandbox,
    SandboxOptions, Services,
};
use jobq_worker::{Handler, Handlers, PluginHandlers, Pool, Setup, WorkerOptions};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::project::{TestProject, shared_cache};

/// Plugins whose `enqueue` import panics.
#[derive(Clone)]
struct Faulty(Arc<PluginHandlers>);

impl Handlers for Faulty {
    fn serving(&self) -> Vec<String> {
        self.0.serving()
    }

    fn current(&self, _: &str) -> Option<Arc<dyn Handler>> {
        Some(Arc::new(self.clone()))
    }

    fn changes(&self) -> watch::Receiver<u64> {
        self.0.changes()
    }

    fn report(&self) -> Vec<PluginReport> {
        self.0.report()
    }
}

#[async_trait]
impl Handler for Faulty {
    async fn run(
        &self,
        call: Call,
        limits: &Limits,
        _: &Grants,
        handle: Arc<AttemptHandle>,
        services: Services,
    ) -> AttemptReport {
        let grants = Grants { enqueue: [call.job_type.clone()].into(), ..Grants::default() };
        let services = Services { follow_ups: Arc::new(self.clone()), ..services };
        self.0.current(&call.job_type).unwrap().run(call, limits, &grants, handle, services).await
    }

    fn digest(&self) -> Option<Digest> {
        None
    }
}

#[async_trait]
impl FollowUps for Faulty {
    async fn enqueue(&self, _: FollowUp, _: Owner) -> Result<String, FollowUpError> {
        std::panic::resume_unwind(Box::new("a bug in a host function"))
    }
}

#[test]
async fn a_panic_in_a_host_function_is_a_trap_and_frees_the_slot() {
    let project = TestProject::new("");
    project.plugin("follow", "follow");
    let sandbox = Arc::new(
        Sandbox::new(SandboxOptions { slots: 1, max_memory: Limits::default().memory, ..Default::default() }).unwrap(),
    );
    let plugins = PluginOptions {
        dir: project.path("plugins"),
        external: BTreeSet::new(),
        prefixes: BTreeMap::new(),
        cache: shared_cache(),
        types: BTreeMap::new(),
        metering: Metering::Fuel,
    };
    let registry = Registry::start(plugins, sandbox.clone(), Compiler::in_process()).unwrap();
    let handlers = Arc::new(Faulty(Arc::new(PluginHandlers::new(sandbox, registry))));
    let store = Arc::new(MemoryStore::new());
    let options = WorkerOptions { lease: Duration::from_secs(3600), ..WorkerOptions::default() };
    let pool = Pool::start(Setup { store: store.clone(), handlers, options, tracer: None });
    let cases = [(r#"{"jobs": [{"type": "follow"}]}"#, Outcome::Trapped), (r#"{"jobs": []}"#, Outcome::Completed)];
    for (payload, outcome) in cases {
        let job = NewJob::new(JobType::parse("follow").unwrap(), Payload::parse(payload.into(), 99).unwrap());
        let id = job.id.clone();
        store.enqueue(WriteContext::local(), vec![NewJob { max_attempts: Some(1), ..job }]).await.unwrap();
        let mut seen = ChangeCursor::default();
        while store.attempts(&id).await.unwrap().is_empty() {
            let change = store.wait_for_change(seen, TIMEOUT, TIMEOUT);
            seen = tokio::time::timeout(TIMEOUT, change).await.unwrap().unwrap();
        }
        let attempt = store.attempts(&id).await.unwrap().remove(0);
        assert_eq!(attempt.outcome, outcome, "{attempt:?}");
        assert!(attempt.error.is_none_or(|error| error.starts_with("the host panicked")));
    }
    pool.stop(CancellationToken::new()).await;
}

/// Handlers that make the task which publishes the daemon's status panic.
struct Unreportable(watch::Sender<u64>);

impl Handlers for Unreportable {
    fn serving(&self) -> Vec<String> {
        Vec::new()
    }

    fn current(&self, _: &str) -> Option<Arc<dyn Handler>> {
        None
    }

    fn changes(&self) -> watch::Receiver<u64> {
        self.0.subscribe()
    }

    fn report(&self) -> Vec<PluginReport> {
        panic!("as the test wants");
    }
}

#[test]
async fn a_panic_in_a_background_task_ends_the_pool() {
    let store = Arc::new(MemoryStore::new());
    let handlers = Arc::new(Unreportable(watch::Sender::new(0)));
    let pool = Pool::start(Setup { store, handlers, options: WorkerOptions::default(), tracer: None });
    tokio::time::timeout(TIMEOUT, pool.gone()).await.unwrap();
    pool.stop(CancellationToken::new()).await;
}
