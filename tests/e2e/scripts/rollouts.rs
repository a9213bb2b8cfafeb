//! A job outlasts code that doesn't fit its history.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::workflows::{error, flow, outcomes, redeploy, result, run, steps};
use crate::project::TestProject;

const OLD: &str = "await ctx.step('charge', () => {}); await ctx.waitForSignal('go'); return 'done'";
const RENAMED: &str = "await ctx.step('pay', () => {}); await ctx.waitForSignal('go'); return 'done'";

/// Starts a job on the old code, and wakes it on code in which a step has another name. Returns its id.
fn make_stuck(project: &TestProject) -> String {
    redeploy(project, "old", OLD);
    let id = project.enqueue("flow", r#"{"order": 1}"#, &[]);
    project.await_wait(&id, "go");
    redeploy(project, "renamed", RENAMED);
    run(project, &["signal", &id, "go"]);
    await_outcome(project, &id, "stuck");
    id
}

fn await_outcome(project: &TestProject, id: &str, outcome: &str) -> Value {
    eventually(outcome, || {
        let job = project.show(id);
        assert_ne!(job["status"], "dead", "{job}");
        (job["status"] != "running" && outcomes(&job).last() == Some(&outcome)).then_some(job)
    })
}

/// Moves the time since which every job is stuck back by this many hours, and waits for the job's next attempt.
fn age(project: &TestProject, id: &str, hours: i64) {
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
    project.execute(&format!("UPDATE jobs__stuck SET since = {}", project.instant(now - hours * 3_600_000)));
    let is_settled = format!(
        "SELECT count(*) FROM jobs WHERE id = '{id}' AND (status = 'dead' OR scheduled_at > {})",
        project.instant(now + 1_800_000)
    );
    eventually("the next attempt", || (project.count(&is_settled) == 1).then_some(()));
}

#[test]
fn a_stuck_job_uses_no_attempt_is_visible_and_is_woken_by_a_new_version() {
    let project = flow("");
    let _daemon = project.daemon();
    let id = make_stuck(&project);
    age(&project, &id, 24);
    assert_eq!(project.show(&id)["attempts"], 0);
    assert!(run(&project, &["status"]).contains("stuck"));
    assert!(run(&project, &["list", "--status", "stuck", "-o", "json"]).contains(&id));
    let why = run(&project, &["why", &id]);
    assert!(why.contains("stuck") && why.contains("`jobq show "), "{why}");

    redeploy(&project, "restored", OLD);
    assert_eq!(result(&project, &id), "done");
    assert_eq!(project.count("SELECT count(*) FROM jobs__stuck"), 0);
}

#[test]
fn a_job_is_dead_once_it_has_been_stuck_for_seven_days() {
    let project = flow("");
    let _daemon = project.daemon();
    let id = make_stuck(&project);
    age(&project, &id, 7 * 24);
    let error = error(&project, &id);
    assert!(error.contains("seven days") && error.contains("has left its history"), "{error}");

    run(&project, &["retry", &id]);
    await_outcome(&project, &id, "stuck");
}

#[test]
fn a_version_that_leaves_its_own_history_uses_attempts() {
    let project = flow("await ctx.step(String(Math.random()), () => {}); await ctx.sleep('nap', '1ms')");
    let _daemon = project.daemon();
    let id = project.enqueue("flow", "{}", &[]);
    assert!(error(&project, &id).contains("has left its history"));
    assert_eq!(outcomes(&project.show(&id)), ["snoozed", "failed"]);
}

/// The first and the third attempt run the new code, and the second the old. The first two fail.
const OVERLAP: &str = "
    const isPatched = ctx.attempt !== 2 && (await ctx.patched('late-capture'))
    if (ctx.attempt === 1 && payload.endsAfter === 'patch') throw new Error('crash')
    const charge = await ctx.step('charge', () => (isPatched ? 'authorised' : 'captured'))
    if (ctx.attempt === 1) throw new Error('crash')
    await ctx.step('label', () => {})
    if (ctx.attempt === 2) throw new Error('crash')
    return [charge, isPatched]";

#[gate_test]
fn old_code_does_not_continue_after_a_patch() {
    let project = flow(OVERLAP);
    let _daemon = project.daemon();
    let id = project.enqueue("flow", r#"{"endsAfter": "patch"}"#, &["--max-attempts", "3"]);
    assert_eq!(result(&project, &id), json!(["authorised", true]));
    assert_eq!(steps(&project.show(&id))[1..], ["charge finished", "label finished"]);
}

#[gate_test]
fn old_code_does_not_undo_a_patch_that_a_step_has_followed() {
    let project = flow(OVERLAP);
    let _daemon = project.daemon();
    let id = project.enqueue("flow", r#"{"endsAfter": "charge"}"#, &["--max-attempts", "3"]);
    assert_eq!(result(&project, &id), json!(["authorised", true]));
}

#[gate_test]
fn a_patch_inside_a_step_outlasts_a_step_that_begins_beside_it() {
    let project = flow(
        "const inner = async (earlierTries) => {
           await ctx.step('warm-up', () => {})
           if (await ctx.patched('screen')) await ctx.step('screen', () => {})
           if (earlierTries === 0) throw new Error('again')
           return await ctx.patched('screen')
         }
         const beside = ctx.step('beside', (earlierTries) => { if (earlierTries < 2) throw new Error('again') }, { tries: 3 })
         const [isPatched] = await Promise.all([ctx.step('outer', inner, { tries: 2 }), beside])
         return isPatched",
    );
    let _daemon = project.daemon();
    assert_eq!(result(&project, &project.enqueue("flow", "{}", &[])), true);
}
