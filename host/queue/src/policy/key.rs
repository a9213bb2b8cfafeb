//! The rule for unique keys.
//!
//! 1. A job holds its key, among the jobs of its type, until it finishes, or until its `unique_for` ends if it
//!    completes before then.
//! 2. While a key is held, no other job with that key is added, retried or revived, except that replacing a holder that
//!    has started adds one successor, which takes over the key when the holder finishes and can't start before.
//! 3. Listing and cancelling by key find both jobs, and a signal by key goes to the holder, but is refused if the
//!    holder has a successor and isn't waiting for that signal.
//! 4. If the key passes straight to a job that has the same payload, or that the holder has enqueued, so do the signals
//!    that the holder hasn't read, unless the new job has one of that name or has no room.
//!
//! Only a holder can be claimed, and a unique index allows one unfinished holder per key. Two jobs with one key can
//! therefore never be leased at once, whichever program inserted them. The indexes `jobs__key` and `jobs__unique_until`
//! contain the unfinished and the completed holders.

use super::wait::Inbox;
use crate::Signal;
use crate::model::value::payload::is_same_json;

/// The reason that pruning reports for keeping completed jobs whose `unique_for` hasn't ended.
pub const KEY_IS_HELD: &str = "they still hold their unique keys";

/// Returns whether the signals that were sent for the holder's payload `old` apply to the job that takes over its key,
/// with the payload `new`. A follow-up of the holder is the same workflow, which has chosen to continue in a new job.
pub fn inherits_signals(old: &str, new: &str, is_follow_up: bool) -> bool {
    is_follow_up || is_same_json(old, new)
}

/// Returns the names of the holder's `unread` signals that pass to the job that takes over its key. That job keeps the
/// signals that it has `received` itself, and gets no more than [`Signal::MAX_PER_JOB`] in total.
pub fn inherited_signals(mut unread: Vec<String>, received: &[String]) -> Vec<String> {
    unread.retain(|name| !received.contains(name));
    unread.sort();
    unread.truncate(Signal::MAX_PER_JOB.saturating_sub(received.len()));
    unread
}

/// Returns whether a signal by key must be refused, because it could be meant for the holder or for its successor.
/// Guessing wrong would leave one of them waiting for a signal that its sender believes to be delivered.
///
/// `has_begun_wait` and `inbox` describe the holder. Its wait is over as soon as the signal arrives or the deadline
/// passes, even if it hasn't run since.
pub const fn is_signal_ambiguous(has_successor: bool, has_begun_wait: bool, inbox: Inbox) -> bool {
    let is_holder_waiting = has_begun_wait && !inbox.has_name && !inbox.is_closed;
    has_successor && !is_holder_waiting
}
