//! Fairness between groups: within a priority, the groups of a type are served round-robin.
//!
//! A group with a large backlog delays another by only one turn, and a group at its limit delays none. Each claim
//! visits a bounded number of blocked groups, and the next claim resumes after them.

use std::collections::VecDeque;
use std::time::Duration;

use super::limits::{Gate, Usage};
use crate::{JobRef, Quota, Timestamp};

/// The maximum number of blocked groups that one claim visits, which takes a fraction of a millisecond.
const MAX_VISITED: usize = 64;

/// The delay after a claim reaches that limit, before the next claim continues the search.
const PAUSE: Duration = Duration::from_millis(5);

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
    /// A job of the group that had its turn last.
    last: Option<JobRef>,
    /// The priority, round and group at which a claim gave up, if the last one did.
    gave_up_at: Option<(i64, Round, Option<JobRef>)>,
}

/// The round-robin over the groups of one type during one claim.
#[derive(Clone, Debug)]
pub struct RoundRobin {
    quota: Quota,
    now: Timestamp,
    /// A job of the group that had its turn last; `None`: the first group is next.
    last: Option<JobRef>,
    priority: i64,
    round: Round,
    /// A job of the group that was looked at last.
    at: Option<JobRef>,
    /// The groups of this priority that may have another turn, in order. Complete once the round is [`Round::Known`].
    members: VecDeque<Member>,
    visited: usize,
    has_taken: bool,
    first: Option<Member>,
    /// Jobs that were met although they are not due.
    pub(crate) not_due: Vec<Head>,
    /// The earliest time at which a blocked group can be served without waiting for a job to end.
    opens: Option<Timestamp>,
    /// Whether that is so because of a rate.
    is_paced: bool,
    is_exhausted: bool,
    /// Whether this claim continues a search, and so hasn't seen the groups before.
    is_resumed: bool,
}

/// The phases of iterating over the groups of one priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Round {
    /// From the group that had its turn last to the last one.
    Rest,
    /// From the first group to the last one.
    Whole,
    /// Repeatedly over the groups that the full round found.
    Known,
}

/// A group that has its turn.
#[derive(Clone, Debug)]
struct Member {
    head: Head,
    /// Its next jobs, as far as they were read.
    next: VecDeque<Head>,
    usage: Usage,
}

impl RoundRobin {
    /// Continues where the previous claim ended. `quota` has the limits of each group. There is no
    /// [first](Self::first) job until [`Self::advance`] has found one.
    pub fn new(quota: Quota, cursor: Cursor, now: Timestamp) -> Self {
        let (priority, round, at) = cursor.gave_up_at.unwrap_or((i64::MAX, Round::Known, None));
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
            is_paced: false,
            is_exhausted: false,
        }
    }

    /// Returns the next job in round-robin order.
    pub fn first(&self) -> Option<Head> {
        self.first.as_ref().map(|member| member.head)
    }

    /// Takes the next job in round-robin order. Returns it with its group's prior usage of its limits.
    pub fn take(&mut self) -> Option<(Head, Usage)> {
        let mut member = self.first.take()?;
        let taken = (member.head, member.usage);
        (self.last, self.has_taken) = (Some(member.head.job), true);
        if self.round != Round::Rest {
            self.quota.start(&mut member.usage, self.now);
            self.members.push_back(member);
        }
        Some(taken)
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
                // Read the group's whole share of the claim at once.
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
            Gate::Closed(next.chain([self.now.after(PAUSE)]).min())
        } else {
            Gate::Open
        }
    }

    /// Returns whether due jobs are only waiting for time to pass, because of a rate limit or because the claim visited
    /// too many groups.
    pub const fn is_throttled(&self) -> bool {
        self.is_paced || self.has_given_up() || self.is_resumed
    }

    /// Where the next claim begins.
    pub fn end(&self) -> Cursor {
        Cursor { last: self.last, gave_up_at: self.has_given_up().then_some((self.priority, self.round, self.at)) }
    }

    /// Returns whether the claim has visited too many blocked groups.
    const fn has_given_up(&self) -> bool {
        self.first.is_none() && !self.is_exhausted && self.visited >= MAX_VISITED
    }

    /// Gives the next known group another turn. A group with no job left drops out of the rotation.
    fn rotate(&mut self) {
        if let Some(mut member) = self.members.pop_front()
            && let Some(head) = member.next.pop_front()
        {
            self.visit(Member { head, ..member });
        }
    }

    fn visit(&mut self, member: Member) {
        if member.head.scheduled_at > self.now {
            self.not_due.push(member.head);
            return;
        }
        let hold = member.usage.hold(self.now);
        let until = match self.quota.gate(member.usage, self.now) {
            _ if hold.is_some() => hold,
            Gate::Open => return self.first = Some(member),
            Gate::Closed(until) => until,
        };
        self.is_paced |= hold.is_none() && until.is_some();
        self.opens = self.opens.into_iter().chain(until).min();
    }
}
