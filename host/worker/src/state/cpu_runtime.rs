//! A second tokio runtime, with low-priority threads, for guests that compute for long.
//!
//! Every attempt starts on the pool's runtime. A computing guest yields only at each tick of the sandbox's timer, a few
//! milliseconds apart. If such guests occupied all of the runtime's threads, short jobs, timers and signals would wait
//! a full tick each time they are woken. On separate threads, the kernel preempts the computing guests instead.

use std::future::poll_fn;
use std::io;
use std::sync::OnceLock;
use std::task::Poll;

use futures_util::future::BoxFuture;
use jobq_sandbox::AttemptHandle;
use jobq_sandbox::sys::set_thread_nice;
use tokio::runtime::{Builder, Runtime};
use tokio_util::task::AbortOnDropHandle;

/// The nice value of the runtime's threads. When all cores are busy, each gets a third of the time of a normal thread.
const NICE: i32 = 5;

/// The runtime for long computations. It is started when the first one needs it.
#[derive(Default)]
pub(crate) struct CpuRuntime {
    /// Contains `None` if the runtime couldn't be started, in which case all attempts stay on the pool's runtime.
    runtime: OnceLock<Option<Runtime>>,
}

impl CpuRuntime {
    /// Runs `attempt` to its end, and moves it to this runtime once `handle` says that its guest has computed for long.
    pub(crate) async fn run(&self, handle: &AttemptHandle, mut attempt: BoxFuture<'static, ()>) {
        let has_ended = poll_fn(|context| match attempt.as_mut().poll(context) {
            Poll::Ready(()) => Poll::Ready(true),
            Poll::Pending if handle.is_cpu_bound() => Poll::Ready(false),
            Poll::Pending => Poll::Pending,
        });
        if has_ended.await {
            return;
        }
        match self.runtime() {
            // The task's result is ignored even if it panicked, because the attempt's guards free its slot and lease
            // during unwinding. `AbortOnDropHandle` aborts the attempt if the future of `run` is dropped.
            Some(runtime) => _ = AbortOnDropHandle::new(runtime.spawn(attempt)).await,
            None => attempt.await,
        }
    }

    fn runtime(&self) -> Option<&Runtime> {
        let runtime = self.runtime.get_or_init(|| match start() {
            Ok(runtime) => Some(runtime),
            Err(error) => {
                tracing::warn!("cannot start threads for long computations: {error}");
                None
            }
        });
        runtime.as_ref()
    }
}

impl Drop for CpuRuntime {
    fn drop(&mut self) {
        if let Some(Some(runtime)) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn start() -> io::Result<Runtime> {
    Builder::new_multi_thread().thread_name("jobq-cpu").on_thread_start(|| set_thread_nice(NICE)).enable_all().build()
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, mpsc};
    use std::thread::ThreadId;

    use super::*;

    /// The threads that an attempt began and ended on, if its guest computes for this many ticks.
    async fn threads_of(ticks: usize) -> (ThreadId, ThreadId) {
        let runtime = CpuRuntime::default();
        let handle = Arc::new(AttemptHandle::default());
        let (sender, receiver) = mpsc::channel();
        let guest = handle.clone();
        let attempt = async move {
            sender.send(std::thread::current().id()).unwrap();
            (0..ticks).for_each(|_| guest.tick());
            tokio::task::yield_now().await;
            sender.send(std::thread::current().id()).unwrap();
        };
        runtime.run(&handle, Box::pin(attempt)).await;
        (receiver.recv().unwrap(), receiver.recv().unwrap())
    }

    #[tokio::test]
    async fn a_short_attempt_stays_on_its_thread() {
        let (first, last) = threads_of(1).await;
        assert_eq!(first, last);
    }

    #[tokio::test]
    async fn a_long_computation_moves_to_another_thread() {
        let (first, last) = threads_of(2).await;
        assert_ne!(first, last);
    }
}
