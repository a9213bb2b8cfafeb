//! The sandbox that all tests share, ways to load guests, and a well-behaved neighbour to run beside a hostile guest.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, LazyLock, Mutex};
use std::time::{Duration, UNIX_EPOCH};

use async_trait::async_trait;
use jobq_sandbox::{
    AttemptHandle, AttemptReport, Call, Command, FollowUp, FollowUpError, FollowUps, Grants, GuestOutcome, Limits,
    Line, LoadError, MemorySteps, Metering, Owner, Plugin, Sandbox, SandboxOptions, Services, Source, Template,
    componentize,
};
use wit_component::{DecodedWasm, StringEncoding, embed_component_metadata};

pub(super) const MIB: usize = 1 << 20;

/// A timeout that is long enough for a busy machine.
pub(super) const TIMEOUT: Duration = Duration::from_secs(120);

/// The guest that runs the commands in its arguments, as a component and as a core module.
pub(super) const TOOLS: [&str; 2] = ["tool", "tool_p1"];

/// The sandbox that all tests share, so that each test's guests run beside those of the other tests.
pub(super) static SANDBOX: LazyLock<Sandbox> = LazyLock::new(|| {
    let sandbox =
        Sandbox::new(SandboxOptions { slots: 64, max_memory: 256 * MIB, ..Default::default() }).expect("a sandbox");
    sandbox.with_network(super::network::network())
});

/// Limits that no ordinary guest reaches.
pub(super) fn generous_limits(metering: Metering) -> Limits {
    let fuel = match metering {
        Metering::Fuel => Some(1_000_000_000_000),
        Metering::Time => None,
    };
    Limits { timeout: TIMEOUT, fuel, ..Limits::default() }
}

/// The built guest of this name.
pub(super) fn file(name: &str) -> Vec<u8> {
    let path = jobq_harness::guest(name);
    std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// A handler whose core module is this text: it exports `jobq:handler/handler@0.1.1#handle`, `cabi_realloc` and
/// `memory`.
pub(super) fn handler(module: &str) -> Vec<u8> {
    embed(wat::parse_str(module).expect("the text of a module"))
}

/// Adds the `component-type` section, which lets a core module be loaded as a handler.
pub(crate) fn embed(mut module: Vec<u8>) -> Vec<u8> {
    let context = file("context");
    let context = componentize(&context).expect("a component");
    let Ok(DecodedWasm::Component(resolve, world)) = wit_component::decode(&context) else { panic!("no component") };
    embed_component_metadata(&mut module, &resolve, world, StringEncoding::UTF8).expect("the world fits");
    module
}

/// Returns a handler that runs `body` and returns an empty result. `fields` are added to its module, and must start
/// with any imports.
pub(super) fn handler_doing(fields: &str, body: &str) -> Vec<u8> {
    handler(&module_doing(fields, body))
}

/// Returns the text of the core module that [`handler_doing`] builds.
pub(crate) fn module_doing(fields: &str, body: &str) -> String {
    format!(
        r#"(module
            {fields}
            (memory $main (export "memory") 1)
            (func (export "cabi_realloc") (param i32 i32 i32 i32) (result i32) (i32.const 1024))
            (func $handle (export "jobq:handler/handler@0.1.1#handle")
                (param i32 i32 i32 i32 i32 i32 i32 i32) (result i32)
                {body}
                (i32.const 16)))"#
    )
}

/// Loads a guest as the daemon does.
pub(super) fn load(wasm: &[u8], metering: Metering) -> Result<Plugin, LoadError> {
    SANDBOX.load(wasm, metering)
}

/// The built guest of this name, loaded once for all tests.
pub(super) fn guest(name: &str, metering: Metering) -> Plugin {
    static LOADED: Mutex<BTreeMap<(String, Metering), Plugin>> = Mutex::new(BTreeMap::new());
    let key = (name.to_owned(), metering);
    if let Some(plugin) = LOADED.lock().expect("not poisoned").get(&key) {
        return plugin.clone();
    }
    let plugin = load(&file(name), metering).expect("a guest that loads");
    LOADED.lock().expect("not poisoned").insert(key, plugin.clone());
    plugin
}

pub(super) fn call(payload: &str) -> Call {
    Call {
        id: "0193a5b0-7d6e-7c3f-8a51-000000000001".into(),
        job_type: "tested".into(),
        payload: payload.into(),
        attempt: 1,
        max_attempts: 3,
        has_started: false,
        enqueued_at: UNIX_EPOCH + Duration::from_millis(1_700_000_000_123),
        scheduled_at: UNIX_EPOCH + Duration::from_millis(1_700_000_000_456),
        trace_parent: None,
        command: Default::default(),
        reuse: None,
    }
}

/// Accepts every follow-up, except those of the type `other`.
#[derive(Default)]
pub(super) struct Taken(pub(super) Mutex<Vec<FollowUp>>);

#[async_trait]
impl FollowUps for Taken {
    async fn enqueue(&self, job: FollowUp, _: Owner) -> Result<String, FollowUpError> {
        if job.job_type == "other" {
            return Err(FollowUpError::Denied("`other` is not granted".into()));
        }
        let mut taken = self.0.lock().expect("not poisoned");
        taken.push(job);
        Ok(format!("follow-up {}", taken.len()))
    }
}

/// The plugin, input, limits and grants for one attempt.
pub(super) struct Run {
    pub(super) plugin: Plugin,
    pub(super) call: Call,
    pub(super) limits: Limits,
    pub(super) grants: Grants,
    pub(super) handle: Arc<AttemptHandle>,
    pub(super) follow_ups: Arc<Taken>,
    pub(super) steps: Arc<MemorySteps>,
}

impl Run {
    pub(super) fn of(plugin: Plugin, payload: &str) -> Self {
        let limits = generous_limits(plugin.metering());
        let handle = Arc::default();
        let follow_ups = Arc::default();
        let steps = Arc::default();
        Self { plugin, call: call(payload), limits, grants: Grants::default(), handle, follow_ups, steps }
    }

    /// A built guest on the engine without fuel.
    pub(super) fn guest(name: &str, payload: &str) -> Self {
        Self::of(guest(name, Metering::Time), payload)
    }

    /// A built guest with these argument templates.
    pub(super) fn tool(name: &str, args: &[&str]) -> Self {
        let mut run = Self::guest(name, "{}");
        let args = args.iter().map(|arg| Template::parse(arg).expect("a template")).collect();
        run.call.command = Arc::new(Command { args, ..Command::default() });
        run
    }

    /// Returns a run of the handler that [`handler_doing`] builds from `fields` and `body`.
    pub(super) fn handler_doing(fields: &str, body: &str) -> Self {
        Self::of(load(&handler_doing(fields, body), Metering::Time).expect("a handler"), "{}")
    }

    pub(super) fn timeout(mut self, timeout: Duration) -> Self {
        self.limits.timeout = timeout;
        self
    }

    pub(super) fn memory(mut self, memory: usize) -> Self {
        self.limits.memory = memory;
        self
    }

    pub(super) async fn alone(&self) -> AttemptReport {
        self.in_sandbox(&SANDBOX).await
    }

    pub(super) async fn in_sandbox(&self, sandbox: &Sandbox) -> AttemptReport {
        let handle = Arc::clone(&self.handle);
        let services = Services { follow_ups: self.follow_ups.clone(), steps: self.steps.clone() };
        sandbox.run(&self.plugin, self.call.clone(), &self.limits, &self.grants, handle, services).await
    }

    /// Runs the guest on the same thread as a well-behaved neighbour, which must complete at least three times.
    pub(super) async fn beside_a_neighbour(self) -> (AttemptReport, Vec<Line>) {
        let handle = Arc::clone(&self.handle);
        let hostile = tokio::spawn(async move { self.alone().await });
        let mut rounds = 0;
        while !hostile.is_finished() || rounds < 3 {
            neighbour().await;
            rounds += 1;
        }
        (hostile.await.expect("the host does not panic"), handle.take_lines())
    }
}

/// Runs an ordinary guest, and checks that it gets its own payload back and is charged no other guest's log lines or
/// memory.
async fn neighbour() {
    let run = Run::guest("echo", r#"{"to":"the neighbour"}"#);
    let report = run.alone().await;
    assert_eq!(report.outcome, GuestOutcome::Completed(r#"{"to":"the neighbour"}"#.into()));
    assert_eq!(run.handle.take_lines(), []);
    assert!(report.peak_memory < 2 * MIB as u64, "{report:?}");
}

/// Returns the total bytes and the number of the log lines that came from one source.
pub(super) fn kept(lines: &[Line], source: Source) -> (usize, usize) {
    let of_source = lines.iter().filter(|line| line.source == source);
    of_source.fold((0, 0), |(bytes, count), line| (bytes + line.message.len(), count + 1))
}

pub(super) fn names_in(dir: &Path) -> Vec<std::ffi::OsString> {
    std::fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry").file_name()).collect()
}
