//! Storage statistics: the size of the database and the latency of writes.

use std::time::Duration;

/// The size of a queue's files, and statistics about this process's writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Storage {
    /// The size of the database in bytes.
    pub database: u64,
    /// The size of the write-ahead log in bytes.
    pub log: u64,
    /// The space available to this user on the database's disk, in bytes, or `None` if it is unknown.
    pub free: Option<u64>,
    /// How many more bytes the database can hold: `free`, plus its free pages, minus what the next checkpoint adds to the
    /// file. `None` if it is unknown.
    pub room: Option<u64>,
    /// The total size of that disk in bytes; `None` if it is unknown.
    pub capacity: Option<u64>,
    /// How long the write transactions of this process took.
    pub writes: WriteTimes,
    /// How many write transactions of this process have failed because of the disk, the file or the server.
    pub failed_writes: u64,
    /// How many jobs are skipped because the database refuses to change their rows.
    pub set_aside: u64,
}

/// A histogram of write latencies.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WriteTimes {
    /// The number of writes in each bucket. [`LIMITS`](Self::LIMITS) gives the inclusive upper bounds, and the last
    /// bucket counts the writes that exceeded all of them.
    pub counts: [u64; Self::LIMITS.len() + 1],
    /// The total duration of all writes.
    pub sum: Duration,
}

impl WriteTimes {
    /// The upper bounds of the buckets, in ascending order.
    pub const LIMITS: [Duration; 10] = [
        Duration::from_micros(100),
        Duration::from_micros(300),
        Duration::from_millis(1),
        Duration::from_millis(3),
        Duration::from_millis(10),
        Duration::from_millis(30),
        Duration::from_millis(100),
        Duration::from_millis(300),
        Duration::from_secs(1),
        Duration::from_secs(3),
    ];

    /// Counts a write in the first bucket whose limit it doesn't exceed.
    pub(crate) fn add(&mut self, took: Duration) {
        let bucket = Self::LIMITS.partition_point(|limit| *limit < took);
        if let Some(count) = self.counts.get_mut(bucket) {
            *count += 1;
        }
        self.sum += took;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_includes_writes_that_took_exactly_as_long() {
        let mut times = WriteTimes::default();
        for micros in [0, 100, 101, 10_000_000] {
            times.add(Duration::from_micros(micros));
        }
        assert_eq!(times.counts, [2, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1]);
        assert_eq!(times.sum, Duration::from_micros(10_000_201));
    }
}
