//! Fairness between groups: within a priority, the groups of a type are served round-robin.
//!
//! A group with a large backlog delays another by only one turn, and a group at its limit delays none. Each claim
//! visits a bounded number of groups that can't start a job, and the next claim resumes after them. A search that has
//! visited every group is conclusive until the first of them opens or the queue changes, so the worker can sleep.

use std::collections::VecDeque;
use std::time::Duration;

use super::limits::{Gate, Usage};
use crate::{JobRef, Quota, Timestamp};

/// A claim gives up after visiting this many groups that can't start a job. This keeps the search to about a
/// millisecond, however many groups are throttled (invariant I8 in tests/INVARIANTS.md).
const MAX_VISITED: usize = 256;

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
    /// What the last search that took several claims has found, if it was conclusive.
    conclusion: Option<Findings>,
}

/// The fields of [`RoundRobin`] that a later claim needs in order to continue its search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SearchPosition {
    priority: i64,
    round: Round,
    at: Option<JobRef>,
    findings: Findings,
}

/// What a search has learned about the groups that can't start a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Findings {
    /// The [`Claim::changes`](crate::Claim::changes) when the search began. `None` if it has found a job since.
    changes: Option<u64>,
    /// The earliest time at which one of the groups may start a job: when its job is due, its rate limit allows
    /// another start, or its hold ends.
    opens: Option<Timestamp>,
    /// Whether any of the groups is waiting for its rate limit.
    is_rate_limited: bool,
}

impl Findings {
    /// Returns whether the groups still can't start a job.
    fn are_current(&self, changes: Option<u64>, now: Timestamp) -> bool {
        changes.is_some() && self.changes == changes && self.opens.is_none_or(|opens| opens > now)
    }
}

/// The round-robin over the groups of one type during one claim.
#[derive(Clone, Debug)]
pub struct RoundRobin {
    quota: Quota,
    changes: Option<u64>,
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
    findings: Findings,
    /// What an earlier search has concluded, if that is still current. This search then only guards against a change
    /// that nobody has noticed, and asks for no further claim.
    conclusion: Option<Findings>,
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
    /// Continues where the previous claim ended. There is no [first](Self::first) job until [`Self::advance`] has found
    /// one.
    ///
    /// `quota` has the limits of each group. `changes` is [`Claim::changes`](crate::Claim::changes), or `None` if this
    /// claim may itself have made a job claimable.
    pub fn new(quota: Quota, cursor: Cursor, changes: Option<u64>, now: Timestamp) -> Self {
        let conclusion = cursor.conclusion.filter(|found| found.are_current(changes, now));
        // Once a conclusion has lapsed, any group may be open, so the search starts again from the highest priority.
        let resumed = if conclusion == cursor.conclusion { cursor.gave_up_at } else { None };
        // Without a search to resume, start as if the round of an impossibly high priority had just ended. The first
        // lookup then asks for the next lower priority, which is the highest that any job has.
        let findings = Findings { changes, opens: None, is_rate_limited: false };
        let start = SearchPosition { priority: i64::MAX, round: Round::Known, at: None, findings };
        let SearchPosition { priority, round, at, findings } = resumed.unwrap_or(start);
        Self {
            quota,
            changes,
            now,
            last: cursor.last,
            priority,
            round,
            at,
            is_resumed: resumed.is_some(),
            members: VecDeque::new(),
            visited: 0,
            has_taken: false,
            first: None,
            not_due: Vec::new(),
            findings,
            conclusion,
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

    /// Returns how many groups are worth reading at once for [`Lookup::NextGroup`]. The number grows with the groups
    /// that couldn't start a job, so that a long search takes few queries, and a short one reads little in vain.
    pub(crate) fn read_ahead(&self) -> usize {
        let left = MAX_VISITED.saturating_sub(self.visited);
        let is_long = (self.is_resumed && !self.has_taken) || self.conclusion.is_some();
        if is_long { left } else { self.visited.clamp(1, left.max(1)) }
    }

    /// Returns whether another job may start now.
    pub fn gate(&self) -> Gate {
        if let Some(conclusion) = self.conclusion() {
            Gate::Closed(conclusion.opens)
        } else if (self.is_exhausted || self.has_given_up()) && !self.has_taken {
            let resume_at = self.now.after(RESUME_DELAY);
            Gate::Closed(Some(self.findings.opens.map_or(resume_at, |opens| opens.min(resume_at))))
        } else {
            Gate::Open
        }
    }

    /// Returns whether due jobs may only be waiting for time to pass, because of a rate limit or because the search
    /// hasn't visited every group yet.
    pub fn is_throttled(&self) -> bool {
        self.conclusion().is_none_or(|conclusion| conclusion.is_rate_limited)
    }

    /// Returns the cursor for the type's next claim.
    pub fn end(&self) -> Cursor {
        let position =
            SearchPosition { priority: self.priority, round: self.round, at: self.at, findings: self.findings };
        let gave_up_at = if self.has_given_up() { Some(position) } else { None };
        // A search that fits in one claim is simply repeated.
        let is_long = self.is_resumed || self.has_given_up();
        let conclusion = if is_long { self.conclusion() } else { None };
        Cursor { last: self.last, gave_up_at, conclusion }
    }

    /// Returns what is known about all groups, if none of them can start a job.
    fn conclusion(&self) -> Option<Findings> {
        if self.is_exhausted && (!self.is_resumed || self.findings.are_current(self.changes, self.now)) {
            Some(self.findings)
        } else {
            self.conclusion
        }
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
            self.note_opening(member.head.scheduled_at);
            return;
        }
        if let Some(hold_end) = member.usage.hold(self.now) {
            self.note_opening(hold_end);
            return;
        }
        match self.quota.gate(member.usage, self.now) {
            Gate::Open => {
                self.first = Some(member);
                self.findings.changes = None;
                self.conclusion = None;
            }
            Gate::Closed(Some(until)) => {
                self.findings.is_rate_limited = true;
                self.note_opening(until);
            }
            // The group is at its concurrency limit, and nobody knows when one of its running jobs will end.
            Gate::Closed(None) => {}
        }
    }

    /// Notes that a group may start a job at `time`. Only the earliest such time is kept.
    fn note_opening(&mut self, time: Timestamp) {
        if self.findings.opens.is_none_or(|earliest| time < earliest) {
            self.findings.opens = Some(time);
        }
    }
}
