//! The difference that loading a script makes to an engine's memory. Pure: no wasmtime, no I/O.

use std::ops::Range;

/// The most bytes that one call of `memory.write` accepts.
const MAX_PATCH: usize = 256 << 10;

/// The bytes of the offset and the length in front of each run.
const HEADER: usize = 8;

/// Memory is compared in pages first, because most pages don't change. Slices are compared with `memcmp`, which is fast
/// even in a debug build.
const PAGE: usize = 4 << 10;

/// A page that has changed is compared in blocks of this many bytes.
const BLOCK: usize = 64;

/// Runs that are fewer bytes apart than this are merged, because copying the gap is cheaper than starting a new run.
const MIN_GAP: usize = 256;

static ZEROS: [u8; PAGE] = [0; PAGE];

/// The calls of `memory.write` that give a fresh instance the state of another.
#[derive(Debug)]
pub(super) struct Snapshot {
    /// The size of the state in bytes.
    pub(super) length: u32,
    /// There is at least one patch, so that restoring always grows the memory.
    pub(super) patches: Vec<Box<[u8]>>,
}

impl Snapshot {
    /// Returns the bytes that the snapshot occupies.
    pub(super) fn size(&self) -> usize {
        self.patches.iter().map(|patch| patch.len()).sum()
    }

    /// Returns the snapshot that turns `base` into `state`, or `None` if it would have more than `max_bytes`. Memory
    /// beyond the end of `base` counts as zeros. Both lengths must be multiples of 4 KiB.
    pub(super) fn diff(base: &[u8], state: &[u8], max_bytes: usize) -> Option<Self> {
        let length = u32::try_from(state.len()).ok()?;
        let runs = changed_runs(base, state);
        if runs.iter().map(|run| HEADER + run.len()).sum::<usize>() > max_bytes {
            return None;
        }
        Some(Self { length, patches: patches(&runs, state) })
    }
}

fn changed_runs(base: &[u8], state: &[u8]) -> Vec<Range<usize>> {
    let mut runs: Vec<Range<usize>> = Vec::new();
    let old_pages = base.chunks(PAGE).chain(std::iter::repeat(&ZEROS[..]));
    for (page, (old, new)) in old_pages.zip(state.chunks(PAGE)).enumerate() {
        if old == new {
            continue;
        }
        for (block, (old, new)) in old.chunks(BLOCK).zip(new.chunks(BLOCK)).enumerate() {
            if old == new {
                continue;
            }
            let start = page * PAGE + block * BLOCK;
            match runs.last_mut() {
                Some(last) if start - last.end < MIN_GAP => last.end = start + BLOCK,
                _ => runs.push(start..start + BLOCK),
            }
        }
    }
    runs
}

/// Encodes `runs` of `state`. A run that doesn't fit into a patch continues in the next one.
fn patches(runs: &[Range<usize>], state: &[u8]) -> Vec<Box<[u8]>> {
    let mut patches = Vec::new();
    let mut patch = Vec::new();
    for run in runs {
        let mut offset = run.start;
        while offset < run.end {
            if patch.len() + HEADER >= MAX_PATCH {
                patches.push(std::mem::take(&mut patch).into_boxed_slice());
            }
            let len = (run.end - offset).min(MAX_PATCH - HEADER - patch.len());
            patch.extend_from_slice(&(offset as u32).to_le_bytes());
            patch.extend_from_slice(&(len as u32).to_le_bytes());
            patch.extend_from_slice(&state[offset..offset + len]);
            offset += len;
        }
    }
    patches.push(patch.into_boxed_slice());
    patches
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Does what `memory.write` does.
    fn restore(base: &[u8], snapshot: &Snapshot) -> Vec<u8> {
        let mut memory = base.to_vec();
        memory.resize(snapshot.length as usize, 0);
        for patch in &snapshot.patches {
            assert!(patch.len() <= MAX_PATCH);
            let mut rest = &patch[..];
            while !rest.is_empty() {
                let offset = u32::from_le_bytes(rest[..4].try_into().unwrap()) as usize;
                let len = u32::from_le_bytes(rest[4..8].try_into().unwrap()) as usize;
                memory[offset..][..len].copy_from_slice(&rest[HEADER..][..len]);
                rest = &rest[HEADER + len..];
            }
        }
        memory
    }

    #[test]
    fn a_snapshot_restores_changed_cleared_and_grown_memory() {
        let base = vec![7; 64 * PAGE];
        let mut state = base.clone();
        state.resize(512 * PAGE, 0);
        state[0] = 1;
        state[PAGE - 1..PAGE + 1].fill(0);
        for (index, byte) in state[60 * PAGE..300 * PAGE].iter_mut().enumerate() {
            *byte = (index % 251) as u8;
        }
        for offset in (301 * PAGE..512 * PAGE).step_by(400) {
            state[offset] = 2;
        }
        state[512 * PAGE - 1] = 3;

        let snapshot = Snapshot::diff(&base, &state, usize::MAX).unwrap();
        assert!(snapshot.patches.len() > 4);
        assert!(restore(&base, &snapshot) == state);
    }

    #[test]
    fn memory_that_only_grew_needs_one_empty_patch() {
        let snapshot = Snapshot::diff(&[0; PAGE], &[0; 3 * PAGE], 0).unwrap();
        assert_eq!(snapshot.length as usize, 3 * PAGE);
        assert_eq!(snapshot.patches, [Box::default()]);
    }

    #[test]
    fn only_nearby_runs_are_merged() {
        let mut state = [0; PAGE];
        for offset in [0, 256, 576] {
            state[offset] = 1;
        }
        assert_eq!(changed_runs(&[], &state), [0..320, 576..640]);
    }

    #[test]
    fn a_snapshot_over_its_budget_is_refused() {
        assert!(Snapshot::diff(&[], &[1; PAGE], HEADER + PAGE).is_some());
        assert!(Snapshot::diff(&[], &[1; PAGE], HEADER + PAGE - 1).is_none());
    }
}
