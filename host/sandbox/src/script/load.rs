//! Loads a script: compiles it, runs as much of its top-level code as attempts can share, and takes a snapshot.

use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use bytesize::ByteSize;

use super::bindings::exports::jobq::engine::script::{Effect, Position};
use super::engine::ScriptEngine;
use super::error::ScriptError;
use super::restore::{Evaluated, Image};
use super::sealed::{IsStopped, LoadLimits, Sealed};
use super::snapshot::Snapshot;
use super::variables::Variables;
use crate::engine::Sandbox;
use crate::limits::Limits;
use crate::load::plugin::Plugin;

/// The time limit for all steps of a load together.
const TIMEOUT: Duration = Duration::from_secs(15);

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

        let memory = self.options().max_memory;
        let max_table_elements = self.options().max_table_elements;
        let limits = Limits { timeout: TIMEOUT, memory, max_table_elements, ..Limits::default() };
        let load = Load {
            engine,
            file,
            variables: file.variables.clone().visible_to(language),
            limits: LoadLimits { limits, started: Instant::now(), is_stopped },
            max_snapshot: BASE_SNAPSHOT + SNAPSHOT_PER_BYTE * file.source.len(),
        };
        Ok(engine.plugin(block_on(load.image())?))
    }
}

struct Load<'a> {
    engine: &'a ScriptEngine,
    file: &'a ScriptFile<'a>,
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
        let effect = match self.evaluate(&code).await? {
            Evaluation::Shareable(snapshot) => return Ok(self.evaluated(snapshot, code, None)),
            Evaluation::Effect(effect) => effect,
        };

        let description = &effect.description[..effect.description.floor_char_boundary(MAX_DESCRIPTION)];
        if let Some(statement) = effect.statement
            && let Some(snapshot) = self.evaluate_until(statement).await?
        {
            let note = format!("top-level code {description}, so the code from there on runs in every attempt");
            return Ok(self.evaluated(snapshot, code, Some(note)));
        }

        let note = format!("top-level code {description}, so all of it runs in every attempt");
        Ok(Image { snapshot: self.install_only(&code).await?, evaluated: None, note: Some(note) })
    }

    fn evaluated(&self, snapshot: Snapshot, code: Vec<u8>, note: Option<String>) -> Image {
        Image { snapshot, evaluated: Some(Evaluated { variables: self.variables.clone(), code }), note }
    }

    /// Compiles in an instance of its own, so that the parser's garbage isn't part of a snapshot.
    async fn compile(&self, pause_at: Option<Position>) -> Result<Vec<u8>, ScriptError> {
        self.instance().await?.compile(self.file.name, self.file.source, pause_at).await
    }

    async fn evaluate(&self, code: &[u8]) -> Result<Evaluation, ScriptError> {
        let mut instance = self.instance().await?;
        let base = instance.read(<[u8]>::to_vec).await?;
        instance.install(code).await?;
        if let Some(effect) = instance.evaluate(&self.variables).await? {
            return Ok(Evaluation::Effect(effect));
        }
        Ok(match instance.read(|state| Snapshot::diff(&base, state, self.max_snapshot)).await? {
            Some(snapshot) => Evaluation::Shareable(snapshot),
            None => {
                let description = format!("creates more than {} of data", ByteSize::b(self.max_snapshot as u64));
                Evaluation::Effect(Effect { description, statement: None })
            }
        })
    }

    /// Runs the top-level code before `statement`. Returns `None` if the script can't be paused there.
    async fn evaluate_until(&self, statement: Position) -> Result<Option<Snapshot>, ScriptError> {
        let evaluation = match self.compile(Some(statement)).await {
            Ok(paused) => self.evaluate(&paused).await,
            Err(error) => Err(error),
        };
        match evaluation {
            Ok(Evaluation::Shareable(snapshot)) => Ok(Some(snapshot)),
            Ok(Evaluation::Effect(_)) | Err(ScriptError::Invalid(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Takes a snapshot in which no top-level code has run.
    async fn install_only(&self, code: &[u8]) -> Result<Snapshot, ScriptError> {
        let mut instance = self.instance().await?;
        let base = instance.read(<[u8]>::to_vec).await?;
        instance.install(code).await?;
        let snapshot = instance.read(|state| Snapshot::diff(&base, state, self.max_snapshot)).await?;
        snapshot.ok_or(ScriptError::TooLarge(self.max_snapshot))
    }

    async fn instance(&self) -> Result<Sealed<'_>, ScriptError> {
        Sealed::new(&self.engine.sealed, &self.engine.runtime.exports, &self.limits).await
    }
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
