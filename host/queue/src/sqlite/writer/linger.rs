//! Decides whether completions wait for the next enqueue, so that they share its commit. Does no I/O.
//!
//! A producer that enqueues in a loop alternates with the completions of its jobs, so each of its calls would wait for
//! their commit before its own. Completions linger only after they have held up an enqueue, and stop as soon as they
//! have lingered in vain. A producer that waits for each job's result therefore never makes them linger.

use std::time::Duration;

use crate::engine::backend::BatchOrder;

/// How long completions wait for another command.
const LINGER: Duration = Duration::from_millis(1);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Linger {
    expects_enqueue: bool,
}

impl Linger {
    /// Returns how long a batch with commands of these `orders` should wait for another command.
    pub(super) fn time(self, orders: impl IntoIterator<Item = BatchOrder>) -> Option<Duration> {
        if self.expects_enqueue && only_completes(orders) { Some(LINGER) } else { None }
    }

    /// Returns the state after a batch. `next` is the command that was waiting when the batch had been committed.
    pub(super) fn after(self, orders: impl IntoIterator<Item = BatchOrder>, next: Option<BatchOrder>) -> Self {
        if only_completes(orders) { Self { expects_enqueue: next == Some(BatchOrder::Enqueue) } } else { self }
    }
}

fn only_completes(orders: impl IntoIterator<Item = BatchOrder>) -> bool {
    orders.into_iter().all(|order| order == BatchOrder::Complete)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::backend::BatchOrder::{Complete, Enqueue, First, Last};

    fn lingering() -> Linger {
        Linger::default().after([Complete], Some(Enqueue))
    }

    #[test]
    fn completions_linger_only_after_they_have_held_up_an_enqueue() {
        assert_eq!(Linger::default().time([Complete]), None);
        assert_eq!(Linger::default().after([Complete], Some(Last)).time([Complete]), None);
        assert_eq!(Linger::default().after([Enqueue, Last], Some(Enqueue)).time([Complete]), None);
        assert_eq!(lingering().time([Complete, Complete]), Some(LINGER));
    }

    #[test]
    fn no_other_command_is_delayed() {
        for order in [Enqueue, First, Last] {
            assert_eq!(lingering().time([Complete, order]), None);
        }
    }

    #[test]
    fn lingering_lasts_until_it_has_been_in_vain() {
        let shared = lingering().after([Enqueue, Complete, Last], None);
        assert_eq!(shared.time([Complete]), Some(LINGER));
        assert_eq!(shared.after([Complete], None).time([Complete]), None);
    }
}
