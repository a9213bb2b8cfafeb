//! Decides when a draining pool has finished: it must be idle, claim once more, and be idle again without having run
//! anything in between.
//!
//! The second claim finds follow-ups and immediate retries that the last attempts added, in case the pool hasn't been
//! notified of them yet.

/// What the dispatcher of a draining pool does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DrainAction {
    /// Do nothing now, and check again after the next event.
    Wait,
    /// Claim once more.
    Claim,
    /// Nothing is left to do.
    Drained,
}

/// The progress of a drain.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Drain {
    /// How many attempts the pool had recorded when it was last idle.
    idle_at: Option<u64>,
}

impl Drain {
    /// Decides whether the drain is over, given the number of attempts `recorded` so far.
    ///
    /// `is_quiescent` is true if nothing is claimed or running, every outcome is recorded, and the last claims left no
    /// job due.
    pub(crate) fn poll(&mut self, is_quiescent: bool, recorded: u64) -> DrainAction {
        if !is_quiescent {
            return DrainAction::Wait;
        }
        if self.idle_at == Some(recorded) {
            return DrainAction::Drained;
        }
        self.idle_at = Some(recorded);
        DrainAction::Claim
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pool_is_drained_after_a_second_claim_found_nothing() {
        let mut drain = Drain::default();
        assert_eq!(drain.poll(false, 0), DrainAction::Wait);
        assert_eq!(drain.poll(true, 3), DrainAction::Claim);
        assert_eq!(drain.poll(false, 3), DrainAction::Wait);
        assert_eq!(drain.poll(true, 3), DrainAction::Drained);
    }

    #[test]
    fn an_attempt_in_between_asks_for_another_claim() {
        let mut drain = Drain::default();
        assert_eq!(drain.poll(true, 3), DrainAction::Claim);
        assert_eq!(drain.poll(true, 4), DrainAction::Claim);
        assert_eq!(drain.poll(true, 4), DrainAction::Drained);
    }
}
