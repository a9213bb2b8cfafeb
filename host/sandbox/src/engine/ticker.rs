//! The epoch ticker that interrupts guests. It has its own thread, so that no guest can block it, and sleeps while no
//! guest runs.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::thread::{self, Thread};
use std::time::Duration;

use parking_lot::Mutex;
use wasmtime::{Engine, EngineWeak};

/// How often each running guest calls its epoch callback.
pub(crate) const TICK: Duration = Duration::from_millis(5);

/// After this many ticks without a running guest, the ticker thread sleeps until a guest starts. A tick costs
/// about as much as waking the thread again.
const IDLE_TICKS: u32 = 2;

/// Increments the epochs of its engines while guests run.
pub(crate) struct Ticker {
    shared: Arc<Shared>,
    thread: Thread,
}

#[derive(Default)]
struct Shared {
    engines: Mutex<Vec<EngineWeak>>,
    ticks: AtomicU64,
    running: AtomicUsize,
    asleep: AtomicBool,
    closed: AtomicBool,
}

/// A guard that keeps the ticker running while a guest runs.
pub(crate) struct Ticking<'a>(&'a Shared);

/// Tells one guest whether the ticker has ticked since the guest last asked, without reading a clock.
pub(crate) struct Ticks {
    shared: Arc<Shared>,
    seen: u64,
}

impl Ticks {
    /// Returns whether there has been a tick since the last call.
    pub(crate) fn advance(&mut self) -> bool {
        let now = self.shared.ticks.load(Ordering::Relaxed);
        std::mem::replace(&mut self.seen, now) != now
    }
}

impl Ticker {
    pub(crate) fn start() -> io::Result<Self> {
        let shared = Arc::new(Shared::default());
        let thread = thread::Builder::new().name("epoch".into()).spawn({
            let shared = Arc::clone(&shared);
            // Abort if the ticker panics. Without ticks, neither a timeout nor a shutdown could stop a guest.
            move || catch_unwind(AssertUnwindSafe(|| tick(&shared))).unwrap_or_else(|_| std::process::abort())
        })?;
        Ok(Self { shared, thread: thread.thread().clone() })
    }

    pub(crate) fn subscribe(&self) -> Ticks {
        Ticks { shared: Arc::clone(&self.shared), seen: self.shared.ticks.load(Ordering::Relaxed) }
    }

    pub(crate) fn add(&self, engine: &Engine) {
        self.shared.engines.lock().push(engine.weak());
    }

    /// Keeps the ticker running until the returned guard is dropped.
    pub(crate) fn wake(&self) -> Ticking<'_> {
        // These operations and those in `sleep` are sequentially consistent, so no wake-up is lost: either the ticker
        // thread sees the new guest, or this thread sees that the ticker is asleep.
        self.shared.running.fetch_add(1, Ordering::SeqCst);
        if self.shared.asleep.load(Ordering::SeqCst) {
            self.thread.unpark();
        }
        Ticking(&self.shared)
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        self.shared.closed.store(true, Ordering::SeqCst);
        self.thread.unpark();
    }
}

impl Drop for Ticking<'_> {
    fn drop(&mut self) {
        self.0.running.fetch_sub(1, Ordering::SeqCst);
    }
}

fn tick(shared: &Shared) {
    let mut idle = 0;
    while !shared.closed.load(Ordering::SeqCst) {
        thread::sleep(TICK);
        shared.ticks.fetch_add(1, Ordering::Relaxed);
        for engine in shared.engines.lock().iter() {
            if let Some(engine) = engine.upgrade() {
                engine.increment_epoch();
            }
        }
        idle = if shared.running.load(Ordering::SeqCst) == 0 { idle + 1 } else { 0 };
        if idle == IDLE_TICKS {
            sleep(shared);
            idle = 0;
        }
    }
}

fn sleep(shared: &Shared) {
    shared.asleep.store(true, Ordering::SeqCst);
    while shared.running.load(Ordering::SeqCst) == 0 && !shared.closed.load(Ordering::SeqCst) {
        thread::park();
    }
    shared.asleep.store(false, Ordering::SeqCst);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_sleeps_while_nothing_runs_and_wakes_for_the_next_guest() {
        let ticker = Ticker::start().expect("a thread");
        let until_asleep = |wanted| {
            while ticker.shared.asleep.load(Ordering::SeqCst) != wanted {
                thread::sleep(Duration::from_millis(1));
            }
        };
        for _ in 0..2 {
            until_asleep(true);
            let _ticking = ticker.wake();
            until_asleep(false);
        }
    }
}
