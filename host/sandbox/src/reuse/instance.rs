//! An instance that can serve several attempts, and the rules for when it must not serve another.

use std::sync::Weak;
use std::time::{Duration, Instant};

use wasmtime::Store;

use super::discard::Discard;
use crate::attempt::call::{Call, Reuse};
use crate::attempt::state::Host;
use crate::grants::Grants;
use crate::limits::Limits;
use crate::load::plugin::{Linked, Plugin};

/// The most attempts per instance. By then, the cost of its start is negligible.
const MAX_ATTEMPTS: u32 = 1_000;

/// An instance that is this old gets no further attempt, so that what it has cached is renewed.
const MAX_AGE: Duration = Duration::from_secs(600);

/// How long an instance may be idle. NAT gateways silently drop connections that are idle for a few minutes.
const MAX_IDLE: Duration = Duration::from_secs(60);

/// How long `/tmp` may take to be listed. On a file system that hangs, the instance is discarded.
const TMP_LISTING: Duration = Duration::from_millis(500);

/// Everything that two attempts must have in common to share an instance.
pub(crate) struct Key {
    pub(super) plugin: Weak<Linked>,
    pub(super) job_type: String,
    pub(super) reuse: Reuse,
    pub(super) limits: Limits,
    pub(super) grants: Grants,
}

impl Key {
    /// Returns `None` if the attempt must have an instance of its own.
    pub(crate) fn of(plugin: &Plugin, call: &Call, limits: &Limits, grants: &Grants) -> Option<Self> {
        if !plugin.is_reusable() {
            return None;
        }
        let reuse = call.reuse.clone()?;
        let job_type = call.job_type.clone();
        Some(Self { plugin: plugin.downgrade(), job_type, reuse, limits: limits.clone(), grants: grants.clone() })
    }
}

impl PartialEq for Key {
    fn eq(&self, other: &Self) -> bool {
        let Self { plugin, job_type, reuse, limits, grants } = self;
        plugin.ptr_eq(&other.plugin)
            && *job_type == other.job_type
            && *reuse == other.reuse
            && *limits == other.limits
            && *grants == other.grants
    }
}

/// An instance of a handler, with its globals and connections.
pub(crate) struct Instance {
    pub(crate) key: Key,
    pub(crate) store: Store<Host>,
    pub(crate) usage: Usage,
}

/// How much an instance has been used.
pub(crate) struct Usage {
    created: Instant,
    idle_since: Instant,
    attempts: u32,
    /// The bytes of memory that it had before its first attempt.
    initial_memory: usize,
}

impl Instance {
    /// Prepares the instance to be idle after an attempt that has completed. Fails if it can't serve another.
    pub(crate) async fn finish_attempt(&mut self) -> Result<(), Discard> {
        let host = self.store.data_mut();
        if let Some(reason) = host.attempt.retirement {
            return Err(reason);
        }
        if host.attempt.http.open_requests() > 0 {
            return Err(Discard::OpenRequest);
        }
        if host.files.has_open_file() {
            return Err(Discard::OpenFile);
        }
        if !tokio::time::timeout(TMP_LISTING, host.files.is_tmp_empty()).await.unwrap_or(false) {
            return Err(Discard::TmpFile);
        }
        if !host.sockets.has_room() {
            return Err(Discard::Connection);
        }
        self.usage.add_attempt(host.memory.used(), host.attempt.limits.memory, Instant::now())?;

        host.release_services();
        self.check()
    }

    /// Fails if the idle instance can no longer serve an attempt.
    pub(super) fn check(&mut self) -> Result<(), Discard> {
        if self.key.plugin.strong_count() == 0 {
            return Err(Discard::Replaced);
        }
        self.usage.check_age(Instant::now())?;
        // The guest hasn't seen what has happened to a connection since it last ran. It would take a closed connection
        // from its pool, and fail a job with it.
        if !self.store.data_mut().sockets().are_idle() {
            return Err(Discard::Connection);
        }
        Ok(())
    }
}

impl Usage {
    /// Returns the usage of an instance that is created at `now`, with `memory` bytes.
    pub(crate) fn new(memory: usize, now: Instant) -> Self {
        Self { created: now, idle_since: now, attempts: 0, initial_memory: memory }
    }

    /// Returns how many attempts the instance has completed.
    pub(crate) const fn attempts(&self) -> u32 {
        self.attempts
    }

    /// Counts an attempt that has ended with `memory` bytes. Fails if it has to be the last.
    fn add_attempt(&mut self, memory: usize, limit: usize, now: Instant) -> Result<(), Discard> {
        self.attempts += 1;
        self.idle_since = now;

        // What earlier jobs have left behind must not exhaust a later one's memory. So the instance always has room to
        // grow again by as much as it has grown so far.
        let growth = memory.saturating_sub(self.initial_memory);
        if limit.saturating_sub(memory) < growth {
            return Err(Discard::Memory);
        }
        if self.attempts >= MAX_ATTEMPTS {
            return Err(Discard::Count);
        }
        Ok(())
    }

    fn check_age(&self, now: Instant) -> Result<(), Discard> {
        if now - self.created >= MAX_AGE {
            return Err(Discard::Age);
        }
        if now - self.idle_since >= MAX_IDLE {
            return Err(Discard::Idle);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instance_is_retired_before_a_steady_leak_can_exhaust_its_memory() {
        let now = Instant::now();
        for leak in 1..=90 {
            let mut usage = Usage::new(10, now);
            let mut memory = 10 + leak;
            while usage.add_attempt(memory, 100, now).is_ok() {
                memory += leak;
            }
            assert!(memory <= 100, "a leak of {leak} reaches {memory}");
        }
    }

    #[test]
    fn an_instance_is_retired_by_count_age_and_idle_time() {
        let start = Instant::now();
        let mut usage = Usage::new(10, start);
        assert_eq!(usage.check_age(start + MAX_IDLE / 2), Ok(()));
        assert_eq!(usage.check_age(start + MAX_IDLE), Err(Discard::Idle));

        let late = start + MAX_AGE - MAX_IDLE / 2;
        for _ in 1..MAX_ATTEMPTS {
            assert_eq!(usage.add_attempt(10, 100, late), Ok(()));
        }
        assert_eq!(usage.check_age(late), Ok(()));
        assert_eq!(usage.check_age(start + MAX_AGE), Err(Discard::Age));
        assert_eq!(usage.add_attempt(10, 100, late), Err(Discard::Count));
    }
}
