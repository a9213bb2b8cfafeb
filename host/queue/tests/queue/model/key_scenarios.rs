//! Generates sequences in which jobs compete for one unique key, or come back after they have finished. They take more
//! operations than chance alone would line up.

use jobq_queue::{Next, Outcome};
use proptest::prelude::*;
use proptest::sample::select;

use super::operation::{Condition, Operation, Pick, Route, Spec, When, Work};

const NEWEST: Pick = Pick::Recent(0);

const CLAIM: Operation = Operation::Claim { worker: 0, slots: 9, per_type: [9; 2], ahead: 0 };

/// Replaces a job that has started, and then addresses the key in some way.
pub(super) fn replacements() -> BoxedStrategy<Vec<Operation>> {
    let wait = work(Work::Wait { name: 0, condition: Condition::Signal(None), snoozes: true });
    let progress = select(vec![wait.clone(), wait, work(Work::Heartbeat), work(Work::Snooze), work(Work::Unclaim)]);
    let replace = Operation::Enqueue(vec![Spec { replace: Some(None), ..keyed(false) }]);
    let signal = Operation::Signal { job: NEWEST, name: 0, route: Route::ByKey };
    let then = select(vec![
        vec![signal.clone()],
        vec![signal.clone(), signal.clone()],
        vec![signal.clone(), CLAIM, signal],
        vec![Operation::Cancel(NEWEST), Operation::Enqueue(vec![keyed(false)]), CLAIM],
        vec![Operation::Cancel(NEWEST), Operation::Insert(vec![keyed(false)]), CLAIM],
        vec![Operation::Cancel(Pick::Recent(1)), Operation::Insert(vec![keyed(false)]), retry(NEWEST), CLAIM],
        vec![complete(), replace.clone(), CLAIM],
        vec![replace.clone(), Operation::Inspect],
    ]);
    (any::<bool>(), progress, then)
        .prop_map(move |(unique_for, progress, then)| {
            [vec![Operation::Enqueue(vec![keyed(unique_for)]), CLAIM, progress, replace.clone()], then].concat()
        })
        .boxed()
}

/// Signals a job that then hands its key to a follow-up, which waits for the signal.
pub(super) fn handovers() -> BoxedStrategy<Vec<Operation>> {
    let wait = work(Work::Wait { name: 0, condition: Condition::Signal(None), snoozes: false });
    let signal = Operation::Signal { job: NEWEST, name: 0, route: Route::ByKey };
    let before = select(vec![vec![signal.clone()], vec![signal.clone(), wait.clone()], vec![wait.clone(), signal]]);
    let handover = select(vec![
        vec![work(Work::Complete { follow_ups: vec![keyed(false)], drops_steps: true })],
        vec![work(Work::Step { name: 0, finishes: true, follow_ups: vec![keyed(false)] }), complete()],
    ]);
    (before, handover)
        .prop_map(move |(before, handover)| {
            [vec![Operation::Enqueue(vec![keyed(false)]), CLAIM], before, handover, vec![CLAIM, wait.clone()]].concat()
        })
        .boxed()
}

/// Lets two jobs enqueue a child with one key and wait for it, and then cancels or replaces some of the three.
pub(super) fn shared_children() -> BoxedStrategy<Vec<Operation>> {
    let child = Spec { due: When(1), ..keyed(false) };
    let replace = Operation::Enqueue(vec![Spec { replace: Some(None), ..child.clone() }]);
    let parent = (0..2_usize, any::<bool>()).prop_map(move |(job_type, may_read)| {
        vec![
            Operation::Enqueue(vec![Spec { job_type, key: None, ..keyed(false) }]),
            CLAIM,
            work(Work::Step { name: 0, finishes: true, follow_ups: vec![child.clone()] }),
            work(Work::Wait { name: 0, condition: Condition::Jobs { other: None, may_read }, snoozes: true }),
        ]
    });
    let cancel = |place| Operation::Cancel(Pick::Recent(place));
    let then = select(vec![vec![cancel(0), cancel(1)], vec![cancel(2), cancel(0)], vec![replace, CLAIM], vec![]]);
    (parent.clone(), parent, then).prop_map(|(first, second, then)| [first, second, then].concat()).boxed()
}

/// Generates scenarios in which a job dies, other jobs take its key or act on its death, and the job is then revived.
pub(super) fn revivals() -> BoxedStrategy<Vec<Operation>> {
    let after = |any_end| Operation::Enqueue(vec![Spec { key: None, after: vec![(NEWEST, any_end)], ..keyed(false) }]);
    let held = vec![Operation::Enqueue(vec![keyed(true)]), CLAIM, complete()];
    let prune = Operation::Prune([Some(0), None, None]);
    let meanwhile = select(vec![
        held.clone(),
        [held, vec![prune.clone(), Operation::Enqueue(vec![keyed(false)])]].concat(),
        vec![after(true)],
        vec![after(true), CLAIM],
        vec![after(true), CLAIM, complete(), prune],
        vec![after(false), after(true), CLAIM],
    ]);
    let back = select(vec![retry(NEWEST), retry(Pick::Recent(1))]);
    (meanwhile, back)
        .prop_map(|(meanwhile, back)| {
            let crash = work(Work::Fail { outcome: Outcome::Trapped, next: Next::Dead, holds_group: false });
            let death = vec![Operation::Enqueue(vec![keyed(false)]), CLAIM, crash];
            [death, meanwhile, vec![back, CLAIM]].concat()
        })
        .boxed()
}

fn keyed(unique_for: bool) -> Spec {
    Spec {
        job_type: 0,
        priority: 0,
        due: When(0),
        max_attempts: None,
        key: Some(0),
        replace: None,
        unique_for,
        group: None,
        start_within: false,
        after: Vec::new(),
    }
}

fn work(work: Work) -> Operation {
    Operation::Work { lease: NEWEST, is_valid: true, work }
}

fn complete() -> Operation {
    work(Work::Complete { follow_ups: Vec::new(), drops_steps: false })
}

fn retry(job: Pick) -> Operation {
    Operation::Retry { job, drop_steps: None, new_payload: false }
}
