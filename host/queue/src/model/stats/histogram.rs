//! A histogram of durations with fixed bins, which takes a few hundred bytes for any number of samples.

use std::collections::BTreeMap;
use std::time::Duration;

/// A histogram of durations. Percentiles are accurate to within 7%.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Histogram {
    /// The number of samples in each bin.
    pub(crate) bins: BTreeMap<u8, u64>,
    /// The sum of all durations in milliseconds.
    pub(crate) sum: u64,
}

/// The range from one power of two to the next (an octave) is split into `2^BITS` bins, which is eight. Below 16 ms,
/// that leaves one bin for each millisecond.
const BITS: u32 = 3;

impl Histogram {
    /// Adds a sample. All durations of 49 days or more share the last bin.
    pub fn add(&mut self, duration: Duration) {
        let millis = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        *self.bins.entry(bin(millis)).or_default() += 1;
        self.sum = self.sum.saturating_add(millis);
    }

    /// Adds all durations of `other`.
    pub fn merge(&mut self, other: &Self) {
        for (bin, count) in &other.bins {
            *self.bins.entry(*bin).or_default() += count;
        }
        self.sum = self.sum.saturating_add(other.sum);
    }

    /// Returns how many durations were added.
    pub fn count(&self) -> u64 {
        self.bins.values().sum()
    }

    /// Returns the sum of all durations.
    pub const fn sum(&self) -> Duration {
        Duration::from_millis(self.sum)
    }

    /// Returns the given percentile, or `None` if the histogram is empty.
    pub fn percentile(&self, percent: u64) -> Option<Duration> {
        let rank = (self.count() * percent).div_ceil(100).max(1);
        let mut seen = 0;
        for (bin, count) in &self.bins {
            seen += *count;
            if seen >= rank {
                return Some(Duration::from_millis(midpoint(*bin)));
            }
        }
        None
    }

    /// Returns how many durations are shorter than `limit`, which must be a power of two in milliseconds.
    pub fn count_below(&self, limit: Duration) -> u64 {
        let limit = bin(u64::try_from(limit.as_millis()).unwrap_or(u64::MAX));
        self.bins.range(..limit).map(|(_, count)| count).sum()
    }
}

/// Returns the bin for a duration in milliseconds.
fn bin(millis: u64) -> u8 {
    let millis = u32::try_from(millis).unwrap_or(u32::MAX);
    let octave = millis.checked_ilog2().unwrap_or(0).saturating_sub(BITS);
    // Durations below 16 ms are their own bin number. For longer durations, the shift keeps the four highest bits,
    // which gives a number from 8 to 15, and each bit that is shifted out adds eight bins.
    u8::try_from((octave << BITS) + (millis >> octave)).unwrap_or(u8::MAX)
}

/// Returns the shortest duration that falls into a bin, in milliseconds.
fn lower_bound(bin: u8) -> u64 {
    let octave = u32::from(bin >> BITS).saturating_sub(1);
    (u64::from(bin) - u64::from(octave << BITS)) << octave
}

/// Returns the duration in the middle of a bin, in milliseconds. Percentiles use it for every sample in that bin.
fn midpoint(bin: u8) -> u64 {
    let start = lower_bound(bin);
    let end = lower_bound(bin.saturating_add(1));
    start + end.saturating_sub(start) / 2
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_bins_have_no_gap_and_no_overlap() {
        for number in 0..=bin(u64::MAX) {
            let first = lower_bound(number);
            assert_eq!(bin(first), number);
            assert!(number == 0 || bin(first - 1) == number - 1, "{number}");
        }
    }

    #[test]
    fn an_empty_histogram_has_no_percentile() {
        assert_eq!(Histogram::default().percentile(50), None);
    }

    proptest! {
        #[test]
        fn percentiles_are_off_by_seven_percent_at_most(
            mut millis in proptest::collection::vec(prop_oneof![0..20_u64, 0..5_000_u64, 0..1_000_000_000_u64], 1..200),
            percent in 1..=100_u64,
        ) {
            let mut histogram = Histogram::default();
            for sample in &millis {
                histogram.add(Duration::from_millis(*sample));
            }
            millis.sort_unstable();
            let exact = millis[(millis.len() * percent as usize).div_ceil(100) - 1];
            let found = histogram.percentile(percent).unwrap().as_millis() as u64;
            prop_assert!(found.abs_diff(exact) * 100 <= exact * 7, "{} instead of {}", found, exact);
        }

        #[test]
        fn the_count_below_a_power_of_two_is_exact(
            millis in proptest::collection::vec(0..5_000_u64, 0..200), power in 0..14_u32,
        ) {
            let mut histogram = Histogram::default();
            for sample in &millis {
                histogram.add(Duration::from_millis(*sample));
            }
            let below = millis.iter().filter(|millis| **millis < 1 << power).count() as u64;
            prop_assert_eq!(histogram.count_below(Duration::from_millis(1 << power)), below);
        }
    }
}
