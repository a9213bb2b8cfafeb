//! Decides which request each loader thread takes next. Pure: no threads, no I/O.
//!
//! A request moves through up to three [lanes](Lane), each with threads of its own. So a cached plugin never waits for
//! a compiler, and a plugin that compiles quickly doesn't wait for one that takes minutes.

use super::request::LoadRequest;
use crate::plugins::names::FileName;
use crate::plugins::pin::Digest;

/// The size in bytes up to which a file is expected to compile quickly, in a second or two on a free core.
const SMALL: u64 = 1 << 20;

/// A stage of loading.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lane {
    /// Reads the file and looks for its code in the cache. Every request starts here.
    Lookup,
    /// Compiles small files, and gives up on those that turn out to be slow.
    Quick,
    /// Compiles all other files.
    Slow,
    /// Loads scripts, and compiles their engine. Its threads wait for the engine, which delays no other kind of file.
    Script,
}

/// A request and the lane that it is in.
#[derive(Debug)]
pub(super) struct Task {
    pub(super) request: LoadRequest,
    pub(super) lane: Lane,
    /// The SHA-256 of the file, once it is known to need a compiler.
    pub(super) digest: Option<Digest>,
    /// The size of the file in bytes, or 0 until it has been read.
    len: u64,
}

impl Task {
    pub(super) const fn new(request: LoadRequest) -> Self {
        Self { request, lane: Lane::Lookup, digest: None, len: 0 }
    }

    /// Moves the task to the lane that compiles a file of this size.
    pub(super) fn needs_compiler(self, digest: Digest, len: u64) -> Self {
        let lane = if len <= SMALL { Lane::Quick } else { Lane::Slow };
        Self { lane, digest: Some(digest), len, ..self }
    }

    pub(super) fn needs_engine(self, len: u64) -> Self {
        Self { lane: Lane::Script, len, ..self }
    }

    pub(super) fn needs_more_time(self) -> Self {
        Self { lane: Lane::Slow, ..self }
    }
}

/// The tasks that wait for a thread, and the files that are being compiled.
#[derive(Debug, Default)]
pub(super) struct Queue {
    waiting: Vec<Task>,
    compiling: Vec<(FileName, Option<Digest>)>,
}

impl Queue {
    pub(super) fn push(&mut self, task: Task) {
        self.waiting.push(task);
    }

    /// Takes the task with the smallest file that may start in `lane`. Call [`finish`](Self::finish) when it has run.
    pub(super) fn take(&mut self, lane: Lane) -> Option<Task> {
        self.waiting.retain(|task| !task.request.is_stopped());
        let ready = self.waiting.iter().enumerate().filter(|(_, task)| task.lane == lane && self.may_start(task));
        let (index, _) = ready.min_by_key(|(_, task)| task.len)?;
        let task = self.waiting.remove(index);
        if lane != Lane::Lookup {
            self.compiling.push((task.request.file.clone(), task.digest));
        }
        Some(task)
    }

    /// Records that `task` no longer runs.
    pub(super) fn finish(&mut self, task: &Task) {
        if task.lane != Lane::Lookup {
            self.compiling.retain(|(file, _)| *file != task.request.file);
        }
    }

    /// A file gets one compiler at a time, however many of its versions are needed. A file with the same content as one
    /// that is being compiled waits too, because it will probably find its code in the cache afterwards.
    fn may_start(&self, task: &Task) -> bool {
        let conflicts = |(file, digest): &(FileName, Option<Digest>)| {
            *file == task.request.file || (digest.is_some() && *digest == task.digest)
        };
        task.lane == Lane::Lookup || !self.compiling.iter().any(conflicts)
    }
}

#[cfg(test)]
mod tests {
    use super::super::request::Ticket;
    use super::*;
    use crate::Metering;

    fn task(file: &str) -> (Task, Ticket) {
        let (request, ticket) = LoadRequest::new(file.to_owned(), Metering::Time.into());
        (Task::new(request), ticket)
    }

    /// Adds a task for a file that isn't cached. `content` stands for its SHA-256.
    fn uncached(queue: &mut Queue, file: &str, content: u8, len: u64) -> Ticket {
        let (task, ticket) = task(file);
        queue.push(task.needs_compiler([content; 32], len));
        ticket
    }

    fn take_name(queue: &mut Queue, lane: Lane) -> Option<FileName> {
        queue.take(lane).map(|task| task.request.file)
    }

    #[test]
    fn small_files_come_first_and_do_not_wait_for_big_ones() {
        let mut queue = Queue::default();
        let _huge = uncached(&mut queue, "huge", 1, 20 * SMALL);
        let _big = uncached(&mut queue, "big", 2, SMALL + 1);
        let _small = uncached(&mut queue, "small", 3, SMALL);
        assert_eq!(take_name(&mut queue, Lane::Slow).unwrap(), "big");
        assert_eq!(take_name(&mut queue, Lane::Quick).unwrap(), "small");
        assert_eq!(take_name(&mut queue, Lane::Quick), None);
    }

    #[test]
    fn a_file_or_its_content_gets_one_compiler_but_is_always_looked_up() {
        for (file, content) in [("a", 2), ("b", 1)] {
            let mut queue = Queue::default();
            let _first = uncached(&mut queue, "a", 1, 0);
            let running = queue.take(Lane::Quick).unwrap();
            let _second = uncached(&mut queue, file, content, SMALL + 1);
            assert!(queue.take(Lane::Slow).is_none());

            let (lookup, _third) = task("a");
            queue.push(lookup);
            let lookup = queue.take(Lane::Lookup).unwrap();
            queue.finish(&lookup);
            assert!(queue.take(Lane::Slow).is_none());

            queue.finish(&running);
            assert_eq!(take_name(&mut queue, Lane::Slow).unwrap(), file);
        }
    }

    #[test]
    fn a_task_without_a_ticket_never_starts() {
        let mut queue = Queue::default();
        drop(uncached(&mut queue, "a", 1, 0));
        assert!(queue.take(Lane::Quick).is_none());
    }
}
