//! The lease of a worker outside the daemon, as a string that only jobq reads.

use std::fmt;
use std::str::FromStr;

use jobq_queue::{JobRef, Lease, WorkerName};
use jobq_worker::is_external;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// Names a job, an attempt and its worker: `ROW.TOKEN.WORKER`.
#[derive(Clone, Debug, PartialEq, Eq, JsonSchema)]
#[schemars(transparent)]
pub(crate) struct WorkLease(#[schemars(with = "String")] pub(crate) Lease);

impl fmt::Display for WorkLease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Lease { job, token, worker } = &self.0;
        write!(f, "{}.{token}.{worker}", job.seq())
    }
}

impl FromStr for WorkLease {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let mut parts = text.splitn(3, '.');
            let (job, token) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
            Some(Lease { job: JobRef::from_seq(job), token, worker: WorkerName::new(parts.next()?) })
        };
        // A lease of a daemon is nobody else's.
        parse().filter(is_external).map(Self).ok_or_else(|| {
            let shown: String = text.chars().take(40).collect();
            format!("`{shown}` is not a lease: expected `lease` of a job from /v1/work/claim")
        })
    }
}

impl Serialize for WorkLease {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for WorkLease {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_comes_back_as_it_was_given() {
        for worker in ["web-1~0badcafe", "a.b:c d~~1", "é~"] {
            let lease = WorkLease(Lease { job: JobRef::from_seq(7), token: 3, worker: WorkerName::new(worker) });
            assert_eq!(lease.to_string().parse(), Ok(lease));
        }
    }

    #[test]
    fn anything_else_is_refused_as_are_leases_of_daemons() {
        for text in ["", "7", "7.3", "7.x.web~1", "99999999999999999999.1.web~1", "7.3.web-4711-0badcafe"] {
            assert!(text.parse::<WorkLease>().unwrap_err().contains("is not a lease"), "{text}");
        }
    }
}
