//! Shares the slots of a claim among tenants.
//!
//! Among jobs of one priority, the next slot goes to whoever was served the longest ago: a tenant, or the operator, who
//! owns all other job types. Backlogs and due times only decide which of that owner's jobs runs.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::{Priority, Quota, TenantName};

/// Whose turn it is in a [`Claim`](crate::Claim). By default, every type is the operator's.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Turns {
    /// The tenants that own some of the wanted types.
    pub tenants: BTreeMap<TenantName, Turn>,
    /// When the operator was last served. See [`Turn::served`].
    pub operator_served: u64,
}

/// The place of a tenant in the line, and the limits that its types share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Turn {
    /// When it last got a job, as a number that grows with each job.
    pub served: u64,
    /// How many more jobs it may get.
    pub slots: usize,
    /// The limits of its plan that apply across all daemons.
    pub quota: Quota,
    /// The priority of its plan. A higher one, which a job may have from an earlier plan, only orders its own jobs.
    pub max_priority: Priority,
}

impl Turns {
    /// Returns the tenant that owns `job_type`, with its turn.
    pub fn of(&self, job_type: &str) -> Option<(&TenantName, &Turn)> {
        self.tenants.get_key_value(TenantName::owner_of(job_type)?)
    }

    /// Returns the place in the line of a job with this type and priority, where the lowest comes first. Returns `None`
    /// if its owner may get no more jobs.
    pub fn place(&self, job_type: &str, priority: i64) -> Option<(Reverse<i64>, u64)> {
        match self.of(job_type) {
            Some((_, turn)) if turn.slots == 0 => None,
            Some((_, turn)) => Some((Reverse(priority.min(turn.max_priority.into())), turn.served)),
            None => Some((Reverse(priority), self.operator_served)),
        }
    }

    /// Counts a job of `job_type`, and moves its owner to the end of the line.
    pub fn take(&mut self, job_type: &str) {
        let last = self.tenants.values().map(|turn| turn.served).fold(self.operator_served, u64::max);
        match TenantName::owner_of(job_type).and_then(|name| self.tenants.get_mut(name)) {
            Some(turn) => {
                turn.served = last + 1;
                turn.slots = turn.slots.saturating_sub(1);
            }
            None => self.operator_served = last + 1,
        }
    }
}
