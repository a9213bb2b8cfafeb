//! Encodes the jobs that a dry run has matched, so that a client can apply the change to exactly the same jobs.
//!
//! The string contains the whole set, so the client can send it to any daemon. Forging a set gives no access, because a
//! set only narrows the request's filter.

use std::fmt::Write as _;
use std::ops::RangeInclusive;

use jobq_queue::JobRef;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};

/// An opaque string that identifies a set of jobs.
// The string lists runs of consecutive row numbers as `GAP` or `GAP+MORE`, each followed by a dot. `GAP` is the
// distance from the end of the previous run, and `MORE` is the number of rows after the run's first. For example, rows
// 3, 4, 5 and 9 are written as `3+2.4.`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(into = "String", try_from = "String")]
pub struct JobSet(Vec<i64>);

impl JobSet {
    /// The maximum number of jobs in a set. It keeps the encoded string well below the size limit of a request.
    pub(crate) const MAX_JOBS: usize = 100_000;

    /// Creates the set of `jobs`, or returns `None` if there are more than [`MAX_JOBS`](Self::MAX_JOBS).
    pub(crate) fn of(jobs: &[JobRef]) -> Option<Self> {
        if jobs.len() > Self::MAX_JOBS {
            return None;
        }
        let mut rows: Vec<i64> = jobs.iter().map(|job| job.seq()).collect();
        rows.sort_unstable();
        Some(Self(rows))
    }

    /// Divides `jobs` into sets of at most `size`. A parent is normally inserted before its children, so it is in the
    /// same set as they are, or an earlier one.
    pub(crate) fn parts(jobs: &[JobRef], size: usize) -> Vec<Self> {
        let mut rows: Vec<i64> = jobs.iter().map(|job| job.seq()).collect();
        rows.sort_unstable();
        rows.chunks(size).map(|part| Self(part.to_vec())).collect()
    }

    /// Deserializes a field that may be missing but not `null`.
    ///
    /// A dry run returns `null` as its set if too many jobs match. If a client passed that on and it counted as
    /// missing, the change would apply to every matching job.
    pub(crate) fn not_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Self>, D::Error> {
        let set = Option::deserialize(deserializer)?;
        set.map(Some).ok_or_else(|| de::Error::custom("`only` is null: repeat the dry run with a `limit` of 100000"))
    }

    /// Returns the intersection of the set and `jobs`, or the whole set if `jobs` is `None`.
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

/// Parses one `GAP` or `GAP+MORE` item into a range of row numbers. `rows` are the rows parsed so far. Returns `None`
/// if the item is malformed, is out of order, or makes the set too large.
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
