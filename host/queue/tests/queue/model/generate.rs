//! Generates histories.
//!
//! Each seed turns off a random half of the operations and job options, so that the rest collide more often than they
//! would in a uniform mix (Groce et al., "Swarm Testing", 2012).

use std::fmt::Debug;
use std::time::Duration;

use jobq_queue::{Next, NextTry, Outcome, Status};
use proptest::collection::vec;
use proptest::option::{of, weighted};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::{Union, ValueTree};
use proptest::test_runner::{Config, RngSeed, TestRunner};

use super::daemons::DAEMONS;
use super::key_scenarios;
use super::operation::{Bulk, Condition, Limit, MINUTE, Operation, Pick, Route, Spec, When, Work};

pub(super) fn history(seed: u64) -> Vec<Operation> {
    let mut swarm = Swarm(fastrand::Rng::with_seed(seed));
    let types = swarm.0.usize(1..=2);
    let spec = spec(&mut swarm, types);
    let mut operations = vec![(8, vec(spec.clone(), 1..3).prop_map(Operation::Enqueue).boxed()), (8, claim())];
    operations.push((10, work(&mut swarm, spec.clone())));
    let once = (0..3_u8, select(vec![0, 0, 0, 1]), vec(spec.clone(), 1..3));
    operations.extend(
        swarm.some([(2, once.prop_map(|(key, body, specs)| Operation::EnqueueOnce { key, body, specs }).boxed())]),
    );
    operations.extend(swarm.some([(3, vec(spec.clone(), 1..4).prop_map(Operation::Insert).boxed())]));
    operations.extend(swarm.most(manual_changes()));
    operations.extend(swarm.most(maintenance()));
    for feature in [pauses(types), limits(types), versions(types), schedules()] {
        operations.extend(swarm.some([feature]));
    }
    let single = operations.into_iter().map(|(weight, one)| (weight, one.prop_map(|one| vec![one]).boxed()));
    let mut sequences: Vec<_> = single.chain(swarm.some([signals(), children(spec)]).into_iter().flatten()).collect();
    sequences.extend(swarm.some([(2, key_scenarios::replacements()), (2, key_scenarios::revivals())]));
    sequences.extend(swarm.some([(2, key_scenarios::handovers()), (2, key_scenarios::shared_children())]));
    let mut runner = TestRunner::new(Config { rng_seed: RngSeed::Fixed(seed), ..Config::default() });
    vec(Union::new_weighted(sequences), 40..100).new_tree(&mut runner).unwrap().current().concat()
}

type Weighted<T> = (u32, BoxedStrategy<T>);

/// Decides which features a history uses.
struct Swarm(fastrand::Rng);

impl Swarm {
    fn some<T>(&mut self, features: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut chosen = Vec::new();
        for feature in features {
            if self.0.bool() {
                chosen.push(feature);
            }
        }
        chosen
    }

    fn most<T>(&mut self, features: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut chosen = Vec::new();
        for feature in features {
            if self.0.u8(0..4) > 0 {
                chosen.push(feature);
            }
        }
        chosen
    }

    /// Returns a strategy for an optional value. In some histories the value is never set, and in the rest it often is.
    fn option<T: Clone + Debug + 'static>(
        &mut self,
        value: impl Strategy<Value = T> + 'static,
    ) -> BoxedStrategy<Option<T>> {
        if self.0.u8(0..5) < 3 { weighted(0.3 + self.0.f64() / 2.0, value).boxed() } else { Just(None).boxed() }
    }
}

fn pick() -> impl Strategy<Value = Pick> {
    prop_oneof![2 => (0..2_usize).prop_map(Pick::Recent), 1 => (0..12_usize).prop_map(Pick::Recent), 1 => Just(Pick::Oldest)]
}

fn when() -> impl Strategy<Value = When> {
    select(vec![0, 1, 10, -10]).prop_map(When)
}

fn spec(swarm: &mut Swarm, types: usize) -> BoxedStrategy<Spec> {
    let order = (0..types, swarm.option(-1..=1_i16), swarm.option(when()), swarm.option(1..3_u32));
    let keys = swarm.0.u8(1..=3);
    let key = (swarm.option(0..keys), swarm.option(of(1..3_u32)), swarm.option(Just(())));
    let parent = if swarm.0.u8(0..3) == 0 { Just(Pick::Oldest).boxed() } else { pick().boxed() };
    let parents = vec((parent, prop::bool::weighted(swarm.0.f64() / 2.0)), 1..3);
    let rest = (swarm.option(0..3_u8), swarm.option(Just(())), swarm.option(parents));
    (order, key, rest)
        .prop_map(|((job_type, priority, due, max_attempts), (key, replace, unique_for), (group, deadline, after))| {
            Spec {
                job_type,
                priority: priority.unwrap_or(0),
                due: due.unwrap_or(When(0)),
                max_attempts,
                key,
                replace,
                unique_for: unique_for.is_some(),
                group,
                start_within: deadline.is_some(),
                after: after.unwrap_or_default(),
            }
        })
        .boxed()
}

fn claim() -> BoxedStrategy<Operation> {
    (0..DAEMONS, 0..4_usize, [0..4_usize, 0..4_usize], 0..2_usize)
        .prop_map(|(worker, slots, per_type, ahead)| Operation::Claim { worker, slots, per_type, ahead })
        .boxed()
}

fn work(swarm: &mut Swarm, spec: BoxedStrategy<Spec>) -> BoxedStrategy<Operation> {
    let complete = (swarm.option(vec(spec.clone(), 1..3)), any::<bool>())
        .prop_map(|(jobs, drops_steps)| Work::Complete { follow_ups: jobs.unwrap_or_default(), drops_steps });
    let next = select(vec![Next::Dead, Next::Retry(Duration::ZERO), Next::Dead, Next::Retry(MINUTE)]);
    let fail = (select(vec![Outcome::Failed, Outcome::Trapped, Outcome::Trapped]), next, swarm.option(Just(())))
        .prop_map(|(outcome, next, hold)| Work::Fail { outcome, next, holds_group: hold.is_some() });
    let stuck = select(vec![Duration::ZERO, MINUTE]).prop_map(|delay| Work::Fail {
        outcome: Outcome::Stuck,
        next: Next::Retry(delay),
        holds_group: false,
    });
    let next_try =
        select(vec![NextTry::Never, NextTry::After(Duration::ZERO), NextTry::After(MINUTE), NextTry::Snooze(MINUTE)]);
    let step = prop_oneof![
            4 => (0..3_u8, any::<bool>(), swarm.option(vec(spec, 1..3)))
    .prop_map(|(name, finishes, jobs)| Work::Step { name, finishes, follow_ups: jobs.unwrap_or_default() }),
            2 => (0..3_u8, next_try).prop_map(|(name, next)| Work::FailStep { name, next }),
        ];
    let others = [Work::Snooze, Work::Requeue, Work::Continue, Work::Unclaim, Work::ExpireClaimed, Work::Heartbeat];
    let mut work = vec![(swarm.0.u32(1..6), complete.boxed()), (4, fail.boxed())];
    work.extend(swarm.some(others.map(|other| (1, Just(other).boxed()))));
    work.extend(swarm.some([(4, step.boxed()), (2, stuck.boxed())]));
    (pick(), prop::bool::weighted(0.85), Union::new_weighted(work))
        .prop_map(|(lease, is_valid, work)| Operation::Work { lease, is_valid, work })
        .boxed()
}

fn wait(condition: impl Strategy<Value = Condition>) -> impl Strategy<Value = Work> {
    (0..2_u8, condition, prop::bool::weighted(0.7)).prop_map(|(name, condition, snoozes)| Work::Wait {
        name,
        condition,
        snoozes,
    })
}

fn signals() -> [Weighted<Vec<Operation>>; 2] {
    let wait = (pick(), prop::bool::weighted(0.9), wait(of(select(vec![0, 2, 10])).prop_map(Condition::Signal)))
        .prop_map(|(lease, is_valid, work)| vec![Operation::Work { lease, is_valid, work }]);
    let send = (pick(), 0..2_u8, select(vec![Route::ById, Route::ByKey, Route::Sql]))
        .prop_map(|(job, name, route)| vec![Operation::Signal { job, name, route }]);
    [(6, wait.boxed()), (5, send.boxed())]
}

/// A wait for jobs often follows a step that creates some, which chance alone would rarely arrange.
fn children(spec: BoxedStrategy<Spec>) -> [Weighted<Vec<Operation>>; 2] {
    let wait = || {
        wait((weighted(0.1, pick()), any::<bool>()).prop_map(|(other, may_read)| Condition::Jobs { other, may_read }))
    };
    let by = |lease: Pick, work: Work| Operation::Work { lease, is_valid: true, work };
    let spawn = (pick(), 0..3_u8, vec(spec, 1..3), wait()).prop_map(move |(lease, name, follow_ups, wait)| {
        vec![by(lease, Work::Step { name, finishes: true, follow_ups }), by(lease, wait)]
    });
    [(3, spawn.boxed()), (4, (pick(), wait()).prop_map(move |(lease, wait)| vec![by(lease, wait)]).boxed())]
}

fn manual_changes() -> [Weighted<Operation>; 4] {
    let retry = (pick(), weighted(0.2, 0..4_u8), prop::bool::weighted(0.1))
        .prop_map(|(job, drop_steps, new_payload)| Operation::Retry { job, drop_steps, new_payload });
    let edit = (pick(), of(-1..=1_i16), of(when()), weighted(0.2, 0..3_u8))
        .prop_map(|(job, priority, due, group)| Operation::Edit { job, priority, due, group });
    let action = select(vec![Bulk::Cancel, Bulk::Retry, Bulk::Delete]);
    let bulk = (action, select(Status::ALL.to_vec()), of(0..2_usize), 1..4_usize)
        .prop_map(|(action, status, job_type, limit)| Operation::Bulk { action, status, job_type, limit });
    [(3, pick().prop_map(Operation::Cancel).boxed()), (5, retry.boxed()), (1, edit.boxed()), (2, bulk.boxed())]
}

fn maintenance() -> [Weighted<Operation>; 7] {
    let retention = || of(select(vec![0, 5]));
    [
        (3, select(vec![1, 3, 10, 1440, 11_000, -3, -1440]).prop_map(Operation::Clock).boxed()),
        (2, any::<bool>().prop_map(|by_type| Operation::Expire { by_type }).boxed()),
        (3, (0..DAEMONS).prop_map(|daemon| Operation::Rescue { daemon }).boxed()),
        (1, (0..DAEMONS, 0..DAEMONS).prop_map(|(daemon, settings)| Operation::Reload { daemon, settings }).boxed()),
        (1, [retention(), retention(), retention()].prop_map(Operation::Prune).boxed()),
        (1, Just(Operation::AdvanceHook).boxed()),
        (1, Just(Operation::Inspect).boxed()),
    ]
}

fn pauses(types: usize) -> Weighted<Operation> {
    let pause = (of(0..types), of(1..5_u32)).prop_map(|(job_type, minutes)| Operation::Pause { job_type, minutes });
    (1, prop_oneof![1 => pause, 2 => of(0..types).prop_map(|job_type| Operation::Resume { job_type })].boxed())
}

fn limits(types: usize) -> Weighted<Operation> {
    let limit = || {
        (of(1..3_u32), of((1..4_u32, select(vec![1, 1440]))))
            .prop_map(|(max_running, rate)| Limit { max_running, rate })
    };
    let set = |(job_type, total, per_group)| Operation::SetLimits { job_type, total, per_group };
    (2, (0..types, limit(), limit()).prop_map(set).boxed())
}

fn versions(types: usize) -> Weighted<Operation> {
    let activate = |(job_type, version)| Operation::Activate { job_type, version };
    (1, (0..types, 0..3_u8).prop_map(activate).boxed())
}

fn schedules() -> Weighted<Operation> {
    let operation = prop_oneof![
        2 => ([of(1..3_u32), of(1..3_u32)], any::<bool>()).prop_map(|(minutes, keeps)| Operation::SetSchedules(minutes, keeps)),
        1 => (0..2_usize, any::<bool>()).prop_map(|(name, is_paused)| Operation::PauseSchedule { name, is_paused }),
        4 => (0..2_usize, any::<bool>()).prop_map(|(name, is_exclusive)| Operation::Tick { name, is_exclusive }),
    ];
    (3, operation.boxed())
}
