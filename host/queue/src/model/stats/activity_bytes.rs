//! The binary encoding of an activity row's counts: LEB128 numbers in a fixed order. Missing trailing numbers are zero,
//! so later versions can append fields.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::{Activity, Histogram, Outcome};

pub(crate) fn encode(activity: &Activity) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(128);
    let Activity {
        enqueued,
        ended,
        waits,
        runs,
        run_time,
        fuel,
        peak_memory,
        peak_fuel,
        longest_run,
        oldest_due,
        depth,
    } = activity;
    for number in [*enqueued, *fuel, *peak_memory, waits.sum, runs.sum] {
        put(&mut bytes, number);
    }
    let code = |outcome: &Outcome| CODES.iter().position(|coded| coded == outcome).unwrap_or_default() as u8;
    put_counts(&mut bytes, ended.iter().map(|(outcome, count)| (code(outcome), *count)));
    for histogram in [waits, runs] {
        put_counts(&mut bytes, histogram.bins.iter().map(|(bin, count)| (*bin, *count)));
    }
    put(&mut bytes, u64::try_from(oldest_due.as_millis()).unwrap_or(u64::MAX));
    put(&mut bytes, *depth);
    put(&mut bytes, u64::try_from(run_time.as_micros()).unwrap_or(u64::MAX));
    put(&mut bytes, *peak_fuel);
    put(&mut bytes, u64::try_from(longest_run.as_millis()).unwrap_or(u64::MAX));
    bytes
}

pub(crate) fn decode(mut bytes: &[u8]) -> Activity {
    let enqueued = take(&mut bytes);
    let fuel = take(&mut bytes);
    let peak_memory = take(&mut bytes);
    let waits_sum = take(&mut bytes);
    let runs_sum = take(&mut bytes);

    let mut ended = BTreeMap::new();
    for (code, count) in take_counts(&mut bytes) {
        // Skip unknown codes. They stand for outcomes that a newer version of jobq has added.
        if let Some(outcome) = CODES.get(usize::from(code)) {
            ended.insert(*outcome, count);
        }
    }

    let waits = Histogram { bins: take_counts(&mut bytes), sum: waits_sum };
    let runs = Histogram { bins: take_counts(&mut bytes), sum: runs_sum };
    let oldest_due = Duration::from_millis(take(&mut bytes));
    let depth = take(&mut bytes);
    let run_time = Duration::from_micros(take(&mut bytes));
    let peak_fuel = take(&mut bytes);
    let longest_run = Duration::from_millis(take(&mut bytes));
    Activity { enqueued, ended, waits, runs, run_time, fuel, peak_memory, peak_fuel, longest_run, oldest_due, depth }
}

/// An outcome is stored as its index in this array. Add new outcomes only at the end, or existing rows would be
/// misread.
const CODES: [Outcome; 12] = [
    Outcome::Completed,
    Outcome::Failed,
    Outcome::Trapped,
    Outcome::TimedOut,
    Outcome::OutOfFuel,
    Outcome::OutOfMemory,
    Outcome::Cancelled,
    Outcome::Lost,
    Outcome::Snoozed,
    Outcome::Requeued,
    Outcome::Continued,
    Outcome::Stuck,
];

/// Appends the number of entries, and then each entry as a one-byte key followed by its count.
fn put_counts(bytes: &mut Vec<u8>, counts: impl ExactSizeIterator<Item = (u8, u64)>) {
    put(bytes, counts.len() as u64);
    for (key, count) in counts {
        bytes.push(key);
        put(bytes, count);
    }
}

fn take_counts(bytes: &mut &[u8]) -> BTreeMap<u8, u64> {
    let mut counts = BTreeMap::new();
    for _ in 0..take(bytes) {
        let Some((key, rest)) = bytes.split_first() else { break };
        *bytes = rest;
        counts.insert(*key, take(bytes));
    }
    counts
}

/// Appends a number as LEB128: seven bits per byte, lowest first, with the top bit set in every byte but the last.
fn put(bytes: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

/// Reads a LEB128 number and advances `bytes` past it. Returns zero if no bytes are left.
fn take(bytes: &mut &[u8]) -> u64 {
    let mut number = 0;
    let mut shift = 0;
    while let Some((byte, rest)) = bytes.split_first() {
        *bytes = rest;
        number |= u64::from(byte & 0x7f).checked_shl(shift).unwrap_or_default();
        if *byte < 0x80 {
            break;
        }
        shift += 7;
    }
    number
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn every_outcome_has_a_number() {
        assert!(Outcome::ALL.iter().all(|outcome| CODES.contains(outcome)));
    }

    #[test]
    fn nothing_reads_as_zeros() {
        assert_eq!(decode(&[]), Activity::default());
    }

    proptest! {
        #[test]
        fn counts_come_back(
            numbers: [u64; 8],
            ended in proptest::collection::btree_map(proptest::sample::select(&Outcome::ALL[..]), any::<u64>(), 0..10),
            millis in proptest::collection::vec(0..u64::from(u32::MAX), 0..50),
        ) {
            let [enqueued, fuel, peak_memory, age, depth, micros, peak_fuel, longest] = numbers;
            let oldest_due = Duration::from_millis(age);
            let mut activity = Activity { enqueued, fuel, peak_memory, ended, oldest_due, depth, ..Activity::default() };
            activity.run_time = Duration::from_micros(micros);
            activity.peak_fuel = peak_fuel;
            activity.longest_run = Duration::from_millis(longest);
            for millis in millis {
                activity.waits.add(Duration::from_millis(millis));
                activity.runs.add(Duration::from_millis(millis / 2));
            }
            prop_assert_eq!(decode(&encode(&activity)), activity);
        }

        #[test]
        fn no_bytes_make_it_panic(bytes in proptest::collection::vec(any::<u8>(), 0..100)) {
            decode(&bytes);
        }
    }
}
