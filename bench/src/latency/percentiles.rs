//! Summarises the samples.

use std::time::Duration;

use serde::Serialize;

/// Percentiles of measured times, in milliseconds.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Percentiles {
    pub(crate) p50_ms: f64,
    pub(crate) p99_ms: f64,
    pub(crate) max_ms: f64,
    pub(crate) samples: usize,
}

impl Percentiles {
    /// The percentiles of `times`; all zero if there are none.
    pub(crate) fn of(mut times: Vec<Duration>) -> Self {
        times.sort_unstable();
        let at = |percent: usize| {
            let rank = (times.len() * percent).div_ceil(100).max(1);
            times.get(rank - 1).map_or(0.0, |time| time.as_secs_f64() * 1e3)
        };
        Self { p50_ms: at(50), p99_ms: at(99), max_ms: at(100), samples: times.len() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_ranked_samples() {
        let percentiles = Percentiles::of((1..=200).rev().map(Duration::from_millis).collect());
        assert_eq!(
            (percentiles.p50_ms, percentiles.p99_ms, percentiles.max_ms, percentiles.samples),
            (100.0, 198.0, 200.0, 200)
        );
        assert_eq!(Percentiles::of(vec![Duration::from_millis(7)]).p50_ms, 7.0);
        assert_eq!(Percentiles::of(Vec::new()).max_ms, 0.0);
    }
}
