//! Workflows take the path that their code says, and an operator can repair them. `tests/replay/` generates many more.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::support::project;
use crate::project::TestProject;

/// No worker serves `stuck`, so its jobs stay pending.
const SETTINGS: &str = "backoff = { base = '0s', max = '0s' }\n\
    [jobs.stuck]\nhandler = 'external'\n\
    [jobs.flow]\nenqueue = ['child', 'stuck']\n";

/// A child that dies in its first attempt, if its payload says so.
const CHILD: &str = "import { fatal } from 'jobq'
    export function handle({ dies }, ctx) {
      if (dies && ctx.attempt === 1) throw fatal('no such image')
      return 'resized'
    }";

/// Returns a project in which the handler of `flow` has this `body`.
fn flow(body: &str) -> TestProject {
    let project = project(SETTINGS);
    let source = format!("import {{ fatal }} from 'jobq'\nexport async function handle(payload, ctx) {{\n{body}\n}}\n");
    project.script("flow.js", &source).script("child.js", CHILD);
    project
}

#[track_caller]
fn run(project: &TestProject, args: &[&str]) -> String {
    let output = project.jobq(args);
    assert_eq!(output.code, 0, "{output:?}");
    output.stdout
}

fn result(project: &TestProject, id: &str) -> Value {
    let job = project.await_status(id, "completed");
    serde_json::from_str(job["result"].as_str().unwrap()).unwrap_or_else(|_| job["result"].clone())
}

/// Returns the name and the state of each step.
fn steps(job: &Value) -> Vec<String> {
    let describe = |step: &Value| format!("{} {}", step["name"].as_str().unwrap(), step["state"].as_str().unwrap());
    job["steps"].as_array().unwrap().iter().map(describe).collect()
}

fn follow_ups(project: &TestProject, id: &str) -> Vec<String> {
    let job = project.show(id);
    job["follow_ups"].as_array().unwrap().iter().map(|job| job["id"].as_str().unwrap().to_owned()).collect()
}

/// `card` fails only the first time that it runs.
const PAYMENT: &str = "
    class Declined extends Error {}
    const charge = (earlier) => {
      if (earlier === 0 && !payload.works) throw new Declined('no funds')
      return 'charged'
    }
    let paid
    try {
      paid = await ctx.step('card', charge)
    } catch (error) {
      paid = [await ctx.step('invoice', () => 'invoiced'), error instanceof Declined, error.message]
    }
    await ctx.sleep('cool-off', '14d')
    return paid";

#[test]
fn a_caught_failure_is_replayed_when_an_operator_wakes_the_job() {
    let project = flow(PAYMENT);
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    project.await_wait(&id, "cool-off");
    run(&project, &["edit", &id, "--in", "0s"]);
    assert_eq!(result(&project, &id), json!(["invoiced", true, "no funds"]));
    assert_eq!(steps(&project.show(&id)), ["card failed", "invoice finished", "cool-off finished"]);

    // The dashboard displays the end of an id.
    let shown = run(&project, &["show", &id[id.len() - 8..]]);
    assert!(shown.contains("caught") && shown.contains(" elapsed, ") && !shown.contains("snoozed"), "{shown}");
}

#[test]
fn retrying_from_a_step_clears_its_failure() {
    let project = flow(PAYMENT);
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    project.await_wait(&id, "cool-off");
    run(&project, &["edit", &id, "--payload", r#"{"works": true}"#]);
    run(&project, &["cancel", &id]);
    run(&project, &["retry", &id, "--from", "card"]);
    let job = project.await_wait(&id, "cool-off");
    assert_eq!(steps(&job), ["card finished", "cool-off waiting"]);
}

#[test]
fn a_failure_that_is_rethrown_after_a_sleep_is_retried() {
    let project = flow(
        "try {
           return await ctx.step('card', (earlier) => earlier > 0 ? 'charged' : Promise.reject(new Error('no funds')))
         } finally {
           await ctx.sleep('back-off', '10ms')
         }",
    );
    let _daemon = project.daemon();
    assert_eq!(result(&project, &project.enqueue("flow", "{}", &["--max-attempts", "2"])), "charged");
}

#[test]
fn a_race_of_signals_and_a_sleep_has_one_winner() {
    let project = flow(
        "const decision = await Promise.race([
           ctx.waitForSignal('approve').then(() => 'approved'),
           ctx.waitForSignal('reject').then(() => 'rejected'),
           ctx.sleep('deadline', payload.deadline).then(() => 'expired'),
         ])
         await ctx.waitForSignal('end')
         return decision",
    );
    let _daemon = project.daemon();
    for (deadline, expected) in [("3d", "rejected"), ("10ms", "expired")] {
        let id = project.enqueue("flow", &json!({ "deadline": deadline }).to_string(), &[]);
        if expected == "rejected" {
            project.await_wait(&id, "approve");
            run(&project, &["signal", &id, "reject"]);
        }
        project.await_wait(&id, "end");
        run(&project, &["signal", &id, "approve"]);
        run(&project, &["signal", &id, "end"]);
        assert_eq!(result(&project, &id), expected);
    }
}

#[test]
fn parallel_sleeps_begin_together_and_do_not_interrupt_a_step() {
    let project = flow(
        "const slow = ctx.step('slow', () => new Promise((resolve) => setTimeout(resolve, 300, 'done')))
         await Promise.all([ctx.sleep('a', '1d'), ctx.sleep('b', '1d'), slow])",
    );
    let _daemon = project.daemon();
    let job = project.await_wait(&project.enqueue("flow", "{}", &[]), "a");
    let mut steps = steps(&job);
    steps.sort();
    assert_eq!(steps, ["a waiting", "b waiting", "slow finished"]);
    assert_eq!(job["attempts_log"].as_array().unwrap().len(), 1);
}

#[test]
fn the_timeout_of_a_branch_that_has_lost_does_not_hold_up_the_job() {
    let project = flow(
        "const approval = (name) => Promise.race([ctx.waitForSignal(name), new Promise((end) => setTimeout(end, 864e5))])
         const slow = ctx.step('slow', () => new Promise((resolve) => setTimeout(resolve, 100)))
         return Promise.race([approval('early'), slow.then(() => approval('late')), ctx.step('fast', () => 'fast')])",
    );
    assert_eq!(project.attempt("flow.js", "{}").result(), "fast");
}

#[test]
fn the_timeout_of_an_abort_signal_ends_a_wait_after_a_suspension() {
    let project = flow(
        "const deadline = AbortSignal.timeout(864e5)
         const expired = new Promise((resolve) => deadline.addEventListener('abort', () => resolve(deadline.reason.name)))
         const decision = await Promise.race([ctx.waitForSignal('approve'), expired])
         await ctx.waitForSignal('end')
         return decision",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    project.await_wait(&id, "approve");
    run(&project, &["edit", &id, "--in", "0s"]);
    project.await_wait(&id, "end");
    run(&project, &["signal", &id, "approve"]);
    run(&project, &["signal", &id, "end"]);
    assert_eq!(result(&project, &id), "TimeoutError");
}

#[test]
fn branches_that_overtake_each_other_keep_their_own_timers() {
    let project = flow(
        "let isReplay = true
         await ctx.step('first', () => { isReplay = false })
         async function ask(name, ms, isSlow) {
           await new Promise(setImmediate)
           if (isSlow) await new Promise(setImmediate)
           await Promise.race([new Promise((resolve) => setTimeout(resolve, ms)), ctx.waitForSignal(name)])
           return name
         }
         const expired = await Promise.race([ask('short', 20, isReplay), ask('long', 864e5, !isReplay)])
         await ctx.waitForSignal('end')
         return expired",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    project.await_wait(&id, "end");
    run(&project, &["signal", &id, "end"]);
    assert_eq!(result(&project, &id), "short");
}

#[test]
fn an_interval_that_begins_steps_beats_a_wait() {
    let project = flow(
        "const sent = []
         const done = new Promise((resolve) => {
           const limiter = setInterval(async () => {
             if (sent.length < 3) return ctx.stepN('send', sent.push(sent.length), () => {})
             clearInterval(limiter)
             resolve(sent)
           }, 50)
         })
         const deadline = ctx.sleep('deadline', '1d')
         const first = await Promise.race([done, deadline])
         // p-timeout does this.
         return deadline.cancel ?? first",
    );
    assert_eq!(project.attempt("flow.js", "{}").result(), json!([0, 1, 2]));
}

#[test]
fn a_replayed_error_keeps_its_response_and_says_what_it_has_lost() {
    let project = flow(
        "const response = new Response('', { status: 429, headers: { 'retry-after': '3', cookie: 'a' } })
         const fields = { response, apiKey: 'hunter2', rows: Array(5000).fill(0), reason: AbortSignal.abort().reason }
         const error = await ctx.step('call', () => Promise.reject(Object.assign(new Error('no'), fields))).catch((e) => e)
         await ctx.waitForSignal('go')
         console.log(error)
         const { status, headers } = error.response
         const uses = [() => error.rows.length, () => error.apiKey === '', () => headers.get('cookie')]
         const lost = uses.map((use) => Promise.resolve().then(use).catch(({ message }) => message.split(' ')[0]))
         return [status, headers.get('retry-after'), error.reason.name, await Promise.all(lost)]",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    project.await_wait(&id, "go");
    run(&project, &["signal", &id, "go"]);
    let lost = ["`error.rows`", "`error.apiKey`", "`error.response.headers.cookie`"];
    assert_eq!(result(&project, &id), json!([429, "3", "AbortError", lost]));
}

const FAN_OUT: &str = "
    const ids = await ctx.step('start', () => [ctx.enqueue('child', {}), ctx.enqueue('child', { dies: true })])
    const jobs = await ctx.waitForJobs('resized', ids)
    if (payload.reports) await ctx.step('report', () => jobs.map((job) => job.status))
    if (jobs.some((job) => job.status !== 'completed')) throw fatal('an image is missing')
    return jobs.map((job) => job.result)";

/// Runs a fan-out until its parent is dead, repairs the dead child, and returns the parent's id.
fn repair_child(project: &TestProject, payload: &str) -> String {
    let id = project.enqueue("flow", payload, &[]);
    project.await_status(&id, "dead");
    let child = &follow_ups(project, &id)[1];
    assert!(run(project, &["show", &id]).contains("1 dead, 1 completed"));
    run(project, &["retry", child]);
    project.await_status(child, "completed");
    id
}

#[test]
fn a_retried_parent_sees_its_repaired_child() {
    let project = flow(FAN_OUT);
    let _daemon = project.daemon();
    let id = repair_child(&project, "{}");
    run(&project, &["retry", &id]);
    assert_eq!(result(&project, &id), json!(["resized", "resized"]));
}

#[test]
fn why_says_where_to_retry_from_if_a_step_has_acted_on_the_dead_child() {
    let project = flow(FAN_OUT);
    let _daemon = project.daemon();
    let id = repair_child(&project, r#"{"reports": true}"#);
    let why = run(&project, &["why", &id]);
    assert!(why.contains("--from resized"), "{why}");
    run(&project, &["retry", &id, "--from", "resized"]);
    assert_eq!(result(&project, &id), json!(["resized", "resized"]));
}

#[test]
fn why_says_how_to_repeat_a_race_that_its_deadline_has_won() {
    let project = flow(
        "const approval = await Promise.race([ctx.waitForSignal('approve'), ctx.sleep('deadline', '3d')])
         if (approval === undefined) throw fatal('nobody has approved')
         return approval",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    project.await_wait(&id, "approve");
    run(&project, &["edit", &id, "--in", "0s"]);
    project.await_status(&id, "dead");
    let why = run(&project, &["why", &id]);
    assert!(why.contains("--from approve"), "{why}");
    run(&project, &["signal", &id, "approve", "42"]);
    run(&project, &["retry", &id, "--from", "approve"]);
    assert_eq!(result(&project, &id), 42);
}

#[test]
fn a_dead_job_keeps_its_signals_for_the_retry() {
    let project = flow("throw fatal('a bad release')");
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &["--key", "order"]);
    project.await_status(&id, "dead");
    run(&project, &["signal", "--type", "flow", "--key", "order", "paid", "42"]);
    project.script("flow.js", "export const handle = (payload, ctx) => payload.probe ?? ctx.waitForSignal('paid')");
    jobq_harness::eventually("the repaired handler", || {
        (project.jobq(&["enqueue", "flow", r#"{"probe": 1}"#, "--wait=1m"]).code == 0).then_some(())
    });
    run(&project, &["retry", &id]);
    assert_eq!(result(&project, &id), 42);
}

#[test]
fn children_with_one_key_are_one_job_that_cannot_be_deleted_before_the_wait() {
    let project = flow(
        "const ids = await ctx.step('start', () => [1, 2].map(() => ctx.enqueue('child', {}, { key: 'k' })))
         await ctx.waitForSignal('go')
         return (await ctx.waitForJobs('resized', ids)).map((job) => job.result)",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    project.await_wait(&id, "go");
    let [child] = &follow_ups(&project, &id)[..] else { panic!("expected one child") };
    project.await_status(child, "completed");
    project.jobq(&["delete", "--status", "completed", "--yes"]);
    run(&project, &["signal", &id, "go"]);
    assert_eq!(result(&project, &id), json!(["resized", "resized"]));
}

#[test]
fn cancelling_reaches_the_children_that_are_not_awaited_only_on_request() {
    let project = flow("await ctx.step('start', () => ctx.enqueue('stuck', {}))\nawait ctx.waitForSignal('go')");
    let _daemon = project.daemon();
    for (flags, status) in [(&[][..], "pending"), (&["--children"][..], "cancelled")] {
        let id = project.enqueue("flow", "{}", &[]);
        project.await_wait(&id, "go");
        run(&project, &[&["cancel", &id], flags].concat());
        assert_eq!(project.show(&follow_ups(&project, &id)[0])["status"], status);
    }
}

#[slow_test]
fn a_step_can_start_as_many_jobs_as_a_wait_covers_and_more_is_fatal_at_once() {
    let project = flow(
        "const start = () => Array.from({ length: payload.count }, () => ctx.enqueue('stuck', {}))
         await ctx.waitForJobs('all', await ctx.step('start', start))",
    );
    let _daemon = project.daemon();
    let too_many = project.enqueue("flow", r#"{"count": 10001}"#, &["--max-attempts", "3", "--timeout", "5m"]);
    let job = project.await_status(&too_many, "dead");
    assert!(job["attempts"] == 1 && job["error"].as_str().unwrap().contains("10000"), "{job}");
    project.await_wait(&project.enqueue("flow", r#"{"count": 10000}"#, &["--timeout", "5m"]), "all");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE type = 'stuck'"), 10_000);
}

#[test]
fn a_retry_cannot_start_inside_a_stored_step() {
    let project = flow(
        "const work = () => new Promise((resolve) => setTimeout(resolve, 5, ctx.attempt))
        const first = await ctx.step('first', work)
        const inner = await ctx.step('outer', async () => {
          await ctx.sleep('nap', '1ms')
          return await ctx.step('inner', work)
        })
        if (ctx.attempt === 1) throw fatal('wrong address')
        return [first, inner]",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    let dead = project.await_status(&id, "dead");

    for nested in ["inner", "nap"] {
        let refused = project.jobq(&["retry", &id, "--from", nested]);
        assert!(refused.code != 0 && refused.stderr.contains("retry from step `outer` instead"), "{refused:?}");
    }
    assert_eq!(steps(&project.show(&id)), steps(&dead));

    run(&project, &["retry", &id, "--from", "outer"]);
    assert_eq!(result(&project, &id), json!([1, 2]));
}

#[test]
fn a_retry_cannot_start_in_a_branch_that_has_lost_a_race_with_a_wait() {
    let project = flow(
        "async function ask() {
          await ctx.sleep('pause', '1ms')
          await ctx.step('ask', () => 1)
          await ctx.waitForSignal('approved')
        }
        await Promise.race([ctx.waitForSignal('withdrawn'), ask()])
        throw fatal('withdrawn')",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    eventually("the last wait to begin", || (steps(&project.show(&id)).len() == 4).then_some(()));
    run(&project, &["signal", &id, "withdrawn", "1"]);
    project.await_status(&id, "dead");

    for loser in ["ask", "approved"] {
        let refused = project.jobq(&["retry", &id, "--from", loser]);
        assert!(refused.code != 0 && refused.stderr.contains("retry from step `withdrawn` instead"), "{refused:?}");
    }
}

#[test]
fn why_suggests_a_retry_that_is_accepted() {
    let project = flow(
        "const work = () => new Promise((resolve) => setTimeout(resolve, 5, 'done'))
        await ctx.step('pay', async () => {
          await ctx.step('card', async () => { throw new Error('declined') }).catch(() => {})
          await ctx.step('invoice', work)
        })
        throw fatal('wrong address')",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    project.await_status(&id, "dead");

    let why = project.jobq(&["why", &id]).stdout;
    assert!(why.contains("the failure of `card`") && why.contains("--from pay` (which has to repeat"), "{why}");
    run(&project, &["retry", &id, "--from", "pay"]);
}

/// Returns a project whose step beats a timer. Only the replay runs `delay` first, and only its timer is short.
fn charge_in_time(delay: &str) -> TestProject {
    flow(&format!(
        "const timers = []
         const sleep = (ms) => new Promise((resolve) => timers.push(setTimeout(resolve, ms, 'expired')))
         const isReplay = ctx.attempt > 1
         async function charge() {{
           if (isReplay) {delay}
           return ctx.step('charge', () => 'charged')
         }}
         const winner = await Promise.race([sleep(isReplay ? 50 : 86_400_000), Promise.resolve().then(charge)])
         timers.forEach((timer) => clearTimeout(timer))
         if (!isReplay) throw new Error('try again')
         return winner"
    ))
}

#[test]
fn a_timer_stays_the_loser_if_the_replay_is_slower() {
    let project = charge_in_time("await sleep(200)");
    let _daemon = project.daemon();
    assert_eq!(result(&project, &project.enqueue("flow", "{}", &["--max-attempts", "2"])), "charged");
}

#[test]
fn a_replay_fails_instead_of_letting_the_losing_timer_win() {
    let project = charge_in_time("await sleep(86_400_000)");
    let _daemon = project.daemon();
    let job = project.await_status(&project.enqueue("flow", "{}", &["--max-attempts", "2"]), "dead");
    assert!(job["error"].as_str().unwrap().contains("before the handler had reached step `charge`"), "{job}");
}

/// A heartbeat, for example, beats less often in a replay. Waiting for each of its timers would exceed the job's timeout.
#[test]
fn a_replay_does_not_wait_for_stored_timers_that_it_does_not_set() {
    let project = flow(
        "const isReplay = ctx.attempt > 1
         const deadline = setTimeout(() => {}, 86_400_000)
         for (let item = 0; item < 20; item++) {
           const beaten = Promise.withResolvers()
           const working = ctx.step(`item-${item}`, () => beaten.promise)
           if (!isReplay) setTimeout(beaten.resolve, 1)
           await working
         }
         clearTimeout(deadline)
         if (!isReplay) throw new Error('try again')
         return 'done'",
    );
    let _daemon = project.daemon();
    assert_eq!(result(&project, &project.enqueue("flow", "{}", &["--max-attempts", "2"])), "done");
}
