//! Loads a script: compiles it, runs as much of its top-level code as attempts can share, and takes a snapshot.

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use bytesize::ByteSize;
use memmap2::{MmapMut, MmapOptions};

use super::bindings::exports::jobq::engine::script::{Effect, Plan};
use super::engine::ScriptEngine;
use super::error::ScriptError;
use super::restore::{Evaluated, Image, Note};
use super::sealed::{IsStopped, LoadLimits, Sealed};
use super::snapshot::Snapshot;
use super::source::Source;
use super::variables::Variables;
use crate::engine::Sandbox;
use crate::limits::Limits;
use crate::load::plugin::Plugin;

/// The most plans that a load tries before it leaves all top-level code to the attempts.
const MAX_PLANS: usize = 3;

/// The bytes that any script's snapshot may have. A snapshot stays in the daemon's memory while its script is loaded.
const BASE_SNAPSHOT: usize = 16 << 20;

/// The further bytes of snapshot that are allowed for each byte of the file.
const SNAPSHOT_PER_BYTE: usize = 32;

/// The most bytes of an effect's description that a note quotes. It contains names that the script has chosen.
const MAX_DESCRIPTION: usize = 500;

/// A script to load.
pub(crate) struct ScriptFile<'a> {
    /// The file's name, without a path.
    pub(crate) name: &'a str,
    pub(crate) source: &'a [u8],
    /// The variables that its attempts will have.
    pub(crate) variables: &'a Variables,
    /// A limit on memory, in bytes, that applies if it is lower than the sandbox's own.
    pub(crate) max_memory: usize,
}

impl Sandbox {
    /// Loads a script on the calling thread, and blocks until that is done.
    pub(crate) fn load_script(
        &self,
        engine: &ScriptEngine,
        file: &ScriptFile<'_>,
        is_stopped: IsStopped,
    ) -> Result<Plugin, ScriptError> {
        let language = engine.runtime.language;
        let pool = self.pool(engine.handler().metering());
        let pool =
            pool.map_err(|error| ScriptError::NoEngine { language: language.name, reason: error.to_string() })?;
        // A load has only one instance at a time, so one slot is enough.
        let _slot = block_on(pool.load_slots.acquire());
        let _ticking = self.ticker.wake();

        let memory = self.options().max_memory.min(file.max_memory);
        let max_table_elements = self.options().max_table_elements;
        let limits = Limits { timeout: language.load_cpu_time, memory, max_table_elements, ..Limits::default() };
        let load = Load {
            engine,
            name: file.name,
            source: Source::new(file.source),
            variables: file.variables.clone().visible_to(language),
            limits: LoadLimits::start(limits, is_stopped),
            max_snapshot: BASE_SNAPSHOT + SNAPSHOT_PER_BYTE * file.source.len(),
        };
        let image = block_on(load.image())?;
        Ok(engine.plugin(image, load.source))
    }
}

struct Load<'a> {
    engine: &'a ScriptEngine,
    name: &'a str,
    source: Source,
    variables: Variables,
    limits: LoadLimits,
    max_snapshot: usize,
}

/// The result of running top-level code.
enum Evaluation {
    /// The code did nothing that belongs to one attempt, and left this state.
    Shareable(Snapshot),
    /// The code did something that belongs to one attempt, or left more data than a snapshot may have.
    Effect(Effect),
}

impl Load<'_> {
    async fn image(&self) -> Result<Image, ScriptError> {
        let code = self.compile(None).await?;
        let started = Instant::now();
        let mut effect = match self.evaluate(&code).await? {
            Evaluation::Shareable(snapshot) => return Ok(self.evaluated(snapshot, code, None)),
            Evaluation::Effect(effect) => effect,
        };
        let full_time = started.elapsed();

        for _ in 0..MAX_PLANS {
            let Some(plan) = &effect.plan else { break };
            let Some(paused) = unless_invalid(self.compile(Some(plan)).await)? else { break };
            let started = Instant::now();
            match unless_invalid(self.evaluate(&paused).await)? {
                Some(Evaluation::Shareable(snapshot)) => {
                    let note = note(&effect, "the code from there on", full_time.saturating_sub(started.elapsed()));
                    return Ok(self.evaluated(snapshot, code, Some(note)));
                }
                Some(Evaluation::Effect(next)) => effect = next,
                None => break,
            }
        }

        let note = note(&effect, "all of it", full_time);
        Ok(Image { snapshot: self.install_only(&code).await?, evaluated: None, note: Some(note) })
    }

    fn evaluated(&self, snapshot: Snapshot, code: Vec<u8>, note: Option<Note>) -> Image {
        Image { snapshot, evaluated: Some(Evaluated { variables: self.variables.clone(), code }), note }
    }

    /// Compiles in an instance of its own, so that the parser's garbage isn't part of a snapshot.
    async fn compile(&self, plan: Option<&Plan>) -> Result<Vec<u8>, ScriptError> {
        self.instance().await?.compile(self.name, plan).await
    }

    async fn evaluate(&self, code: &[u8]) -> Result<Evaluation, ScriptError> {
        let mut instance = self.instance().await?;
        let base = self.copy_state(&mut instance).await?;
        instance.install(code).await?;
        if let Some(effect) = instance.evaluate(&self.variables).await? {
            return Ok(Evaluation::Effect(effect));
        }
        Ok(match instance.read(|state| Snapshot::diff(&base, state, self.max_snapshot)).await? {
            Some(snapshot) => Evaluation::Shareable(snapshot),
            None => {
                let description = format!("creates more than {} of data", ByteSize::b(self.max_snapshot as u64));
                Evaluation::Effect(Effect { description, plan: None })
            }
        })
    }

    /// Takes a snapshot in which no top-level code has run.
    async fn install_only(&self, code: &[u8]) -> Result<Snapshot, ScriptError> {
        let mut instance = self.instance().await?;
        let base = self.copy_state(&mut instance).await?;
        instance.install(code).await?;
        let snapshot = instance.read(|state| Snapshot::diff(&base, state, self.max_snapshot)).await?;
        snapshot.ok_or(ScriptError::TooLarge(self.max_snapshot))
    }

    /// Copies the state of `instance`, which has tens of megabytes. The copy isn't on the heap, because glibc would keep
    /// that much in each of its arenas, and every load runs on a new thread.
    async fn copy_state(&self, instance: &mut Sealed<'_>) -> Result<MmapMut, ScriptError> {
        let copy = |state: &[u8]| {
            let mut copy = MmapOptions::new().len(state.len()).populate().map_anon()?;
            copy.copy_from_slice(state);
            Ok(copy)
        };
        instance.read(copy).await?.map_err(|error: io::Error| ScriptError::NoEngine {
            language: self.engine.runtime.language.name,
            reason: format!("cannot copy its memory: {error}"),
        })
    }

    async fn instance(&self) -> Result<Sealed<'_>, ScriptError> {
        Sealed::new(&self.engine.sealed, &self.engine.runtime.exports, &self.source, &self.limits).await
    }
}

/// Converts a mistake in the script to `None`. The script itself has loaded, so the mistake is in the plan.
fn unless_invalid<T>(result: Result<T, ScriptError>) -> Result<Option<T>, ScriptError> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(ScriptError::Invalid(_)) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Explains that every attempt runs `part` of the top-level code.
fn note(effect: &Effect, part: &str, cost: Duration) -> Note {
    let description = &effect.description[..effect.description.floor_char_boundary(MAX_DESCRIPTION)];
    Note { subject: format!("top-level code {description}, so {part}"), cost }
}

/// Runs `future` on this thread, which needn't have a runtime. Calls into an engine are asynchronous only because that
/// runs them on one of wasmtime's stacks, and a guest may need more stack than a thread has.
fn block_on<T>(future: impl Future<Output = T>) -> T {
    struct Unpark(Thread);

    impl Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }
    }

    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    // If this thread does belong to a runtime, tokio could make the future yield to it, and never wake it.
    let mut future = pin!(tokio::task::coop::unconstrained(future));
    loop {
        match future.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(output) => return output,
            Poll::Pending => thread::park(),
        }
    }
}
