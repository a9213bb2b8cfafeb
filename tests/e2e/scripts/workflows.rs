//! Workflows follow the five rules, and an operator can repair them. `tests/suites/replay/` generates many more.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::support::project;
use crate::project::TestProject;

/// No worker serves `unserved`, so its jobs stay pending.
const SETTINGS: &str = "backoff = { base = '0s', max = '0s' }\n\
    [jobs.unserved]\nhandler = 'external'\n\
    [jobs.flow]\nenqueue = ['child', 'flow', 'unserved']\n";

/// A child that dies in its first attempt, if its payload says so.
const CHILD: &str = "import { fatal } from 'jobq-sdk'
    export function handle({ dies }, ctx) {
      if (dies && ctx.attempt === 1) throw fatal('no such image')
      return 'resized'
    }";

/// Returns a project in which the handler of `flow` has this `body`.
pub(super) fn flow(body: &str) -> TestProject {
    flow_with("", body)
}

/// Like [`flow`], with `settings` in the table `[jobs.flow]`.
pub(super) fn flow_with(settings: &str, body: &str) -> TestProject {
    let project = project(&format!("{SETTINGS}{settings}\n"));
    project.script("flow.js", &source(body)).script("child.js", CHILD);
    project
}

pub(super) fn source(body: &str) -> String {
    format!(
        "import {{ StepFailed, fatal }} from 'jobq-sdk'\nexport async function handle(payload, ctx) {{\n{body}\n}}\n"
    )
}

/// Replaces the handler of `flow`, and waits until the daemon runs it. A job without a payload returns `version`.
pub(super) fn redeploy(project: &TestProject, version: &str, body: &str) {
    let body = format!("if (Object.keys(payload).length === 0) return '{version}'\n{body}");
    project.script("flow.js", &source(&body));
    project.await_result("flow", version);
}

/// Waits until a job is dead, and returns its error.
pub(super) fn error(project: &TestProject, id: &str) -> String {
    project.await_status(id, "dead")["error"].as_str().unwrap().to_owned()
}

#[track_caller]
pub(super) fn run(project: &TestProject, args: &[&str]) -> String {
    let output = project.jobq(args);
    assert_eq!(output.code, 0, "{output:?}");
    output.stdout
}

pub(super) fn result(project: &TestProject, id: &str) -> Value {
    let job = project.await_status(id, "completed");
    serde_json::from_str(job["result"].as_str().unwrap()).unwrap_or_else(|_| job["result"].clone())
}

/// Returns the name and the state of each step.
pub(super) fn steps(job: &Value) -> Vec<String> {
    let describe = |step: &Value| format!("{} {}", step["name"].as_str().unwrap(), step["state"].as_str().unwrap());
    job["steps"].as_array().unwrap().iter().map(describe).collect()
}

/// Returns how each attempt has ended.
pub(super) fn outcomes(job: &Value) -> Vec<&str> {
    job["attempts_log"].as_array().unwrap().iter().map(|attempt| attempt["outcome"].as_str().unwrap()).collect()
}

pub(super) fn follow_ups(project: &TestProject, id: &str) -> Vec<String> {
    let job = project.show(id);
    job["follow_ups"].as_array().unwrap().iter().map(|job| job["id"].as_str().unwrap().to_owned()).collect()
}

/// `ship` works after a manual retry.
const SAGA: &str = "
    const ship = (earlierTries) => {
      if (ctx.attempt === 1 && earlierTries < payload.failures) throw new RangeError('no such address')
    }
    await ctx.step('charge', () => {})
    try {
      await ctx.step('ship', ship, { tries: 2 })
    } catch (error) {
      if (payload.refunds) await ctx.step('refund', () => {})
      throw error
    }";

#[gate_test]
fn a_saga_refunds_only_a_final_failure_and_a_plain_retry_does_not_ship_then() {
    let project = flow(SAGA);
    let _daemon = project.daemon();
    let flaky = project.enqueue("flow", r#"{"failures": 1, "refunds": true}"#, &[]);
    assert_eq!(steps(&project.await_status(&flaky, "completed")), ["charge finished", "ship finished"]);

    let id = project.enqueue("flow", r#"{"failures": 2, "refunds": true}"#, &[]);
    assert!(error(&project, &id).contains("step `ship` failed: RangeError: no such address"));
    for flags in [&[][..], &["--from", "refund"][..]] {
        run(&project, &[&["retry", &id], flags].concat());
        assert_eq!(steps(&project.await_status(&id, "dead")), ["charge finished", "ship failed", "refund finished"]);
    }
}

#[gate_test]
fn a_job_that_died_of_a_step_completes_after_a_fix_and_a_plain_retry() {
    let project = flow(SAGA);
    let _daemon = project.daemon();
    let id = project.enqueue("flow", r#"{"failures": 2}"#, &[]);
    project.await_status(&id, "dead");
    run(&project, &["retry", &id]);
    assert_eq!(steps(&project.await_status(&id, "completed")), ["charge finished", "ship finished"]);
}

#[gate_test]
fn steps_behind_a_limiter_are_not_repeated_because_others_fail() {
    let project = flow(
        "const items = Array.from({ length: 100 }, (_, item) => item)
         let runs = 0
         async function drain() {
           while (items.length > 0) {
             const item = items.shift()
             const send = (earlierTries) => {
               if (item % 20 === 7 && earlierTries === 0) throw new Error('reset')
               return earlierTries + 1
             }
             const count = await ctx.step(`item:${item}`, send)
             runs += count
           }
         }
         await Promise.all([drain(), drain(), drain(), drain(), drain()])
         await ctx.sleep('replay', '50ms')
         return runs",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &["--max-attempts", "2"]);
    assert_eq!(result(&project, &id), 105);
    assert_eq!(project.show(&id)["attempts"], 1);
}

#[gate_test]
fn a_patch_changes_only_the_jobs_that_have_not_passed_it() {
    let project = flow(
        "const name = payload.isDeployed && (await ctx.patched('v2')) ? 'new' : 'old'
         await ctx.step(name, () => {})
         await ctx.waitForSignal('go')
         return name",
    );
    let _daemon = project.daemon();
    let deployed = r#"{"isDeployed": true}"#;
    for (payload, expected) in [("{}", "old"), (deployed, "new")] {
        let id = project.enqueue("flow", payload, &[]);
        project.await_wait(&id, "go");
        run(&project, &["edit", &id, "--payload", deployed]);
        run(&project, &["signal", &id, "go"]);
        assert_eq!(result(&project, &id), expected);
    }
}

#[test]
fn a_value_that_is_too_large_does_not_take_the_catch_branch() {
    let project = flow("await ctx.step('card', () => 'x'.repeat(600_000)).catch(() => ctx.step('invoice', () => {}))");
    let _daemon = project.daemon();
    let job = project.await_status(&project.enqueue("flow", "{}", &["--max-attempts", "3"]), "dead");
    assert!(job["attempts"] == 1 && steps(&job).len() == 1, "{job}");
}

#[test]
fn a_timer_is_fatal_beside_a_wait_but_not_inside_a_step() {
    let project = flow(
        "const day = () => new Promise((resolve) => setTimeout(resolve, 864e5))
         // A pool leaves such a timer, to close an idle connection.
         await ctx.step('query', () => void day())
         if (payload.races) await Promise.race([ctx.waitForSignal('approve'), day()])
         return 'done'",
    );
    assert_eq!(project.attempt("flow.js", "{}").result(), "done");
    let error = project.attempt("flow.js", r#"{"races": true}"#).error("failed");
    assert!(error.contains("timer") && error.contains("`approve`"), "{error}");
}

const PAYMENT: &str = "
    const charge = () => {
      if (!payload.works) throw Object.assign(new RangeError('no funds'), { code: 51 })
      return 'charged'
    }
    let paid
    try {
      paid = await ctx.step('card', charge)
    } catch (error) {
      paid = [await ctx.step('invoice', () => 'invoiced'), error instanceof StepFailed, `${error.name} ${error.code}`]
    }
    await ctx.sleep('cool-off', '14d')
    return paid";

#[gate_test]
fn a_caught_failure_is_replayed_when_an_operator_wakes_the_job() {
    let project = flow(PAYMENT);
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    project.await_wait(&id, "cool-off");
    run(&project, &["edit", &id, "--in", "0s"]);
    assert_eq!(result(&project, &id), json!(["invoiced", true, "RangeError 51"]));
    assert_eq!(steps(&project.show(&id)), ["card failed", "invoice finished", "cool-off finished"]);

    // The dashboard displays the end of an id.
    let shown = run(&project, &["show", &id[id.len() - 8..]]);
    assert!(shown.contains("no funds") && shown.contains(" elapsed, ") && !shown.contains("snoozed"), "{shown}");
}

#[gate_test]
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

#[gate_test]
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

#[gate_test]
fn why_says_where_to_retry_from_if_a_step_has_acted_on_the_dead_child() {
    let project = flow(FAN_OUT);
    let _daemon = project.daemon();
    let id = repair_child(&project, r#"{"reports": true}"#);
    let why = run(&project, &["why", &id]);
    assert!(why.contains("--from resized"), "{why}");
    run(&project, &["retry", &id, "--from", "resized"]);
    assert_eq!(result(&project, &id), json!(["resized", "resized"]));
}

#[gate_test]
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

#[gate_test]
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

#[gate_test]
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

#[gate_test]
fn cancelling_reaches_the_children_that_are_not_awaited_only_on_request() {
    let project = flow("await ctx.step('start', () => ctx.enqueue('unserved', {}))\nawait ctx.waitForSignal('go')");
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
        "const start = () => Array.from({ length: payload.count }, () => ctx.enqueue('unserved', {}))
         await ctx.waitForJobs('all', await ctx.step('start', start))",
    );
    let _daemon = project.daemon();
    let too_many = project.enqueue("flow", r#"{"count": 10001}"#, &["--max-attempts", "3", "--timeout", "5m"]);
    let job = project.await_status(&too_many, "dead");
    assert!(job["attempts"] == 1 && job["error"].as_str().unwrap().contains("10000"), "{job}");
    project.await_wait(&project.enqueue("flow", r#"{"count": 10000}"#, &["--timeout", "5m"]), "all");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE type = 'unserved'"), 10_000);
}

#[gate_test]
fn a_retry_cannot_start_inside_a_stored_step() {
    let project = flow(
        "const work = () => new Promise((resolve) => setTimeout(resolve, 5, ctx.attempt))
        const first = await ctx.step('first', work)
        const inner = await ctx.step('outer', async () => {
          return await ctx.step('inner', work)
        })
        if (ctx.attempt === 1) throw fatal('wrong address')
        return [first, inner]",
    );
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    let dead = project.await_status(&id, "dead");

    let refused = project.jobq(&["retry", &id, "--from", "inner"]);
    assert!(refused.code != 0 && refused.stderr.contains("retry from step `outer` instead"), "{refused:?}");
    assert_eq!(steps(&project.show(&id)), steps(&dead));

    run(&project, &["retry", &id, "--from", "outer"]);
    assert_eq!(result(&project, &id), json!([1, 2]));
}

#[gate_test]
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

#[gate_test]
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
    assert!(why.contains("`card` stays failed") && why.contains("--from pay` (which has to repeat"), "{why}");
    run(&project, &["retry", &id, "--from", "pay"]);
}
