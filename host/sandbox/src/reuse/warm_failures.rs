//! Finds the versions that work only in a fresh instance, such as a handler that closes its pool when it returns.
//!
//! Such a version fails in the first attempt that reuses an instance. An outage looks the same at first, but it also
//! fails the retries, which get fresh instances.

use std::sync::Weak;

use super::instance::Key;
use crate::load::plugin::Linked;
use crate::output::Output;

/// Reuse stops once this many jobs have failed in a row.
const FAILURES: usize = 2;

/// How an attempt has gone.
#[derive(Clone, Copy)]
pub(crate) struct Observed<'a> {
    /// The id of its job.
    pub(crate) id: &'a str,
    /// How many attempts its instance had completed before.
    pub(crate) earlier_attempts: u32,
    pub(crate) has_failed: bool,
}

/// The versions whose latest attempts in reused instances have failed.
#[derive(Default)]
pub(super) struct WarmFailures(Vec<Suspect>);

struct Suspect {
    plugin: Weak<Linked>,
    job_type: String,
    version: Option<[u8; 32]>,
    /// The ids of the jobs that have failed.
    jobs: Vec<String>,
}

impl Suspect {
    fn is_version_of(&self, key: &Key) -> bool {
        self.plugin.ptr_eq(&key.plugin) && self.job_type == key.job_type && self.version == key.reuse.version
    }

    const fn is_stopped(&self) -> bool {
        self.jobs.len() >= FAILURES
    }
}

impl WarmFailures {
    pub(super) fn allows(&self, key: &Key) -> bool {
        !self.0.iter().any(|suspect| suspect.is_stopped() && suspect.is_version_of(key))
    }

    /// Takes note of an attempt. If that stops reuse, says so in the daemon's log and in the attempt's `output`.
    pub(super) fn observe(&mut self, key: &Key, attempt: Observed<'_>, output: &Output) {
        let job_type = &key.job_type;
        let known = self.0.iter().position(|suspect| suspect.is_version_of(key));
        match (attempt.earlier_attempts, attempt.has_failed, known) {
            (0, true, Some(index)) if self.0[index].jobs.iter().any(|id| id == attempt.id) => {
                if self.0.swap_remove(index).is_stopped() {
                    tracing::info!("instances of `{job_type}` are reused again, because a fresh one has failed too");
                }
            }
            (1, true, None) => {
                self.0.retain(|suspect| suspect.plugin.strong_count() > 0);
                let jobs = vec![attempt.id.to_owned()];
                let plugin = key.plugin.clone();
                self.0.push(Suspect { plugin, job_type: job_type.clone(), version: key.reuse.version, jobs });
            }
            (1, true, Some(index)) if !self.0[index].is_stopped() => {
                let jobs = &mut self.0[index].jobs;
                jobs.push(attempt.id.to_owned());
                let reason = format!(
                    "instances of this version of `{job_type}` are no longer reused, because jobs {} each failed as the \
                     second job of an instance. Check that the handler doesn't close or change something that its \
                     top-level code creates. Reuse resumes if one of them fails in a fresh instance too",
                    jobs.join(" and ")
                );
                tracing::warn!("{reason}");
                output.warn(reason);
            }
            (1.., false, Some(index)) if !self.0[index].is_stopped() => drop(self.0.swap_remove(index)),
            _ => {}
        }
    }
}
