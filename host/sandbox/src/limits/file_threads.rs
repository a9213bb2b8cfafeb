//! Gives each job type its own threads for file system calls.
//!
//! A blocked system call can't be cancelled, so it outlives its attempt. With a shared thread pool, one type on a hung
//! mount would eventually stall the others.

use std::collections::HashMap;
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::{Builder, EnterGuard, Handle, Runtime};
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

/// The maximum number of threads per job type. Further calls wait in a queue.
const MAX_THREADS: usize = 16;

/// How long a thread may be idle before it exits.
const KEEP_ALIVE: Duration = Duration::from_secs(1);

/// The thread pools of all job types.
///
/// wasmtime-wasi calls `spawn_blocking` on the current tokio runtime. Each pool is therefore a runtime of its own, of
/// which only the blocking threads are used.
#[derive(Default)]
pub(crate) struct FilePools(Mutex<HashMap<String, (Runtime, FileThreads)>>);

impl FilePools {
    pub(crate) fn of(&self, job_type: &str) -> io::Result<FileThreads> {
        let mut pools = self.0.lock();
        if let Some((_, threads)) = pools.get(job_type) {
            return Ok(threads.clone());
        }

        let runtime = Builder::new_current_thread()
            .max_blocking_threads(MAX_THREADS)
            .thread_keep_alive(KEEP_ALIVE)
            .thread_name("jobq-files")
            .build()?;
        let pool = Pool { handle: runtime.handle().clone(), permits: Arc::new(Semaphore::new(MAX_THREADS)) };
        let threads = FileThreads(Some(Arc::new(pool)));
        pools.insert(job_type.to_owned(), (runtime, threads.clone()));
        Ok(threads)
    }
}

impl Drop for FilePools {
    fn drop(&mut self) {
        for (_, (runtime, _)) in self.0.get_mut().drain() {
            runtime.shutdown_background();
        }
    }
}

/// A handle to one job type's threads.
///
/// `FileThreads::default()` belongs to no job type, and uses the blocking threads of the caller's runtime instead. An
/// attempt uses that default until it opens a granted directory or creates its `/tmp`.
#[derive(Clone, Default)]
pub(crate) struct FileThreads(Option<Arc<Pool>>);

struct Pool {
    handle: Handle,
    permits: Arc<Semaphore>,
}

impl FileThreads {
    /// Sends `spawn_blocking` calls to these threads until the guard is dropped.
    pub(crate) fn enter(&self) -> Option<EnterGuard<'_>> {
        self.0.as_ref().map(|pool| pool.handle.enter())
    }

    /// Sends the `spawn_blocking` calls of `future` to these threads. `future` must not use timers or sockets, because
    /// the runtime that owns these threads supports neither.
    pub(crate) async fn scope<T>(&self, future: impl Future<Output = T>) -> T {
        let mut future = pin!(future);
        poll_fn(|context| {
            let _entered = self.enter();
            future.as_mut().poll(context)
        })
        .await
    }

    /// Starts `work` on one of the threads. The work runs even if the returned handle is dropped.
    pub(crate) fn spawn(&self, work: impl FnOnce() + Send + 'static) -> JoinHandle<()> {
        let _entered = self.enter();
        tokio::task::spawn_blocking(work)
    }

    /// Runs `work` on one of the threads and returns its result.
    ///
    /// The call first waits for a permit, and there is one permit per thread. Work in tokio's queue stays there even if
    /// its caller is cancelled, so without the permits such work would pile up while every thread is stuck.
    pub(crate) async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
        let Some(pool) = &self.0 else { return Ok(tokio::task::spawn_blocking(work).await?) };
        let permit = Arc::clone(&pool.permits).acquire_owned().await.map_err(io::Error::other)?;
        let task = pool.handle.spawn_blocking(move || {
            let _permit = permit;
            work()
        });
        Ok(task.await?)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use parking_lot::RwLock;

    use super::*;

    #[test]
    fn a_type_whose_calls_all_hang_blocks_only_its_own_threads() {
        let runtime = Builder::new_current_thread().max_blocking_threads(1).build().unwrap();
        let pools = FilePools::default();
        let mount = Arc::new(RwLock::new(()));
        let started = Arc::new(AtomicUsize::new(0));
        let _hung = mount.write();
        runtime.block_on(async {
            for _ in 0..600 {
                let mount = Arc::clone(&mount);
                let started = Arc::clone(&started);
                let hang = move || {
                    started.fetch_add(1, Ordering::SeqCst);
                    drop(mount.read());
                };
                pools.of("stuck").unwrap().scope(async { drop(tokio::task::spawn_blocking(hang)) }).await;
            }
            jobq_harness::eventually("the threads", || (started.load(Ordering::SeqCst) >= MAX_THREADS).then_some(()));
            pools.of("healthy").unwrap().run(|| ()).await.unwrap();
            tokio::task::spawn_blocking(|| ()).await.unwrap();
        });
        assert_eq!(started.load(Ordering::SeqCst), MAX_THREADS);
    }
}
