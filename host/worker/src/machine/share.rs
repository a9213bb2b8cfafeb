//! How the job types of a pool share its slots, so that slow types can't starve the others.
//!
//! These rules apply only to types without a `concurrency` of their own.

/// A pool with fewer slots than this is too small to keep any free for other types.
const MIN_SLOTS: usize = 4;

/// Returns how many of a pool's `slots` one type may use: all but one in eight if the pool serves several `types`.
pub fn default_share(slots: usize, types: usize) -> usize {
    if types < 2 || slots < MIN_SLOTS { slots } else { slots - slots.div_ceil(8) }
}

/// Returns how many slots a type that is already running a job must leave free for the `idle_types`, which run none.
///
/// One slot is reserved per idle type. The total is capped at a quarter of the slots or at two, whichever is more.
pub fn reserved_slots(slots: usize, idle_types: usize) -> usize {
    if slots < MIN_SLOTS { 0 } else { idle_types.min((slots / 4).max(2)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_type_that_hangs_leaves_slots_to_others() {
        for (slots, types, share) in [(8, 1, 8), (8, 2, 7), (16, 9, 14), (4, 2, 3), (3, 2, 3), (1, 5, 1)] {
            assert_eq!(default_share(slots, types), share, "{slots} slots, {types} types");
        }
        for (slots, idle, reserved) in [(8, 0, 0), (8, 1, 1), (8, 5, 2), (4, 2, 2), (32, 9, 8), (3, 2, 0)] {
            assert_eq!(reserved_slots(slots, idle), reserved, "{slots} slots, {idle} idle types");
        }
    }
}
