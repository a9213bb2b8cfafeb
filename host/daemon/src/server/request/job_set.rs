//! The jobs that a dry run has counted, in a form that a client can send back to confirm exactly those.
//!
//! The daemon keeps no state, so any daemon accepts the confirmation. A set only ever narrows a filter, so a forged one
//! gives no access.

use std::fmt::Write as _;

use jobq_queue::JobRef;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};

/// An opaque string that identifies a set of jobs.
// Runs of consecutive rows as `GAP` or `GAP+MORE`, separated by dots. `GAP` counts from the end of the previous run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(into = "String", try_from = "String")]
pub(crate) struct JobSet(Vec<i64>);

impl JobSet {
    /// The maximum number of jobs, which keeps the text well below the size limit of a request.
    pub(crate) const MAX_JOBS: usize = 100_000;

    /// Returns `None` if there are too many jobs.
    pub(crate) fn of(jobs: &[JobRef]) -> Option<Self> {
        (jobs.len() <= Self::MAX_JOBS).then(|| {
            let mut rows: Vec<i64> = jobs.iter().map(|job| job.seq()).collect();
            rows.sort_unstable();
            Self(rows)
        })
    }

    /// Deserializes an optional field, but refuses `null`: passing on a dry run's missing set must not select every
    /// job.
    pub(crate) fn not_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Self>, D::Error> {
        let set = Option::deserialize(deserializer)?;
        set.map(Some).ok_or_else(|| de::Error::custom("`only` is null: repeat the dry run with a `limit` of 100000"))
    }

    /// Returns the jobs of the set that are also in `jobs`, or all of them if that is `None`.
    pub(crate) fn narrow(&self, jobs: Option<Vec<JobRef>>) -> Vec<JobRef> {
        match jobs {
            Some(jobs) => jobs.into_iter().filter(|job| self.0.binary_search(&job.seq()).is_ok()).collect(),
            None => self.0.iter().copied().map(JobRef::from_seq).collect(),
        }
    }
}

impl From<JobSet> for String {
    fn from(set: JobSet) -> Self {
        let mut text = Self::new();
        let mut end = 0;
        for run in set.0.chunk_by(|row, next| row.abs_diff(*next) == 1) {
            let gap = run[0].wrapping_sub(end);
            let more = run.len() - 1;
            _ = if more == 0 { write!(text, "{gap}.") } else { write!(text, "{gap}+{more}.") };
            end = run[more];
        }
        text
    }
}

impl TryFrom<String> for JobSet {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let mut rows: Vec<i64> = Vec::new();
        let add = |run: &str| {
            let (gap, more) = run.split_once('+').unwrap_or((run, "0"));
            let start = rows.last().unwrap_or(&0).wrapping_add(gap.parse().ok()?);
            let more = more.parse::<u32>().ok().filter(|more| rows.len() + (*more as usize) < Self::MAX_JOBS)?;
            let end = start.checked_add(more.into())?;
            let is_ascending = rows.last() < Some(&start);
            is_ascending.then(|| rows.extend(start..=end))
        };
        text.split_terminator('.').try_for_each(add).ok_or("`only` is not the `selection` of a dry run")?;
        Ok(Self(rows))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_survives_a_round_trip() {
        for rows in [&[][..], &[9, 3, 4, 5, 20], &[-2, 0, 1]] {
            let jobs: Vec<JobRef> = rows.iter().copied().map(JobRef::from_seq).collect();
            let set = JobSet::try_from(String::from(JobSet::of(&jobs).unwrap())).unwrap();
            let mut sorted = jobs.clone();
            sorted.sort();
            assert_eq!(set.narrow(None), sorted);
            assert_eq!(set.narrow(Some([&[JobRef::from_seq(7)], &jobs[..]].concat())), jobs);
        }
        for invalid in ["1+x.", "5.0.", "5.-1.", "1+100000."] {
            assert!(JobSet::try_from(invalid.to_owned()).is_err(), "{invalid}");
        }
    }
}
