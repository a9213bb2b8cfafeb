//! The rules for workflows hold in the Python sandbox. `tests/suites/replay/` generates many more workflows.

use serde_json::json;

use super::support::project;
use crate::project::TestProject;
use crate::scripts::workflows::{result, run, steps};

/// Returns a project in which the async handler of `a` has this `body`.
fn flow(body: &str) -> TestProject {
    let project = project("backoff = { base = '0s', max = '0s' }");
    project.script("a.py", &format!("import asyncio\nasync def handle(payload, ctx):{body}\n"));
    project
}

#[test]
fn a_plain_retry_repeats_a_failed_step_unless_the_order_was_refunded() {
    let project = flow(
        "
        def ship():
            if ctx.attempt == 1:
                raise ValueError('no such address')
        ctx.step('charge', lambda: 1)
        try:
            ctx.step('ship', ship, tries=2)
        except Exception:
            if payload['refunds']:
                ctx.step('refund', lambda: 1)
            raise",
    );
    let _daemon = project.daemon();
    let refunded = ["charge finished", "ship failed", "refund finished"];
    let shipped = ["charge finished", "ship finished"];
    for (refunds, status, expected) in [(true, "dead", &refunded[..]), (false, "completed", &shipped[..])] {
        let id = project.enqueue("a", &json!({ "refunds": refunds }).to_string(), &[]);
        let job = project.await_status(&id, "dead");
        assert!(job["error"].as_str().unwrap().contains("step `ship` failed: ValueError: no such address"), "{job}");
        run(&project, &["retry", &id]);
        assert_eq!(steps(&project.await_status(&id, status)), expected);
    }
}

#[test]
fn steps_behind_a_semaphore_are_not_repeated_because_others_fail() {
    let project = flow(
        "
        slots = asyncio.Semaphore(5)
        async def send(item):
            async def work():
                if item % 20 == 7 and ctx.interrupted == 0:
                    raise ConnectionError('reset')
                return ctx.interrupted
            async with slots:
                return await ctx.step(f'item-{item}', work, tries=2)
        earlier_tries = await asyncio.gather(*map(send, range(100)))
        await ctx.sleep('replay', '50ms')
        return sum(earlier_tries)",
    );
    let _daemon = project.daemon();
    assert_eq!(result(&project, &project.enqueue("a", "{}", &[])), 5);
}

#[test]
fn a_replay_that_skips_its_race_stops_until_the_race_is_back() {
    let project = flow(
        "
        decision = 'approve'
        if not payload.get('is_trusted') or ctx.attempt > 1:
            tasks = [asyncio.create_task(ctx.wait_for_signal(name), name=name) for name in ('approve', 'reject')]
            tasks.append(asyncio.create_task(ctx.sleep('deadline', '3d'), name='expire'))
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            decision = done.pop().get_name()
        return ctx.step(f'{decision}-expense', lambda: decision)",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("a", "{}", &[]);
    project.await_wait(&id, "approve");
    run(&project, &["edit", &id, "--payload", r#"{"is_trusted": true}"#]);
    run(&project, &["signal", &id, "reject"]);
    let job = project.await_status(&id, "dead");
    assert!(job["error"].as_str().unwrap().contains("the replay has left its history"), "{job}");

    run(&project, &["signal", &id, "approve"]);
    run(&project, &["retry", &id]);
    assert_eq!(result(&project, &id), "reject");
}

#[test]
fn the_losers_of_a_race_may_fail_although_nothing_cancels_them() {
    let project = flow(
        "
        async def work():
            raise ConnectionError('reset')
        rejection = ctx.wait_for_signal('reject', timeout='50ms')
        racers = [ctx.sleep('deadline', 0), rejection, ctx.step('slow', work, tries=2)]
        _, losers = await asyncio.wait(map(asyncio.create_task, racers), return_when=asyncio.FIRST_COMPLETED)
        await asyncio.wait(losers)
        return 'done'",
    );
    let _daemon = project.daemon();
    assert_eq!(result(&project, &project.enqueue("a", "{}", &[])), "done");
}

#[test]
fn a_timer_is_fatal_beside_a_wait_but_not_inside_a_step() {
    let project = flow(
        "
        async def query():
            asyncio.get_running_loop().call_later(86_400, print, 'closes an idle connection')
        await ctx.step('query', query)
        if payload.get('races'):
            await asyncio.wait_for(ctx.wait_for_signal('approve'), 86_400)
        return 'done'",
    );
    assert_eq!(project.attempt("a.py", "{}").result(), "done");
    let error = project.attempt("a.py", r#"{"races": true}"#).error("failed");
    assert!(error.contains("timer") && error.contains("`approve`"), "{error}");
}
