//! How the job types of a pool share its slots, so that slow types can't starve the others.
//!
//! These rules apply only to types without a `concurrency` of their own.

/// Returns how many of a pool's `slots` may be kept free for other types: one in eight, and at least one unless it is
/// the only slot.
fn reserve(slots: usize) -> usize {
    if slots < 2 { 0 } else { (slots / 8).max(1) }
}

/// Returns how many of a pool's `slots` one type may use: all but the reserve if the pool serves several `types`.
pub fn default_share(slots: usize, types: usize) -> usize {
    if types < 2 { slots } else { slots - reserve(slots) }
}

/// Returns how many slots a type that is already running a job must leave free for the `idle_types`, which run none.
///
/// Each idle type gets one slot, but together they get no more than the reserve.
pub fn reserved_slots(slots: usize, idle_types: usize) -> usize {
    idle_types.min(reserve(slots))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_type_that_hangs_leaves_slots_to_others() {
        for (slots, types, share) in [(8, 1, 8), (8, 2, 7), (12, 2, 11), (16, 9, 14), (4, 2, 3), (2, 2, 1), (1, 5, 1)] {
            assert_eq!(default_share(slots, types), share, "{slots} slots, {types} types");
        }
    }

    #[test]
    fn idle_types_together_reserve_one_slot_in_eight() {
        let cases = [(8, 0, 0), (8, 1, 1), (8, 5, 1), (15, 5, 1), (32, 2, 2), (32, 9, 4), (2, 5, 1), (1, 5, 0)];
        for (slots, idle, reserved) in cases {
            assert_eq!(reserved_slots(slots, idle), reserved, "{slots} slots, {idle} idle types");
        }
    }
}
