//! Runs a handler to its end, even if its client disconnects.
//!
//! Spawning each handler would do the same, but wakes a second thread for every request. Here, a handler gets a task of
//! its own only when the connection drops it.

use std::panic::AssertUnwindSafe;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use tokio::runtime::Handle;

/// The handler has panicked.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Panicked;

/// Runs `work`. If this future is dropped after its first poll, `work` continues in a new task.
pub(super) async fn run<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> Result<T, Panicked> {
    // Nothing uses `work` after it has panicked.
    let work = AssertUnwindSafe(work).catch_unwind().map(|ended| ended.map_err(|_| Panicked));
    let mut guard = SpawnOnDrop(None);
    let output = guard.0.insert(work.boxed()).await;
    guard.0 = None;
    output
}

/// Holds a future while it is unfinished.
struct SpawnOnDrop<T: Send + 'static>(Option<BoxFuture<'static, T>>);

impl<T: Send + 'static> Drop for SpawnOnDrop<T> {
    fn drop(&mut self) {
        if let Some(work) = self.0.take()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(work);
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn work_continues_after_its_caller_is_gone() {
        let (resume, resumed) = oneshot::channel();
        let (finish, finished) = oneshot::channel();
        let work = async move { finish.send(resumed.await) };
        assert!(run(work).now_or_never().is_none());

        resume.send("resumed").unwrap();
        assert_eq!(finished.await, Ok(Ok("resumed")));
    }

    #[tokio::test]
    async fn a_panic_becomes_an_error() {
        assert_eq!(run::<()>(async { panic!("a bug") }).await, Err(Panicked));
    }
}
