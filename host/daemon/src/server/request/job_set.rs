//! The jobs that a dry run has counted, in a form that a client can send back to confirm exactly those.
//!
//! The daemon keeps no state, so any daemon accepts the confirmation. A set only ever narrows a filter, so a forged one
//! gives no access.

use std::fmt::Write as _;
use std::ops::RangeInclusive;

use jobq_queue::JobRef;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};

/// An opaque string that identifies a set of jobs.
// The string lists runs of consecutive row numbers as `GAP` or `GAP+MORE`, each followed by a dot. `GAP` is the
// distance from the end of the previous run, so rows 3, 4, 5 and 9 are written as `3+2.4.`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(into = "String", try_from = "String")]
pub(crate) struct JobSet(Vec<i64>);

impl JobSet {
    /// The maximum number of jobs, which keeps the text well below the size limit of a request.
    pub(crate) const MAX_JOBS: usize = 100_000;

    /// Returns `None` if there are too many jobs.
    pub(crate) fn of(jobs: &[JobRef]) -> Option<Self> {
        if jobs.len() > Self::MAX_JOBS {
            return None;
        }
        let mut rows: Vec<i64> = jobs.iter().map(|job| job.seq()).collect();
        rows.sort_unstable();
        Some(Self(rows))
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
            if more == 0 {
                _ = write!(text, "{gap}.");
            } else {
                _ = write!(text, "{gap}+{more}.");
            }
            end = run[more];
        }
        text
    }
}

impl TryFrom<String> for JobSet {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let mut rows: Vec<i64> = Vec::new();
        for run in text.split_terminator('.') {
            let run = parse_run(run, &rows).ok_or("`only` is not the `selection` of a dry run")?;
            rows.extend(run);
        }
        Ok(Self(rows))
    }
}

/// Parses the run that follows `rows`. Returns `None` if it is malformed, out of order, or makes the set too large.
fn parse_run(run: &str, rows: &[i64]) -> Option<RangeInclusive<i64>> {
    let (gap, more) = run.split_once('+').unwrap_or((run, "0"));
    let start = rows.last().unwrap_or(&0).wrapping_add(gap.parse().ok()?);
    let more: u32 = more.parse().ok()?;
    if rows.len() + more as usize >= JobSet::MAX_JOBS {
        return None;
    }
    let end = start.checked_add(more.into())?;
    if rows.last().is_some_and(|last| *last >= start) {
        return None;
    }
    Some(start..=end)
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
