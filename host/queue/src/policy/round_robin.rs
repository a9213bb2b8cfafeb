//! Fairness between groups: within a priority, the groups of a type are served round-robin.
//!
//! A group with a large backlog delays another by only one turn, and a group at its limit delays none. Each claim
//! visits a bounded number of groups that can't start a job, and the next claim resumes after them.

use std::collections::VecDeque;
use std::time::Duration;

use super::limits::{Gate, Usage};
use crate::{JobRef, Quota, Timestamp};

/// A claim gives up after visiting this many groups that can't start a job. This keeps the search to a fraction of a
/// millisecond, however many groups are throttled (invariant I8 in tests/INVARIANTS.md).
const MAX_VISITED: usize = 64;

/// How long a worker waits before its next claim, if the last one visited [`MAX_VISITED`] groups without finding a job.
/// The next claim continues the search where that one stopped.
const RESUME_DELAY: Duration = Duration::from_millis(5);

/// A waiting job that has a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    /// The job's priority. Higher values run first.
    pub priority: i64,
    /// When the job is due.
    pub scheduled_at: Timestamp,
    /// The job's row.
    pub job: JobRef,
}

/// A query that [`RoundRobin::advance`] needs answered. It is about the type's claimable jobs that have a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lookup {
    /// Find the next lower priority that any job has. Answer with [`RoundRobin::found_priority`].
    NextPriority {
        /// The exclusive upper bound.
        below: i64,
    },
    /// Find the next group by name, with its first job and its usage. Answer with [`RoundRobin::found_group`].
    NextGroup {
        /// Only jobs of this priority count.
        priority: i64,
        /// A job of the preceding group, or `None` to find the first group.
        after: Option<JobRef>,
    },
    /// Find a group's first jobs in claim order. Answer with [`RoundRobin::found_jobs`].
    FirstOfGroup {
        /// Only jobs of this priority count.
        priority: i64,
        /// Any job of the group.
        job: JobRef,
        /// The maximum number of jobs to return.
        limit: usize,
    },
}

/// Where the next claim of a type continues. The default is the first group of the highest priority.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cursor {
    /// Identifies the group that was served last, by one of its jobs.
    last: Option<JobRef>,
    /// Where the previous claim gave up its search, if it did.
    gave_up_at: Option<SearchPosition>,
}

/// The fields of [`RoundRobin`] that a later claim needs in order to continue its search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SearchPosition {
    priority: i64,
    round: Round,
    at: Option<JobRef>,
}

/// The round-robin over the groups of one type during one claim.
#[derive(Clone, Debug)]
pub struct RoundRobin {
    quota: Quota,
    now: Timestamp,
    /// Identifies the group that was served last, by one of its jobs. If `None`, the first group is next.
    last: Option<JobRef>,
    priority: i64,
    round: Round,
    /// Identifies the group that the search visited last, by one of its jobs.
    at: Option<JobRef>,
    /// The rotation: the groups that have started a job of the current priority in this claim and may start another, in
    /// the order of their turns. No more groups join once `round` is [`Round::Known`].
    members: VecDeque<Member>,
    /// How many visited groups couldn't start a job.
    visited: usize,
    has_taken: bool,
    /// The group that is served next, once the search has found a job that may start.
    first: Option<Member>,
    /// The jobs that the search has skipped because they aren't due yet. The claim may defer them, so that later
    /// searches don't read them again.
    pub(crate) not_due: Vec<Head>,
    /// The earliest time at which one of the skipped groups may start a job again. This covers the groups that have
    /// reached their rate limit, and those that are on hold because a handler asked to retry later.
    opens: Option<Timestamp>,
    /// Whether any visited group is waiting for its rate limit.
    is_rate_limited: bool,
    is_exhausted: bool,
    /// Whether this claim continues the search from where an earlier claim gave up. If so, this claim hasn't seen the
    /// groups before that position.
    is_resumed: bool,
}

/// The phases of iterating over the groups of one priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Round {
    /// Visits the groups that follow the group that was served last.
    Rest,
    /// Visits all groups in order, from the first. Each group that starts a job is added to `RoundRobin::members`.
    Whole,
    /// Lets the groups in `RoundRobin::members` take turns, until none of them can start a job.
    Known,
}

/// A group that takes part in the rotation, with its current job.
#[derive(Clone, Debug)]
struct Member {
    head: Head,
    /// The jobs after `head` that have already been read.
    next: VecDeque<Head>,
    usage: Usage,
}

impl RoundRobin {
    /// Continues where the previous claim ended. `quota` has the limits of each group. There is no
    /// [first](Self::first) job until [`Self::advance`] has found one.
    pub fn new(quota: Quota, cursor: Cursor, now: Timestamp) -> Self {
        // Without a search to resume, start as if the round of an impossibly high priority had just ended. The first
        // lookup then asks for the next lower priority, which is the highest that any job has.
        let start = SearchPosition { priority: i64::MAX, round: Round::Known, at: None };
        let SearchPosition { priority, round, at } = cursor.gave_up_at.unwrap_or(start);
        Self {
            quota,
            now,
            last: cursor.last,
            priority,
            round,
            at,
            is_resumed: cursor.gave_up_at.is_some(),
            members: VecDeque::new(),
            visited: 0,
            has_taken: false,
            first: None,
            not_due: Vec::new(),
            opens: None,
            is_rate_limited: false,
            is_exhausted: false,
        }
    }

    /// Returns the next job in round-robin order.
    pub fn first(&self) -> Option<Head> {
        self.first.as_ref().map(|member| member.head)
    }

    /// Takes the next job in round-robin order. Also returns its group's usage from before this job.
    pub fn take(&mut self) -> Option<(Head, Usage)> {
        let mut member = self.first.take()?;
        let taken = (member.head, member.usage);
        self.last = Some(member.head.job);
        self.has_taken = true;
        // A group that is served in `Round::Rest` doesn't join the rotation yet, because `Round::Whole` will visit it
        // again.
        if self.round != Round::Rest {
            self.quota.start(&mut member.usage, self.now);
            self.members.push_back(member);
        }
        Some(taken)
    }

    /// Replaces the next job, which can't be leased, with a later job of its group. If there is none, the group loses
    /// its turn.
    pub fn replace_first(&mut self, later: Option<Head>) {
        if let Some(member) = self.first.take()
            && let Some(head) = later
        {
            self.visit(Member { head, next: VecDeque::new(), usage: member.usage });
        }
    }

    /// Searches for the next job that may start. Call it again after answering each lookup, until it returns `None`.
    ///
    /// The job that was taken last must no longer be waiting. `limit` is how many more jobs the claim can take.
    pub fn advance(&mut self, limit: usize) -> Option<Lookup> {
        while self.first.is_none() && !self.is_exhausted && self.visited < MAX_VISITED {
            let priority = self.priority;
            if self.round != Round::Known {
                return Some(Lookup::NextGroup { priority, after: self.at });
            }
            let Some(member) = self.members.front() else { return Some(Lookup::NextPriority { below: priority }) };
            if member.next.is_empty() {
                // The groups take turns, so each gets an equal share of the `limit` jobs that the claim can still take.
                // Read this group's whole share in one query.
                let share = limit.div_ceil(self.members.len()).max(1);
                return Some(Lookup::FirstOfGroup { priority, job: member.head.job, limit: share });
            }
            self.rotate();
        }
        None
    }

    /// Answers [`Lookup::NextPriority`]. The search continues at that priority, after the group that was served last.
    pub fn found_priority(&mut self, found: Option<i64>) {
        let Some(priority) = found else {
            self.is_exhausted = true;
            return;
        };
        self.priority = priority;
        self.round = if self.last.is_some() { Round::Rest } else { Round::Whole };
        self.at = self.last;
    }

    /// Answers [`Lookup::NextGroup`].
    pub fn found_group(&mut self, found: Option<(Head, Usage)>) {
        match found {
            Some((head, usage)) => {
                self.at = Some(head.job);
                self.visit(Member { head, next: VecDeque::new(), usage });
                if self.first.is_none() {
                    self.visited += 1;
                }
            }
            None if self.round == Round::Rest => {
                self.round = Round::Whole;
                self.at = None;
            }
            None => self.round = Round::Known,
        }
    }

    /// Answers [`Lookup::FirstOfGroup`].
    pub fn found_jobs(&mut self, found: Vec<Head>) {
        if let Some(member) = self.members.front_mut() {
            member.next = found.into();
        }
        self.rotate();
    }

    /// Returns whether another job may start now.
    pub fn gate(&self) -> Gate {
        let next = self.not_due.iter().map(|head| head.scheduled_at).chain(self.opens);
        if self.is_exhausted && !self.is_resumed {
            Gate::Closed(next.min())
        } else if (self.is_exhausted || self.has_given_up()) && !self.has_taken {
            Gate::Closed(next.chain([self.now.after(RESUME_DELAY)]).min())
        } else {
            Gate::Open
        }
    }

    /// Returns whether due jobs are only waiting for time to pass, because of a rate limit or because the claim visited
    /// too many groups.
    pub const fn is_throttled(&self) -> bool {
        self.is_rate_limited || self.has_given_up() || self.is_resumed
    }

    /// Returns the cursor for the type's next claim.
    pub fn end(&self) -> Cursor {
        if !self.has_given_up() {
            return Cursor { last: self.last, gave_up_at: None };
        }
        let position = SearchPosition { priority: self.priority, round: self.round, at: self.at };
        Cursor { last: self.last, gave_up_at: Some(position) }
    }

    /// Returns whether the search stopped at [`MAX_VISITED`] without finding a job.
    const fn has_given_up(&self) -> bool {
        self.first.is_none() && !self.is_exhausted && self.visited >= MAX_VISITED
    }

    /// Gives the group at the front of the rotation another turn. A group with no job left drops out of the rotation.
    fn rotate(&mut self) {
        if let Some(mut member) = self.members.pop_front()
            && let Some(head) = member.next.pop_front()
        {
            self.visit(Member { head, ..member });
        }
    }

    /// Selects the group's current job as the next to be claimed, if it may start now. Otherwise, notes when it may
    /// start.
    fn visit(&mut self, member: Member) {
        if member.head.scheduled_at > self.now {
            self.not_due.push(member.head);
            return;
        }
        if let Some(hold_end) = member.usage.hold(self.now) {
            self.note_opening(hold_end);
            return;
        }
        match self.quota.gate(member.usage, self.now) {
            Gate::Open => self.first = Some(member),
            Gate::Closed(Some(until)) => {
                self.is_rate_limited = true;
                self.note_opening(until);
            }
            // The group is at its concurrency limit, and nobody knows when one of its running jobs will end.
            Gate::Closed(None) => {}
        }
    }

    /// Notes that a group may start a job at `time`. Only the earliest such time is kept.
    fn note_opening(&mut self, time: Timestamp) {
        if self.opens.is_none_or(|earliest| time < earliest) {
            self.opens = Some(time);
        }
    }
}
