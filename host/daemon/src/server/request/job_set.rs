//! The jobs that a dry run has counted, in a form that a client can send back to confirm exactly those.
//!
//! The daemon keeps no state, so any daemon accepts the confirmation. A set only ever narrows a filter, so a forged one
//! gives no access.

use std::fmt::Write as _;
use std::ops::RangeInclusive;

use jobq_queue::JobRef;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};

/// An opaque string that names a set of jobs.
// Runs of consecutive rows as `GAP` or `GAP+MORE`, separated by dots. `GAP` counts from the end of the previous run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(into = "String", try_from = "String")]
pub(crate) struct JobSet(Vec<RangeInclusive<i64>>);

impl JobSet {
    /// The maximum number of jobs, which keeps the text well below the size limit of a request.
    pub(crate) const MAX_JOBS: usize = 100_000;

    /// Returns `None` if there are too many jobs.
    pub(crate) fn of(jobs: &[JobRef]) -> Option<Self> {
        (jobs.len() <= Self::MAX_JOBS).then(|| {
            let mut rows: Vec<i64> = jobs.iter().map(|job| job.seq()).collect();
            rows.sort_unstable();
            let runs = rows.chunk_by(|row, next| row.abs_diff(*next) <= 1);
            Self(runs.map(|run| run[0]..=run[run.len() - 1]).collect())
        })
    }

    /// Deserializes an optional field, but refuses `null`: passing on a dry run's missing set must not select every job.
    pub(crate) fn not_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Self>, D::Error> {
        let set = Option::deserialize(deserializer)?;
        set.map(Some).ok_or_else(|| de::Error::custom("`only` is null: repeat the dry run with a `limit` of 100000"))
    }

    pub(crate) fn contains(&self, job: JobRef) -> bool {
        let index = self.0.partition_point(|run| *run.end() < job.seq());
        self.0.get(index).is_some_and(|run| run.contains(&job.seq()))
    }
}

impl From<JobSet> for String {
    fn from(set: JobSet) -> Self {
        let (mut text, mut end) = (Self::new(), 0);
        for run in set.0 {
            _ = write!(text, "{}", run.start().wrapping_sub(end));
            if run.end() > run.start() {
                _ = write!(text, "+{}", run.end() - run.start());
            }
            text.push('.');
            end = *run.end();
        }
        text
    }
}

impl TryFrom<String> for JobSet {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let mut end = 0_i64;
        let parse = |run: &str| {
            let (gap, more) = run.split_once('+').unwrap_or((run, "0"));
            let start = end.wrapping_add(gap.parse().ok()?);
            end = start.checked_add(more.parse::<u32>().ok()?.into())?;
            Some(start..=end)
        };
        let runs: Option<_> = text.split_terminator('.').map(parse).collect();
        runs.map(Self).ok_or("`only` is not the `selection` of a dry run")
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
            for row in -5..25 {
                assert_eq!(set.contains(JobRef::from_seq(row)), rows.contains(&row), "{row} in {rows:?}");
            }
        }
        assert!(JobSet::try_from("1+x.".to_owned()).is_err());
    }
}
