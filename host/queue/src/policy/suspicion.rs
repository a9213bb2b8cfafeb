//! When a job is suspected of crashing its worker, and how long it may then run alone. Pure: no clock, no I/O.

use std::time::Duration;

/// The number of crashes that makes a job a suspect.
const SUSPECT_AFTER: u32 = 2;

/// How long a job that has just become a suspect may run alone, before its worker starts other jobs again.
const FIRST_HEAD_START: Duration = Duration::from_secs(2);

/// The upper limit of [`Crashes::head_start`], which would otherwise grow with every crash.
const MAX_HEAD_START: Duration = Duration::from_secs(366 * 86_400);

/// The number of crashes that have interrupted a job since one of its attempts last ended on its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Crashes(pub u32);

impl Crashes {
    /// Returns whether the job must run apart from other suspects.
    pub const fn is_suspect(self) -> bool {
        self.0 >= SUSPECT_AFTER
    }

    /// Counts another crash.
    pub(crate) const fn and_one_more(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// Returns how long a suspect may have a worker to itself: 2 s, multiplied by four after each inconclusive crash.
    pub fn head_start(self) -> Duration {
        let factor = 4_u32.saturating_pow(self.0.saturating_sub(SUSPECT_AFTER));
        FIRST_HEAD_START.saturating_mul(factor).min(MAX_HEAD_START)
    }
}
